"""Renders an accuracy report as a self-contained HTML page: figures, precision-recall curves, tables and errors."""

from __future__ import annotations

from html import escape
from typing import Any

_SIDE, _MARGIN = 360, 44
"""The side of the plot and the margin around it, in pixels."""
_LEVELS = (0.5, 0.7, 0.8, 0.9)
"""The F1 values that are drawn as contour lines."""
_STYLE = """
:root { color-scheme: light dark; --ink: #1d2433; --paper: #fff; --faint: #8a93a5; --now: #0b62c4; --then: #c2570c }
@media (prefers-color-scheme: dark) { :root { --ink: #e3e7ee; --paper: #151a23; --now: #6cb0ff; --then: #ffa25e } }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper); max-width: 62rem;
  margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; margin: .5rem 0 2rem } th, td { padding: .2rem .8rem .2rem 0; text-align: right }
th:first-child, td:first-child { text-align: left } th { color: var(--faint); font-weight: 500 }
svg { max-width: 100%; height: auto } svg text { fill: var(--faint); font-size: 12px }
.axis, .level { fill: none; stroke: var(--faint) } .level { opacity: .35 }
.now, .then { fill: none; stroke-width: 2 } .now { stroke: var(--now) } .then { stroke: var(--then) }
circle.now { fill: var(--now) } circle.then { fill: var(--then) } svg text.now { fill: var(--now); stroke: none }
svg text.then { fill: var(--then); stroke: none } summary { cursor: pointer } code { font-size: .9em }
"""
_FIGURES = ("precision", "recall", "f1", "f2", "true", "false", "found", "missed")


def render_page(report: dict[str, Any], before: dict[str, Any] | None = None) -> str:
    """The page of a report; with the curve of an earlier one, if there is one."""
    curves = [("now", "this report", report.get("curve", []))]
    if before is not None:
        curves.append(("then", "baseline", before.get("curve", [])))
    interval = report.get("average_precision_interval")
    between = f" ({interval[0]:.3f} to {interval[1]:.3f})" if interval else ""
    parts = [
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>",
        f"<title>Accuracy</title><style>{_STYLE}</style><h1>Accuracy</h1>",
        f"<p>{escape(', '.join(f'{name}: {value}' for name, value in report['about'].items()))}</p>",
        _table(("", *_FIGURES), [_scores(report, name) for name in ("score", "score_without_unlabelled")]),
        f"<p>Average precision {report['average_precision']:.3f}{between}</p>",
        _gate(report.get("gate")),
        _plot(curves) if any(points for _, _, points in curves) else "",
    ]
    for title, columns in (
        ("categories", ("category", "found", "missed", "false", "recall")),
        ("rules", ("rule", "true", "false", "precision")),
    ):
        rows = [[row[column] for column in columns] for row in report.get(title, ())]
        parts.append(f"<h2>{title.capitalize()}</h2>{_table(columns, rows)}" if rows else "")
    return "\n".join(part for part in [*parts, _errors(report.get("errors", {}))] if part) + "\n"


def _scores(report: dict[str, Any], name: str) -> list[Any]:
    return [name.replace("_", " "), *(report.get(name, {}).get(figure, "") for figure in _FIGURES)]


def _table(columns: tuple[str, ...], rows: list[list[Any]]) -> str:
    head = "".join(f"<th>{escape(column)}" for column in columns)
    body = "".join("<tr>" + "".join(f"<td>{escape(str(cell))}" for cell in row) for row in rows)
    return f"<table><tr>{head}{body}</table>"


def _gate(gate: dict[str, Any] | None) -> str:
    if gate is None:
        return ""
    drops = ", ".join(f"{name.replace('_', ' ')} {0 - drop:+.4f}" for name, drop in gate["drops"].items())
    differs = f"; not comparable in {', '.join(gate['differs'])}" if gate["differs"] else ""
    return f"<p>Against the baseline: <b>{escape(gate['decision'])}</b>, {escape(drops + differs)}</p>"


def _at(recall: float, precision: float) -> str:
    return f"{_MARGIN + recall * _SIDE:.1f},{_MARGIN + (1 - precision) * _SIDE:.1f}"


def _plot(curves: list[tuple[str, str, list[dict[str, float]]]]) -> str:
    """An SVG plot of precision over recall, with a point for each confidence threshold."""
    size = _SIDE + 2 * _MARGIN
    drawn = [f"<rect class=axis x={_MARGIN} y={_MARGIN} width={_SIDE} height={_SIDE} />"]
    for level in _LEVELS:
        # Precision is f * recall / (2 * recall - f), from the recall at which it is 1.
        first = level / (2 - level)
        recalls = [first + (1 - first) * step / 40 for step in range(41)]
        line = " ".join(_at(recall, min(1.0, level * recall / (2 * recall - level))) for recall in recalls)
        x, _, y = _at(1, first).partition(",")
        drawn.append(f"<polyline class=level points='{line}' /><text x={float(x) + 4} y={y}>F1 {level}</text>")
    for number, (kind, label, points) in enumerate(curves):
        line = " ".join(_at(point["recall"], point["precision"]) for point in points)
        drawn.append(f"<polyline class={kind} points='{line}' />")
        for point in points:
            x, _, y = _at(point["recall"], point["precision"]).partition(",")
            told = "from {confidence:g}: precision {precision:.3f}, recall {recall:.3f}".format(**point)
            drawn.append(f"<circle class={kind} cx={x} cy={y} r=3><title>{told}</title></circle>")
        drawn.append(f"<text class={kind} x={_MARGIN + 8} y={size - _MARGIN - 10 - 16 * number}>{label}</text>")
    for tick in (0, 0.5, 1):
        drawn.append(f"<text x={_MARGIN + tick * _SIDE - 8} y={size - _MARGIN + 16}>{tick:g}</text>")
        drawn.append(f"<text x={_MARGIN - 24} y={_MARGIN + (1 - tick) * _SIDE + 4}>{tick:g}</text>")
    drawn.append(f"<text x={size / 2 - 16} y={size - 8}>recall</text><text x=4 y={_MARGIN - 14}>precision</text>")
    box = f"viewBox='0 0 {size + 10} {size}' width={size + 10}"
    return "\n".join([f"<svg {box} role=img aria-label='Precision and recall'>", *drawn, "</svg>"])


def _errors(errors: dict[str, Any]) -> str:
    """The lists of false and missed places. They show locations, never content."""
    parts = []
    for title, key, name in (
        ("False places by rule", "false_by_rule", "rule"),
        ("Missed by category", "missed_by_category", "category"),
    ):
        groups = errors.get(key, ())
        parts.append(f"<h2>{title}</h2>" if groups else "")
        for group in groups:
            places = "<br>".join(f"<code>{escape(place)}</code>" for place in group["places"])
            parts.append(f"<details><summary>{escape(group[name])}: {group['count']}</summary>{places}</details>")
    return "\n".join(part for part in parts if part)
