"""One scan or watch over several machines, which share a list of targets and a lake, and take its shards by lease."""
