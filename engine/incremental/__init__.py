"""The decisions and records of incremental scans. Pure: the lake does the I/O, and operators move the data."""
