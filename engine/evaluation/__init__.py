"""Measures how well findings agree with labels: matching, metrics, and comparison with an earlier report. No I/O."""
