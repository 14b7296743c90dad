"""The folder that an incremental scan keeps between runs. `docs/run/state.md` describes it."""
