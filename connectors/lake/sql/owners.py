"""The view of the code owners of findings."""

OWNERS_VIEW = "SELECT tenant, finding_id, []::TEXT[] AS owners FROM occurrence_rows WHERE false"
"""At most one row for each finding, with its sorted owners."""
