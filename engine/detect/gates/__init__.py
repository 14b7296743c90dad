"""What may reject a match of a rule's pattern. `table.py` lists the gates in their order."""
