"""The notes and losses of a summary, as sentences."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from gossip.connectors.report.display import visible
from gossip.schemas.summary import OWNERS_NOTE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gossip.schemas.summary import Summary

_SENTENCES: Final = MappingProxyType(
    {
        "all-excluded": (
            "1 target has no file left to scan: the path options exclude all of them",
            "{:,} targets have no file left to scan: the path options exclude all of them",
        ),
        "beside-prefix": (
            "1 prefix may be an object too, which may not be read; end it with /",
            "{:,} prefixes may be objects too, which may not be read; end them with /",
        ),
        "dead-link": (
            "1 link of an index leads to nothing",
            "{:,} links of indexes lead to nothing",
        ),
        "encrypted": (
            "1 file encrypted by git-crypt was not read; git-crypt unlock opens it",
            "{:,} files encrypted by git-crypt were not read; git-crypt unlock opens them",
        ),
        "expired": (
            "1 CI log or artefact has expired, and cannot be read any more",
            "{:,} CI logs or artefacts have expired, and cannot be read any more",
        ),
        "folder": (
            "1 folder of a repository was scanned without its history; scan its root",
            "{:,} folders of repositories were scanned without history; scan their roots",
        ),
        "foreign-layer": (
            "1 foreign layer is stored outside its registry, and was not read",
            "{:,} foreign layers are stored outside their registries, and were not read",
        ),
        "held": (
            "1 secret that was there before is left out; --whole-files reports it",
            "{:,} secrets that were there before are left out; --whole-files reports them",
        ),
        "known": (
            "1 secret that earlier scans found is left out; gossip findings lists it",
            "{:,} secrets that earlier scans found are left out; see gossip findings",
        ),
        "left-out": (
            "1 more finding is not in this file, which may hold no more; other formats have it",
            "{:,} more findings are not in this file, which may hold no more; other formats have them",
        ),
        "lfs": (
            "1 file is a Git LFS pointer; after git lfs pull, --no-history reads it",
            "{:,} files are Git LFS pointers; after git lfs pull, --no-history reads them",
        ),
        "no-paths": (
            "1 target has no paths, so the path options do not apply to it",
            "{:,} targets have no paths, so the path options do not apply to them",
        ),
        "no-size": (
            "1 input of unknown size was scanned without regard to --max-file-size",
            "{:,} inputs of unknown size were scanned without regard to --max-file-size",
        ),
        "no-tag": (
            "1 repository has no tag that matches; ?tags=* chooses all tags",
            "{:,} repositories have no tag that matches; ?tags=* chooses all tags",
        ),
        "other-platform": (
            "1 tag has no image for the chosen platform",
            "{:,} tags have no image for the chosen platform",
        ),
        "reopened": (
            "1 secret that was marked as fixed is open again; findings show says why",
            "{:,} secrets marked as fixed are open again; findings show says why",
        ),
        "repositories": (
            "1 repository in a folder was scanned without its history; name its root",
            "{:,} repositories in folders were scanned without history; name their roots",
        ),
        "settled": (
            "1 secret that somebody has decided on is left out",
            "{:,} secrets that were decided on are left out",
        ),
        "repository-gone": (
            "1 repository is gone; its findings stay open: gossip targets --health gone",
            "{:,} repositories are gone; findings stay open: gossip targets --health gone",
        ),
        "shallow": (
            "1 shallow clone lacks older history: git fetch --unshallow, CI fetch-depth: 0",
            "{:,} shallow clones lack older history: git fetch --unshallow, CI fetch-depth: 0",
        ),
        "unplaced": (
            "1 secret has no place yet: the scan was stopped; let it run to its end",
            "{:,} secrets have no places yet: the scan was stopped; let it run to its end",
        ),
    }
)
"""Singular and plural sentence for each kind of note. Those for `Summary.notes` fit one terminal line."""
_LOGIN: Final = "login:"
"""The start of the note for a Git config file with a login. The file's path follows."""


def sentences(notes: Mapping[str, int], left_out: int = 0) -> Iterator[tuple[str, str]]:
    """Yield the kind and sentence of each note, sorted by kind. An unknown kind is shown as its name and count.

    `left_out` is the number of findings that did not fit into the file.

    >>> list(sentences({"other": 2, "held": 1}))
    [('held', '1 secret that was there before is left out; --whole-files reports it'), ('other', 'other 2')]
    """
    for kind, count in sorted({**notes, **({"left-out": left_out} if left_out else {})}.items()):
        if kind in _SENTENCES:
            one, more = _SENTENCES[kind]
            yield kind, one if count == 1 else more.format(count)
        elif kind.startswith(OWNERS_NOTE):
            yield "codeowners", visible(kind.removeprefix(OWNERS_NOTE))
        elif kind.startswith(_LOGIN):
            yield "login", f"{visible(kind.removeprefix(_LOGIN))} holds a login; remove it before you share the folder"
        else:
            yield kind, f"{visible(kind)} {count:,}"


def losses_told(summary: Summary) -> Iterator[tuple[str, str]]:
    """Yield the kind and sentence of each named loss, and one more sentence per kind for those only counted."""
    record = summary.to_record()
    for kind, total in record["losses"].items():
        named = [loss for loss in record["losses_named"] if loss["kind"] == kind]
        for loss in named:
            detail = f": {loss['detail']}" if loss["detail"] else ""
            yield kind, f"not scanned: {loss['where']}{detail}"
        if total > len(named):
            yield kind, f"not scanned: {total - len(named)} more that are counted but not named"
