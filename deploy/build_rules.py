"""The step of the package's build that compiles the built-in rules, so that no scan has to."""

from __future__ import annotations

import os
import subprocess
import sys

from setuptools.command.build_py import build_py

_PACKAGE_MISSING = 3
_COMPILE = f"""
import sys
try:
    from gossip.engine.detect.screening import store_in_package
    store_in_package()
except ModuleNotFoundError as error:
    print(error, file=sys.stderr)
    sys.exit({_PACKAGE_MISSING})
"""


class BuildWithRules(build_py):
    """Copies the modules, and then lets that copy compile its rules. An editable build compiles in the checkout."""

    def run(self) -> None:
        """Build the package. A build without isolation may lack Vectorscan; the first scan then compiles the rules."""
        super().run()
        if sys.platform == "win32":
            return  # the installation must succeed, so that `gossip` can point to WSL
        folder = os.curdir if self.editable_mode else self.build_lib
        command = [sys.executable, "-B", "-c", f"import sys; sys.path.insert(0, ''){_COMPILE}"]
        done = subprocess.run(command, cwd=folder, check=False)
        if done.returncode == _PACKAGE_MISSING:
            self.warn("the built-in rules were not compiled, so the first scan will compile them")
        else:
            done.check_returncode()

    def get_source_files(self) -> list[str]:
        """Return the files that a source distribution needs, which include this one."""
        return [*super().get_source_files(), os.path.relpath(__file__)]
