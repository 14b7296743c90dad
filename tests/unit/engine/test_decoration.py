"""Secrets in the output of real programs, text that must stay as it is, and the cost of hostile decoration."""

from __future__ import annotations

import difflib
import json
from random import Random
from unittest.mock import patch
from urllib.parse import quote, quote_plus

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from gossip.engine.decode.transforms import DECORATIONS
from gossip.engine.decode.transforms.decoration import Decoration
from gossip.engine.detect.prefilter import Prefilter
from gossip.engine.structure.rewriting import Rewrite, Rewritten
from tests.support.decorations import LINE_DECORATIONS
from tests.support.scanning import builtin_detector

PASSWORD = "Vq7mKz2x" + "Rtw9Lp4"  # gossip:allow
BEGIN, END = (f"-----{word} PRIVATE KEY-----" for word in ("BEGIN", "END"))


def key(seed: int, curve: type[ec.SECP256R1 | ec.SECP384R1] = ec.SECP256R1) -> str:
    """Return a key in PEM, without the final line break."""
    private = ec.derive_private_key(Random(seed).getrandbits(250), curve())
    return private.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode().rstrip()


def found(text: str) -> list[str]:
    """Return the secrets of a text in order. A scan of a history, which reuses outcomes, must find the same."""
    detector, data = builtin_detector(), text.encode()
    scanned = detector.scan((data,))
    assert detector.confirm(data, detector.search(data)) == scanned
    assert not scanned.dropped
    return [match.secret.decode() for match in scanned.matches]


def diff(old: str, new: str) -> str:
    """Return the change of a file as `git diff` writes it, with all of its lines."""
    lines = difflib.unified_diff(old.splitlines(), new.splitlines(), "a/key.pem", "b/key.pem", n=99, lineterm="")
    return "diff --git a/key.pem b/key.pem\nindex 3f2a1bc..9c0d4e7 100644\n" + "\n".join(lines) + "\n"


@pytest.mark.parametrize("seed", range(5))
def test_keys_that_a_diff_adds_removes_and_replaces(seed: int) -> None:
    """A replaced key shares its first and last line with the new one, and both are reported."""
    old, new = key(seed), key(seed + 100)
    assert found(diff("", new)) == [new]
    assert found(diff(old, "")) == [old]
    assert sorted(found(diff(old, new))) == sorted([old, new])
    # Indentation is part of the value, and the space before an unchanged line counts as such.
    assert found(diff(f"a\n{old}", f"a\n{old}\n{new}")) == [old.replace("\n", "\n "), new]


@pytest.mark.parametrize("name", ["Jenkins", "syslog", "Docker's JSON", "Compose", "GitHub Actions", "slashes"])
def test_two_keys_among_other_lines(name: str) -> None:
    """Each key is reported from its BEGIN to its END in the stored bytes, on the lines where they stand."""
    data = LINE_DECORATIONS[name](f"starting\n{key(1)}\ndone\n{key(2)}\nstopping\n".encode())
    assert found(data.decode()) == [key(1), key(2)]
    places = [(one.start, one.end, one.line, one.end_line) for one in builtin_detector().scan((data,)).matches]
    assert places == [
        (data.index(BEGIN.encode()), data.index(END.encode()) + len(END), 2, 6),
        (data.rindex(BEGIN.encode()), data.rindex(END.encode()) + len(END), 8, 12),
    ]


@pytest.mark.parametrize("after", [1, 2, 4])
def test_other_messages_between_the_lines_of_a_key(after: int) -> None:
    """A log may have any message between two lines."""
    lines = key(3).splitlines()
    lines[after:after] = ["accepted a connection", "ready"][: 1 if after == 4 else 2]
    assert found("".join(f"web-1  | {line}\n" for line in lines)) == [key(3)]


@pytest.mark.parametrize("prefix", ["", "# ", "+"])
@pytest.mark.parametrize("gap", ["...", " . . .", "\u2026", "<snip>", "[more lines]"])
def test_a_shortened_example_is_not_made_into_a_key(prefix: str, gap: str) -> None:
    """The line that stands for the rest is not taken for a message of a log."""
    lines = key(5).splitlines()
    lines[2] = gap
    assert found("".join(f"{prefix}{line}\n" for line in lines)) == []


def test_padding_at_the_end_of_a_long_line_gives_no_second_key() -> None:
    """With its prefix, the last line of a P-384 key looks like a soft line break of quoted-printable text."""
    text = key(6, ec.SECP384R1)
    assert found(LINE_DECORATIONS["Maven"](text.encode()).decode()) == [text]


def test_a_begin_line_in_code_does_not_take_the_next_key() -> None:
    """The key is reported where it stands, and without the code before it."""
    text = f"\tregexp.MustCompile(`{BEGIN}.*`),\n\tregexp.MustCompile(`.*`),\n\tkeys := []string{{`{key(4)}`}}\n"
    matches = builtin_detector().scan((text.encode(),)).matches
    assert [(match.line, match.secret.decode()) for match in matches] == [(3, key(4))]


@pytest.mark.parametrize("encode", [quote, quote_plus])
@pytest.mark.parametrize("seed", range(4))
def test_a_key_in_a_form(encode, seed: int) -> None:
    """A `+` is a space there, and a `+` of the base64 is escaped."""
    assert found(f"name=a+b&key={encode(key(seed))}&next=1") == [key(seed)]


@pytest.mark.parametrize("prefix", ["", "> "])
@pytest.mark.parametrize("dashes", ["\u2014\u2013", "\u2014\u2014-", "\u2013" * 5, "-\u2212", "&#8212;&#8211;"])
def test_a_key_with_typographic_dashes(dashes: str, prefix: str) -> None:
    """Each key is reported with hyphens, from its first to its last dash in the stored bytes."""
    text = "".join(f"{prefix}{line}\n" for line in f"{key(1)}\nand\n{key(2)}".replace("-----", dashes).splitlines())
    assert found(text) == [key(1), key(2)]
    stored = [text.encode()[one.start : one.end].decode() for one in builtin_detector().scan((text.encode(),)).matches]
    assert f"{prefix}{stored[0]}\n{prefix}and\n{prefix}{stored[1]}\n" == text


OUTPUTS = {
    "jq -C": '\x1b[1;39m{\n  \x1b[0m\x1b[34;1m"password"\x1b[0m\x1b[1;39m: \x1b[0m\x1b[0;32m"@"\x1b[0m\x1b[1;39m\n}',
    "grep --color": "\x1b[32m\x1b[K1\x1b[m\x1b[K\x1b[36m\x1b[K:\x1b[m\x1b[K\x1b[01;31m\x1b[Kpass\x1b[m\x1b[Kword=@\n",
    "GitHub Actions": "2026-03-02T10:00:01.1234567Z \x1b[36;1mexport DB_PASSWORD=@\x1b[0m\n",
    "GitLab CI": "\x1b[32;1m$ docker login -u ci -p @ registry.acme.io\x1b[0;m\n",
    "zerolog": "\x1b[32mINF\x1b[0m connect \x1b[36mpassword=\x1b[0m@ \x1b[36muser=\x1b[0mapp\n",
    "Node.js": "{ user: \x1b[32m'app'\x1b[39m, password: \x1b[32m'@'\x1b[39m }\n",
    "colour in Docker's JSON": json.dumps({"log": "\x1b[36mpassword\x1b[0m=@\n", "stream": "stdout"}),
    "variables in JSON": json.dumps({"log": "env:\nDB_PASSWORD=@\nHOME=/root\n"}),
    "a short name in JSON": json.dumps({"log": "login\npw = '@'"}),
    "a script in JSON": json.dumps({"script": "set -e\nsshpass -p @ ssh root@host\nls"}),
    "Outlook": "<p class=MsoNormal><b>Password:</b>&nbsp;@<o:p></o:p></p>",
    "HTML in PHP's JSON": '{"body":"<p><span class=\\"a\\">Password:<\\/span> @<\\/p>"}',
    "HTML in Go's JSON": '{"body":"\\u003cb\\u003ePassword:\\u003c/b\\u003e @\\u003cbr\\u003e"}',
    "a list of definitions": "<dl><dt>Password</dt><dd>@</dd></dl>",
    "Markdown": "**Password:** @\n",
    "a command from Word": "mysql -u root -p\u201c@\u201d orders\n",
    "French": "Mot de passe\u00a0: @\n",
    "Chinese": "\u5bc6\u7801\uff1a@\u3002\u8bf7\u4fdd\u5b58\n",
}


@pytest.mark.parametrize("name", OUTPUTS)
def test_a_password_in_the_output_of_a_program(name: str) -> None:
    """It is found once, at the place where it is stored, and with no decoding step."""
    text = OUTPUTS[name].replace("@", PASSWORD, 1)
    assert found(text) == [PASSWORD]
    (match,) = builtin_detector().scan((text.encode(),)).matches
    assert (text.encode()[match.start : match.end], match.decode_path) == (PASSWORD.encode(), ())


@pytest.mark.parametrize(
    "value", ["Vq7m\\nKz2xRtw9Lp4", "Vq7m&amp;Kz2xRtw9", "Vq7mKz2xRt**w9Lp4", "Vq7mKz&#9;2xRtw9Lp4"]
)
def test_a_quoted_value_keeps_what_only_looks_like_decoration(value: str) -> None:
    """Its value, and so its hash in a baseline, is the stored one."""
    assert found(f'password = "{value}"\n') == [value]


ORDINARY = rb"""
/** Returns the token of a user. **Note:** it is <b>not</b> cached, see <code>TokenStore</code>. */
print("Usage:\n\tserve [options]\nOptions:\n\t--key FILE\n", file=sys.stderr)
def connect(*args, password=None, **kwargs): return matrix[1:], 2**32, "url?password=********"
rate(http_requests_total[1m]) and max_over_time(up[30m:1m])
"""


def test_ordinary_code_has_no_hits_of_decoration() -> None:
    """So it is not copied and searched again."""
    hits = Prefilter(builtin_detector().program).streamed(ORDINARY + "The \u201cowner\u201d\u2019s key".encode())
    assert hits.encoded.keys() & DECORATIONS == set()


HOSTILE = {
    "codes": "\x1b[0m",
    "unfinished links": "\x1b]8;;https://a?b=",
    "codes within codes": "\x1b[\x1b[0m0m\\u001b[0m",
    "labels": "<b>password:</b> ",
    "escaped escapes": "password:\\\\n&amp;nbsp;%250Aa",
    "asterisks": "password: **a ",
    "beginnings": f"+{BEGIN}\n",
    "beginnings with one end": f"+{BEGIN}\n" * 100 + f"+AAAA\n+{END}\n",
    "blocks on one line": f"# {BEGIN}\\n# AAAA\\n# {END} ",
    "vaults": "# $ANSIBLE_VAULT;1.1;AES256\n",
    "vaults on one line": '"$ANSIBLE_VAULT;1.1;AES256\\n1\\n2" ',
}


@pytest.mark.parametrize("name", HOSTILE)
def test_hostile_decoration_is_read_a_bounded_number_of_times(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Counts the bytes that are searched for rules and those that are rewritten."""
    detector, sizes = builtin_detector(), list[int]()
    streamed, through = Prefilter.streamed, Rewritten.through

    def searched(prefilter: Prefilter, data: bytes) -> object:
        sizes.append(len(data))
        return streamed(prefilter, data)

    def rewritten(text: Rewritten, rewrites: tuple[Rewrite, ...]) -> object:
        sizes.append(len(text.data))
        return through(text, rewrites)

    monkeypatch.setattr(Prefilter, "streamed", searched)
    monkeypatch.setattr(Rewritten, "through", rewritten)
    data = HOSTILE[name].encode() * (8000 // len(HOSTILE[name]))
    assert detector.scan((data,)).matches == []
    assert sum(sizes) <= 16 * len(data)


@pytest.mark.parametrize(
    "page",
    ["<b>password</b>: {}\n", "user,pass\x1b[0mword\n" + "bob,none\n" * 300 + "ann,{}\n"],
    ids=["a value in the window", "a row far below a heading in the window"],
)
def test_decoration_is_removed_once_for_all_versions_of_a_page(page: str) -> None:
    """A history can hold thousands of versions of a generated page, which differ in a few places."""
    detector, rewritten = builtin_detector(), []
    for version in ("one", "the second"):
        data = (version + "\n" * 999 + page.format(PASSWORD)).encode()
        with patch.object(Decoration, "decode_window", autospec=True, side_effect=Decoration.decode_window) as spy:
            matches = detector.confirm(data, detector.search(data)).matches
        assert [data[match.start : match.end].decode() for match in matches] == [PASSWORD]
        rewritten.append(spy.call_count)
    assert rewritten == [1, 0]
