"""`gossip stream`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.options import detection_options, logged, service_options
from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.flows.stream.options import StreamOptions


@click.command()
@click.option(
    "--from", "source", metavar="URL", required=True, help="Topic to read: kafka://host[:port][,host2]/topic."
)
@click.option("--to", metavar="URL", help="Topic to send findings to, exactly once, instead of stdout.")
@click.option("--forward", metavar="TOPIC", help="Send each message on, its secrets replaced by their hashes.")
@click.option("--dead-letter", metavar="TOPIC", help="Send messages that cannot be read there.")
@click.option("--field", metavar="PATH", help="Messages are JSON; scan the text in this field, as log.message.")
@click.option("--group", default="gossip", show_default=True, help="Whose positions count: a consumer group.")
@click.option(
    "--start",
    type=click.Choice(["earliest", "latest"]),
    default="earliest",
    show_default=True,
    help="Where to begin where the group has no position.",
)
@click.option("--window", default="60s", show_default=True, help="How far apart messages of one key are still paired.")
@click.option("--once", is_flag=True, help="Stop at what is the end of the topic when it starts.")
@click.option(
    "--kafka-option", "kafka_options", multiple=True, metavar="KEY=VALUE", help="TLS, users: docs/use/stream.md."
)
@click.option("--state", metavar="DIR", help="Keep findings in DIR/lake too, exactly once.")
@click.option("--lake", metavar="URI", help="With --state: where findings are kept; default: DIR/lake.")
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option("-j", "--jobs", type=click.IntRange(1, 256), help="Processes; default: one a CPU or partition.")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), help="Format of stdout.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE (.jsonl, .txt) too.")
@detection_options("stream")
@click.option("--tenant-key-file", metavar="FILE", help="32 bytes, or 64 hex digits, that key the secret hashes.")
@service_options
@click.option("--exit-zero", is_flag=True, help="With --once: exit with 0, not 1, when there are findings.")
@click.option("-q", "--quiet", is_flag=True, help="Only problems on stderr.")
@click.option("--debug", is_flag=True, help="Where errors come from.")
def stream(**values: object) -> None:
    """Scan the messages of a Kafka topic as they come, until stopped.

    Findings go to stdout, or with --to to a topic, exactly once for readers of committed messages. With --forward each
    message goes on without its secrets, in the order of its partition. Positions are stored together with what is
    sent, so it may be stopped and killed in any way, and goes on where it was. The same command on several machines
    shares the partitions between them.
    """
    from gossip.flows.stream.command import run_stream

    options = StreamOptions(**values)  # type: ignore[arg-type]
    sys.exit(logged(lambda: run_stream(options), options.log_format, debug=options.debug))
