"""C implementations of the Git source's per-object work."""

from gossip.engine.native import c_implementation

GIT = "gossip.connectors.git.native._git"
in_c = c_implementation(GIT)
