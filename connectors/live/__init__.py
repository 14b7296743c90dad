"""HTTP client for live verification. Only `gossip verify` and `--verify` import it."""
