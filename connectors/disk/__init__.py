"""Files on disk, for the sources of folders and of Git checkouts alike."""
