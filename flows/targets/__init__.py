"""From what the user named to the source that reads it."""
