"""The view of the code owners of findings."""

OWNERS_VIEW = """
SELECT tenant, finding_id, arg_max(coalesce(tags, []), moment) AS owners FROM history WHERE kind = 'owned' GROUP BY ALL
"""
"""At most one row for each finding, with its sorted owners."""
