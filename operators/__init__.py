"""Bytewax operators of the scan: shards that plan, units that are scanned, blobs that are placed, results that are
written.
"""
