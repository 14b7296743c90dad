"""Generated URLs and connection strings, from which the scorer learns what the host and the account say."""

import json
import string
from random import Random
from urllib.parse import quote

_FORMS = {
    "postgres": "DATABASE_URL=postgresql://{user}:{password}@{host}:5432/{database}",
    "mysql": '  "url": "mysql://{user}:{password}@{host}/{database}",',
    "mongodb": "connect('mongodb://{user}:{password}@{host}:27017/{database}')",
    "amqp": "broker: amqp://{user}:{password}@{host}",
    "https": "# https://{user}:{password}@{host}/{database}",
    "ado": 'Main = "Server={host};Database={database};User Id={user};Password={password};"',
    "libpq": "conninfo: host={host} user={user} password={password} dbname={database}",
    "jdbc": "url=jdbc:mysql://{host}/{database}?user={user}&password={password}",
}
_LINES_EACH = 160


def write_logins(root, words, chosen):
    """Write a file for each form, and `want.jsonl`. `chosen` draws a password as people choose them."""
    want = []
    for name, form in _FORMS.items():
        rng, path, lines = Random(name), f"logins/{name}/settings", []
        for number in range(_LINES_EACH):
            fields, secret = _login(rng, words, chosen)
            lines.append(form.format(**fields) + "\n")
            want.append({"path": path, "line": number + 1, "value": fields["password"], "secret": secret})
        (root / path).parent.mkdir(parents=True)
        (root / path).write_text("".join(lines))
    (root / "want.jsonl").write_text("".join(json.dumps(row) + "\n" for row in want))


def _login(rng, words, chosen):
    """A weak password is a secret only on a remote host, a stock word nowhere, and any other password everywhere."""
    user, word, domain = rng.sample(words, 3)
    remote = rng.random() < 0.5
    hosts = (f"db.{domain}.net", f"{domain}.corp.internal", f"10.4.{rng.randint(0, 99)}.7")
    strong = "".join(rng.choices(string.ascii_letters + string.digits, k=rng.randint(10, 32)))
    password, secret = rng.choice(
        (
            (strong, True),
            (quote(chosen(rng), safe="!$*"), True),
            (user, remote),
            (user + rng.choice(("root", "dev", "123", "1", "_local", "db", word)), remote),
            (word + rng.choice(("", "1", "123", domain)), remote),
            (rng.choice(("secret", "pass", "pwd", "s3cret", "testpw", "token")) + rng.choice(("", "1", "2")), False),
        )
    )
    host = rng.choice(hosts if remote else ("localhost", "127.0.0.1", "db", f"{domain}-db"))
    return {"user": user, "password": password, "host": host, "database": rng.choice((user, "main"))}, secret
