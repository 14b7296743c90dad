# Copy to .github/workflows/secrets.yml, and put in your copy of Gossip's repository for OWNER, and the id of one of its
# commits for VERSION.
name: secrets
on:
  pull_request:
  merge_group:
  push:
    branches: [main]
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  # The upload of a private repository's report asks for the run that it comes from.
  actions: read
  contents: read
  security-events: write
jobs:
  gossip:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
        with:
          # The base of a pull request must be there; so must the history, once a week.
          fetch-depth: 0
          persist-credentials: false
      - uses: OWNER/gossip/deploy/github-action@VERSION
        id: gossip
      # Without code scanning, delete this step and keep only the permission `contents`. The annotations and the job
      # summary need nothing else.
      - uses: github/codeql-action/upload-sarif@v4
        if: always() && steps.gossip.outputs.exit-code != ''
        with:
          sarif_file: ${{ steps.gossip.outputs.sarif }}
          # GitHub closes alerts that a later report of the same category lacks; the one of a push lacks all older ones.
          category: gossip-${{ steps.gossip.outputs.scope }}
