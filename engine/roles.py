"""The role of a file in its project, as far as its path tells.

The lake uses the same patterns in SQL, to give a role to rows that were stored without one.
"""

from __future__ import annotations

from functools import cache, lru_cache
from typing import Final

from gossip.engine.matching import Pattern
from gossip.schemas import lazy
from gossip.schemas.roles import Role

ROLES_VERSION: Final = 1
"""Part of the identity of rules that depend on roles. Raise it when the patterns change, so that states scan again."""

_PATHS_KNOWN_MAX = 4096
_SOURCE = r"\.(?:[cm]?[jt]sx?|py|rb|go|rs|php|java|kts?|scala|groovy|cs|fs|vb|swift|dart|exs?|erl|lua|cc?|[ch]pp|mm?)$"
"""Source code. `db_test.go` is a test, whereas `db_test.yml` may configure a real test environment."""

NAMESPACES: Final = (
    r"/main/(?:java|kotlin|scala|groovy)/(?:[^/]+/)*|/(?:com|org)/(?:example|test|sample|demo)/(?:[^/]+/)*"
    r"|/(?:envs?|environments?|overlays|stages?|clusters?|inventor(?:y|ies)|(?:group|host)_vars)/(?:test(?:ing)?|demo)/"
    r"|/(?:terraform|k8s|kubernetes|infra|deploy(?:ments?)?)/(?:test|demo|specs)/"
    r"|(?i:/(?:services|controllers|models|views|routes)/(?:vendor|translations?|docs|samples)/)"
    r"|^/(?:home|Users)/[^/]+/"
)
"""Folders that name a package, a deployment environment, a feature or a user. They do not affect the role."""
_NO_FILE = r"^/(?:-|<(?:commit|tag) .*>|\d+/\d+(?:#.*)?)?$"
_VENDORED = (
    r"(?i:/(?:node_modules|bower_components|jspm_packages|_?vendor(?:ed)?|(?:third|3rd)[_-]?party"
    r"|(?:site|dist)-packages|\.yarn|\.terraform/modules|ansible_collections|wwwroot/lib)/)|/(?:Pods|Carthage|Godeps)/"
)
_CI = (
    r"(?i)/\.(?:(?:github|gitea|forgejo)/(?:workflows|actions|scripts)|gitlab/ci|ci|circleci|buildkite|woodpecker"
    r"|teamcity|tekton|azure-pipelines)/|jenkinsfile[^/]*$|[/.](?:gitlab-ci|travis|drone|woodpecker|cirrus|appveyor"
    r"|(?:azure|bitbucket)-pipelines|cloudbuild|buildspec|codemagic|bitrise)(?:[.-][^/]*)?\.ya?ml$"
)
_TEST = (
    r"(?i:/(?:(?:[^/]*[._-]|unit)?tests?_*|test(?:ing|data|suites?|cases?|utils?)|specs?|e2e|cypress|_*fixtures?_*"
    r"|tests?[_-](?:data|files|suites?|cases?|utils?|helpers?|fixtures|resources|assets|support|integration)"
    r"|_*mocks?_*|__snapshots__|(?:vcr_)?cassettes)/|/(?:(?:conf)?tests?|(?:tests?|mocks?)[_-][^/]*"
    rf"|[^/]*[._-](?:(?:unit)?tests?|spec|e2e|mocks?|fixtures?)|[^/]*\.cy){_SOURCE}"
    r"|\.(?:snap|feature|bats|phpt|tftest\.hcl)$|/\.env\.test(?:ing)?$|/phpunit\.xml(?:\.dist)?$)"
    r"|/(?:step_definitions|molecule|src/it/(?:java|scala|resources))/|/t/[^/]*\.t$|\.(?:Tests\.ps1|robot)$"
    r"|_SUITE\.erl$|/(?:jest|vitest)\.(?:setup|config)\.\w+$"
    rf"|[A-Za-z0-9](?:Tests?|Fixtures)/|(?:[A-Za-z0-9](?:Tests?|TestCase)|[a-z]IT){_SOURCE}"
)
_TRANSLATION = (
    r"(?i:/(?:_?locales?|i18n|l10n|translations?|locali[sz]ations?|[^/]*\.lproj)/"
    r"|/lang(?:uage)?s?/[a-z]{2}(?:[_-][a-z]{2,4})?[./]|\.(?:pot?|xlf|xliff|arb|xcstrings)$)"
    r"|/values-[a-z]{2,3}(?:-r[A-Z]{2})?/strings\.xml$|\.[a-z]{2}(?:-[A-Za-z]{2,4})?\.resx$"
    r"|[Mm]essages[_./][a-z]{2}(?:_[A-Z]{2})?\.(?:properties|ya?ml|json)$"
)
_EXAMPLE = (
    r"(?i)/(?:(?:[^/]*[_-])?(?:examples?|samples?)|demos?|playgrounds?|tutorials?|quickstarts?)/"
    r"|\.(?:example|sample|dist|stories)(?:\.(?:ya?ml|json|toml|xml|ini|conf|cfg|env|properties|php|py|[jt]sx?))?$"
    r"|[/_-](?:example|sample)(?:\.(?:ya?ml|json|toml|xml|ini|conf|cfg|env|properties|tfvars))?$"
    rf"|[/_-](?:examples?|sample){_SOURCE}|env[._-]template$"
)
_DOCUMENTATION = (
    r"(?i)/(?:_?docs?|documentation|(?:api|java|versioned)[_-]?docs?|api-specs?|man[1-8]?)/"
    r"|\.(?:mdx?|qmd|markdown|rst|adoc|asciidoc|rdoc|pod|texi)$|/(?:readme|changelog|contributing|faq)(?:\.txt|\.html)?$"
    r"|(?:openapi|swagger)(?:[._-][^/]*)?\.(?:ya?ml|json)$"
)
_GENERATED = (
    r"(?i)/(?:_*generated_*|dist|min|\.next|\.nuxt)/(?:[^/]*/)*[^/]*\.(?:[cm]?js|ts|css|html|go|java|py|cs|rs)$"
    r"|[.-](?:min|bundle|chunk)\.(?:m?js|css)$|\.(?:m?js|css)\.map$|-lock\.(?:json|yaml)$|\.lock$|/go\.sum$"
    r"|/(?:chunk-)?vendors?[.~-][\w.~-]*js$|[.-][0-9a-f]{8,32}\.js$"
    rf"|(?:\.(?:pb|g|gen|designer|freezed)|[._]generated|_pb2){_SOURCE}"
)
_SETTINGS = (
    r"(?i)\.(?:env|ya?ml|json[c5]?|toml|ini|cfg|cnf|conf|config|properties|xml|plist|xcconfig|tf|tfvars|tfstate|hcl"
    r"|bicep|service|pem|key|p12|pfx|jks|keystore)(?:\.(?:j2|tpl|tmpl|template|erb|bak|old|orig|local))?$"
    r"|/\.[^/]+$|/(?:etc|conf|configs?|settings|\.ssh)/|/(?:docker|container)file[^/]*$"
    r"|(?:settings|config|credentials|secrets)(?:\.(?:py|php|[cm]?[jt]s|rb|exs|lua))?$"
)
_DEPLOYED = (
    r"(?i)/\.env\.(?:prod(?:uction)?|staging|local)(?:\.local)?$"
    r"|[/._-]prod(?:uction)?\.(?:ya?ml|json|toml|properties|env|tfvars|ini|conf)$"
)
"""Settings that are in use even in a folder such as `docs` or `demo`, which may hold an application of its own."""
PATTERNS: Final[tuple[tuple[Role, str], ...]] = (
    ("", _NO_FILE),
    ("vendored", _VENDORED),
    ("ci", _CI),
    ("test", _TEST),
    ("settings", _DEPLOYED),
    ("translation", _TRANSLATION),
    ("example", _EXAMPLE),
    ("documentation", _DOCUMENTATION),
    ("generated", _GENERATED),
    ("settings", _SETTINGS),
)
"""The first pattern that occurs in `/` + path gives the role. Any other file has the role `code`."""
_NAMESPACES = lazy.regex(NAMESPACES)
_compiled = cache(lambda pattern: Pattern(pattern.encode()))


@lru_cache(_PATHS_KNOWN_MAX)
def role_of(path: str, members: tuple[str, ...] = ()) -> Role:
    """Return the role of a file, given its path in the target. An archive counts as the folder of its `members`.

    >>> role_of("tests/db.yml"), role_of("src/main/java/com/example/Db.java"), role_of("app.zip", (".env",))
    ('test', 'code', 'settings')
    """
    whole = _NAMESPACES.sub("/", "/".join(("", path, *members))).encode(errors="replace")
    return next((role for role, pattern in PATTERNS if _compiled(pattern).holds(whole)), "code")
