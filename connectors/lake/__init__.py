"""The lake: Delta tables of occurrences, ledger, runs, triage and liveness. See `docs/run/lake.md`."""
