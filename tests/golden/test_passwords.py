"""Passwords in connection strings and in settings: which are reported, and where they end."""

from base64 import b64encode

import pytest

from gossip.engine.rules.examples import expand
from tests.support.planted import scanned
from tests.support.scanning import builtin_detector, scan_bytes

CONNECTIONS = {
    "postgres-connection-url": "DATABASE_URL=postgresql://tileshop:{password}@{host}:5432/tileshop",
    "mysql-connection-url": '"mysql://root:{password}@{host}/tileshop"',
    "ado-net-connection-string": '"Server={host};Database=tileshop;User Id=app;Password={password};"',
    "jdbc-url-password": "jdbc:mysql://{host}/main?user=tileshop&password={password}",
}
STRONG = expand("<up:1><dig:1><an:16>", "strong")


def found(text):
    """Return the rule and the secret of each match."""
    rules = builtin_detector().rule_set.rules
    return [(rules[match.rule].id, match.secret.decode()) for match in scanned(text.encode() + b"\n")]


@pytest.mark.parametrize("rule", CONNECTIONS)
@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "db", "db7.acme-shop.net", "10.4.0.7"])
def test_a_weak_password_counts_only_on_a_remote_host(rule, host):
    """A random one counts everywhere."""
    weak, strong = (found(CONNECTIONS[rule].format(password=one, host=host)) for one in ("tileroot", STRONG))
    assert (weak, strong) == ([(rule, "tileroot")] if host.startswith(("db7", "10.")) else [], [(rule, STRONG)])


@pytest.mark.parametrize(
    ("form", "value"),
    [
        ("postgres://shop:§@db.acme.net/shop", f"{STRONG}@x7"),
        ("postgres://shop:§@db.acme.net/shop", f"{STRONG}/x7"),
        ("jdbc:sqlserver://db.acme.net;user=sa;password={§};", f"{STRONG};x7"),
    ],
)
def test_separators_in_a_password(form, value):
    """People do not always escape them."""
    assert [secret for _, secret in found(form.replace("§", value))] == [value]


def test_an_encoded_url():
    """Its scheme still shows that the text is worth decoding."""
    url = f"postgres://shop:{STRONG}@db.acme.net/shop"
    assert found(b64encode(url.encode()).decode()) == [("postgres-connection-url", STRONG)]


@pytest.mark.parametrize(
    "form", ["API_TOKEN={}", "  accessKey: {} # main", "db.password = {}\r", "A=1\rDB_PASSWORD={}\rB=2"]
)
@pytest.mark.parametrize("symbol", ").,;}]|")
def test_symbols_belong_to_a_setting(form, symbol):
    """This holds at its beginning and at its end."""
    value = f"q{symbol}7!{STRONG}{symbol}"
    assert found(form.format(value)) == [("generic-env-secret", value)]


@pytest.mark.parametrize("form", ["password: {},", "DB_PASSWORD={};", "Password: {}.", "Password={};Pooling=true"])
def test_punctuation_does_not(form):
    """It ends an item, a statement or a sentence."""
    assert found(form.format(STRONG)) == [("generic-env-secret", STRONG)]


@pytest.mark.parametrize("value", ["otter47", "lantern2019", "meadow@512"])
def test_a_word_with_digits(value):
    """People choose such passwords."""
    assert found(f"DB_PASSWORD={value}") == [("generic-env-secret", value)]


def test_a_password_that_is_also_in_a_url(tmp_path):
    """A dotenv file is read twice, and both lines are still reported."""
    text = f"CACHE_PASSWORD={STRONG}\nCACHE_URL=redis://:{STRONG}@cache:6379/0\n"
    findings = scan_bytes(tmp_path, ".env", text.encode()).findings
    assert [(one.line, one.rule_id) for one in findings] == [(1, "generic-env-secret"), (2, "redis-connection-url")]
