"""What each mode of a Git scan plans and opens: a history, a change, a push."""
