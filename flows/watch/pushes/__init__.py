"""Push events, which make a watch poll a repository at once."""
