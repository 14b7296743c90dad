"""The names of container images."""

from __future__ import annotations

import pytest

from gossip.connectors.images.names import ImageName, parse_name
from gossip.flows.targets import images
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.naming import by_target_name, targets_of
from gossip.flows.targets.urls import is_image
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError

DIGEST = "sha256:" + "12" * 32
NAMES = {
    "oci://Index.Docker.io/alpine": ("https", "docker.io", "library/alpine", ("latest",)),
    "oci://registry/app:1.4": ("https", "registry", "app", ("1.4",)),
    f"oci://registry:5000/a/b:1@{DIGEST}": ("https", "registry:5000", "a/b", (DIGEST,)),
    f"oci+http://[::1]:80/a@{DIGEST}?with=referrers": ("http", "[::1]", "a", (DIGEST,), (), True),
    "oci://r.example:443/a/*?tags=v1.*&tags=b,c?&platform=linux/arm/v7": (
        ("https", "r.example", "a/*", ("b", "c?", "v1.*"), ("linux/arm/v7",))
    ),
}


@pytest.mark.parametrize("text", NAMES)
def test_a_name_is_parsed_and_shown_whole(text):
    """Digests and options survive the removal of logins."""
    assert parse_name(text) == parse_name(str(parse_name(text))) == ImageName(*NAMES[text])
    assert without_credentials(text) == without_credentials(text.replace("//", "//ada:word@")) == text
    assert str(MisuseError(f"{text}: app:1@{DIGEST}")) == f"{text}: app:1@{DIGEST}"


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("alpine:3", "write oci://docker.io/alpine:3"),
        (f"alpine@{DIGEST}", f"write oci://docker.io/alpine@{DIGEST}"),
        ("r.example:5000/team/app:1", "write oci://r.example:5000/team/app:1"),
        ("docker://alpine:3", "like oci://docker.io/alpine:3"),
        (f"docker://alpine:3@{DIGEST}", "like oci://docker.io/alpine:3"),
        ("oci://alpine:latest", "name the registry"),
        ("oci://r.example:99999/app", "name the registry"),
        ("oci://ada:Winter80r.example/app", "name the registry"),
        (f"oci://ada:Winter80@r.example/app@{DIGEST}", "docker login"),  # gossip:allow
        ("oci://r.example/app?token=Winter80", "tags, platform and with"),
        ("oci://r.example/../app", "a repository is named"),
        ("oci://r.example/app:v*", "the option tags"),
        ("oci://r.example/app:1?tags=2", "give either"),
        ("oci://r.example/app@sha256:12", "64 hex digits"),
        ("oci://r.example/app?tags=", "takes tags or globs"),
        ("oci://r.example/app?platform=arm64", "linux/arm64"),
        ("oci://r.example/app?with=wiki", "only referrers"),
    ],
)
def test_a_wrong_name_gets_advice(text, advice):
    """The message never shows a password."""
    with pytest.raises(MisuseError) as raised:
        targets_of([text], "history", {})
    assert advice in str(raised.value)
    assert "Winter80" not in str(raised.value)


def test_buckets_of_oracle_and_plugins_keep_the_scheme(monkeypatch):
    """Both used `oci://` before images did."""
    monkeypatch.setattr("fsspec.get_filesystem_class", lambda _name: object)
    (target,) = targets_of(["oci://logs@tenancy/2026/"], "history", {})
    assert (target.kind, target.location) == ("objects", "oci://logs@tenancy/2026/")
    monkeypatch.setattr(images, "has_connector", lambda scheme: scheme == "oci")
    assert (is_image("oci://r.example/app"), is_image("oci+https://r.example/app")) == (False, True)


def test_tags_of_one_repository_are_one_target_with_their_labels():
    """A name that is only repeated stays as it was typed."""
    names = ["oci://r.example/a:2", "oci://r.example/b", "oci://R.example/a:1", "oci://r.example/b:latest"]
    targets, entry = targets_of(names, "history", {}), Listed(names[2], {"team": "x"}, "list")
    assert [one.name for one in targets] == ["oci://r.example/a?tags=1,2", "oci://r.example/b"]
    assert by_target_name(targets, [entry]) == {targets[0].name: entry}
