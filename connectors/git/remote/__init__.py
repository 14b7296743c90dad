"""Repositories on servers: URLs, logins, mirrors."""
