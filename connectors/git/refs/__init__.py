"""Refs in both of their formats, and which of them are scanned."""
