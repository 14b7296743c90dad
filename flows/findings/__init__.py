"""Commands that read a lake: query, list, triage, page, status."""
