"""A bare copy of a remote repository, kept between runs and updated by fetching what is new.

A fetch puts a whole pack in place before it moves refs, so an interrupted one leaves a mirror that is merely out of
date. The next refresh removes half-written files. Objects are never removed.

Each fetch adds a pack, and every reader has to map each pack. So the smallest packs are merged, which
rewrites an object about log2(size) times in a mirror's life. Readers that have mapped the old packs can go on.
"""

from __future__ import annotations

import os
import re
import shutil
import time
from collections import defaultdict
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import pygit2
from blake3 import blake3
from pygit2.enums import Option

from gossip.connectors.git.objects.alternates import FETCHED_TIPS
from gossip.connectors.git.packs.index import PackIndex
from gossip.connectors.git.refs.files import read_refs
from gossip.connectors.git.refs.selection import DETACHED, PUSHED, RefSelection
from gossip.connectors.git.remote.client import Callbacks, FetchLimits, connect, fetch_one, heads, talking
from gossip.connectors.git.remote.mirror_folder import note_size
from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.connectors.git.remote.rate_limits import within_rate_limit
from gossip.connectors.locks import locked
from gossip.engine.retry import Backoff
from gossip.schemas.errors import MisuseError, PermanentError, RetryableError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from io import FileIO

    from gossip.connectors.git.remote.client import Progress
    from gossip.connectors.git.remote.urls import Remote

PACKS_MAX = 32
"""With more packs than this, the smallest are merged."""
_SUFFIXES = (".pack", ".idx", ".rev", ".bitmap", ".promisor", ".mtimes")
"""The files that Git may write for one pack."""
LOCK_WAIT_SECONDS = 30.0
"""How long another process may hold the mirror before a refresh gives up."""
ATTEMPTS_MAX = 3
"""Most attempts of a refresh when the network fails."""
BACKOFF = Backoff(0.5, 1.0)
REFSPECS_MAX = 512
"""Most refs that a fetch names one by one: each is compared with every ref of the server."""
SILENT_SECONDS = 10.0
"""A server that has kept a request waiting this long without any answer is not asked again at once."""
X = TypeVar("X")
_OFFER, _GRAFTS = "refs/gossip/offer", "info/grafts"
_EMPTY = ".polls"
_idle: defaultdict[str, list[Any]] = defaultdict(list)
_NAME_CHARS_MAX = 60
_HASH_CHARS = 16
_UNSAFE = re.compile(r"[^A-Za-z0-9._-]+")
_STALE = re.compile(r"(pack_git2_|tmp_|pack-[0-9a-f]+\.(idx|rev)\.lock)")


def consolidate(repository: Any, folder: Path) -> int:
    """Merge the smallest packs of a folder into one if there are too many, and return how many were merged.

    The caller holds the mirror's lock. If merging fails, the packs stay as they are.
    """
    sizes = sorted((path.stat().st_size, path) for path in _packs(folder))
    if len(sizes) <= PACKS_MAX:
        return 0
    chosen: list[Path] = []
    total = 0
    for number, (size, path) in enumerate(sizes):
        if number > len(sizes) // 2 and size > total:
            break
        chosen.append(path)
        total += size
    try:
        names = _names(chosen)
        merged = _merge(repository, folder, names)
        if merged in chosen or not names <= _names([merged]):
            return 0
    except (PermanentError, pygit2.GitError, KeyError, ValueError, OSError):
        return 0
    (folder / "multi-pack-index").unlink(missing_ok=True)
    for path in chosen:
        # Remove the pack first: without its index it would look damaged to a reader that opens it now.
        for suffix in _SUFFIXES:
            path.with_suffix(suffix).unlink(missing_ok=True)
    return len(chosen)


def _packs(folder: Path) -> set[Path]:
    """The packs that may be replaced: all, whatever their names, except those with a `.keep` file."""
    return {path for path in folder.glob("*.pack") if not path.with_suffix(".keep").exists()}


def _names(packs: list[Path]) -> set[bytes]:
    names: set[bytes] = set()
    for path in packs:
        index = PackIndex(path.with_suffix(".idx"))
        try:
            names.update(index.name(entry) for entry in range(index.count))
        finally:
            index.close()
    return names


def _merge(repository: Any, folder: Path, names: set[bytes]) -> Path:
    """Write the named objects into one new pack, and return its path."""
    before = _packs(folder)
    builder = pygit2.PackBuilder(repository)
    for name in sorted(names):
        builder.add(pygit2.Oid(raw=name))
    builder.write(os.fspath(folder))
    (made,) = _packs(folder) - before
    return made


def mirror_name(remote: Remote) -> str:
    """The folder name of a remote's mirror: readable, and unique to the remote's identity."""
    text = _UNSAFE.sub("-", remote.identity)[-_NAME_CHARS_MAX:].strip("-.") or "repository"
    digest = blake3(remote.identity.encode("utf-8", "surrogateescape")).hexdigest()[:_HASH_CHARS]
    return f"{text}-{digest}.git"


class Mirror:
    """The mirror of one remote repository. Not thread-safe; a file lock serialises processes."""

    def __init__(
        self,
        remote: Remote,
        folder: str,
        selection: RefSelection | None = None,
        limits: FetchLimits | None = None,
        *,
        progress: Callable[[Progress], None] | None = None,
        cancelled: Callable[[], bool] | None = None,
    ) -> None:
        """`folder` holds all mirrors, each in its own subfolder. Nothing is written before `refresh`."""
        self.remote = remote
        self.path = os.path.join(folder, mirror_name(remote))
        """The bare repository."""
        self._selection = selection or RefSelection()
        self._limits = limits or FetchLimits()
        self._progress = progress
        self._cancelled = cancelled or (lambda: False)
        self._pushed, self._answered = PushedCommits(self.path), False
        self._listed: tuple[dict[str, str], str] = {}, ""
        self.fingerprint = b""
        """A digest of the refs after the last refresh."""
        self.losses: list[Loss] = []
        """The pushed commits that the last refresh could not fetch."""

    @property
    def exists(self) -> bool:
        """Whether there is a copy, however old."""
        return os.path.isdir(os.path.join(self.path, "objects"))

    def refresh(self, borrow: Callable[[str], list[bytes]] | None = None) -> bool:
        """Update the mirror's refs to the selected refs of the remote; return True if any of them changed.

        `borrow` gets the mirror's path, and returns commits that it has put there from another mirror.

        Raises RetryableError (network, time-out, mirror in use), PermanentError (no repository there, login refused),
        MisuseError (a selected ref is not there). The mirror stays readable whatever happens.
        """
        with self._held() as lock, ExitStack() as then:
            then.callback(note_size, self.path, lock)
            self._withdraw_offer()  # of a process that was killed
            borrowed = borrow is not None and self._fetch_borrowing(borrow)
            repository = _opened(self.path, self.remote.url)
            then.callback(_free, repository)
            changed = borrowed or self._retried(partial(self._refresh, repository))
            self._fetch_pushed(repository)
            self.fingerprint = _fingerprint(*self._listed, self._pushed.kept())
            return changed

    def poll(self) -> bytes:
        """The `fingerprint` that a refresh would give. It lists the remote's refs, and needs no copy of the repository.

        Raises the errors of `refresh`.
        """

        def listed() -> tuple[dict[str, str], str]:
            callbacks = Callbacks(self.remote, self._limits)
            with talking(self.remote, self._limits, callbacks), _lent(os.path.dirname(self.path)) as empty:
                return self._list(empty.remotes.create_anonymous(self.remote.url), callbacks)

        return _fingerprint(*self._retried(listed), {*self._pushed.waiting(), *self._pushed.kept()})

    def follows(self, ref: str) -> bool:
        """Whether a ref of the remote is selected. Without a copy, any ref may be the one that HEAD names."""
        head = ref
        with suppress(OSError):
            head = os.fsdecode(Path(self.path, "HEAD").read_bytes()).removeprefix("ref: ").strip()
        return self._selection.mirrors(ref, head)

    def _fetch_borrowing(self, borrow: Callable[[str], list[bytes]]) -> bool:
        """Fetch what a relative's mirror lacks. Returns False if an ordinary fetch is needed."""
        if not self.exists:
            _create(self.path, self.remote.url)
        if not (offer := [name.hex() for name in borrow(self.path)]):
            return False
        with ExitStack() as then:
            then.callback(self._withdraw_offer)
            # libgit2 offers the commits that refs lead to. Grafts make each of ours the only parent of the one before.
            grafts = "".join(" ".join(offer[at : at + 2]) + "\n" for at in range(len(offer)))
            try:
                for path, text in ((Path(self.path, _GRAFTS), grafts), (Path(self.path, _OFFER), f"{offer[0]}\n")):
                    path.parent.mkdir(exist_ok=True)
                    path.write_text(text, "ascii")
            except OSError:
                return False
            repository = _opened(self.path, self.remote.url)
            then.callback(_free, repository)
            try:
                return self._retried(partial(self._refresh, repository))
            except (PermanentError, RetryableError):
                if not self._answered or self._cancelled():
                    raise
        return False

    def _withdraw_offer(self) -> None:
        for name in (_OFFER, _GRAFTS):
            with suppress(FileNotFoundError, NotADirectoryError):
                os.unlink(os.path.join(self.path, name))

    def _note_tips(self, tips: Iterable[str]) -> None:
        """If the mirror has borrowed, record ids before refs get them."""
        if (path := Path(self.path, "objects", FETCHED_TIPS)).exists():
            with path.open("a", encoding="ascii") as file:
                file.writelines(f"\n{tip}" for tip in tips)

    def _retried(self, request: Callable[[], X]) -> X:
        for attempt in range(1, ATTEMPTS_MAX + 1):
            began, self._answered = time.monotonic(), False
            try:
                return within_rate_limit(self.remote, request, self._cancelled)
            except RetryableError:
                silent = not self._answered and time.monotonic() - began > SILENT_SECONDS
                if attempt == ATTEMPTS_MAX or silent or self._cancelled():
                    raise
                time.sleep(BACKOFF.wait(attempt))
        raise AssertionError("unreachable")

    def _list(self, origin: Any, callbacks: Callbacks) -> tuple[dict[str, str], str]:
        """Connect, and return the selected refs with their ids, and the branch that HEAD names."""
        connect(self.remote, origin, callbacks)
        offered, head = heads(origin)
        self._answered = True
        self._selection.verify(self.remote.name, offered, head)
        return self._wanted(offered, head), head

    def _fetch_pushed(self, repository: Any) -> None:
        """Fetch the commits that push events have named, and give a ref to those that may have lost theirs."""
        tips, self.losses = set(self._listed[0].values()), []
        for commit in self._pushed.waiting():
            callbacks = Callbacks(self.remote, self._limits, cancelled=self._cancelled)
            try:
                with talking(self.remote, self._limits, callbacks):
                    if commit not in repository:
                        fetch_one(self.remote, repository, commit, self._limits, callbacks)
                    if commit not in tips:
                        self._note_tips([commit])
                        repository.references.create(f"{PUSHED}{commit}", pygit2.Oid(hex=commit), force=True)
            except (PermanentError, RetryableError) as err:
                why = str(err).removeprefix(f"{self.remote.name}: ")
                self.losses.append(Loss("vanished", commit, f"a push event names this commit, but: {why}"))
                if not self._pushed.is_overdue(commit):
                    continue
            finally:
                self._clean()
            self._pushed.remove(commit)
        self._pushed.drop_oldest()

    def _refresh(self, repository: Any) -> bool:
        callbacks = Callbacks(self.remote, self._limits, self._progress, self._cancelled)
        self._clean()
        with talking(self.remote, self._limits, callbacks):
            origin = repository.remotes["origin"]
            wanted, head = self._listed = self._list(origin, callbacks)
            have = self._present()
            same_head = self._update_head(repository, head, wanted)
            if wanted == have:
                return not same_head
            # Delete vanished refs first: `a` and `a/b` cannot both exist, so one of them may block a new ref.
            for name in sorted(have.keys() - wanted.keys()):
                repository.references.delete(name)
            moved = sorted(name for name, oid in wanted.items() if have.get(name) != oid)
            if moved:
                self._note_tips(wanted[name] for name in moved)
                origin.fetch(_refspecs(moved), callbacks=callbacks, proxy=True)
            for name in sorted(self._present().keys() - wanted.keys()):
                repository.references.delete(name)  # a wide refspec brings more than is wanted
            self._clean()
        consolidate(repository, Path(self.path) / "objects" / "pack")
        if self._present() != wanted:
            raise RetryableError(f"{self.remote.name}: its refs moved while they were fetched")
        return True

    def _wanted(self, offered: dict[str, str], head: str) -> dict[str, str]:
        # libgit2 does not fetch refs whose names Git considers invalid.
        valid = (name for name in offered if name.startswith("refs/") and pygit2.reference_is_valid_name(name))
        names = {name: offered[name] for name in valid if self._selection.mirrors(name, head)}
        loose = offered.get("HEAD")
        if loose is not None and not head and self._selection.mirrors("HEAD"):
            names[DETACHED] = loose
        return names

    def _present(self) -> dict[str, str]:
        """The mirror's refs and their object ids, without HEAD, the offer and the refs of pushed commits."""
        refs = read_refs(os.fsencode(self.path))
        if refs.losses:
            raise PermanentError(
                f"{self.path}: the mirror is damaged: {refs.losses[0].where}: {refs.losses[0].detail}; "
                "remove the folder"
            )
        named = {os.fsdecode(name): oid.hex() for name, oid in refs.ids.items()}
        return {
            name: oid for name, oid in named.items() if name not in ("HEAD", _OFFER) and not name.startswith(PUSHED)
        }

    def _update_head(self, repository: Any, head: str, wanted: dict[str, str]) -> bool:
        """Point HEAD where the remote's HEAD points; return True if nothing had to change."""
        name = head or (DETACHED if DETACHED in wanted else "")
        if not name or repository.lookup_reference("HEAD").raw_target == os.fsencode(name):
            return True
        if not pygit2.reference_is_valid_name(name):
            raise PermanentError(f"{self.remote.name}: its HEAD names no valid ref")
        # Not through pygit2, which would hold the GIL, and so stop the scan, while it waits for the disk.
        with open(os.path.join(self.path, "HEAD.lock"), "wb", buffering=0) as file:
            file.write(b"ref: %s\n" % os.fsencode(name))
            os.fsync(file.fileno())
        os.replace(file.name, os.path.join(self.path, "HEAD"))
        return False

    def _clean(self) -> None:
        """Remove what a killed fetch left behind: partial packs, empty refs and stale lock files.

        FETCH_HEAD goes too: it is not needed, and it holds the URL as rewritten by the user's Git configuration.
        """
        pack = Path(self.path) / "objects" / "pack"
        for path in pack.iterdir() if pack.is_dir() else ():
            alone = path.suffix == ".idx" and not path.with_suffix(".pack").exists()
            unindexed = path.suffix == ".pack" and not path.with_suffix(".idx").exists()
            if _STALE.match(path.name) or alone or unindexed:
                path.unlink(missing_ok=True)
        for name in ("packed-refs.lock", "HEAD.lock", "config.lock", "FETCH_HEAD.lock", "FETCH_HEAD"):
            with suppress(OSError):
                (Path(self.path) / name).unlink()
        for path in (Path(self.path) / "refs").rglob("*"):
            if path.suffix == ".lock" or (path.is_file() and not path.stat().st_size):
                path.unlink(missing_ok=True)

    def _held(self) -> FileIO:
        """Lock the mirror until the returned file is closed."""
        folder = os.path.dirname(self.path)
        try:
            os.makedirs(folder, mode=0o700, exist_ok=True)
            return locked(f"{self.path}.lock", LOCK_WAIT_SECONDS, give_up=self._cancelled)
        except BlockingIOError as err:
            raise RetryableError(f"{self.remote.name}: its mirror is in use by another process") from err
        except OSError as err:
            raise MisuseError(f"mirror folder {folder}: {err.strerror or err}") from err


def _fingerprint(refs: dict[str, str], head: str, pushed: Iterable[str]) -> bytes:
    return blake3(ascii((sorted(refs.items()), head, sorted(pushed))).encode()).digest()


def _free(repository: Any) -> None:
    """Close a repository now. Its collections refer back to it, so it would stay until the next garbage collection."""
    repository.free()
    vars(repository).clear()


@contextmanager
def _lent(folder: str) -> Iterator[Any]:
    """Lend a repository without content to one thread, because libgit2 takes a connection's settings from one."""
    path = os.path.join(folder, _EMPTY)
    try:
        repository = _idle[path].pop()
    except IndexError:
        repository = None
    if repository is None or not os.path.isdir(path):
        os.makedirs(folder, mode=0o700, exist_ok=True)
        with locked(f"{path}.lock"):
            repository = _opened(path, path)
    try:
        yield repository
    finally:
        _idle[path].append(repository)


def _opened(path: str, url: str) -> Any:
    """Open a bare repository whose lock the caller holds, and create it first if necessary."""
    pygit2.option(Option.SET_OWNER_VALIDATION, False)
    pygit2.option(Option.ENABLE_FSYNC_GITDIR, True)
    if not os.path.isdir(os.path.join(path, "objects")):
        _create(path, url)
    try:
        repository = pygit2.Repository(path)
        _name_origin(repository, url)
    except (pygit2.GitError, KeyError, ValueError) as err:
        raise PermanentError(f"{path}: the mirror cannot be opened; remove the folder") from err
    return repository


def _create(path: str, url: str) -> None:
    beside = f"{path}.making"
    shutil.rmtree(beside, ignore_errors=True)
    try:
        made = pygit2.init_repository(beside, bare=True)
        made.config["gc.auto"] = 0
        _name_origin(made, url)
    except pygit2.GitError as err:  # a full disk, for example
        raise RetryableError(f"{path}: the mirror cannot be created: {err}") from err
    _free(made)
    os.rename(beside, path)


def _name_origin(repository: Any, url: str) -> None:
    """Set `origin` to the remote, which gives the mirror the same identity as every other clone."""
    config = repository.config
    if "http.followRedirects" not in config or config["remote.origin.url"] != url:
        config["remote.origin.url"] = url
        config["remote.origin.tagOpt"] = "--no-tags"
        # For libgit2 this value allows redirects within the same host, and none to another host.
        config["http.followRedirects"] = "false"


def _refspecs(moved: list[str]) -> list[str]:
    """Refspecs that fetch the moved refs: by name if they are few, else by wildcards, which may fetch more."""
    names = [name for name in moved if name != DETACHED]
    specs = [f"+{name}:{name}" for name in names]
    if len(specs) > REFSPECS_MAX:
        specs = sorted({"+{0}/*:{0}/*".format("/".join(name.split("/")[:2])) for name in names if name.count("/") > 1})
        specs += [f"+{name}:{name}" for name in names if name.count("/") < 2]
    if DETACHED in moved:
        specs.append(f"+HEAD:{DETACHED}")
    return specs
