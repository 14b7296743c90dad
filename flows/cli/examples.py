"""The examples in the help and in the manual page."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import click

EXAMPLES = MappingProxyType(
    {
        "": (
            ("Scan the current folder, with its history if it is a repository.", "scan"),
            ("Stop new secrets from being committed here.", "init"),
            ("Show the options and examples of a command.", "scan --help"),
        ),
        "baseline": (
            ("Record the secrets that are here today.", "baseline create"),
            ("Report only the other secrets.", "scan --baseline .gossip-baseline"),
        ),
        "baseline check": (
            ("List the entries that can be removed.", "baseline check"),
            ("Check the baseline of another repository.", "baseline check app -b app/.gossip-baseline"),
        ),
        "baseline create": (
            ("Write .gossip-baseline for the current repository.", "baseline create"),
            ("Record only the secrets in tests.", "baseline create --include tests/ --reason 'test data'"),
        ),
        "baseline import": (
            ("Keep ignoring what gitleaks ignores.", "baseline import .gitleaksignore"),
            ("Record the secrets in a report of trufflehog.", "baseline import report.json --kind trufflehog"),
        ),
        "baseline update": (
            ("Add the new secrets, with a reason.", "baseline update --reason 'revoked in May'"),
            ("Also remove the entries whose secrets are gone.", "baseline update --prune"),
        ),
        "completion": (
            ("Turn on completion in bash.", "completion bash >> ~/.bashrc"),
            ("Turn it on in fish.", "completion fish > ~/.config/fish/completions/gossip.fish"),
        ),
        "eval": (
            ("Measure Gossip on labelled files.", "eval labels.csv --root data --scan data"),
            ("Measure the report of another scanner.", "eval labels.csv --findings other.sarif"),
        ),
        "explain": (
            ("Ask why this line is or is not reported.", "explain config/app.ini:12"),
            ("Try your own rules on every line of a file.", "explain .env --rules rules.toml"),
        ),
        "findings": (
            ("List the open findings of the highest level.", "findings --state ~/.gossip --level high"),
            (
                "Export the findings that were added since a date.",
                "findings --state ~/.gossip --since 2026-01-01 -o new.csv",
            ),
            (
                "Count, by team, the secrets that `gossip verify` found to work.",
                "findings --state ~/.gossip --live --group-by label:team",
            ),
        ),
        "findings accept": (
            ("Accept a risk for good.", "findings accept 3f9a1c5e --state ~/.gossip --reason 'test account'"),
            (
                "Accept it until a date, with GOSSIP_STATE set.",
                "findings accept 3f9a1c5e --reason planned --until 2030-06-30",
            ),
            (
                "Accept the low findings of one team.",
                "findings accept --label team=qa --level low --reason 'test data'",
            ),
        ),
        "findings false": (
            (
                "Close a finding that is not a secret.",
                "findings false 3f9a1c5e --state ~/.gossip --reason 'a checksum'",
            ),
            ("Close two at once, with GOSSIP_STATE set.", "findings false 3f9a1c5e 8b04d7e2 --reason 'sample values'"),
            (
                "See how many findings a filter would close.",
                "findings false --path samples/ --reason examples --dry-run",
            ),
        ),
        "findings fix": (
            ("Close a finding after you have revoked its secret.", "findings fix 3f9a1c5e --state ~/.gossip"),
            ("Also record what was done.", "findings fix 3f9a1c5e --state ~/.gossip --reason 'key replaced'"),
            ("Close a revoked secret in all targets.", "findings fix --secret 3f9a1c5e --state ~/.gossip"),
        ),
        "findings history": (
            ("List the latest decisions.", "findings history --state ~/.gossip"),
            ("Print all of them for a script.", "findings history --state ~/.gossip -f json"),
        ),
        "findings reopen": (
            ("Open a finding again.", "findings reopen 3f9a1c5e --state ~/.gossip"),
            ("Also record why.", "findings reopen 3f9a1c5e --state ~/.gossip --reason 'still works'"),
            ("Open all accepted secrets that work.", "findings reopen --status accepted --live --state ~/.gossip"),
        ),
        "findings show": (
            ("See where a secret is and how to revoke it.", "findings show 3f9a1c5e --state ~/.gossip"),
            ("Print the same for a script.", "findings show 3f9a1c5e --state ~/.gossip -f json"),
        ),
        "findings undo": (
            ("Undo the latest decision.", "findings undo --state ~/.gossip"),
            ("Undo decision 12 without a question.", "findings undo 12 --yes --state ~/.gossip"),
        ),
        "hook": (
            ("Check the staged changes, as the installed hook does.", "hook pre-commit"),
            ("Reject a push only for findings of the highest level.", "hook pre-push --fail-on high"),
        ),
        "init": (
            ("Set up this repository, and ask whether to create a baseline.", "init"),
            ("Set it up for CI only, without a question.", "init --baseline --no-hook"),
        ),
        "install-hook": (
            ("Scan before every commit in this repository.", "install-hook"),
            ("Make a server reject pushes that add secrets.", "install-hook /srv/git/app.git --type pre-receive"),
            ("Remove the pre-commit hook.", "install-hook --remove"),
        ),
        "lake": (
            ("Make queries faster.", "lake compact ~/.gossip"),
            ("Free disk space.", "lake vacuum ~/.gossip"),
        ),
        "lake compact": (
            ("Compact the tables of a state folder.", "lake compact ~/.gossip"),
            ("Compact only the tables that have many files.", "lake compact s3://bucket/gossip --if-needed"),
        ),
        "lake rebuild": (
            ("Repair tables that `gossip lake verify` found to differ.", "lake rebuild ~/.gossip"),
            ("Rebuild the tables in a bucket.", "lake rebuild s3://bucket/gossip"),
        ),
        "lake update": (
            ("Add the tables to the lake of an earlier Gossip.", "lake update ~/.gossip"),
            ("Show expired acceptances as open to other programs.", "lake update s3://bucket/gossip"),
        ),
        "lake vacuum": (
            ("Count the files that would be removed.", "lake vacuum ~/.gossip --dry-run"),
            ("Keep the files of the last 30 days.", "lake vacuum ~/.gossip --retention-hours 720"),
        ),
        "lake verify": (
            ("Check the tables of a state folder.", "lake verify ~/.gossip"),
            ("Check the tables in a bucket.", "lake verify s3://bucket/gossip"),
        ),
        "man": (
            ("Read the manual page.", "man | man -l -"),
            ("Write it to a file.", "man -o gossip.1"),
        ),
        "query": (
            ("List the columns of a view.", "query --state ~/.gossip 'DESCRIBE findings'"),
            ("Count the secrets.", "query --state ~/.gossip 'SELECT count(*) FROM secrets'"),
            (
                "Export every place where a secret was found.",
                "query --state ~/.gossip 'FROM occurrences' -o all.parquet",
            ),
        ),
        "report": (
            ("Write gossip-report.html.", "report --state ~/.gossip"),
            ("Write a page for one repository.", "report --state ~/.gossip --target '*/shop' -o shop.html"),
        ),
        "rules": (
            ("List the built-in rules.", "rules list"),
            ("Find the mistakes in your own rules.", "rules check rules.toml"),
        ),
        "rules check": (
            ("Check your own rules.", "rules check rules.toml"),
            ("See whether Gossip can use the rules of gitleaks.", "rules check .gitleaks.toml"),
        ),
        "rules list": (
            ("List the most reliable rules.", "rules list --level high"),
            ("List your own rules for a script.", "rules list --rules rules.toml --json"),
        ),
        "rules show": (
            ("Print a built-in rule.", "rules show jwt"),
            ("Print one of your own.", "rules show acme-key --rules rules.toml"),
        ),
        "rules test": (
            ("See which built-in rules match a file.", "rules test sample.txt"),
            ("Try your own rules on standard input.", "rules test --rules rules.toml < sample.txt"),
        ),
        "scan": (
            ("Scan the current folder, with its history if it is a repository.", "scan"),
            (
                "In CI, check what a branch adds and write a report.",
                "scan --since origin/main --fail-on high -o gossip.sarif",
            ),
            (
                "Save the findings, so that the next scan reads only what is new.",
                "scan https://example.org/team/app.git --state ~/.gossip",
            ),
        ),
        "serve": (
            ("Serve the page at http://127.0.0.1:8480/.", "serve --state ~/.gossip"),
            (
                "Use another port, and ask for the password in a file.",
                "serve --state ~/.gossip --listen 127.0.0.1:9000 --token-file pw",
            ),
        ),
        "status": (
            ("See what was scanned and what failed.", "status --state ~/.gossip"),
            ("Follow a scan that runs on several machines.", "status --share audit --lake s3://bucket/gossip"),
        ),
        "stream": (
            ("Scan the unread messages of a topic, then stop.", "stream --from kafka://broker/logs --once"),
            ("Keep sending findings to another topic.", "stream --from kafka://broker/logs --to kafka://broker/leaks"),
            ("Pass the messages on without their secrets.", "stream --from kafka://broker/logs --forward clean-logs"),
        ),
        "targets": (
            ("List the targets of a team.", "targets --state ~/.gossip --label team=payments"),
            ("Export those that cannot be read.", "targets --state ~/.gossip --health failing -o failing.csv"),
        ),
        "targets expand": (
            ("List the repositories of an organisation.", "targets expand org://github.com/acme"),
            ("Export the fields of its forks.", "targets expand 'org://github.com/acme?forks=only' -o forks.csv"),
        ),
        "targets rename": (
            ("Follow a repository that has moved.", "targets rename /srv/app.git /srv/shop.git --state ~/.gossip"),
            ("Do so after both names were scanned.", "targets rename /srv/app.git /srv/shop.git --merge"),
        ),
        "targets resume": (
            ("Undo a retirement.", "targets resume /srv/app.git --state ~/.gossip"),
            ("Name the target by its id.", "targets resume 5d41402a --state ~/.gossip"),
        ),
        "targets retire": (
            ("Retire a deleted repository.", "targets retire https://example.org/team/app.git --state ~/.gossip"),
            ("Retire two at once, with GOSSIP_STATE set.", "targets retire /srv/app.git /srv/web.git"),
        ),
        "unpark": (
            ("Make the next scan retry everything that kept failing.", "unpark --state ~/.gossip"),
            ("Do the same for a scan on several machines.", "unpark --share audit --lake s3://bucket/gossip"),
        ),
        "verify": (
            ("See which providers would be contacted.", "verify --state ~/.gossip --dry-run"),
            ("Ask them which secrets work.", "verify --state ~/.gossip"),
            ("Confirm that a secret has been revoked.", "verify --state ~/.gossip --finding 3f9a1c5e --again"),
        ),
        "watch": (
            ("Follow the targets in watch.yaml.", "watch watch.yaml --state ~/.gossip"),
            ("Also serve metrics for Prometheus.", "watch watch.yaml --state ~/.gossip --metrics 127.0.0.1:9090"),
        ),
    }
)
"""Command -> pairs of a comment and the words that follow `gossip`. The empty name is the program itself."""


def example_lines(name: str) -> list[str]:
    """Return the examples of a command as lines for a shell."""
    return [line for comment, words in EXAMPLES[name] for line in (f"# {comment}", f"gossip {words}")]


def write_examples(name: str, formatter: click.HelpFormatter) -> None:
    """Write the examples of a command. They are never wrapped, so that they can be pasted."""
    with formatter.section("Examples"):
        formatter.write("".join(f"  {line}\n" for line in example_lines(name)))
