"""The packs of a repository, and which of them has an object.

Git may pack anew at any time: packs stay readable once they are mapped, and those that came later can be looked for.
"""

from __future__ import annotations

import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.objects.alternates import names_in
from gossip.connectors.git.packs.file import PackFile
from gossip.connectors.git.packs.formats import ObjectFormat
from gossip.connectors.git.packs.multi import MultiPackIndex
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_FINAL = ("pack-", "loose-")
"""What Git calls its packs once they are whole, the second in `git maintenance`: without an index they are damaged."""
_MOVE_SECONDS, _MOVE_LOOKS = 0.2, 10


class Packs:
    """The packs of some object folders, by number. A pack keeps its number; those that come later get the next ones."""

    def __init__(self, folders: Sequence[Path], form: ObjectFormat, losses: list[Loss], *, verify: bool) -> None:
        """What cannot be read is added to `losses`. `verify`: check all that is read."""
        self._folders, self._form, self._losses, self._verify = folders, form, losses, verify
        self._stamps = self._pack_stamps()
        self._multi = {folder: multi for folder in self._folders if (multi := _multi_of(folder, form)) is not None}
        self.files = [pack for folder in self._folders for pack in self._usable(self._pack_paths(folder))]
        # Where another pack has an object too, that one is asked.
        self.files.sort(key=lambda file: bool(file.doubt))
        self._tables = self._complete_tables()
        covered = {number for _, numbers in self._tables for number in numbers}
        self._others = [number for number in range(len(self.files)) if number not in covered]
        """Packs whose objects no table has."""

    def find(self, name: bytes) -> tuple[int, int] | None:
        """(pack number, offset) of a packed object."""
        for multi, numbers in self._tables:
            found = multi.find(name)
            if found is not None and found[0] < len(numbers):
                return numbers[found[0]], found[1]
        for number in self._others:
            index = self.files[number].index
            entry = index.find(name)
            if entry is not None:
                return number, index.offset(entry)
        return None

    def at(self, path: Path) -> PackFile | None:
        """The pack of a path; None if it was removed before the packs were listed."""
        found = next((file for file in self.files if file.path == path), None)
        return self.at(path) if found is None and self.look_again() else found

    def look_again(self) -> bool:
        """Whether there were new packs, which are now known. Those that are gone stay: they are mapped."""
        stamps = self._pack_stamps()
        if stamps == self._stamps:
            return False
        self._stamps = stamps
        known = {file.path for file in self.files}
        for folder in self._folders:
            paths = self._pack_paths(folder)
            self.files.extend(self._usable(path for path in paths if path not in known))
        self._others.extend(range(len(known), len(self.files)))
        return len(self.files) > len(known)

    def prepare(self) -> None:
        """Read the headers of all packs, once for the processes that are forked later."""
        for file in self.files:
            with suppress(PermanentError):  # a loss once it is planned
                file.headers  # noqa: B018

    def _complete_tables(self) -> list[tuple[MultiPackIndex, list[int]]]:
        """Multi-pack indexes of which all packs are there and beyond doubt, with the packs' numbers."""
        numbers = {(file.path.parent.parent, file.path.stem): n for n, file in enumerate(self.files) if not file.doubt}
        found = []
        for folder, multi in self._multi.items():
            if all((folder, name) in numbers for name in multi.packs):
                found.append((multi, [numbers[folder, name] for name in multi.packs]))
        return found

    def _pack_paths(self, folder: Path) -> list[Path]:
        names = names_in(folder / "pack", self._losses)
        # Git reads what has an index, whatever its name (prepare_pack in its odb/source-packed.c).
        packs = (name for name in names if name.endswith(".pack"))
        there = set(names)
        return sorted(
            folder / "pack" / name for name in packs if name.startswith(_FINAL) or f"{name[:-5]}.idx" in there
        )

    def _usable(self, paths: Iterable[Path]) -> Iterator[PackFile]:
        for path in paths:
            file = PackFile(path, self._multi.get(path.parent.parent), self._form, verify=self._verify)
            try:
                doubt = file.doubt  # opened here, so that a damaged one is reported once
            except (PermanentError, OSError) as err:
                if isinstance(err, FileNotFoundError):
                    # To Git a pack without an index is none: a fetch that was ended leaves such. The walk tells whether
                    # anything is missing.
                    if _is_moving(path):
                        yield from self._usable([path] if path.exists() else ())
                else:
                    self._losses.append(Loss("damaged-object", str(path), str(err)))
            else:
                if doubt:
                    self._losses.append(Loss("damaged-object", str(path), doubt))
                yield file

    def _pack_stamps(self) -> list[int]:
        """The times of the pack folders, which change when a pack comes or goes."""
        found = []
        for folder in self._folders:
            try:
                found.append((folder / "pack").stat().st_mtime_ns)
            except OSError:
                found.append(0)
        return found


def _multi_of(folder: Path, form: ObjectFormat) -> MultiPackIndex | None:
    """The multi-pack index of an object folder; None without one that is sound: the packs have their own."""
    try:
        return MultiPackIndex(folder / "pack" / "multi-pack-index", form)
    except (PermanentError, OSError):
        return None


def _is_moving(pack: Path) -> bool:
    """Whether a pack that lacks its index is gone or has it in a moment: Git removes the index first and writes it
    last.
    """
    for _ in range(_MOVE_LOOKS):
        if pack.with_suffix(".idx").exists() or not pack.exists():
            return True
        time.sleep(_MOVE_SECONDS / _MOVE_LOOKS)
    return False
