"""Shared scans and watches: several machines use one list of targets and one lake, and lease the lake's shards."""
