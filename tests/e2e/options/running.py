"""Runs command lines in a new copy of the samples, and returns everything that can be observed as one text."""

from __future__ import annotations

import json
import os
import pty
import re
import shlex
import shutil
import signal
import time
import urllib.error
import urllib.request
import uuid
from contextlib import ExitStack, suppress
from functools import cached_property
from pathlib import Path
from threading import Thread

import pytest

from gossip.engine.live.model import Answer
from tests.e2e.options.samples import ENCODED, WEAK, ZIPPED, make_samples
from tests.support import guarded, s3
from tests.support.certificates import make_certificates
from tests.support.cli import TIMEOUT_SECONDS, environment
from tests.support.hooks import secret
from tests.support.packages import skip_if_refused
from tests.support.pages import data_of
from tests.support.provider import LIVE, Heard, Provider
from tests.support.scripted import Scripted, as_json, repository
from tests.support.warm import PARENT

_DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Runner:
    """Each public property is a `{placeholder}` of the cases. States and servers are made when a case needs them."""

    def __init__(self, root: Path, held: ExitStack, request: pytest.FixtureRequest) -> None:
        self._root, self._held, self._request = root, held, request
        self._asked: list[str] = []
        self.samples = root / "samples"
        make_samples(self.samples)

    def observe(self, line: str) -> str:
        """Run the commands of a line. Returns their output, exit codes, forks, changed files, messages and requests."""
        values = {name: str(getattr(self, name)) for name in re.findall(r"\{(\w+)\}", line)}
        copy = self._root / self.unique
        shutil.copytree(self.samples, copy, ignore=lambda *_: () if "damaged" in line else ("damaged",))
        for state in values.keys() & {"state", "decided", "live", "many"}:
            values[state] = str(shutil.copytree(values[state], copy / "state"))
        self._asked.clear()
        before = _times(copy)
        steps = ([word.format_map(values) for word in shlex.split(step)] for step in line.split(" ; "))
        seen = [self._run(words, copy / "repo") for words in steps]
        for path in sorted(path for path, _ in _times(copy) - before):
            name = path.relative_to(copy)
            is_internal = not {"lake", "recovery"}.isdisjoint(name.parts)
            seen.append(f"wrote {name}\n{'' if is_internal else _text(path.read_bytes())}")
        if "sink" in values:
            seen += [f"sent {one.value}" for one in self._kafka.read(values["sink"].rpartition("/")[2])]
        shutil.rmtree(copy)
        return "\n".join(seen + self._asked)

    def _answer(self, heard: Heard) -> Answer:
        self._asked.append(f"request for {heard.host}")
        return LIVE

    def _run(self, words: list[str], cwd: Path) -> str:
        given = {}
        while "=" in words[0]:
            given.update([words.pop(0).split("=", 1)])
        until, cwd, on_terminal = given.pop("UNTIL", None), cwd / given.pop("IN", ""), given.pop("TERMINAL", None)
        log, forks, page = self._root / "log", self._root / "forks", ""
        forks.write_text("")
        env = {name: value for name, value in environment().items() if not name.lower().endswith("_proxy")}
        env |= {guarded.VARIABLE: os.devnull, "GOSSIP_TEST_FORKS": str(forks), **self._store_login, **given}
        with ExitStack() as stack:
            nothing, out = stack.enter_context(open(os.devnull, "rb")), stack.enter_context(log.open("wb"))
            if on_terminal:
                outside, inside = pty.openpty()
                reader = Thread(target=_copy, args=(outside, out.fileno()))
                reader.start()
                stack.callback(reader.join)
                out, env = stack.enter_context(open(inside, "wb")), env | {"TERM": "xterm", "COLUMNS": "80"}
            process = PARENT.start("tests.e2e.options.traced", words, env, cwd, (nothing, out, out))
            stack.callback(process.kill)
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while until and process.poll() is None:
                if re.search(until, said := _text(log.read_bytes())):
                    page = _served(said)
                    process.send_signal(signal.SIGTERM)
                    break
                assert time.monotonic() < deadline, said
                time.sleep(0.02)
            code = process.wait(TIMEOUT_SECONDS)
        skip_if_refused(log.read_bytes())
        return f"{_text(log.read_bytes())}{page}\n[exit {code}]\n{forks.read_text()}"

    def _prepare(self, name: str, line: str) -> Path:
        """Make a state folder, which the commands of a line call `@`."""
        seen = self.observe(line.replace("@", f"--state {shlex.quote(str(self._root / name))}"))
        assert not re.search(r"\[exit [^01]", seen), seen
        return self._root / name

    @cached_property
    def _store_login(self) -> dict[str, str]:
        """The variables of an object store on loopback that denies everything. `{store}` leads to the real one."""
        denying = self._held.enter_context(Provider(lambda _: Answer(403, b"")))
        return s3.environment(denying.port) | {"AWS_ALLOW_HTTP": "true", "AWS_REGION": "us-east-1"}

    @property
    def _kafka(self):
        kafka = self._request.getfixturevalue("kafka")
        return kafka if kafka.whole else pytest.skip("needs Apache Kafka, for groups and transactions")

    @property
    def unique(self) -> str:
        """A name that no other run has."""
        return uuid.uuid4().hex

    @cached_property
    def organisation(self) -> str:
        """The name of an organisation that has one repository."""
        return self._held.enter_context(Scripted(lambda request: as_json([repository(request, 1)]))).url()

    @cached_property
    def state(self) -> Path:
        """A state of `repo` and `folder`. Each run gets its own copy."""
        scan = "scan -j1 --rules ../rules.toml @ {samples}"
        return self._prepare("state", f"{scan}/repo ; {scan}/folder")

    @cached_property
    def decided(self) -> Path:
        """A copy of `state` with two decisions on `finding`."""
        shutil.copytree(self.state, self._root / "decided")
        return self._prepare("decided", "findings accept {finding} --reason x @ ; findings fix {finding} @")

    @cached_property
    def live(self) -> Path:
        """A state of the folder `live`. All secrets but that in `unsure.txt` have been verified."""
        verify = "--verify --host * --effect counts --endpoint *={provider}"
        return self._prepare("live", f"scan -j1 {{samples}}/live --rules ../live.toml @ {verify}")

    @cached_property
    def many(self) -> Path:
        """A state with more findings than a table shows."""
        return self._prepare("many", "scan -j1 {samples}/many --rules ../live.toml @")

    @cached_property
    def shared(self) -> Path:
        """The state of a scan with `--share audit`."""
        share = f"--share audit --same-paths --tenant-key-file ../key --lake {shlex.quote(str(self._root))}/shared/lake"
        return self._prepare("shared", f"scan -j1 ../folder --rules ../rules.toml @ {share}")

    @cached_property
    def cloud(self) -> Path:
        """A state whose lake is s3://bucket/lake, with the same finding ids as `state`."""
        lake = "--lake s3://bucket/lake --storage-option {store} --tenant-key-file {state}/tenant.key"
        return self._prepare("cloud", f"scan -j1 {{samples}}/folder --rules ../rules.toml @ {lake}")

    @cached_property
    def finding(self) -> str:
        """The id of the finding in `folder/plain.txt`."""
        return self._id("{state} --target */folder --path plain.txt")

    @cached_property
    def unsure(self) -> str:
        """The id of the finding in `live/unsure.txt`."""
        return self._id("{live} --path unsure.txt")

    def _id(self, words: str) -> str:
        return json.loads(self.observe(f"findings --state {words}").partition("\n")[0])["finding_id"]

    @cached_property
    def store(self) -> str:
        """The storage option that leads to an S3 server with the bucket `bucket`."""
        port, folder = s3.free_port(), self._root / "s3"
        folder.mkdir()
        self._held.enter_context(s3.running(s3.moto_command(port) or pytest.skip("needs moto_server"), port, folder))
        _DIRECT.open(urllib.request.Request(f"http://127.0.0.1:{port}/bucket", method="PUT")).close()
        return f"AWS_ENDPOINT_URL=http://127.0.0.1:{port}"

    @cached_property
    def provider(self) -> str:
        """The URL of a provider that accepts every secret."""
        return self._held.enter_context(Provider(self._answer)).url

    @cached_property
    def _certificates(self) -> tuple[Path, Path]:
        return make_certificates(self._root)

    @cached_property
    def tls(self) -> str:
        """The same as `provider`, with a certificate of `{ca}`."""
        return self._held.enter_context(Provider(self._answer, self._certificates[1])).url

    @property
    def ca(self) -> Path:
        """The certificate authority of `{tls}`."""
        return self._certificates[0]

    @cached_property
    def topic(self) -> str:
        """A topic of: 0 plain, 1 weak, 2 encoded, 3 zipped, 4 JSON, and 5 and 6 a key pair that is 30 seconds apart."""
        start = int(time.time() - 60) * 1000
        pair = (b"PID000001Q", b"PSEC000001Q")
        fields = json.dumps({"a": "nothing", "b": secret(5)}).encode()
        values = (secret(1).encode(), WEAK.encode(), ENCODED, ZIPPED, fields, *pair)
        messages = [{"key": b"k", "value": one, "timestamp_ms": start + 30_000 * (one == pair[1])} for one in values]
        self._kafka.send(name := self._kafka.topic("options"), messages)
        return self._kafka.url(name)

    @property
    def sink(self) -> str:
        """A new topic, whose messages are observed."""
        return self._kafka.url(self._kafka.topic("sink"))


def _times(folder: Path) -> set[tuple[Path, int]]:
    return {(path, path.stat().st_mtime_ns) for path in folder.rglob("*") if path.is_file()}


def _text(data: bytes) -> str:
    """Return output as text; of an HTML report, its data."""
    return json.dumps(data_of(data)) if data[:15].lower() == b"<!doctype html>" else data.decode(errors="replace")


def _served(log: str) -> str:
    """Return the page of `gossip serve`, if the log names one."""
    if not (named := re.search(r"findings at (\S+)", log)):
        return ""
    try:
        with _DIRECT.open(named[1], timeout=TIMEOUT_SECONDS) as answer:
            return _text(answer.read())
    except urllib.error.HTTPError as err:
        with err:
            return f"HTTP {err.code}"


def _copy(terminal: int, file: int) -> None:
    with suppress(OSError):  # Linux ends the reading of a terminal with EIO
        while data := os.read(terminal, 65536):
            os.write(file, data)
    os.close(terminal)
