"""The caches that the forks of one repository share: fetched packs, and the knowledge that a blob has no match."""
