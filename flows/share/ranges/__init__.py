"""Divides a large bucket or folder between the machines of a share, by ranges of keys."""
