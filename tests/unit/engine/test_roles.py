"""The roles of paths, and the level that a value gets in each kind of file."""

import pytest

from gossip.engine.roles import role_of
from gossip.engine.rules.examples import expand
from tests.support.scanning import scan_bytes

PATHS = {
    "test": """tests/db.yml a/__tests__/b.js spec/a.rb db_test.go test_db.py conftest.py a.spec.ts src/LoginTest.java
        Shop.Tests/a.cs app/src/androidTest/a.kt src/test/resources/application.yml pkg/testdata/a .env.test""",
    "documentation": "README.md README docs/setup.txt guide.rst api/openapi.yaml",
    "example": ".env.example config.sample.yml examples/a.py wp-config-sample.php parameters.yml.dist",
    "translation": "locales/de.json de.po res/values-ca/strings.xml lang/da/auth.php messages_de.properties",
    "vendored": "vendor/a/a_test.go node_modules/a/README.md third_party/a.c Pods/a.m",
    "generated": "a.min.js dist/a.js a.pb.go a_pb2.py yarn.lock assets/vendor-Bx1.js",
    "ci": ".github/workflows/test.yml .gitlab-ci.yml Jenkinsfile .circleci/config.yml",
    "settings": """.env .env.production application-test.yml environments/test/main.tf dist/.env Dockerfile settings.py
        example.com.conf etc/a home/test/.netrc apps/docs/.env.production terraform/test/a.tf services/vendor/a.yml""",
    "code": "a.go latest/a.py contest.py src/main/java/com/example/demo/Db.java notes.txt Documents/a.xlsx 2024/01/a",
    "": "- 0/17 0/17#key",
}
VALUE = expand("<up:1><dig:1><an:22>", "roles")


@pytest.mark.parametrize("role", PATHS)
def test_roles(role):
    """A word counts only as a whole, and not where it names a package, an environment or a user."""
    paths = PATHS[role].split()
    assert {path: role_of(path) for path in paths} == dict.fromkeys(paths, role)


def test_messages_and_members():
    """An archive counts as a folder."""
    places = ("<commit message>", ()), ("a.zip", ("tests/a.yml",)), ("tests/a.zip", (".env",)), ("\udcff.md", ())
    assert [role_of(*place) for place in places] == ["", "test", "test", "documentation"]


@pytest.mark.parametrize(
    ("name", "text", "low"),
    [
        ("a.yml", 'password: "§"', False),
        ("a.md", 'password: "§"', True),
        ("a_test.go", '"postgres://shop:§@db.acme.net/shop"', True),
        ("a_test.go", '"Authorization: Bearer §"', True),
        ("a_test.go", '"sk_live_§"', False),
        ("a.ini", "password = §;", False),
        ("a.c", "password = §;", True),
        ("a.js", "f({ password: §, user })", True),
        ("a.c", "// password = §", False),
        ("a.c", 'f("user=a;password=§;")', False),
        ("a.py", 's = """\npassword = §\n"""', False),
        ("a.go", "password = otter47", True),  # gossip:allow
        ("a.go", "s := `\nDB_PASSWORD=§\n`", False),
    ],
)
def test_levels(tmp_path, name, text, low):
    """Only values without a format are lowered, and unquoted ones only where they stand as code."""
    findings = scan_bytes(tmp_path, name, text.replace("§", VALUE).encode() + b"\n").findings
    assert [finding.level == "low" for finding in findings] == [low]
