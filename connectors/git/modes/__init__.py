"""Planning and opening units for each mode of a Git scan: a history, a change, a push."""
