"""Selecting the refs to scan with include and exclude patterns.

`*` matches any characters, `/` included, `?` one character, and `[...]` one of a set. A pattern that begins with
neither `refs/` nor `HEAD` is the short name of a branch, a tag or a remote-tracking branch.
"""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field
from fnmatch import translate
from functools import cached_property
from typing import TYPE_CHECKING

from gossip.schemas import lazy
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.schemas.units import Target

SHORT = ("refs/heads/", "refs/tags/", "refs/remotes/")
MIRRORED = ("refs/heads/", "refs/tags/", "refs/notes/")
"""The refs that are fetched by default. Others (`refs/pull/`, `refs/changes/`) hold proposals from people without write
access, which can double the size and are not the repository's own content.
"""
DETACHED = "refs/gossip/HEAD"
"""The ref under which a mirror stores the detached HEAD of its remote."""
PUSHED = "refs/gossip/pushed/"
"""The prefix under which a mirror stores the commits that push events have named. They are always scanned."""
OPTION, OPTION_EXCLUDED = "refs", "refs_excluded"
"""Target options that hold patterns, separated by spaces, which ref names cannot contain."""
OPTION_STRICT = "refs_strict"
"""The target option for `RefSelection.strict`."""
OPTION_PULLS, OPTION_ONLY_PULLS = "pull_refs", "only_pull_refs"
"""Target options: the patterns of the refs of pull requests, and whether they replace the default refs."""
OPTION_ATTACHED = "attached"
"""The target option that marks a `wiki` or `snippets`. The patterns of a scan are not meant for their branches."""

_GLOB = lazy.regex(r"[*?\[]")
_STEP = lazy.regex(r"[~^]")
"""Separates the ref from the ancestry steps in a revision such as `main~2`."""
_BAD = lazy.regex(r"[\x00-\x20\x7f~^:\\]")
_BRANCH = lazy.regex(
    r"refs/heads/.+|(worktrees/[^/]+/)?HEAD|refs/remotes/(?!([^/]+/)?(pr|pull|merge-requests)/\d+(/head|/merge)?$).+"
)


def is_branch(name: str) -> bool:
    """Whether a ref is a local or remote-tracking branch, or a checkout. A fetched pull request is not.

    >>> [is_branch(f"refs/{name}") for name in ("remotes/origin/next", "remotes/origin/pr/7", "pull/7/head", "tags/v1")]
    [True, False, False, False]
    """
    return _BRANCH.fullmatch(name) is not None


@dataclass(frozen=True)
class RefSelection:
    """Patterns of refs. Without any, everything is selected."""

    included: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()
    since: str = field(default="", compare=False)
    """The base revision of `--since`. The ref that it names is fetched in addition to the selected ones."""
    strict: bool = field(default=False, compare=False)
    """Whether each name without wildcards must exist. A missing one is a typing error if a scan has only one target."""
    pulls: tuple[str, ...] = ()
    """The patterns of the refs of pull requests. They are fetched in addition, and a repository need not have any."""
    _memo: dict[str, bool] = field(default_factory=dict, init=False, repr=False, compare=False)

    @classmethod
    def of(cls, target: Target) -> RefSelection:
        """The selection in a target's options."""
        if target.option(OPTION_ATTACHED):
            return cls(since=target.option("since"))
        keys = OPTION, OPTION_EXCLUDED, OPTION_PULLS
        included, excluded, pulls = (tuple(target.option(key).split()) for key in keys)
        if included or target.option(OPTION_ONLY_PULLS):
            included += pulls
        return cls(included, excluded, target.option("since"), bool(target.option(OPTION_STRICT)), pulls)

    @property
    def everything(self) -> bool:
        """Whether there is no pattern."""
        return not (self.included or self.excluded)

    def options(self) -> dict[str, str]:
        """The selection as target options, independent of the order in which patterns were given."""
        named = {OPTION: self.included, OPTION_EXCLUDED: self.excluded}
        return {key: " ".join(sorted(set(patterns))) for key, patterns in named.items() if patterns}

    def check(self) -> None:
        """Raises MisuseError for a pattern that no ref name could match."""
        for pattern in (*self.included, *self.excluded):
            if not pattern or _BAD.search(pattern):
                raise MisuseError(
                    f"ref pattern {pattern!r}: no ref has such a name; give one as main, release/* or refs/pull/*"
                )

    @cached_property
    def _wanted(self) -> re.Pattern[str]:
        return _joined(self.included)

    @cached_property
    def _unwanted(self) -> re.Pattern[str]:
        return _joined(self.excluded)

    @cached_property
    def _pulls(self) -> re.Pattern[str]:
        return _joined(self.pulls)

    @cached_property
    def _start(self) -> re.Pattern[str]:
        return _joined((_STEP.split(self.since)[0],))

    def selects(self, name: str | bytes) -> bool:
        """Whether a ref of this repository is to be scanned."""
        text = os.fsdecode(name)
        found = self._memo.get(text)
        if found is None:
            taken = not self.included or self._wanted.fullmatch(text) is not None
            found = self._memo[text] = taken and not (self.excluded and self._unwanted.fullmatch(text))
        return found or text.startswith(PUSHED)

    def mirrors(self, name: str, head: str = "") -> bool:
        """Whether a ref of a remote repository is to be fetched. `head`: the branch that its HEAD names, if any."""
        if name.startswith(PUSHED):
            return False
        return any(map(self._start.fullmatch, (name, "HEAD") if name == head else (name,))) or self._scans(name, head)

    def _scans(self, name: str, head: str) -> bool:
        """Whether a ref of a remote repository is to be scanned."""
        if self.included:
            return self.selects(name) or (name == head and self.selects("HEAD"))
        usual = name.startswith(MIRRORED) or (name == "HEAD" and not head)
        return (usual or self._pulls.fullmatch(name) is not None) and self.selects(name)

    def verify(self, repository: str, names: Iterable[str | bytes], head: str | None = None) -> None:
        """Raises MisuseError if nothing is selected. For a remote repository, pass `head` as for `mirrors`.

        A repository without any refs is simply empty, which is not an error.
        """
        if self.everything or (self.pulls and self.included == self.pulls):
            return
        known = [name for name in map(os.fsdecode, names) if not name.startswith(PUSHED)]
        matches = any(self.selects(name) if head is None else self._scans(name, head) for name in known)
        if not known or (matches and not self.strict):
            return
        plain = (pattern for pattern in self.included if not _GLOB.search(pattern))
        if missing := [pattern for pattern in plain if not any(map(_joined((pattern,)).fullmatch, known))]:
            raise MisuseError(f"{repository}: has no ref {' or '.join(missing)}; `git ls-remote` lists what there is")
        if not matches:
            raise MisuseError(f"{repository}: none of its {len(known)} refs is selected; check --branch and --ref")


def _joined(patterns: Iterable[str]) -> re.Pattern[str]:
    full: list[str] = []
    for pattern in patterns:
        whole = pattern.startswith("refs/") or pattern == "HEAD"
        full.extend([pattern] if whole else [prefix + pattern for prefix in SHORT])
    return re.compile("|".join(map(translate, full)))
