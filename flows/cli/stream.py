"""`gossip stream`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import detection_options, logged, service_options
from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.flows.stream.options import StreamOptions
from gossip.schemas.options import KAFKA_HELP, KEY_HELP, LAKE_HELP


@click.command(cls=Command)
@click.option(
    "--from", "source", metavar="URL", required=True, help="Topic to read: kafka://host[:port][,host2]/topic."
)
@click.option("--to", metavar="URL", help="Topic to send findings to, exactly once, instead of stdout.")
@click.option("--forward", metavar="TOPIC", help="Forward each message, with secrets replaced by their hashes.")
@click.option("--dead-letter", metavar="TOPIC", help="Send unreadable messages to this topic.")
@click.option("--field", metavar="PATH", help="Parse messages as JSON and scan this field, such as log.message.")
@click.option("--group", default="gossip", show_default=True, help="Consumer group that stores the offsets.")
@click.option(
    "--start",
    type=click.Choice(["earliest", "latest"]),
    default="earliest",
    show_default=True,
    help="Where to start if the group has no stored offset.",
)
@click.option(
    "--window",
    default="60s",
    show_default=True,
    metavar="TIME",
    help="Pair the parts of a credential in messages of one key that are at most this far apart.",
)
@click.option("--once", is_flag=True, help="Stop at the offsets where the topic ended at startup.")
@click.option("--kafka-option", "kafka_options", multiple=True, metavar="KEY=VALUE", help=KAFKA_HELP)
@click.option("--state", metavar="DIR", help="Also save the findings in DIR, exactly once.")
@click.option("--lake", metavar="URI", help=f"{LAKE_HELP} Needs --state.")
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option(
    "-j", "--jobs", type=click.IntRange(1, 256), metavar="N", help="Processes; default: one per CPU or partition."
)
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), help="Format of stdout.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE (.jsonl, .txt) too.")
@detection_options("stream")
@click.option("--tenant-key-file", metavar="FILE", help=KEY_HELP)
@service_options
@click.option("--exit-zero", is_flag=True, help="With --once: exit with 0, not 1, when there are findings.")
@click.option("-q", "--quiet", is_flag=True, help="Print only problems on stderr.")
@click.option("--debug", is_flag=True, help="Show tracebacks of errors.")
def stream(**values: object) -> None:
    """Scan the messages of a Kafka topic as they arrive, until stopped.

    Findings go to stdout, or with --to to a topic, exactly once for consumers that read committed messages. With
    --forward, each message is passed on with its secrets redacted, in partition order. Offsets are committed together
    with the output, so the command resumes correctly after any stop or kill. Run the same command on several machines
    to divide the partitions among them.
    """
    from gossip.flows.stream.command import run_stream

    options = StreamOptions(**values)  # type: ignore[arg-type]
    sys.exit(logged(lambda: run_stream(options), options.log_format, debug=options.debug))
