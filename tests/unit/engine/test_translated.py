"""Names of secrets in languages other than English."""
# ruff: noqa: RUF001

from __future__ import annotations

import html
import json
import unicodedata
from functools import cache
from typing import TYPE_CHECKING

import pytest

from gossip.engine.rules.compiler import rule_problem
from gossip.engine.rules.examples import expand
from gossip.engine.rules.loader import BUILTIN_DIR, load_file
from gossip.engine.rules.model import Rule
from gossip.engine.structure.languages import spellings
from gossip.engine.structure.names import read_name
from tests.unit.engine.detecting import detector

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector

VALUE = expand("<up:1><dig:1><an:18>", "translated")
NAMES = {
    "gbk": ["密码", "数据库密码", "API密钥", "访问令牌", "私钥"],
    "big5": ["密碼", "資料庫密碼", "API金鑰"],
    "shift_jis": ["パスワード", "APIキー", "アクセストークン", "管理者パスワード"],
    "euc_jp": ["パスワード", "秘密鍵"],
    "euc_kr": ["비밀번호", "관리자 비밀번호", "API 키"],
    "cp1251": ["Пароль", "ПАРОЛЬ", "пароль от базы", "Ключ API", "Секретный ключ", "Токен доступу"],
    "koi8_r": ["Пароль"],
    "cp866": ["пароль"],
    "cp1250": ["Hasło", "HASŁO", "Klucz API", "Heslo databáze", "API klíč", "Jelszó", "Parolă"],
    "cp1252": [
        "Datenbankpasswort",
        "API-Schlüssel",
        "Mot de passe",
        "Clé d'API",
        "Lösenord",
        "dbSalasana",
        "CONTRASEÑA",
    ],
    "cp1253": ["Κωδικός πρόσβασης", "ΚΩΔΙΚΟΣ ΠΡΟΣΒΑΣΗΣ"],
    "cp1254": ["Şifre", "ŞİFRE", "veritabani_sifresi"],
    "utf-8": ["Mật khẩu", "MẬT KHẨU", "matKhau", "ﾊﾟｽﾜｰﾄﾞ"],
}
FORMS = [
    "¤: §\n",
    "[db]\n¤=§\n",
    '¤ = "§"',
    '{"user": "jane", "¤": "§"}',
    "<¤>§</¤>",
    "- **¤**: `§`\n",
    '<add key="¤" value="§"/>',
    '{"value": "§", "type": "text", "name": "¤"}',
    "¤:\n  type: string\n  default: §\n",
    'set("¤", "§");',
]


@cache
def translating() -> Detector:
    """Return a detector with only the rule for these names."""
    return detector(*load_file(BUILTIN_DIR / "translated.toml").rules)


def found(data: bytes) -> list[str]:
    """Return the text at the place of each finding, which must be its secret."""
    matches = translating().scan([data]).matches
    assert [match.secret for match in matches] == [data[match.start : match.end] for match in matches]
    return [match.secret.decode() for match in matches]


@pytest.mark.parametrize("encoding", NAMES)
def test_a_name_is_known_in_every_form_and_spelling(encoding: str) -> None:
    """Composed, decomposed, escaped, and in its legacy encoding."""
    missed = [
        data
        for name in NAMES[encoding]
        for raw in {name.encode(encoding), name.encode(), unicodedata.normalize("NFD", name).encode()}
        | {json.dumps(name)[1:-1].encode()}
        for form in FORMS
        if found(data := form.replace("§", VALUE).encode().replace("¤".encode(), raw)) != [VALUE]
    ]
    assert missed == []


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        ("用户名：admin，密码：§，端口：3306", "gbk"),
        ("数据库名称：shop 密码（生产）：§。", "utf-8"),
        ("初始密码是§，请尽快修改", "utf-8"),
        ("パスワードは「§」です。", "shift_jis"),
        ("【パスワード】§", "utf-8"),
        ("비밀번호는 §입니다.", "euc_kr"),
        ("Пароль от сервера — §", "cp1251"),
        ("Le mot de passe est §.", "utf-8"),
        ("Mot de passe\u00a0: «\u00a0§\u00a0»", "cp1252"),
        ("wifi 密码 §", "utf-8"),
        (r"\u041F\u0430\u0440\u043E\u043B\u044C\ \u0411\u0414=§", "ascii"),
    ],
)
def test_a_value_in_a_sentence(text: str, encoding: str) -> None:
    """It ends where the sentence goes on, even without a space."""
    assert found(text.replace("§", VALUE).encode(encoding)) == [VALUE]


@pytest.mark.parametrize(
    "text",
    [
        '"密码": "密码不能为空"',
        '"Пароль": "Password"',
        '"Salasana": "Wagwoord"',
        '"Heslo": "Zadejte heslo"',
        'msgid "Hasło"\nmsgstr "Passwort"',
        "密钥ID: §",
        "密钥名称: §",
        "Открытый ключ: §",
        "Clé publique : §",
        "Хеш пароля: §",
        "Подключение: §",
        "hasLoaded = '§'",
        "密码使用PBKDF2WithHmacSHA256加密",
    ],
)
def test_labels_and_other_names_are_no_findings(text: str) -> None:
    """Translations, names that only describe a secret, and words that contain a word of the vocabulary."""
    assert found(text.replace("§", VALUE).encode()) == []


def test_every_spelling_that_is_searched_is_understood() -> None:
    """The regexes and `read_name` agree."""
    # The readers of tables undo entities before they read a name.
    names = (
        html.unescape(spelling.decode("latin-1")).encode() if spelling.isascii() else spelling
        for spelling in spellings()
    )
    assert [name for name in names if not read_name(name).kind] == []


@pytest.mark.parametrize(("regex", "scorer"), [("(?&secret-name)=", False), ("(?&secret-name)=|pin=", True)])
def test_a_rule_that_could_match_without_a_name_is_refused(regex: str, *, scorer: bool) -> None:
    """Such a rule is found only by the names, and only the scorer's version tells that they have changed."""
    assert rule_problem(Rule("own", regex=regex, scorer=scorer), "rules.toml") == (
        "rules.toml: rule 'own': key regex: (?&secret-name) needs scorer = true, and must be part of every match"
    )
