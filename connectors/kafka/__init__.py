"""Reads messages from Kafka topics, and writes findings and redacted messages to them."""
