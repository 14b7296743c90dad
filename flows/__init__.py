"""The commands, one folder or file a feature, and what runs their dataflows."""
