"""The content of a repository that is not in Git: issues, pull requests, releases, CI logs and artefacts."""
