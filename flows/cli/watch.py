"""`gossip watch`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.options import logged, permit_options, refuse_idle_permits, service_options, state_option
from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.flows.watch.options import WatchOptions


@click.command()
@click.argument("config", metavar="CONFIG")
@state_option
@click.option("--lake", metavar="URI", help="Where findings are kept; default: DIR/lake.")
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option("-j", "--jobs", type=click.IntRange(1, 256), help="Processes; default: one a CPU.")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), help="Format of stdout.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE (.jsonl, .txt) too.")
@click.option("--tenant-key-file", metavar="FILE", help="32 bytes, or 64 hex digits, that key the secret hashes.")
@click.option("--verify", is_flag=True, help="Send new secrets to their providers, to ask which work: gossip verify.")
@click.option("--verify-every", metavar="TIME", help="How often to look for answers that are old; default: 10m.")
@permit_options
@service_options
@click.option("-q", "--quiet", is_flag=True, help="Only problems on stderr.")
@click.option("--debug", is_flag=True, help="Where errors come from.")
def watch(**values: object) -> None:
    """Follow the targets that the file CONFIG names, until stopped.

    New commits and changed files are scanned as they come; findings go to stdout once they are in the lake. The file
    and its rules are loaded again when they change. SIGTERM and Ctrl-C end it after what is under way was committed; it
    may also be killed, and goes on where it was.
    """
    from gossip.flows.watch.command import run_watch

    options = WatchOptions(**values)  # type: ignore[arg-type]

    def run() -> int:
        refuse_idle_permits(options, verify=options.verify)
        return run_watch(options)

    sys.exit(logged(run, options.log_format, debug=options.debug))
