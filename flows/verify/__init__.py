"""Verification with providers of whether secrets work: `gossip verify`, and `--verify` of scans and watches.

The work is network-bound, so it runs in threads of one process, and no secret crosses a process boundary.
"""
