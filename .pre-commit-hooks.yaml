# For https://pre-commit.com: docs/use/hooks.md says how to use it.
- id: gossip
  name: gossip, what is staged
  description: Refuses a commit that adds a secret; of named files and ranges, any secret in them.
  entry: gossip hook pre-commit
  language: python
  # One process after the other: with a cold cache each would compile the rules of --rules.
  require_serial: true
  # Otherwise pre-commit hides the line about the low secrets that have passed.
  verbose: true
  stages: [pre-commit]
  minimum_pre_commit_version: 3.2.0
- id: gossip-push
  name: gossip, what is pushed
  description: Refuses a push of commits that add a secret.
  entry: gossip hook pre-push
  language: python
  pass_filenames: false
  always_run: true
  verbose: true
  stages: [pre-push]
  minimum_pre_commit_version: 3.2.0
