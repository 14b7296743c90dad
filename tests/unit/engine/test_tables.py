"""Tables and Kubernetes Secrets are read to their ends, in every form and by every way of scanning."""

from __future__ import annotations

import base64
import csv
import io
import json
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import count

import pytest

from gossip.engine.decode.documents.parts import FullError, Output
from gossip.engine.decode.documents.tables import Row, add_table
from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.examples import expand
from gossip.engine.rules.loader import load_builtin
from gossip.engine.structure.rows import line_at
from gossip.engine.structure.walks import STEP_BYTES_MAX

A, B, C = (expand("<up:1><dig:1><low:1><dig:1><an:16>", seed) for seed in "abc")
OTHER = expand("<up:1><dig:1><an:22>", "no secret")
"""Would be reported if it were taken for a password."""


@cache
def detector() -> Detector:
    """A detector of the rules whose readers walk, with small segments."""
    builtin = load_builtin()
    rules = replace(builtin, rules=tuple(r for r in builtin.rules if r.reader in {"table", "kubernetes-secret"}))
    return Detector(rules, compile_rules(rules), segment_bytes=1 << 20)


def scanned(data: bytes) -> tuple[list[str], Counter[str]]:
    """The secrets and losses of a document, which must be the same whole, in segments and from its hits."""
    whole = detector().scan([data])
    assert detector().scan(data[at : at + 65_536] for at in range(0, len(data), 65_536)) == whole
    assert detector().confirm(data, detector().search(data)) == whole
    return [match.secret.decode() for match in whole.matches], whole.dropped


def secrets(text: str) -> list[str]:
    """The secrets of a text that is read without a loss."""
    found, dropped = scanned(text.encode())
    assert not dropped
    return found


FORMS = {
    "AWS console": f"User name,Password,Console sign-in URL\r\nada,{A},https://a.example/\r\nbob,{B},{OTHER}\r\n",
    "odd headings": f"№,Имя (полное),2FA,IPv4,[x],pwd,Q1 2024\n1,Ада,y,{OTHER},,{A},7\n2,b,n,,,{B},8",
    "first, quoted, with a mark": f'\ufeff"Password","E-mail"\n"{A}","{OTHER}"\n"{B}",""\n',
    "with a remark": f"Host;Password (admin);Password (hashed)\na;{A};{OTHER}\nb;{B};{OTHER}\n",
    "heading of two lines": f'id,"Last\nlogin",Password,x\n1,{OTHER},{A},{OTHER}\n2,,{B},\n',
    "CR": f"Accounts\ruser\tpassword\rada\t{A}\rbob\t{B}\r",
    "CR CR LF": f"user,password\r\r\nada,{A}\r\r\nbob,{B}\r\r\n",
    "ragged": f"name,url,password,note\na,b,{A}\nc\n\nd,e,,x\nf,g,{B},x,{OTHER}\n",
    "wide": "".join(f"column {n}," for n in range(900)) + "API key\n" + f"{',' * 900}{A}\n{OTHER}{',' * 900}{B}\n",
    "names in the rows": f"title,user,password\nGitHub token,{OTHER},{A}\nmail password,ada,secret\nshop,ada,{B}\n",
    "an open quote": f'user,password\n"ada,{A}\nbob,{B}\n',
    "a diff": f"@@ -0,0 +1,3 @@\n+password,user\n+{A},ada\n+{B},bob\n",
    "bars": f"user|password|id\nada|{A}|{OTHER}\nbob|{B}|1\n",
    "one column": f'\ufeff"Password"\r\n{A}\r\n\r\n"{B}"\r\n',
    "capitals": f"PASSWORD,USERNAME,DB_SECRET\n{A},{OTHER},{B}\n",
    "spaces after headings": f"User ,Password ,Id \nada,{A},{OTHER}\nbob,{B},1\n",
    "no-break spaces": f"|\xa0User |\xa0 Password\xa0 |\n|-|-|\n| ada | {A}\xa0|\n| bob |\xa0{B} |\n",
    "colons": f"user:password\nada:{A}\nbob:{B}\n",
    "before code": f"```\nuser,password\nada,{A}\nbob,{B}\n```\nid,{OTHER}\n",
    "Markdown": f"| User-ID | **Password** |\n|:-|-:|\n| a \\| b | `{A}` |\n| token | {B} |\n\n| x | {OTHER} |\n",
    "Markdown without edges": f"Password | User\n--- | ---\n{A} | {OTHER}\n{B} | bob\n",
    "Jira": f"||User||Password||\n|ada|{A}|\n|bob|{B}|\n",
    "psql": f" id | name | password \n----+------+---\n  1 | a|b | {A}\n    | {OTHER} | {B}\n(2 rows)\n",
    "psql, expanded": f"-[ RECORD 1 ]--\nid       | {OTHER}\npassword | {A}\napi_key  | {B}\nx        | {OTHER}\n",
    "mysql": f"+--+--+\n| id | pwd |\n+--+--+\n| 1 | {A} |\n| 2 | {B} |\n+--+--+\n",
    "box": f"┌──┬──┐\n│ id │ token │\n├──┼──┤\n│ {OTHER} │ {A} │\n│ 2 │ {B} │\n└──┴──┘\n",
    "PowerShell": f"Name  Password{' ' * 13}Id\n----  --------{' ' * 13}--\nä b   {A} {OTHER}\nbob   {B} 1\n\n",
    "HTML": (
        f'<table><thead><tr><th colspan="2">User</th><th>\n <b>Password</b>\n</th></tr></thead>\n'
        f"<TR><TD rowspan=2>a<TD>{OTHER}<TD><p><code>{A}</code>&nbsp;</p>"
        f"<tr><td><table><tr><td>x<td>y<td>{OTHER}</table></td><td>{B}</td></tr></table>"
        f"<table><tr><td>a<td>b<td>{OTHER}</table>"
    ),
    "HTML, nested": f"<tr><th>Token:</th><td>{A}</td><td><table><tr><td>id<td>Password<tr><td>1<td>{B}</table></tr>",
    "INSERT": f"insert into t (id, [Password]) values\n(f(1, '),'), N'{A}'), -- it's (\n('{OTHER}', '{B}');",
    "mysqldump": (
        "CREATE TABLE `u` (\n `id` decimal(9,2) COMMENT 'a, b',\n `pwd` text,\n KEY `k` (`id`)\n);\n"
        "CREATE TABLE `log` (`id` int, `x` text);\n"
        f"INSERT INTO `log` VALUES (1,'{OTHER}');\nINSERT INTO `u` VALUES ('it\\'s,\\\\','{A}'),(2,'{B}');\n"
    ),
    "sqlite3": f"CREATE TABLE u(d,password);\nINSERT INTO u VALUES('C:\\','{A}');\nINSERT INTO u VALUES('''','{B}');",
    "INSERT with many names": f"INSERT INTO t ({'name, ' * 200}pwd, token) VALUES ({'1,' * 200}'{A}','{B}');",
    "INSERT among others": "CREATE TABLE u (pwd text);\n"
    + f"INSERT INTO log VALUES ('{OTHER}');\n" * 3
    + f"INSERT INTO log VALUES (1); INSERT INTO u VALUES ('{A}');\nreplace into u values ('{B}');\n",
    "settings in SQL": f"INSERT INTO o (id, name, value) VALUES (1,'smtp_pass','{A}'),(2,'x','{OTHER}'),(3,'token','{B}')",
    "COPY": f'COPY public."U" (id, api_key) FROM stdin;\n1\t{A}\n2\t\\N\n3\t{B}\n\\.\n4\t{OTHER}\n',
    "a comment after VALUES": f"INSERT INTO u (id, -- who\n pwd) /* all */ VALUES\n-- a (b)\n(1,'{A}'),\n--c\n(2,'{B}');",
    "INSERT with SELECT": (
        f"INSERT INTO u (id, pwd) SELECT '{OTHER}', '{A}' UNION ALL SELECT f(1, 2), '{B}' AS p WHERE x = '{OTHER}';\n"
        f"INSERT INTO u (id, pwd) SELECT id, pwd FROM old WHERE x = '{OTHER}';\n"
        f'INSERT INTO u (id, pwd) SELECT 1, "{OTHER}" FROM old;\n'
    ),
    "last heading of two lines": f'Host,User,"Initial\nPassword"\r\na,{OTHER},{A}\r\nb,c,{B}\r\n',
    "two names in a heading": f"Host,Password / PIN\n{OTHER},{A}\nb,{B}\n",
    "a merged heading": f"System,Password,,Id\n,Test,Prod,\nSAP,{A},{B},{OTHER}\n",
    "a merged heading in HTML": f'<tr><th colspan="2">Password</th><th>Id<tr><td>{A}<td>{B}<td>{OTHER}</table>',
    "bold by tags": f"| <b>Id</b> | <b>Password</b> |\n|-|-|\n| {OTHER} | {A} |\n| 2 | {B} |\n",
    "TSV and quotes in JSON": json.dumps([f"id\tpassword\n{OTHER}\t{A}\n", f'"password","id"\n"{B}","{OTHER}"\n']),
    "aligned, with time stamps": f"10:00:01Z Id Password\n10:00:01Z -- --------\n10:00:01Z 1  {A}\n10:00:02Z 2  {B}\n",
    "a column without a heading": f"System,Password,\nSAP,none,old\nCRM,{A},{OTHER}\nERP,{B},\n",
    "a padded Chinese heading": f"用户,密 码\n{OTHER},{A}\n\n| 用户 | 密\u3000码 |\n|-|-|\n| a | {B} |\n",
    "a named entity": f"<tr><th>Id<th>Contrase&ntilde;a</th><tr><td>{OTHER}<td>{A}<tr><td>2<td>{B}</table>",
    "single quotes": f"'Host','Password'\r\n'a,''b','{A}'\r\n'{OTHER}','{B}'\r\n",
    "Textile": f"|_. Host |_. Password |\n|<. {OTHER} |<. {A} |\n|=. b |>. {B} |\n",
    "pandas": json.dumps({"Password": {"0": A, "1": None, "2": B}, "Id": {"0": OTHER}, "next_token": {"0": OTHER}}),
    "two strings in JSON": json.dumps(
        [f"Logins:\n\nid,password\r\n{OTHER},{A}", f"1,{OTHER}", f"INSERT INTO u (id, pwd)\nVALUES\n(1, '{B}')"]
    ),
    "Secret in JSON": json.dumps(
        {
            "stringData": {"config": '{"a": "}\\"}', "signer": A},
            "kind": "Secret",
            "metadata": {"ownerReferences": [{"kind": "App", "data": {"build": OTHER}}]},
            "data": {"answer": B},
        }
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_forms(form: str) -> None:
    """Both secrets are found, and nothing else."""
    assert secrets(FORMS[form]) == [A, B]


@pytest.mark.parametrize(
    ("encoding", "user", "password"),
    [
        ("cp1252", "Benutzer", "Passwort"),
        ("utf-8", "Identifiant", "Mot de passe"),
        ("cp1250", "Użytkownik", "Hasło"),
        ("cp852", "Użytkownik", "Hasło"),
        ("cp850", "Usuario", "Contraseña"),
        ("mac_roman", "Usuario", "Contraseña"),
        ("cp1251", "Логин", "ПАРОЛЬ администратора"),
        ("gbk", "用户名", "数据库密码"),
        ("big5", "帳號", "密碼"),
        ("shift_jis", "ユーザー名", "パスワード"),
        ("euc_kr", "아이디", "비밀번호"),
    ],
)
def test_headings_in_other_languages(user: str, password: str, encoding: str) -> None:
    """In each form, as UTF-8 and in the legacy encoding of the language."""
    forms = (
        f"{user};{password}\r\n{OTHER};{A}\r\n",
        f'"{password}","{user}"\n"{A}","{OTHER}"\n',
        f"{user}\t{OTHER}\n{password}\t{A}\n",
        f"| {user} | **{password}** |\n|-|-|\n| {OTHER} | {A} |\n",
        f"<tr><th>{user}<th><b>{password}</b></th><tr><td>{OTHER}<td>{A}</tr>",
        f"INSERT INTO u (`{user}`, `{password}`) VALUES ('{OTHER}', '{A}');",
    )
    found = [scanned(form.encode(name))[0] for form in forms for name in ("utf-8", encoding)]
    assert found == [[A]] * 12


@pytest.mark.parametrize(
    ("text", "mark"),
    [
        ('user,password\nada,"§""§"\n', '"'),
        ("| user | password |\n|--|--|\n| ada | §\\|§ |\n", "|"),
        ("<tr><td>Password</td><td>§&amp;§</td></tr>", "&"),
        ("INSERT INTO u (password) VALUES ('§''§');", "'"),
        ("INSERT INTO u (password) VALUES ('§\\'§');", "'"),
        ("COPY u (password) FROM stdin;\n§\\\\§\n", "\\"),
    ],
)
def test_a_secret_is_without_the_escapes_of_its_format(text: str, mark: str) -> None:
    """So it has the same hash as everywhere else."""
    assert secrets(text.replace("§", A[:8], 1).replace("§", B[:8])) == [A[:8] + mark + B[:8]]


def test_hashes_and_placeholders_are_no_passwords() -> None:
    """A digest is still reported as a key."""
    stored = """<hex:32> <hex:40> <hex:64> <hex:128> <hex:32>:<an:16> $2y$10$<an:53> pbkdf2_sha256$600000$<an:22>$<an:43>=
        bcrypt_sha256$$2b$12$<an:53> sha1$<an:5>$<hex:40> {SSHA}<an:32> {bcrypt}$2a$10$<an:53> <an:43>= !<an:40>
        AQAAAAEAACcQAAAAE<an:65>== $wp$2y$10$<an:53> $P$B<an:30> ******** NULL N/A changeme (none) [REDACTED] ${PW}"""
    rows = "".join(f"ada,{expand(value, 'hash')}\n" for value in stored.split())
    key = expand("<hex:32>", "key")
    assert [secrets(f"user,password\n{rows}"), secrets(f"user,api_key\nada,{key}\n")] == [[], [key]]


@pytest.mark.parametrize(
    "code",
    [
        f"f(a,password,b)\ng(a,{OTHER},b)\n",
        f"import (\n    a, token, b,\n    c, {OTHER}, d,\n)\n",
        f"#define\tAPI_TOKEN\t{OTHER}\n",
        f"| a | b |\n|--|--|\n| token | string |\n| {OTHER} | string |\n",
        f"Suite,Pass,Fail\na,{OTHER},0\n",
        f"Save,Sichern\nQuit,Beenden\nNew password,Neu\n{OTHER},{OTHER}\n",
        "User,Password\nada,Podpůrná vrstva GDK\nbob,CRC error; %06lX - %06lX\n",
        f"Token\n=====\n{OTHER}\n",
        f"Identified,Placeholder token\n{OTHER},{OTHER}\n",
        "passphrase,Mantra\n" + "Try again,Noch einmal\n" * 4 + f"{OTHER},{OTHER}\n",
        f"Ticket,Token count\n{OTHER},{OTHER}\n",
    ],
)
def test_what_only_looks_like_a_table_of_secrets(code: str) -> None:
    """Source code, a table of parameters, translations, and other meanings of the words."""
    assert secrets(code) == []


SHEETS = {
    "a title above the heading": [["Passwords"], [], ["Host", "Password", "Console sign-in URL"], [OTHER, A], ["b", B]],
    "names and values": [["Host", "db"], ["Password:", A], [OTHER, "x"], ["API key", "", B], ["Id", OTHER]],
    "environments": [["Setting", "Test", "Live"], ["DB password", A, B], ["Build", OTHER, OTHER]],
    "tables below each other": [
        *(["User", "Password"], ["ada", A], [], ["User", "Id"], ["ada", OTHER], []),
        *(["Name", "Id", "Token"], ["ci", OTHER, B]),
    ],
    "tables without a gap": [["User", "Password"], ["ada", A], ["Secret", "User"], [B, OTHER]],
    "a note below a table": [["Host", "User", "Password"], ["a", "b", A], [], ["Wi-Fi password", B]],
}


@pytest.mark.parametrize("name", SHEETS)
def test_a_sheet_gives_the_same_secrets_as_its_csv(name: str) -> None:
    """Each has the label of its cell, and every other cell is in the text once."""
    sheet, saved, out = SHEETS[name], io.StringIO(), Output(0)
    csv.writer(saved).writerows([*row, *[""] * (3 - len(row))] for row in sheet)
    add_table(out, ((at, dict(enumerate(row))) for at, row in enumerate(sheet) if row), lambda y, x: sheet[y][x])
    (part,) = out.parts
    labelled = [(match.secret.decode(), part.label_at(match.start)) for match in detector().scan([part.text]).matches]
    assert (labelled, secrets(saved.getvalue())) == ([(A, A), (B, B)], [A, B])
    assert part.text.count(OTHER.encode()) == sum(row.count(OTHER) for row in sheet)


@pytest.mark.parametrize(("rows", "cell"), [(20, "PW"), (1, "Pass")])
def test_a_cell_amid_rows_is_no_heading(rows: int, cell: str) -> None:
    """Initials in a list of customers, and the result of a test."""
    sheet, out = [*[["Ada", "AL"]] * rows, ["Pat", cell], ["Bob", OTHER]], Output(0)
    sheet[rows - 1] = ["Eve"]
    add_table(out, ((at, dict(enumerate(row))) for at, row in enumerate(sheet)), lambda _row, _column: "")
    assert detector().scan([out.parts[0].text]).matches == []


def test_an_endless_sheet_stops_at_the_cap_of_the_output() -> None:
    """The output is marked as truncated."""
    rows: Iterator[Row] = ((at, {0: "x" * 50_000}) for at in count())
    out = Output(0)
    with pytest.raises(FullError):
        add_table(out, rows, lambda _row, _column: "")
    assert out.truncated


LONG = {
    "CSV": ("note,password\n", '"§\n",¶\n', ""),
    "Markdown": ("| note | password |\n|--|--|\n", "| § | ¶ |\n", ""),
    "HTML": ("<table><tr><th>note</th><th>password</th></tr>", "<tr><td>§</td><td>¶</td></tr>", "</table>"),
    "INSERT": ("INSERT INTO u (note, password) VALUES ", "('§','¶'),", "(1,NULL);"),
    "CREATE": ("CREATE TABLE u (note text, password text);\n", "INSERT INTO u VALUES ('§','¶');\n", ""),
    "COPY": ("COPY u (note, password) FROM stdin;\n", "§\t¶\n", "\\.\n"),
}


@pytest.mark.parametrize("form", LONG)
def test_every_row_is_read_across_segments(form: str) -> None:
    """The table is longer than all the segments that are kept."""
    head, row, tail = LONG[form]
    values = [A[:12] + expand("<an:8>", str(number)) for number in range(45)]
    rows = "".join(row.replace("¶", value).replace("§", "." * 100_000) for value in values)
    assert secrets(head + rows + tail) == values


@pytest.mark.parametrize("form", LONG)
def test_a_row_that_is_out_of_reach_is_a_loss(form: str) -> None:
    """The rows before it are still reported."""
    head, row, tail = LONG[form]
    text = head + row.replace("¶", A) + row.replace("¶", B).replace("§", "." * STEP_BYTES_MAX) + tail
    assert scanned(text.encode()) == ([A], Counter({"reader-reach": 1}))


@pytest.mark.parametrize("dump", ["yaml", "json"])
def test_a_secret_is_read_past_large_certificates(dump: str) -> None:
    """In kubectl's order `kind` follows the data. Only a Secret larger than Kubernetes allows is a loss."""

    def manifest(size: int) -> bytes:
        data = {"signer": signer, "tls.crt": "M" * size}
        if dump == "json":
            return b"\n" * 900_000 + json.dumps({"data": data, "kind": "Secret"}, indent=1).encode()
        items = "".join(f"  {key}: {value}\n" for key, value in data.items())
        return b"\n" * 900_000 + f"---\napiVersion: v1\ndata:\n{items}kind: Secret\n".encode()

    signer = base64.b64encode(A.encode()).decode()
    assert scanned(manifest(1_400_000)) == ([signer], Counter())
    assert scanned(manifest(STEP_BYTES_MAX)) == ([], Counter({"reader-reach": 1}))


STAMP = "2026-03-01T10:00:01.1234567Z "
DECORATED = {
    "bold": ("| \x1b[1mId\x1b[0m | \x1b[1mPassword\x1b[0m |\n|--+--|\n", "| 1 | § |\n", ""),
    "written codes": ("^[[1mId,Password^[[0m\n", "1,§\n", ""),
    "coloured rows": ("\x1b[1mPassword\x1b[0m,Id\n", "\x1b[32m§\x1b[0m,1\n", ""),
    "aligned": ("\x1b[32;1mId  Password\x1b[0m\n\x1b[32;1m--  --------\x1b[0m\n", "1   §\n", ""),
    "Rich": ("┏━┳━┓\n┃ Id ┃\x1b[1m \x1b[0m\x1b[1mPassword \x1b[0m┃\n┡━╇━┩\n", "│ 1 │ § │\n", "└─┴─┘\n"),
    "Rich in HTML": ('<pre>┏━┳━┓\n┃ Id ┃<span class="r1"> Password  </span>┃\n┡━╇━┩\n', "│ 1 │ § │\n", "</pre>"),
    "entities": ("<tr><th>Id<th>&#1055;&#1072;&#1088;&#1086;&#1083;&#1100;</th>\n", "<tr><td>1<td>§</tr>\n", ""),
    "time stamps": (f"{STAMP}+-+-+\n{STAMP}| Id | Password |\n{STAMP}|-+-|\n", f"{STAMP}| 1 | § |\n", ""),
    "CSV with time stamps": (f"{STAMP}Password,Id\n", f"{STAMP}§,1\n", ""),
    "Markdown in JSON": ('{"body": "Logins:\\n\\n| Id | Password |\\n|-|-|', "\\n| 1 | § |", '"}'),
    "CSV in JSON": ('{"body": "Id,Password,Note\\r\\n', '1,\\"§\\",\\u00e4\\r\\n', '"}'),
}


@pytest.mark.parametrize("form", DECORATED)
def test_decorated_table_is_read_to_its_end(form: str) -> None:
    """The rows go far beyond the copy of the heading's lines, and beyond one rewritten piece."""
    heading, row, end = DECORATED[form]
    values = [f"{A}{number}" for number in range(300)]
    text = heading + "".join(row.replace("§", value) for value in values) + end
    assert secrets(text) == values
    data = text.encode()
    assert [data[match.start : match.end].decode() for match in detector().scan([data]).matches] == values


def test_long_row_of_decorated_table_is_a_loss() -> None:
    """As in a plain table."""
    text = f"{STAMP}Id,Password,Note\n1,{A},\n2,,{' ' * STEP_BYTES_MAX}\n3,{B},\n"
    assert scanned(text.encode()) == ([A], Counter({"reader-reach": 1}))


@pytest.mark.parametrize("first", ["Пароль: §", "密码\uff1a§", "user:password"])
def test_settings_with_colons_are_no_table(first: str) -> None:
    """The value `Secret` is not a heading for the values below it."""
    assert secrets(f"{first}\n- data:\n  kind: Secret\n    build: {A}\n") == []


@pytest.mark.parametrize("ending", [b"\n", b"\r\n", b"\r", b"\r\r\n"])
@pytest.mark.parametrize("size", [0, 2046, 2047, 2048, 2049, 9000])
def test_the_end_of_a_line_of_any_length(size: int, ending: bytes) -> None:
    """Long lines are crossed in strides, and a line break may lie across the end of one."""
    data = b"\n" + b"a" * size + ending + b"b" * 5000
    assert line_at(data, 1, len(data)) == (b"a" * size, 1 + size, 1 + size + len(ending))
    assert line_at(data, 1, 1 + size // 2) == (b"a" * (size // 2), 1 + size // 2, 1 + size // 2)
