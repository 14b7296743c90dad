"""The parts that watches and streams share: main loop, journal, log and metrics."""
