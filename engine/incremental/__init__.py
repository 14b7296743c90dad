"""What an incremental scan decides and records. Pure: the lake reads and writes, operators carry."""
