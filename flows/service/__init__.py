"""What watches and streams share: the loop, the journal, metrics."""
