"""Maps target kinds to source classes. A kind that ends in `://` handles the URLs of that scheme."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING

from gossip.schemas.errors import MissingRefError, MisuseError
from gossip.schemas.protocols import close_source
from gossip.schemas.units import HOST_CONTENT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from importlib.metadata import EntryPoint, EntryPoints

    from gossip.schemas.protocols import Source
    from gossip.schemas.units import Target

IMAGE = "oci_image"
"""The kind of `oci://` targets. No scheme has this name, so a plugin for `oci://` keeps its URLs."""

SOURCES = MappingProxyType(
    {
        HOST_CONTENT: "gossip.connectors.content.source:ContentSource",
        "files": "gossip.connectors.files.source:FileSource",
        "git": "gossip.connectors.git.source:GitSource",
        "kafka://": "gossip.connectors.kafka.source:TopicSource",
        "lost": "gossip.connectors.git.remote.lost:LostSource",
        "objects": "gossip.connectors.objects.source:ObjectSource",
        IMAGE: "gossip.connectors.images.source:ImageSource",
        "pushed": "gossip.connectors.git.modes.push:PushedSource",
        "stdin": "gossip.connectors.files.stdin:StdinSource",
    }
)

ORGANISATION_SCHEMES = ("org", "org+http", "org+https")
"""After organisations have been listed, these name the targets of kind HOST_CONTENT."""

GROUP = "gossip.connectors"
"""Entry point group for plugins: URL scheme to `module:SourceClass`. Plugins cannot replace entries of `SOURCES`."""

FOLLOWED = "followed"
"""Option of a local target that is read as a repository or as plain files, whichever it is when it is opened."""

PACKS_HELD_MAX = 128
"""Most packs opened in advance. Further repositories are opened on demand."""


def open_source(target: Target) -> Source:
    """Open the source of a target, importing its module on first use. Errors of the source propagate."""
    if target.option(FOLLOWED):
        from gossip.connectors.git.detect import is_repository

        target = replace(target, kind="git" if is_repository(target.location) else "files")
    place = SOURCES.get(target.kind) or SOURCES.get(f"{target.kind}://")
    if place is not None:
        module, _, name = place.partition(":")
        made = getattr(import_module(module), name)
    else:
        made = _installed(target.kind).load()
    source: Source = made(target)
    return source


@contextmanager
def opened(target: Target) -> Iterator[Source]:
    """Open the source of a target for a short question, such as its id or fingerprint, and close it afterwards."""
    source = open_source(target)
    try:
        yield source
    finally:
        close_source(source)


def has_connector(name: str) -> bool:
    """Return whether `SOURCES` or a plugin handles a scheme, such as `notes` for `notes://...`."""
    built_in = f"{name}://" in SOURCES or name in ORGANISATION_SCHEMES
    return built_in or (name not in SOURCES and name in _installed_points().names)


def _installed_points() -> EntryPoints:
    """Return the plugins' entry points. The import takes 10 ms, so it is deferred until a URL is named."""
    from importlib.metadata import entry_points

    return entry_points(group=GROUP)


def _installed(name: str) -> EntryPoint:
    """Return the plugin entry point called `name`. Raises MisuseError unless there is exactly one."""
    found = {point.value: point for point in _installed_points().select(name=name)}
    if not found:
        raise MisuseError(f"{name}: no installed package has a connector of that name; is it in this environment?")
    if len(found) > 1:
        raise MisuseError(f"{name}: several packages have a connector of that name ({', '.join(sorted(found))})")
    return next(iter(found.values()))


class OpenedSources:
    """Sources opened before a run forks, so that all workers see the same repository despite repacks or deletions."""

    def __init__(self, targets: Iterable[Target], *, listed: bool = False) -> None:
        """Open the sources of `targets`. Their errors propagate, except that `listed` ones may lack a selected ref."""
        self.resolve: Callable[[Target], Target] = lambda target: target
        """Gives the target to open in place of one that was not opened in advance."""
        self._listed = listed
        self._sources: dict[int, Source] = {}
        self._packs = 0
        self.add(targets)

    def add(self, targets: Iterable[Target]) -> None:
        """Open the sources of more targets; their errors propagate."""
        given = list(targets)
        for target in given:
            try:
                source = open_source(target)
            except MissingRefError:
                if self._listed:
                    continue  # its planner meets the same error, and reports a loss
                raise
            prepare = getattr(source, "prepare", None)
            if prepare is not None and self._packs < PACKS_HELD_MAX:
                self._packs += max(prepare(alone=len(given) == 1), 1)
                self._sources[target.index] = source
            else:
                close_source(source)

    def __call__(self, target: Target) -> Source:
        """Return the source of a target, for use by one thread per process."""
        return self._sources.get(target.index) or open_source(self.resolve(target))

    def release(self, target: int, source: Source) -> None:
        """Take back a source. One that was opened in advance stays open, because another thread may have it too."""
        if source is not self._sources.get(target):
            close_source(source)
        elif drop_caches := getattr(source, "drop_caches", None):
            drop_caches()

    def close(self) -> None:
        """Close the sources that were opened in advance."""
        while self._sources:
            close_source(self._sources.popitem()[1])
