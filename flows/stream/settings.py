"""Turns the options of `gossip stream` into a plan, checked against the Kafka cluster before anything starts."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from gossip.connectors.kafka.address import Address, parse_address
from gossip.connectors.kafka.channel import Route
from gossip.connectors.kafka.client import Client, Topic
from gossip.connectors.kafka.delivery import Outputs
from gossip.engine.durations import option_seconds
from gossip.engine.findings import item_of
from gossip.flows.process.tuning import usable_cpus
from gossip.flows.stream.options import StreamOptions
from gossip.operators.messages import Judging
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.connectors.kafka.security import Security

CONNECTOR = "kafka"


@dataclass(frozen=True, slots=True)
class StreamPlan:
    """The checked settings of a stream."""

    config: ScanConfig
    route: Route
    judging: Judging
    jobs: int | None
    once: bool = False
    quiet: bool = False
    alone: str | None = None
    """The reason why a continuous stream cannot share its partitions with other machines, if there is one."""

    def processes(self, partitions: int) -> int:
        """The number of workers: `--jobs`, or else one for each partition, up to the number of processors."""
        return self.jobs or max(1, min(usable_cpus(), partitions))

    @property
    def keeps_positions(self) -> bool:
        """Whether the service must store positions itself, because there is neither an output topic nor a ledger."""
        return not self.route.outputs and self.route.ledger is None

    def renewed(self) -> StreamPlan:
        """A copy with current topic metadata. Raises NoTopicError, and other errors of the Kafka cluster."""
        route, outputs = self.route, self.route.outputs

        def now(topic: Topic | None) -> Topic | None:
            return topic and route.client.topic(topic.address)

        source = route.client.topic(route.source.address)
        outputs = Outputs(now(outputs.findings), now(outputs.forward), now(outputs.dead))
        route = replace(route, source=source, outputs=outputs)
        return replace(self, route=route, judging=replace(self.judging, item=_item(source)))


def stream_plan(options: StreamOptions, config: ScanConfig, security: Security) -> StreamPlan:
    """The plan for these options, with its topics resolved. Raises MisuseError, and errors of the Kafka cluster."""
    window = option_seconds("--window", options.window)
    source = parse_address(options.source)
    named = {
        "--to": None if options.to is None else parse_address(options.to),
        "--forward": _topic_beside(source, options.forward),
        "--dead-letter": _topic_beside(source, options.dead_letter),
    }
    if not options.group:
        raise MisuseError("--group: needs a name, not an empty text (is a variable unset?)")
    for option, address in named.items():
        if address is not None and address.topic == source.topic and address.brokers == source.brokers:
            raise MisuseError(f"{option} {address.topic}: is the topic that is read; choose another one")
    client = Client(source, security)
    topic = client.topic(source)
    found = {}
    for option, address in named.items():
        if address is None:
            continue
        there = Client(address, security).topic(address)
        if there.cluster != topic.cluster:
            raise MisuseError(
                f"{option} {address}: lies in another cluster than {source}; positions are stored with what is "
                "sent, in one transaction, so both must be in one"
            )
        found[option] = there
    outputs = Outputs(found.get("--to"), found.get("--forward"), found.get("--dead-letter"))
    judging = Judging(
        target=str(source),
        topic=source.topic,
        item=_item(topic),
        field_path=tuple(options.field.split(".")) if options.field else (),
        min_confidence=options.min_confidence,
        pair_seconds=window,
        archives=options.archives,
        forward=outputs.forward is not None,
        dead=outputs.dead is not None,
        recorded=options.state is not None,
    )
    route = Route(client, topic, options.group, options.start, outputs)
    return StreamPlan(config, route, judging, options.jobs, once=options.once, quiet=options.quiet)


def _item(topic: Topic) -> bytes:
    return item_of(CONNECTOR, f"{topic.cluster}/{topic.address.topic}".encode())


def _topic_beside(source: Address, name: str | None) -> Address | None:
    """The address of a topic that is given as a URL, or as a bare name in the cluster of `source`."""
    if name is None:
        return None
    return parse_address(name) if "://" in name else source.beside(name)
