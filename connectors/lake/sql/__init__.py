"""The SQL of the lake's views. `catalog.py` lists them."""
