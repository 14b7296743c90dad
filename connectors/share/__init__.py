"""Small records that the machines of one run share beside their lake, changed by conditional puts."""
