"""The C of the Git source: C implementations of what is done for every object of a repository."""

from gossip.engine.native import c_implementation

GIT = "gossip.connectors.git.native._git"
in_c = c_implementation(GIT)
