"""Implementation of `gossip report` and `gossip serve`."""

from __future__ import annotations

import signal
import threading
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import gossip
from gossip.connectors.report.display import shell_line
from gossip.engine.usertext import read_text
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.process.stdio import say
from gossip.flows.run.lake_names import lake_named

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from gossip.connectors.lake.filters import Wanted
    from gossip.connectors.lake.location import Location
    from gossip.engine.live.model import Revoking


@interruptible_queries()
def write_report(values: Mapping[str, Any]) -> None:
    """Write the HTML report. Raises MisuseError, and lake and output errors."""
    from gossip.connectors.report.base import Output
    from gossip.connectors.report.display import size_of

    place = lake_named(values["state"], values["uri"], values["options"])
    out = Output(values["output"])
    try:
        page = _page_builder(place, values)("")
        out.write(page)
        out.commit()
    except BaseException:
        out.abort()
        raise
    if values["output"] != "-":
        say(f"gossip: {values['output']}: {size_of(len(page))}\n")


def serve_page(values: Mapping[str, Any]) -> None:
    """Serve the page until a signal arrives. Raises MisuseError, and lake errors at startup."""
    from gossip.connectors.lake.views import state_of
    from gossip.flows.findings.server import LivePage, PageServer
    from gossip.flows.process.http import listen, url_of

    place = lake_named(values["state"], values["uri"], values["options"])
    page = LivePage(lambda: state_of(place), _page_builder(place, values))
    page.state()
    stopped = []

    def stop(number: int, _frame: object) -> None:
        stopped.append(signal.Signals(number).name)
        # `shutdown` waits for the serving loop, which runs in this thread.
        threading.Thread(target=server.shutdown).start()

    with listen(values["listen"], "--listen") as listener:
        server = PageServer(listener, page, _token(values["token_file"]))
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, stop)
        say(f"gossip: findings at {url_of(listener)}/\n")
        if server.token is None and server.owner is None:
            say("gossip: this system does not say who connects, so all its users can read the page; use --token-file\n")
        server.serve_forever()
    say(f"gossip: stopped by {stopped[0]}\n")


def _token(path: str | None) -> str | None:
    return None if path is None else read_text(path, what="--token-file").strip()


def _page_builder(place: Location, values: Mapping[str, Any]) -> Callable[[str], bytes]:
    """Load the rules once, and return a function that builds the page for a lake version. Raises MisuseError."""
    from gossip.connectors.lake.filters import Wanted
    from gossip.engine.rules.loader import advice

    references, revocations = advice(Path(values["rules_file"]) if values["rules_file"] else None)
    wanted = Wanted(targets=values["targets"], labels=values["labels"], owners=values["owners"])
    return partial(make_page, place, wanted, references, revocations=revocations)


def make_page(
    place: Location,
    wanted: Wanted,
    references: Mapping[str, tuple[str, ...]],
    state: str = "",
    revocations: Mapping[str, Revoking | None] | None = None,
) -> bytes:
    """Build the page from the lake's current contents. Raises lake errors."""
    from gossip.connectors.lake.overview import VIEWS, overview
    from gossip.connectors.lake.views import connect
    from gossip.connectors.report.page.building import About, build_page
    from gossip.flows.findings.rows import CurrentPaths

    now = datetime.now(UTC)
    connection = connect(place, *VIEWS)
    try:
        found = overview(connection, wanted, now, CurrentPaths())
    finally:
        connection.close()
    # The table has a column for the target only if there are several.
    names = {name for table in (found.findings, found.coverage) for name in table["target"].unique().to_pylist()}
    chosen = [*wanted.labels, *(("owner", owner) for owner in wanted.owners)]
    filters = (f"{name}: {value}" if value else f"no {name}" for name, value in chosen)
    about = About(
        ", ".join((names.pop() if len(names) == 1 else place.shown, *filters)),
        now,
        gossip.__version__,
        state=state,
        lake_options=shell_line("--lake", place.shown),
    )
    return build_page(found, about, references, revocations)
