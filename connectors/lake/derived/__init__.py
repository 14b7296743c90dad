"""The tables `findings`, `secrets` and `targets`, which store views of the event tables for other programs."""
