"""Scans and watches with `--notify`, and a receiver on loopback."""

from __future__ import annotations

import base64
import hmac
import json
import shutil
from typing import TYPE_CHECKING, Any

from tests.support.provider import LIVE, REVOKED, Answer, Desk, Provider, desk, lines_of, provider, tokens
from tests.support.realgit import git
from tests.support.watching import KEY, Watching

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["desk", "provider"]  # fixtures

DOWN = Answer(503, b"", {"Retry-After": "600"})
SECRETS = tokens(4)


def _messages(receiver: Provider, path: str) -> list[dict[str, Any]]:
    return [json.loads(heard.body) for heard in receiver.heard if heard.path == path]


def _brief(receiver: Provider, path: str = "/") -> list[tuple[str, Any]]:
    return [(one["type"], one.get("path") or one["count"]) for one in _messages(receiver, path)]


def _commit(folder: Path, name: str, *secrets: str) -> str:
    (folder / name).write_text(lines_of(secrets))
    git(folder, "init", "-q")
    git(folder, "config", "remote.origin.url", "https://github.com/acme/app")
    git(folder, "add", ".")
    git(folder, "-c", "user.name=Ada", "-c", "user.email=ada@example.org", "commit", "-qm", name)
    return git(folder, "rev-parse", "HEAD").decode().strip()


def test_scans_without_a_state(desk: Desk, provider: Provider) -> None:
    """A history gives a digest, and a change gives its secrets. A lost message is never a clean exit."""
    (desk.tree / "CODEOWNERS").write_text("b @bob")
    _commit(desk.tree, "a", *SECRETS[:2])
    commit = _commit(desk.tree, "b", SECRETS[2], SECRETS[2])
    scan = ("scan", desk.tree, "--notify", f"{provider.url}/private")
    whole = desk.run(*scan, "--all")
    assert (whole.code, b"not signed" in whole.err, b"/private" in whole.err + whole.out) == (1, True, False)
    assert desk.run(*scan, "--since", "HEAD~1", "--show-secrets").code == 1
    assert _brief(provider, "/private") == [("digest", 3), ("secret", "b")]
    assert _messages(provider, "/private")[1]["link"] == f"https://github.com/acme/app/blob/{commit}/b#L1"
    assert _messages(provider, "/private")[1]["owners"] == ["@bob"]
    assert not [secret for secret in SECRETS for heard in provider.heard if secret[4:] in heard.text]
    provider.reply = lambda _heard: DOWN
    ran = desk.run(*scan, "-q", "--exit-zero")
    said = "gossip: --notify 1 (http): could not send 1 message: HTTP status 503; only --state keeps messages"
    assert (ran.code, ran.error_lines) == (3, [said])


def test_a_file_that_is_named_after_a_secret(desk: Desk, provider: Provider) -> None:
    """Neither its path nor its link gives the secret away, even where no rule would match the name."""
    _commit(desk.tree, f"x{SECRETS[0]}x {SECRETS[1]}.ini", SECRETS[0])
    desk.run("scan", desk.tree, "--notify", f"{provider.url}/")
    assert not [secret for secret in SECRETS for heard in provider.heard if secret[4:] in heard.text]
    places = {(one["path"], one["link"]) for one in _messages(provider, "/")[0]["secrets"]}
    assert ("x[redacted]x [redacted].ini", "") in places


def test_a_state_announces_each_secret_once(desk: Desk, provider: Provider) -> None:
    """A message outlives an outage, is signed with the state's key, and its URL is stored nowhere."""
    notify = ("--notify", f"{provider.url}/kqzvwx")
    desk.scan(*notify, a=lines_of(SECRETS[:2]))
    provider.reply = lambda _heard: DOWN
    desk.scan(*notify, b=lines_of(SECRETS[:3]))
    provider.reply = lambda _heard: LIVE
    desk.scan(*notify, c=lines_of(SECRETS[:3]))
    assert _brief(provider, "/kqzvwx") == [("digest", 2), ("secret", "b"), ("secret", "b")]
    _, refused, (_, _, headers, body, _) = provider.heard
    key = base64.b64decode((desk.state / "notify.key").read_text().removeprefix("whsec_"))
    signed = hmac.digest(key, f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body, "sha256")
    assert (body, headers["webhook-signature"]) == (refused.body, f"v1,{base64.b64encode(signed).decode()}")
    assert not [path for path in desk.state.rglob("*") if path.is_file() and b"kqzvwx" in path.read_bytes()]


def test_a_false_fix_is_announced(desk: Desk, provider: Provider) -> None:
    """A secret that comes back and then proves live gives one message. Another false fix gives another."""
    notify, text = ("--notify", provider.url), lines_of(SECRETS[:1])
    (desk.tree / "CODEOWNERS").write_text("* @ann")
    fix = ("findings", "fix", desk.scan(*notify, a=text).findings[0]["finding_id"], "--state", desk.state)
    desk.run(*fix, "--reason", "removed")
    desk.scan(*notify, "--verify", *provider.all, b=text)
    desk.run(*fix, "--reason", "revoked")
    desk.verify(*provider.all, "--again")
    desk.scan(*notify)
    assert _brief(provider) == [("digest", 1), ("secret", "b"), ("secret", "a")]
    assert [(one["live"], bool(one["reopened"])) for one in _messages(provider, "/")[1:]] == [("live", True)] * 2
    assert [one["owners"] for one in _messages(provider, "/")[1:]] == [["@ann"]] * 2


def test_a_scan_names_unreadable_targets(desk: Desk, provider: Provider) -> None:
    """The other targets still get their digest."""
    (desk.tree / "a").write_text(lines_of(SECRETS[:1]))
    with Provider(lambda _heard: Answer(404, b"")) as server:
        assert desk.run("scan", desk.tree, f"{server.url}/gone.git", "--notify", provider.url).code == 3
    assert _brief(provider) == [("unreadable", 1), ("digest", 1)]
    assert _messages(provider, "/")[0]["targets"][0]["target"] == f"{server.url}/gone.git"


def test_a_repository_cannot_name_a_receiver(desk: Desk, provider: Provider) -> None:
    """Its settings file has no such key."""
    (desk.tree / ".gossip.toml").write_text(f'notify = "{provider.url}"')
    _commit(desk.tree, "a", SECRETS[0])
    ran = desk.run("scan", cwd=desk.tree)
    assert (ran.code, b"unknown key" in ran.err, provider.heard) == (2, True, [])


def test_a_shared_scan_keeps_its_messages_in_the_lake(desk: Desk, provider: Provider) -> None:
    """Its state folder is temporary, and the next scan has another name."""
    (desk.tree / "a").write_text(lines_of(SECRETS))
    scan = ("scan", desk.tree, "-j1", "--lake", "lake", "--same-paths", "--notify", provider.url, "--share")
    provider.reply = lambda _heard: DOWN if len(provider.heard) == 1 else LIVE
    assert [desk.run(*scan, name).code for name in ("first", "second")] == [1, 0]
    assert (_brief(provider), list(desk.root.glob("lake/_notify/*/waiting/*"))) == ([("digest", 4)] * 2, [])


def test_a_watch_with_routes(desk: Desk, provider: Provider) -> None:
    """Routes change in a running cluster, a dead receiver delays nobody, and a later verdict reaches the pager."""
    config, url = desk.root / "watch.yaml", provider.url
    desk.environment["GOSSIP_TENANT_KEY"] = KEY
    config.write_text(settings := f"targets: [tree]\ninterval: 100ms\nnotify:\n- {url}/dead\n- ${{ALL}}\n")
    provider.reply = lambda heard: DOWN if heard.path == "/dead" else REVOKED if heard.token == SECRETS[1] else LIVE
    commit = _commit(desk.tree, "a", SECRETS[0])
    with Watching(desk.root, config, "-j1", ALL=url) as watch:
        watch.until(lambda _: _brief(provider))
        config.write_text(f"{settings}- {{url: '{url}/pager', live: true}}\n")
        _commit(desk.tree, "b", *SECRETS[:2])
        watch.until(lambda _: len(_brief(provider)) == 2)
        desk.verify(*provider.all)
        watch.until(lambda _: _brief(provider, "/pager"))
        assert (watch.stop(), sum("watching" in line for line in watch.said), watch.heard(url)) == (0, 1, False)
    provider.reply = lambda _heard: LIVE
    with Watching(desk.root, config, "-j1", ALL=url) as watch:
        watch.until(lambda _: len(_brief(provider, "/dead")) == 3)
        assert watch.stop() == 0
    assert _brief(provider) == _brief(provider, "/dead")[1:] == [("digest", 1), ("secret", "b")]
    paged = [(one["live"], one["link"]) for one in _messages(provider, "/pager")]
    assert paged == [("live", f"https://github.com/acme/app/blob/{commit}/a#L1")]


def test_a_watch_tells_each_owner(desk: Desk, provider: Provider) -> None:
    """A secret in the files of two owners reaches both, and any other receiver once."""
    config, url = desk.root / "watch.yaml", provider.url
    routes = [url, *({"url": f"{url}/{name}", "owners": f"@{name}"} for name in ("ann", "bob"))]
    config.write_text(json.dumps({"targets": ["tree"], "interval": "100ms", "notify": routes}))
    (desk.tree / "CODEOWNERS").write_text("a* @ann\nb* @bob\n")
    _commit(desk.tree, "a", SECRETS[0])
    (new := desk.root / "new").mkdir()
    for name in "ab":
        (new / name).write_text(f"# {name}\n{lines_of(SECRETS[1:2])}")
    with Watching(desk.root, config, "-j1") as watch:
        watch.until(lambda _: len(provider.heard) >= 2)
        new.rename(desk.tree / "new")
        watch.until(lambda _: len(provider.heard) >= 5)
        assert watch.stop() == 0
    assert [kind for kind, _ in _brief(provider)] == ["digest", "secret"]
    assert _brief(provider, "/ann") == [("digest", 1), ("secret", "new/a")]
    assert [(one["path"], one["owners"]) for one in _messages(provider, "/bob")] == [("new/b", ["@bob"])]


def test_scans_send_the_labels_of_a_list(desk: Desk, provider: Provider) -> None:
    """They do so with and without a state, and both warn about a CODEOWNERS that they cannot use."""
    (desk.tree / "a").write_text(lines_of(SECRETS))
    (desk.tree / "CODEOWNERS").write_text("* @ann\0")
    (desk.root / "list").write_text(f"{desk.tree} team=cards")
    for state in ((), ("--state", desk.state)):
        ran = desk.run("scan", "--targets", desk.root / "list", "--notify", provider.url, *state)
        assert b" ".join(ran.err.split()).count(b"CODEOWNERS is ignored because it is not valid text") == 1
    groups = [{"label": "team", "value": "cards", "count": 4}]
    assert [one["by_label"] for one in _messages(provider, "/")] == [groups, groups]


def test_a_watch_follows_changed_labels(desk: Desk, provider: Provider) -> None:
    """A target that has moved to another team is announced to that team."""
    config = desk.root / "watch.yaml"
    routes = [{"url": f"{provider.url}/{team}", "labels": {"team": team}} for team in "ab"]
    settings = f"interval: 100ms\nnotify: {json.dumps(routes)}\ntargets:\n- path: tree\n  labels:\n    team: "
    config.write_text(f"{settings}a")
    (desk.tree / "a").write_text(lines_of(SECRETS[:1]))
    with Watching(desk.root, config, "-j1") as watch:
        watch.until(lambda _: provider.heard)
        config.write_text(f"{settings}b")
        watch.until(lambda w: w.heard("settings have changed"))
        (desk.tree / "CODEOWNERS").write_text("* @ann\0")
        (desk.tree / "b").write_text(lines_of(SECRETS[1:2]))
        watch.until(lambda w: provider.heard[1:] and w.heard("CODEOWNERS is ignored"))
        assert watch.stop() == 0
    assert (_brief(provider, "/a"), _brief(provider, "/b")) == ([("digest", 1)], [("secret", "b")])


def test_a_machine_dies_for_good(desk: Desk, provider: Provider) -> None:
    """Another machine of the share sends its digest."""
    config = desk.root / "watch.yaml"
    config.write_text(f"targets: [tree]\nlake: lake\nshare: s\nlease: 3s\nsame_paths: true\nnotify: {provider.url}")
    (desk.tree / "a").write_text(lines_of(SECRETS))
    with Watching(desk.root / "one", config, "-j1") as watch:
        watch.until(lambda w: w.findings)
    shutil.rmtree(desk.root / "one")
    with Watching(desk.root / "two", config, "-j1") as watch:
        watch.until(lambda _: provider.heard)
        assert (watch.stop(), _brief(provider)) == (0, [("digest", 4)])
