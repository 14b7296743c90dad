"""Checks: the request that verifies a secret, and the meaning of the response. Nothing here opens a socket."""
