"""The view of what users have said about targets: their names, labels and retirement."""

TARGET_FACTS_VIEW = """
SELECT tenant, target_id, arg_max(target, seq) FILTER (kind = 'renamed') AS name,
       map_from_entries([
         (split_part(one, '=', 1), one[strpos(one, '=') + 1:])
         FOR one IN arg_max(labels, seq) FILTER (kind = 'labelled')
       ]) AS labels,
       arg_max_null(if(kind = 'retired', changed_at, NULL), seq) FILTER (kind IN ('retired', 'resumed')) AS retired_at
FROM target_change_rows GROUP BY ALL
"""
"""At most one row for each target. A column is null if nothing was said about it."""
