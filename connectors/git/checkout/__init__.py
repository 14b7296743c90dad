"""The index and the files on disk, and how they differ from HEAD."""
