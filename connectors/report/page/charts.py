"""The charts of a report. Vega-Lite renders them to SVG when the page is built, so the page needs no library.

Colours are CSS variables, so one chart suits a light and a dark page. Each rule or target links to its findings.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from gossip.connectors.report.display import visible
from gossip.schemas.finding import LEVELS

WIDTH: Final = 380
"""Width of every chart in pixels: three fit side by side on a laptop, one on a phone."""
_ROW: Final = 29
_TIME_UNITS: Final = {
    "day": "utcyearmonthdate",
    "week": "utcyearweek",
    "month": "utcyearmonth",
    "quarter": "utcyearquarter",
    "year": "utcyear",
}
_BASE: Final = re.compile(r'xlink:href="[^"#]*#')
"""Matches the base that Vega adds to links. It is removed, because the links point into the page itself."""
_CONFIG: Final = {
    "background": None,
    "font": "inherit",
    "view": {"stroke": None},
    "axis": {
        "labelColor": "var(--dim)",
        "labelFontSize": 11,
        "title": None,
        "domainColor": "var(--line)",
        "tickColor": "var(--line)",
        "gridColor": "var(--line)",
    },
    "text": {"fontSize": 12, "fill": "var(--ink)"},
}

Row = Mapping[str, Any]


def _svg(spec: dict[str, Any], height: int | None = None) -> str:
    import vl_convert

    size = {"width": WIDTH, "padding": 0, "autosize": {"type": "fit", "contains": "padding"}} if height else {}
    made = vl_convert.vegalite_to_svg(
        {**spec, **size, **({"height": height} if height else {}), "config": _CONFIG},
        vl_version="v6.1",
        allowed_base_urls=[],
    )
    return _BASE.sub('href="#', made)


def ranked(rows: Sequence[Row], filter_name: str, shown: Mapping[str, str] | None = None) -> str:
    """Chart of open findings by rule or target. Each row has a name, a count and a bar, and links to its findings.

    `shown` maps names to display names, where they differ.
    """
    names = [
        {
            "n": number,
            "name": visible((shown or {}).get(row["name"], row["name"])),
            "count": f"{row['open']:,}",
            "most": rows[0]["open"],
            "link": f"#{filter_name}={quote(row['name'], safe='')}",
            "said": f"{visible(row['name'])}: {row['open']:,} open, "
            + ", ".join(f"{row[level]:,} {level}" for level in LEVELS if row[level]),
        }
        for number, row in enumerate(rows)
    ]
    bars = [
        {"n": number, "level": level, "order": order, "count": row[level]}
        for number, row in enumerate(rows)
        for order, level in enumerate(LEVELS)
        if row[level]
    ]
    place = {"field": "n", "type": "ordinal", "axis": None, "scale": {"paddingInner": 0, "paddingOuter": 0}}
    count = {"type": "quantitative", "axis": None, "scale": {"nice": False, "domainMin": 0}}
    colours = {"domain": list(LEVELS), "range": [f"var(--{level})" for level in LEVELS]}
    text = {"type": "text", "baseline": "middle", "yOffset": -4}
    layers = [
        {
            "mark": {"type": "bar", "fill": "transparent", "height": {"band": 1}},
            "encoding": {
                "x": {"field": "most", **count},
                "href": {"field": "link"},
                "description": {"field": "said"},
            },
        },
        {
            "data": {"values": bars},
            "mark": {"type": "bar", "height": 4, "yOffset": 9, "aria": False},
            "encoding": {
                "x": {"field": "count", "aggregate": "sum", "stack": "zero", **count},
                "color": {"field": "level", "type": "nominal", "scale": colours, "legend": None},
                "order": {"field": "order"},
            },
        },
        {
            "mark": {**text, "align": "left", "limit": WIDTH - 60, "aria": False},
            "encoding": {"x": {"value": 0}, "text": {"field": "name"}},
        },
        {
            "mark": {**text, "align": "right", "aria": False},
            "encoding": {"x": {"value": WIDTH}, "text": {"field": "count"}},
        },
    ]
    return _svg({"data": {"values": names}, "encoding": {"y": place}, "layer": layers}, _ROW * len(rows))


def over_time(rows: Sequence[Row], period: str) -> str:
    """Chart of open findings over time, above the numbers that were introduced and that left the head."""
    time = {"field": "period", "type": "temporal", "timeUnit": _TIME_UNITS[period]}
    few = {"tickCount": 3, "format": ",.0f", "domain": False, "ticks": False}
    data = [{**row, "left": -row["removed"]} for row in rows]
    most = max(row["open"] for row in rows)
    opened = {
        "width": WIDTH - 36,
        "height": 84,
        "mark": {"type": "area", "interpolate": "step", "fill": "var(--wash)", "aria": False}
        | {"line": {"stroke": "var(--ink)", "strokeWidth": 1.5}},
        "encoding": {
            "x": {**time, "axis": None},
            "y": {"field": "open", "type": "quantitative", "axis": few, "scale": {"domain": [0, max(most, 1)]}},
        },
    }
    moved = {
        "width": WIDTH - 36,
        "height": 54,
        "encoding": {"x": {**time, "axis": {"grid": False, "tickCount": 5, "labelFlush": True}}},
        "layer": [
            {
                "mark": {"type": "bar", "fill": f"var(--{colour})", "aria": False},
                "encoding": {"y": {"field": name, "type": "quantitative", "axis": few}},
            }
            for name, colour in (("introduced", "came"), ("left", "left"))
        ],
    }
    return _svg({"data": {"values": data}, "vconcat": [opened, moved], "spacing": 8})


def exposure(rows: Sequence[Row]) -> str:
    """Chart of how long secrets have been open, and how long the fixed ones were open."""
    data = [
        {"under": row["under"], "what": what, "order": order, "count": row[what], "sum": row["open"] + row["fixed"]}
        for row in rows
        for order, what in enumerate(("open", "fixed"))
    ]
    colours = {"domain": ["open", "fixed"], "range": ["var(--came)", "var(--left)"]}
    axis = {"labelAngle": 0, "domain": False, "ticks": False}
    x = {"field": "under", "type": "nominal", "sort": None, "axis": axis, "scale": {"paddingInner": 0.12}}
    layers = [
        {
            "mark": {"type": "bar", "aria": False},
            "encoding": {
                "y": {"field": "count", "type": "quantitative", "stack": "zero", "axis": None},
                "color": {"field": "what", "type": "nominal", "scale": colours, "legend": None},
                "order": {"field": "order"},
            },
        },
        {
            "transform": [{"filter": "datum.what == 'open' && datum.sum > 0"}],
            "mark": {"type": "text", "dy": -7, "fontSize": 11, "aria": False},
            "encoding": {
                "y": {"field": "sum", "type": "quantitative"},
                "text": {"field": "sum", "format": ","},
            },
        },
    ]
    return _svg({"data": {"values": data}, "encoding": {"x": x}, "layer": layers}, 100)
