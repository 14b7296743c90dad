"""The entry point of `gossip` and `python -m gossip`. It imports the command line only when that is needed."""

import os
import sys

from gossip import WINDOWS


def main() -> None:
    """Run the command in `sys.argv` and exit with its code."""
    if sys.platform == "win32":
        sys.stderr.write(f"gossip: {WINDOWS}\n")
        sys.exit(2)
    try:
        if sys.argv[1:2] in (["hook"], ["scan"]):
            from gossip.flows.process.tuning import settle_heap

            settle_heap()  # the imports below make many objects and no garbage
        if sys.argv[1:3] == ["hook", "pre-commit"]:
            from gossip.flows.hooks.early import adds_no_secret

            if adds_no_secret(sys.argv[3:]):
                os._exit(0)  # nothing was written, so the interpreter's teardown would only take time
        from gossip.flows.cli.main import main as run_command
    except KeyboardInterrupt:
        sys.exit(130)
    run_command()


if __name__ == "__main__":
    main()
