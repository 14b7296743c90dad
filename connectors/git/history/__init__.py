"""Commits and trees: their graph, revisions, and the walk that places blobs."""
