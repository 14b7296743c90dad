"""The C of the Git source: twins of what is done for every object of a repository."""

from gossip.engine.native import twin

in_c = twin("gossip.connectors.git.native._git")
