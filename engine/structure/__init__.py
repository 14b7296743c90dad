"""Structure readers, which pair values with their names in any piece of text.

A rule's regex locates a possible structure, and the rule's reader reads it from there. No reader parses a whole
document: each sees a bounded stretch around the match, so a diff, a log message and a whole file are read alike.
"""
