"""Container images built in code, a real `docker-registry` on loopback, and a mock registry for faults.

The mock follows https://github.com/opencontainers/distribution-spec/blob/main/spec.md.
"""

from __future__ import annotations

import hashlib
import io
import json
import re
import shutil
import tarfile
import urllib.request
from collections import Counter
from contextlib import contextmanager
from typing import NamedTuple
from urllib.parse import urljoin

import pytest

from tests.support.archives import gz, tar
from tests.support.s3 import free_port, running
from tests.support.stores.service import Reply, Service, ranged

OCI = "application/vnd.oci.image"
_PATH = re.compile(r"/v2/(.+)/(blobs|manifests|tags|referrers)/([^/]+)")


class Blob(NamedTuple):
    """A blob, or a manifest with the parts that it names. `fields` go into its descriptor."""

    media_type: str
    data: bytes
    parts: tuple[Blob, ...] = ()
    fields: dict = {}  # noqa: RUF012 - never changed

    @property
    def digest(self):
        """Its digest."""
        return f"sha256:{hashlib.sha256(self.data).hexdigest()}"

    @property
    def descriptor(self):
        """What a manifest says about it."""
        return {"mediaType": self.media_type, "digest": self.digest, "size": len(self.data), **self.fields}


def layer(files, pack=gz, suffix="+gzip"):
    """A layer with the given contents by path."""
    members = [(name, data.encode() if isinstance(data, str) else data) for name, data in files.items()]
    return Blob(f"{OCI}.layer.v1.tar{suffix}", pack(tar(members)))


def linked_layer(files, links, form=tarfile.PAX_FORMAT):
    """A layer with texts by path, and then hard links with the paths of their files."""
    with tarfile.open(fileobj=(data := io.BytesIO()), mode="w", format=form) as archive:
        for name, text in files.items():
            (member := tarfile.TarInfo(name)).size = len(text)
            archive.addfile(member, io.BytesIO(text.encode()))
        for name, path in links.items():
            member = tarfile.TarInfo(name)
            member.type, member.linkname = tarfile.LNKTYPE, path
            archive.addfile(member)
    return Blob(f"{OCI}.layer.v1.tar+gzip", gz(data.getvalue()))


def manifest(kind, parts, **body):
    """A `manifest` or an `index`."""
    media_type = f"{OCI}.{kind}.v1+json"
    return Blob(media_type, json.dumps({"schemaVersion": 2, "mediaType": media_type, **body}).encode(), tuple(parts))


def image(*layers, platform="linux/amd64", env=(), history=(), **more):
    """An image. Its configuration is written as Go writes JSON."""
    where = dict(zip(("os", "architecture", "variant"), platform.split("/"), strict=False))
    body = {**where, "config": {"Env": list(env)}, "history": [{"created_by": line} for line in history]}
    config = Blob(f"{OCI}.config.v1+json", json.dumps(body, separators=(",", ":")).replace("&", "\\u0026").encode())
    made = manifest(
        "manifest", (config, *layers), config=config.descriptor, layers=[x.descriptor for x in layers], **more
    )
    return made._replace(fields={"platform": where})


def attestation(subject, arguments):
    """The provenance of an image, as BuildKit stores it."""
    statement = json.dumps({"predicate": {"invocation": {"parameters": {"args": arguments}}}})
    made = image(Blob("application/vnd.in-toto+json", statement.encode()), platform="unknown/unknown")
    return made._replace(fields={**made.fields, "annotations": {"vnd.docker.reference.digest": subject.digest}})


def index(*manifests):
    """An index of images or of other indexes."""
    return manifest("index", manifests, manifests=[one.descriptor for one in manifests])


class Registry(NamedTuple):
    """A real registry on loopback."""

    port: int
    authorization: str = ""

    def url(self, path=""):
        """The name of some images."""
        return f"oci+http://127.0.0.1:{self.port}/{path}"

    def push(self, name, blob):
        """Push a manifest with its parts to `repository:tag`, or a blob to `repository`."""
        repository, _, tag = name.partition(":")
        for part in blob.parts:
            self.push(repository, part)
        if blob.parts:
            self._send("PUT", f"/v2/{repository}/manifests/{tag or blob.digest}", blob.data, blob.media_type)
        else:
            upload = self._send("POST", f"/v2/{repository}/blobs/uploads/", b"")["Location"]
            self._send("PUT", f"{upload}{'&' if '?' in upload else '?'}digest={blob.digest}", blob.data)

    def _send(self, method, path, data, kind="application/octet-stream"):
        headers = {"Content-Type": kind} | ({"Authorization": self.authorization} if self.authorization else {})
        request = urllib.request.Request(urljoin(f"http://127.0.0.1:{self.port}", path), data, headers, method=method)
        with urllib.request.urlopen(request) as response:
            return response.headers


@contextmanager
def registry_server(folder):
    """Run `docker-registry` with its files and its `log` in a folder. Skips the test if it is not installed."""
    if (program := shutil.which("docker-registry")) is None:
        pytest.skip("needs docker-registry on the path")
    port, storage = free_port(), {"filesystem": {"rootdirectory": str(folder / "data")}}
    settings = {"version": "0.1", "log": {"level": "error"}, "storage": storage, "http": {"addr": f"127.0.0.1:{port}"}}
    (folder / "registry.yml").write_text(json.dumps(settings))
    with running([program, "serve", str(folder / "registry.yml")], port, folder):
        yield Registry(port)


class MockRegistry(Service):
    """A registry in memory, whose lists have two names a page."""

    def __init__(self):
        super().__init__()
        self.stored = {}
        """Blobs and manifests by repository and digest or tag."""

    url = Registry.url

    def push(self, name, blob):
        """Store a manifest with its parts under `repository:tag`."""
        repository, _, tag = name.partition(":")
        for part in blob.parts:
            self.push(repository, part)
        self.stored[repository, blob.digest] = self.stored[repository, tag or blob.digest] = blob

    def downloaded(self):
        """How often each blob and manifest was downloaded since the last call."""
        read, self.read = self.read, []
        return Counter(read)

    def key_of(self, request):
        """The digest or tag in a request."""
        found = _PATH.fullmatch(request.path)
        return found[3] if found and found[2] in ("blobs", "manifests") else None

    def usual(self, request):
        """The response without a fault."""
        if request.path == "/v2/_catalog":
            return _page(request, "repositories", {name for name, _ in self.stored})
        repository, kind, key = found.groups() if (found := _PATH.fullmatch(request.path)) else ("", "", "")
        if kind == "tags":
            return _page(request, "tags", {tag for name, tag in self.stored if name == repository and ":" not in tag})
        blob = self.stored.get((repository, key))
        if blob is None or kind != ("manifests" if blob.parts else "blobs"):
            return Reply(404)
        headers = {"Content-Type": blob.media_type, "Docker-Content-Digest": blob.digest}
        return ranged(Reply(200, headers, blob.data), request.headers.get("Range"))


def _page(request, field, names):
    rest = sorted(name for name in names if name > request.query.get("last", ""))
    link = {"Link": f'<{request.path}?last={rest[1]}>; rel="next"'} if len(rest) > 2 else {}
    return Reply(200, link, json.dumps({field: rest[:2]}).encode())


@pytest.fixture
def mock(monkeypatch, tmp_path):
    """A mock registry. Gossip knows no manifest and no login yet, and does not wait for a failing server."""
    from gossip.connectors.images import cache, registry

    for name in ("DOCKER_AUTH_CONFIG", "REGISTRY_AUTH_FILE", "XDG_RUNTIME_DIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    monkeypatch.setenv("GOSSIP_STORE_PATIENCE", "0")
    monkeypatch.setattr(registry, "CACHE", cache.DescriptorCache())
    with MockRegistry() as server:
        yield server
