"""Decides which paths `--exclude`, `--include` and `--exclude-paths` leave to scan."""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import takewhile
from typing import TYPE_CHECKING

from gossip.engine.matching import compile_text
from gossip.engine.paths.globs import verdict
from gossip.engine.paths.options import globs_of

if TYPE_CHECKING:
    from gossip.schemas.config import ScanConfig

_PATHS_KNOWN_MAX = 16_384
_LOOKS_AHEAD = r"\$|\\[zbB]"
"""Finds, with some false hits, what lets a regular expression match a folder's path but not the paths below it."""


class PathFilter:
    """The path options of a scan, compiled."""

    def __init__(self, config: ScanConfig) -> None:
        self._exclude, self._include = (
            [
                glob._replace(from_root=text in config.root_patterns)
                for glob, text in zip(globs_of(flag, texts), texts, strict=True)
            ]
            for flag, texts in (("--exclude", config.exclude), ("--include", config.include))
        )
        self._regexes_from_root = config.exclude_paths in config.root_patterns
        final = takewhile(lambda glob: not glob.negated, reversed(self._exclude))
        self._emptying = [glob for glob in final if glob.any_name]
        """The patterns that leave nothing of a folder, although they do not match the folder itself."""
        self._regexes = [compile_text(regex) for regex in config.path_regexes]
        self._folder_regexes = [regex for regex in self._regexes if not re.search(_LOOKS_AHEAD, regex.pattern)]
        self._inherited = lru_cache(_PATHS_KNOWN_MAX)(self._of_folder)
        self.excludes = lru_cache(_PATHS_KNOWN_MAX)(self._excludes)
        """See `Selection.excludes`. It is cached, because a history repeats paths."""

    def _excludes(self, *spellings: bytes) -> bool:
        if not spellings[0]:
            return False
        is_folder = spellings[0].endswith(b"/")
        excluded, included = self._inherited(_parents(spellings))
        regexes = self._folder_regexes if is_folder else self._regexes
        paths = spellings[:1] if self._regexes_from_root else spellings
        if excluded or any(regex.search(path.decode("utf-8", "replace")) for regex in regexes for path in paths):
            return True
        if is_folder:
            if verdict(self._emptying, [path + b"any" for path in spellings], is_folder=False):
                return True
            return bool(self._include) and not included and not any(map(self._may_include_below, spellings))
        if verdict(self._exclude, spellings, is_folder=False):
            return True
        own = verdict(self._include, spellings, is_folder=False)
        return bool(self._include) and not (included if own is None else own)

    def _of_folder(self, spellings: tuple[bytes, ...]) -> tuple[bool, bool]:
        """Whether a folder is excluded, and whether it is included, by itself or by a folder above it."""
        included = None
        while spellings:
            if verdict(self._exclude, spellings, is_folder=True):
                return True, False
            if included is None:
                included = verdict(self._include, spellings, is_folder=True)
            spellings = _parents(spellings)
        return False, bool(included)

    def _may_include_below(self, folder: bytes) -> bool:
        starts = (glob.start for glob in self._include if not glob.negated)
        return any(start.startswith(folder) or folder.startswith(start) for start in starts)


def _parents(paths: tuple[bytes, ...]) -> tuple[bytes, ...]:
    """The paths up to their last slash, without those that have none."""
    return tuple(parent for path in paths if (parent := path.rpartition(b"/")[0]))
