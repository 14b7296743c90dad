"""The `gossip watch` command: opens the state, the metrics page and the outputs, and runs the watch."""

from __future__ import annotations

from functools import partial

from gossip.connectors.objects.access import use_options
from gossip.connectors.report import open_reporter
from gossip.connectors.share.manifest import SHARDS
from gossip.connectors.state.folder import is_state
from gossip.flows.run.keys import tenant_key_of
from gossip.flows.run.lake_names import storage_options
from gossip.flows.run.session import held_state
from gossip.flows.service.endpoint import served
from gossip.flows.service.log import log
from gossip.flows.share.settings import shared_key
from gossip.flows.targets.waits import log_waits
from gossip.flows.watch.options import WatchOptions
from gossip.flows.watch.pushes.service import Pushes
from gossip.flows.watch.service import Watch
from gossip.flows.watch.settings import load_settings
from gossip.schemas.errors import MisuseError
from gossip.schemas.protocols import Reporter
from gossip.schemas.summary import Summary


def run_watch(options: WatchOptions) -> int:
    """Run a watch until a signal. Raises MisuseError before anything is created, and the errors of `Watch.run`."""
    use_options(storage_options(options.storage_options))
    settings = load_settings(options.config, given=options)
    if not options.quiet:
        log_waits(partial(log, level="warning"))
    key, lake, shards = tenant_key_of(options.tenant_key_file), options.lake or settings.lake, None
    if settings.share is not None:
        if lake is None and not is_state(options.state):
            raise MisuseError(f"{options.config}: share: give lake too, a bucket or a folder that all machines reach")
        key, shards = shared_key(key, options.state), SHARDS
    pushes = Pushes(settings.listen, quiet=options.quiet)
    with (
        served(options.metrics, quiet=options.quiet) as page,
        held_state(options.state, key, lake, options.storage_options, shards) as state,
        pushes.listening(),
    ):
        reporters: list[Reporter] = [open_reporter(None, path) for path in options.outputs]
        reporters.append(open_reporter(options.fmt, None, debug=options.debug))
        try:
            Watch(options, state, reporters, page, pushes).run()
            for reporter in reporters:
                reporter.close(Summary())
        finally:
            for reporter in reporters:
                reporter.abort()
    return 0
