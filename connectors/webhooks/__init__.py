"""The webhooks of Git hosts: what their bodies say, and how they are signed."""
