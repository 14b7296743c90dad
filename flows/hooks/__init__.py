"""Git hooks: installing them, and the scan that they run."""
