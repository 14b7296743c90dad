"""RE2 regular expressions as trees, and the widths and Vectorscan forms that are derived from them."""
