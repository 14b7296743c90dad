"""Random access to a repository's objects, packed or loose."""
