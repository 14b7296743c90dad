"""Decoding of stored bytes into text to scan: archives, structured documents and encodings."""
