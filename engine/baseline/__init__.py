"""Baselines: hashes of known secrets, which scans leave out wherever they appear. See `docs/use/baseline.md`."""
