"""`gossip watch`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import declared, logged, permit_options, service_options, state_option
from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.flows.watch.options import WatchOptions
from gossip.schemas.detection import DETECTION_OPTIONS
from gossip.schemas.options import KEY_HELP, LAKE_HELP, NOTIFY_HELP
from gossip.schemas.permits import refuse_idle_permits


@click.command(cls=Command)
@click.argument("config", metavar="CONFIG")
@state_option
@click.option("--lake", metavar="URI", help=LAKE_HELP)
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option("-j", "--jobs", type=click.IntRange(1, 256), metavar="N", help="Processes; default: one per CPU.")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), help="Format of stdout.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE (.jsonl, .txt) too.")
@click.option("--notify", multiple=True, metavar="URL", help=NOTIFY_HELP)
@click.option("--tenant-key-file", metavar="FILE", help=KEY_HELP)
@click.option("--verify", is_flag=True, help="Send new secrets to their providers to check if they work.")
@click.option(
    "--verify-every", metavar="TIME", help="How often to look for secrets that are due for another check; default: 10m."
)
@declared({name: DETECTION_OPTIONS[name] for name in ("exclude", "include", "exclude_paths", "max_file_size")})
@permit_options
@click.option("--listen", metavar="[HOST:]PORT", help="Take push webhooks; needs GOSSIP_WEBHOOK_SECRET.")
@service_options
@click.option("-q", "--quiet", is_flag=True, help="Print only problems on stderr.")
@click.option("--debug", is_flag=True, help="Show tracebacks of errors.")
def watch(**values: object) -> None:
    """Follow the targets listed in the file CONFIG, until stopped.

    CONFIG is a YAML file, such as `targets: [/srv/git/*.git, /srv/uploads]`.

    New commits and changed files are scanned as they appear; findings go to stdout once they are saved. CONFIG
    and its rules are reloaded when they change. SIGTERM and Ctrl-C stop the watch after the work in progress is
    committed. If it is killed, it resumes where it left off.
    """
    from gossip.flows.watch.command import run_watch

    options = WatchOptions(**values)  # type: ignore[arg-type]

    def run() -> int:
        refuse_idle_permits(options, verify=options.verify)
        return run_watch(options)

    sys.exit(logged(run, options.log_format, debug=options.debug))
