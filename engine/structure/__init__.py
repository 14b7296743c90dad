"""Readers of structure: which value belongs to which name, in any piece of a text.

A rule's regex says where a structure may be, and its reader reads it from there. No reader parses a document: each sees
a bounded stretch around the match, so a diff, a log message and a whole file are read alike.
"""
