"""Builds the report page from an overview: totals as HTML, findings and targets as compressed columns, and a Content
Security Policy that runs only the page's own script and fetches nothing.
"""

from __future__ import annotations

import gzip
import hashlib
import json
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cache
from importlib.resources import files
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlsplit

from gossip.connectors.lake.overview import EARLIEST, JSON_COLUMNS
from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.report.live import MEANINGS
from gossip.connectors.report.phrases import FORMS
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import REASONS, WORKING
from gossip.schemas.roles import ROLES

if TYPE_CHECKING:
    from jinja2 import Template

    from gossip.connectors.lake.overview import Overview
    from gossip.engine.live.model import Revoking

_SCRIPTS: Final = ("rows.js", "statistics.js", "elements.js", "charts.js", "groups.js", "overview.js", "page.js")
_STYLES: Final = ("page.css", "overview.css")
_VERDICTS: Final = (
    ("live", "live"), ("limited", "limited"), ("unclear", "unclear"), ("unasked", "not asked"), ("revoked", "revoked")
)  # fmt: skip
_POLICY: Final = (
    "default-src 'none'; script-src {script}; style-src {style}; img-src data:; connect-src {connect}; "
    "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
)


@dataclass(frozen=True, slots=True)
class About:
    """Metadata of a report page."""

    scope: str
    """Name of the lake, or of the scanned targets."""
    made: datetime
    """Creation time, in UTC with a time zone."""
    program: str
    """Version of Gossip."""
    kept: bool = True
    """Whether the findings are in a lake, where they can be triaged and later scans update them."""
    state: str = ""
    """Identifies the lake's state when the page is served; the page then polls for a newer one."""
    notes: tuple[str, ...] = ()
    """Notes from the scan's summary, as sentences."""
    lake_options: str = ""
    """Shell-quoted options that name the lake in the commands that the page shows."""


def build_page(
    overview: Overview,
    about: About,
    references: Mapping[str, Iterable[str]],
    revocations: Mapping[str, Revoking | None] | None = None,
) -> bytes:
    """Return the whole HTML document. `references` gives, by rule, links on how to rotate its secrets; `revocations`
    gives the instructions for revoking them from the rule's check.
    """
    script, style = "".join(map(_text, _SCRIPTS)), "".join(map(_text, _STYLES))
    connect = "'self'" if about.state else "'none'"
    totals = overview.totals
    headline = _headline(totals, kept=about.kept)
    working = sum(overview.verdicts.get(name, 0) for name in WORKING)
    alarm = f"{working:,} still {'works' if working == 1 else 'work'}" if working else ""
    text = _template().render(
        policy=_POLICY.format(script=_hash(script), style=_hash(style), connect=connect),
        title=f"{headline}, {alarm}: Gossip" if alarm else f"{headline}: Gossip",
        css=style,
        script=script,
        live=about.state,
        scope=visible(about.scope),
        made=about.made,
        headline=headline,
        alarm=alarm,
        verdicts=[(name, label, count) for name, label in _VERDICTS if (count := overview.verdicts.get(name))],
        lead=_lead(overview),
        figures=list(_figures(totals, kept=about.kept)),
        totals=totals,
        lost=sum(loss["count"] for loss in overview.losses),
        losses=[_shown(loss) for loss in overview.losses],
        notes=about.notes,
        unread=_unread(overview) if about.kept else "",
        foot=_foot(overview, about),
        data=_data(overview, about, references, revocations or {}),
    )
    return text.encode()


@cache
def _text(name: str) -> str:
    return files(__package__).joinpath(name).read_text("utf-8")


@cache
def _template() -> Template:
    from jinja2 import Environment, StrictUndefined

    environment = Environment(autoescape=True, undefined=StrictUndefined, trim_blocks=True)
    environment.filters["num"] = "{:,}".format
    return environment.from_string(_text("page.html"))


def _hash(text: str) -> str:
    return f"'sha256-{b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def age(days: float | None) -> str:
    """Format a number of days in a suitable unit.

    >>> age(0.5), age(1.2), age(45), age(400), age(1000), age(None)
    ('under a day', '1 day', '6 weeks', '13 months', '2.7 years', 'none')
    """
    if days is None:
        return "none"
    for name, length, most in (("day", 1, 21), ("week", 7, 70), ("month", 30.44, 731)):
        if days < most:
            return counted(int(days / length), name) if days >= 1 else "under a day"
    return f"{days / 365.25:.1f} years"


def short_names(names: Sequence[str]) -> dict[str, str]:
    """Map each name to a short form without the path components that all names begin or end with.

    >>> short_names(["/srv/app/repo", "/srv/web/repo"])
    {'/srv/app/repo': 'app', '/srv/web/repo': 'web'}
    """
    parts = {name: name.split("/") for name in names}
    if len(parts) < 2:
        return {name: name for name in parts}
    start = _shared(parts.values())
    end = _shared(part[start:][::-1] for part in parts.values())
    short = {name: "/".join(part[start : len(part) - end]) for name, part in parts.items()}
    return short if all(short.values()) else {name: name for name in parts}


def _shared(paths: Iterable[Sequence[str]]) -> int:
    """Return the number of leading components that all paths share."""
    return sum(1 for _ in takewhile(lambda same: len(set(same)) == 1, zip(*paths, strict=False)))


def _headline(totals: Mapping[str, Any], *, kept: bool) -> str:
    if not totals["findings"]:
        return "No secrets found"
    return counted(totals["open"], "open secret" if kept else "secret") if totals["open"] else "No open secrets"


def _lead(overview: Overview) -> str:
    totals = overview.totals
    if not totals["open"]:
        how = "dealt with or in retired targets" if totals["retired"] else "dealt with"
        return f"{counted(totals['findings'], 'secret')} found, all of them {how}." if totals["findings"] else ""
    parts = [f"in {counted(totals['targets'], 'target')}"] if totals["targets"] > 1 else []
    known = totals["open"] - totals["head_unknown"]
    if known:
        parts.append(f"{totals['at_head']:,} still in the current files")
    if totals["on_branch"]:
        parts.append(f"{totals['on_branch']:,} on another branch")
    if past := known - totals["at_head"] - totals["on_branch"] - totals["unreachable"]:
        parts.append(f"{past:,} only in history")
    if totals["unreachable"]:
        parts.append(f"{totals['unreachable']:,} only in unreachable Git objects")
    text = ", ".join(parts)
    return f"{text[0].upper()}{text[1:]}." if text else ""


def _figures(totals: Mapping[str, Any], *, kept: bool) -> Iterator[tuple[str, str, str]]:
    """Yield the label, value and CSS class of each number below the headline."""
    for level in LEVELS:
        yield level.capitalize(), f"{totals[level]:,}", level
    yield "Places", f"{totals['places']:,}", ""
    if kept or totals["dated"]:
        yield "Median exposure", age(totals["days_open"]), ""
        yield "Longest", age(totals["days_open_most"]), ""
    if kept:
        yield "Fixed", f"{totals['fixed']:,}", ""
        yield "Accepted", f"{totals['accepted']:,}", ""
        yield "No secret", f"{totals['false']:,}", ""
    if totals["retired"]:
        yield "Retired", f"{totals['retired']:,}", ""


def _shown(loss: Mapping[str, Any]) -> dict[str, Any]:
    return {**loss, "named": [(visible(target), visible(text)) for target, text in loss["named"]]}


def _unread(overview: Overview) -> str:
    count = overview.scanned["unread"]
    return f"{counted(count, 'target')} {'is' if count == 1 else 'are'} failing or not read yet" if count else ""


def _foot(overview: Overview, about: About) -> str:
    scanned = overview.scanned
    text = f"{counted(scanned['documents'], 'file')} scanned, {size_of(scanned['bytes'])}"
    last = f", the last on {scanned['last']:%-d %b %Y, %H:%M} UTC" if about.kept and scanned["last"] else ""
    return f"{text}{last}. Gossip {about.program}."


def _data(
    overview: Overview,
    about: About,
    references: Mapping[str, Iterable[str]],
    revocations: Mapping[str, Revoking | None],
) -> str:
    rules, targets = (overview.findings.column(name).unique().to_pylist() for name in ("rule", "target"))
    coverage = overview.coverage if about.kept else overview.coverage.slice(0, 0)
    covered = coverage["target"].to_pylist()
    short = short_names([*targets, *covered])
    data = {
        "size": overview.findings.num_rows,
        "kept": about.kept,
        "stated": about.kept or overview.totals["open"] > overview.totals["head_unknown"],
        "dated": about.kept or overview.totals["dated"] > 0,
        "days": [int(time.timestamp() // 86400) for time in (EARLIEST, about.made)],
        "forms": dict(FORMS),
        "roles": ROLES,
        "lake": about.lake_options,
        "targets": {visible(name): visible(short[name]) for name in targets},
        "references": {
            visible(rule): [url for url in references.get(rule, ()) if _is_page(url)] for rule in sorted(rules)
        },
        "live": _live(overview, revocations) if overview.verdicts else None,
        "findings": columns(overview.findings),
        "places": columns(overview.places.drop_columns(["n"])),
        "covered": [visible(short[name]) for name in covered],
        "coverage": columns(coverage),
    }
    packed = gzip.compress(json.dumps(data, separators=(",", ":")).encode(), 6, mtime=0)
    return b64encode(packed).decode()


def _live(overview: Overview, revocations: Mapping[str, Revoking | None]) -> dict[str, Any]:
    """Return the wording of verdicts and reasons, and the revocation instructions by rule."""
    rules = {rule for name in ("rule", "said_by") for rule in overview.findings.column(name).unique().to_pylist()}
    revoke = [
        (visible(rule), {"how": visible(one.how), "page": one.page if _is_page(one.page) else ""})
        for rule, one in revocations.items()
        if one and rule in rules
    ]
    return {"meanings": dict(MEANINGS), "reasons": dict(REASONS), "revoke": revoke}


def _is_page(url: str) -> bool:
    try:
        parts = urlsplit(url)
    except ValueError:
        return False
    return parts.scheme in {"http", "https"} and bool(parts.hostname)


def _visible(value: Any) -> Any:
    if isinstance(value, str):
        return visible(value)
    return [_visible(one) for one in value] if isinstance(value, list) else value


def columns(table: Any) -> dict[str, Any]:
    """Convert an Arrow table to JSON by column, with all text passed through `visible`. A column is a list of values
    or, if they repeat, the distinct values (`of`) and each row's index into them (`at`, omitted if all are equal).
    """
    found: dict[str, Any] = {}
    for name, column in zip(table.column_names, table.columns, strict=True):
        coded = column.combine_chunks().dictionary_encode("encode")
        values = coded.dictionary.to_pylist()
        values = _visible([json.loads(value) for value in values] if name in JSON_COLUMNS else values)
        at = coded.indices.to_pylist()
        if len(values) * 2 > len(at):
            found[name] = [values[index] for index in at]
        else:
            found[name] = {"of": values, "at": at} if len(values) > 1 else {"of": values}
    return found
