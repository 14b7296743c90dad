"""The scan's Bytewax operators, which plan units, scan them, locate blobs in history, and commit and write results."""
