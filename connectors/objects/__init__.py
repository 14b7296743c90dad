"""The source for objects in cloud stores and on servers: anything that fsspec can read."""
