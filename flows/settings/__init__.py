"""The settings file of a repository, which supplies options to scans, hooks, `baseline` and `explain`."""

SETTINGS_NAME = ".gossip.toml"
BASELINE_NAME = ".gossip-baseline"
FILE_FIELDS = ("rules", "baseline", "exclude_paths")
"""The settings that name a file."""
PATH_FIELDS = ("exclude", "include", "exclude_paths")
"""The settings that select paths."""
