"""The source, operators and sinks that `gossip.dataflow` offers for dataflows of one's own."""
