"""Finds the owners of paths in a CODEOWNERS file of GitHub or GitLab."""
