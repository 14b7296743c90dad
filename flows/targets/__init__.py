"""Resolves the targets that the user names, and opens the sources that read them."""
