"""Importing other scanners' ignore files and reports as claims. One module per scanner, listed in `reading.FORMATS`."""
