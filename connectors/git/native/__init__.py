"""The C of the Git source: twins of what is done for every object of a repository."""

from gossip.engine.native import twin

GIT = "gossip.connectors.git.native._git"
in_c = twin(GIT)
