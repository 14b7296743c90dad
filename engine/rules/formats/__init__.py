"""Converts the rule files of other tools into tables of Gossip's own format."""
