"""Selects the files of a scan by their paths and sizes."""
