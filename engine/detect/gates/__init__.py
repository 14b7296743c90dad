"""Gates: the checks that may reject a match of a rule's pattern. `table.py` lists them in order."""
