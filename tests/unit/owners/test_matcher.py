"""The dialects of CODEOWNERS, as the documentation of GitHub and GitLab describes them."""

import pytest

from gossip.engine.owners.location import GITHUB_PATH, GITLAB_PATH, OwnersFile
from gossip.engine.owners.matcher import TESTS_MAX, code_owners
from gossip.schemas.errors import PermanentError

PATHS = ("a.js", "d/a.js", "d/e/b", "x/d/a.js", "x/d", "#a", "x/a b", "x/[ab]", "x/a", "x/*")
SECTIONS = """
* @all
!*.lock
[Docs][2] @writers ann@example.org
docs/
docs/api/ @api, nobody @group/sub # and @zoë
^[Ruby] @@maintainer
*.rb
!/config/**/*.rb
/config/routes.rb @ops
[Unclosed
*.erb
[DOCS]
docs/old/
"""
BY_SECTIONS = {
    "a.lock": "",
    "docs/a.rb": "@@maintainer @all @writers ann@example.org",
    "docs/api/a.lock": "@api @group/sub @zoë",
    "docs/old/a": "@all",
    "config/routes.rb": "@all",
    "a.erb": "@@maintainer @all",
}


def _owners(text, paths, where="CODEOWNERS", host="", encoding="utf-8"):
    owners = code_owners(OwnersFile(where, text.encode(encoding), host))
    return {path: " ".join(owners.of(path)) for path in paths}


@pytest.mark.parametrize(
    ("pattern", "github", "gitlab"),
    [
        ("*", ",".join(PATHS), None),
        ("/*", "a.js,#a", None),
        ("*.js", "a.js,d/a.js,x/d/a.js", None),
        ("/?.js", "a.js", None),
        ("A.js", "", None),
        ("d/", "d/a.js,d/e/b,x/d/a.js", None),
        ("/d/", "d/a.js,d/e/b", None),
        ("/d", "d/a.js,d/e/b", ""),
        ("**/d", "d/a.js,d/e/b,x/d/a.js,x/d", "x/d"),
        ("d/*", "d/a.js", "d/a.js,x/d/a.js"),
        ("/d/**", "d/a.js,d/e/b", "d/a.js"),
        ("/d/**/**/a.js", "d/a.js", None),
        ("/x/[ab]", "x/[ab]", "x/a"),
        (r"/x/\[ab\]", "x/[ab]", None),
        (r"/x/\*", "x/*", None),
        (r"a\ b", "x/a b", None),
        (r"\#a", "", "#a"),
        ("/x/[a", "", None),
        ("!a.js", "", None),
    ],
)
def test_patterns(pattern, github, gitlab):
    """None means that GitLab matches the same paths."""
    for where, expected in ((GITHUB_PATH, github), (GITLAB_PATH, github if gitlab is None else gitlab)):
        assert ",".join(path for path, own in _owners(f"{pattern} @a", PATHS, where).items() if own) == expected


def test_the_last_valid_line_of_github_applies():
    """A line without owners takes them away."""
    text = "a @first\n* @all\n\tb @org/b b@example.org #not @this\nc\nd @d invalid\n[id].tsx @e"
    expected = {"a": "@all", "b": "@org/b b@example.org", "c": "", "d": "@all", "[id].tsx": "@e"}
    assert _owners(text, expected) == expected


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_sections(encoding, end):
    """Each section gives its own owners, however the file was saved."""
    assert _owners(SECTIONS.strip().replace("\n", end), BY_SECTIONS, encoding=encoding) == BY_SECTIONS


def test_the_host_decides_the_dialect_of_a_shared_location():
    """A comment in a code page does no harm."""
    found = [_owners("# Zoë\nd/a @a", ["x/d/a"], host=host, encoding="cp1252") for host in ("", "github", "gitlab")]
    assert [one["x/d/a"] for one in found] == ["", "", "@a"]


def test_patterns_that_make_other_matchers_backtrack():
    """Such a matcher would never end."""
    path = "/".join(["a" * 200] * 100)
    assert _owners(f"{'**/a*/' * 40}b @a\n{'*a' * 50}b @b\n{'[' * 100_000}", [path]) == {path: ""}


@pytest.mark.parametrize(("line", "why"), [("*.{} @a", "too many"), ("[{}]\n* @a", "too many"), ("\0{}", "not valid")])
def test_unusable_files(line, why):
    """The error gives the reason."""
    with pytest.raises(PermanentError, match=why):
        _owners("\n".join(map(line.format, range(TESTS_MAX + 1))), [])
