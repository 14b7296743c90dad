"""Looks for the values of secrets in the current files of a target, where no rule need match them.

A value is read again from the blob in which it was found, and stays in this process. Only its places are returned.
"""

from __future__ import annotations

import time
from collections import defaultdict
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.chunks import gather
from gossip.engine.decode.content import Content, Gap, Text, contents
from gossip.engine.decode.plain import Policy, needs_no_conversion
from gossip.engine.decode.segment import Spot, segments
from gossip.engine.detect.values import CONTEXT_BYTES, Form, ValueSearch, forms_of, hashes_in
from gossip.engine.findings import display_path
from gossip.engine.identity import TenantKey
from gossip.engine.limits import SEGMENT_BYTES
from gossip.engine.live.model import SECRET
from gossip.engine.rereading import Rereader, Sought
from gossip.operators.selection import selection_of
from gossip.schemas.errors import GossipError, PermanentError
from gossip.schemas.protocols import CurrentFiles, Document, StoredFile
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from gossip.engine.detect.detector import Detector
    from gossip.engine.structure.entry import Span
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.live import SecretPlace

_ATTEMPTS_MAX = 4
"""Most occurrences that are read to recover one value."""
_FILES_MAX = 1000
"""Most files that are listed for one secret."""
_HASHED_BYTES_MAX = 1 << 20
"""The limit on a file's size times the number of previews that are sought in it by their hashes."""
_MEDIA = frozenset(b"avif eot gif ico jpeg jpg mov mp3 mp4 ogg otf png psd ttf wav webm webp woff woff2".split())
"""Extensions of files that are not inflated only to find that they are binary."""


class ValuePlace(NamedTuple):
    """The first place of a value in a current file."""

    file: StoredFile
    span: Span
    spot: Spot
    decode_path: tuple[str, ...]
    container_path: tuple[str, ...]


class ValueFinder:
    """Searches the files of one target for some secrets, which are given by their hashes with their occurrences."""

    def __init__(
        self,
        config: ScanConfig,
        detector: Callable[[], Detector],
        files: CurrentFiles,
        secrets: Mapping[str, Sequence[SecretPlace]],
    ) -> None:
        self._files, self._secrets = files, secrets
        self._selection = selection_of(config)
        self._policy = Policy(archives=config.archives, binary=config.scan_binary)
        self._rereader = Rereader(TenantKey(config.tenant_key), detector)
        self._by_path: defaultdict[str, set[str]] = defaultdict(set)
        for secret, places in secrets.items():
            for place in places:
                self._by_path[place.path].add(secret)
        self.unknown: set[str] = set()
        """The secrets that may be in something that could not be read."""

    def paths(self, since: str, last_paths: Mapping[str, str], unsearched: Collection[str]) -> dict[str, str | None]:
        """Return a current path for each secret that has one, and None for each that may be in an unreadable file.

        Only the secrets in `unsearched` may be in files that are unchanged since the commit `since`. These files are
        read last, if such a secret is neither in a changed file nor at the path that `last_paths` has for it.
        """
        found: dict[str, str | None] = {}

        def search(files: Iterable[StoredFile], wanted: set[str]) -> None:
            for secret, value_place in self._places_in(files) if wanted else ():
                found.setdefault(secret, display_path(value_place.file.path))
                wanted.discard(secret)
                if not wanted:
                    return

        search((file for path in sorted(set(last_paths.values())) for file in self._files.at(path)), set(self._forms))
        search(self._files.changed(since), self._forms.keys() - found.keys())
        if since:
            search(self._files.changed(""), (self._forms.keys() & unsearched) - found.keys())
        found.update(self._by_hash(last_paths))
        return dict.fromkeys(self.unknown) | found

    def places(self) -> dict[str, list[ValuePlace]]:
        """Return the places of the secrets in all current files, one for each path."""
        found: defaultdict[str, dict[bytes, ValuePlace]] = defaultdict(dict)
        for secret, value_place in self._places_in(self._files.changed("")):
            if len(found[secret]) < _FILES_MAX:
                found[secret].setdefault(value_place.file.path, value_place)
        return {secret: list(by_path.values()) for secret, by_path in found.items()}

    def secrets_in(self, file: StoredFile) -> set[str]:
        """Return the secrets whose values are in one file, which may be of any commit."""
        return {secret for secret, _ in self._places_in((file,))}

    @cached_property
    def _forms(self) -> dict[str, list[Form]]:
        """The forms of the secrets that can be read again. A blob is opened once for all that are sought in it."""
        forms: dict[str, list[Form]] = {}
        in_blobs = {secret: [one for one in places if one.object_id] for secret, places in self._secrets.items()}
        for attempt in range(_ATTEMPTS_MAX):
            blobs: defaultdict[tuple[str, str], list[Sought]] = defaultdict(list)
            for secret, places in in_blobs.items():
                if secret not in forms and attempt < len(places):
                    blobs[places[attempt].path, places[attempt].object_id].append(Sought(places[attempt], ()))
            for (path, blob), sought in blobs.items():
                with suppress(GossipError, OSError):  # the blob may have been pruned since it was scanned
                    forms.update(self._read_again(path, blob, sought))
        return forms

    def _read_again(self, path: str, blob: str, sought: list[Sought]) -> Iterator[tuple[str, list[Form]]]:
        left = set(sought)
        # A history is scanned without names, except that some blobs are also read as dotenv files.
        for name in ("", path.rpartition("/")[2]):
            for opened in self._files.open(StoredFile(path.encode(errors="replace"), blob)) if left else ():
                if isinstance(opened, Document):
                    packed = any(one.place.decode_path or one.place.container_path for one in left)
                    texts = _contents(opened, name, Policy(archives=packed, binary=True))
                    for one, reading in self._rereader.read(texts, list(left)):
                        left.discard(one)
                        forms = forms_of(reading.values[SECRET].encode("utf-8", "surrogateescape"))
                        if reading.written and all(form.text != reading.written.text for form in forms):
                            forms.append(reading.written)
                        yield one.place.secret_hash, forms

    @cached_property
    def _search(self) -> ValueSearch:
        return ValueSearch(self._forms)

    def _places_in(self, files: Iterable[StoredFile]) -> Iterator[tuple[str, ValuePlace]]:
        if not self._search.bytes_max:
            return
        unreadable = False
        try:
            for file in files:
                try:
                    for text in self._texts(file):
                        yield from self._in_text(file, text)
                except (GossipError, OSError):
                    unreadable = True
        except (GossipError, OSError):
            unreadable = True
        if unreadable:
            self.unknown.update(self._forms)

    def _texts(self, file: StoredFile) -> Iterator[Text]:
        """Yield the texts of a file. Archives and documents are slow to open, so they must have had a secret before."""
        path = display_path(file.path)
        former = self._by_path.get(path, ())
        is_media = not (former or self._policy.binary) and file.path.rpartition(b".")[2].lower() in _MEDIA
        if is_media or self._selection.excludes(file.path):
            return
        policy = Policy(self._policy.archives and bool(former), self._policy.binary)
        for opened in self._files.open(file):
            if isinstance(opened, Loss) and (file.object_id or opened.kind != "vanished"):
                raise PermanentError(f"{path}: {opened.detail}")
            if isinstance(opened, Document) and not self._selection.oversized(opened.size):
                for item in _contents(opened, path.rpartition("/")[2], policy):
                    if isinstance(item, Text):
                        yield item
                    elif isinstance(item, Gap):
                        self.unknown.update(former)

    def _in_text(self, file: StoredFile, text: Text) -> Iterator[tuple[str, ValuePlace]]:
        found: dict[str, tuple[Span, Spot, Form]] = {}
        overlap = self._search.bytes_max + 2 * CONTEXT_BYTES
        for part in segments(text.chunks, SEGMENT_BYTES + overlap, overlap):
            # A value at the edge of a segment may be part of a longer word. The segment beside it decides that.
            within = CONTEXT_BYTES if part.base else 0, len(part.data) - (0 if part.last else CONTEXT_BYTES)
            for secret, ((start, end), form) in self._search.first_in(part.data, within).items():
                found.setdefault(secret, ((part.base + start, part.base + end), part.spot(start, end), form))
        for secret, (span, spot, form) in found.items():
            steps = (text.steps_at(span[0]) if text.steps_at else text.steps) + form.decode_path
            stored = text.origin(*span) if text.origin else span
            yield secret, ValuePlace(file, stored, text.spot(*span) if text.spot else spot, steps, text.container)

    def _by_hash(self, last_paths: Mapping[str, str]) -> Iterator[tuple[str, str]]:
        """Yield the secrets that cannot be read again and are still in a file that had them, each with its path."""
        by_path: defaultdict[str, set[str]] = defaultdict(set)
        for secret in self._secrets.keys() - self._forms.keys():
            for path in {last_paths.get(secret, ""), *(place.path for place in self._secrets[secret])} - {""}:
                by_path[path].add(secret)
        for path, secrets in sorted(by_path.items()):
            previews = {self._secrets[secret][0].preview for secret in secrets}
            try:
                for secret in secrets.intersection(self._hashes_at(path, previews)):
                    yield secret, path
            except (GossipError, OSError):
                self.unknown |= secrets

    def _hashes_at(self, path: str, previews: set[str]) -> Iterator[str]:
        room = _HASHED_BYTES_MAX // len(previews)
        for text in (text for file in self._files.at(path) for text in self._texts(file)):
            data = gather(iter(text.chunks), room)
            if not isinstance(data, bytes):
                return
            room -= len(data)
            for preview in previews:
                yield from hashes_in(data, preview, self._rereader.hash_of)


def _contents(document: Document, name: str, policy: Policy) -> Iterable[Content]:
    data = document.lineage.data if document.lineage else None
    if data is not None and not policy.archives and needs_no_conversion(data):
        return (Text((data,)),)
    return contents(name, document.chunks, policy, time.monotonic, document.seekable)
