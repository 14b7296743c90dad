"""Removes credentials from target names before they are shown or stored."""

from __future__ import annotations

import re

_CREDENTIALS = re.compile(r"(?<=://)[^/@\s]*@")
"""User name and password of a URL: the one secret that a target's name is likely to hold."""


def without_credentials(text: str) -> str:
    """Return the text with the user name and password removed from every URL in it."""
    return _CREDENTIALS.sub("", text)
