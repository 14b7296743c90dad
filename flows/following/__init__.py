"""Follows organisations for a watch or a dataflow: lists them again and again, and keeps their members current."""
