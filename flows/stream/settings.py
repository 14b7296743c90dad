"""What `gossip stream` was asked to do, checked against the cluster before anything is started."""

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
    """What a stream does, settled before it starts."""

    config: ScanConfig
    route: Route
    judging: Judging
    jobs: int | None
    once: bool = False
    quiet: bool = False
    alone: str | None = None
    """Why it shares no partitions with other machines, though it runs until it is stopped."""

    def processes(self, partitions: int) -> int:
        """As many as were asked for, or as there are processors and partitions."""
        return self.jobs or max(1, min(usable_cpus(), partitions))

    @property
    def keeps_positions(self) -> bool:
        """Whether nothing else does: findings are only printed."""
        return not self.route.outputs and self.route.ledger is None

    def renewed(self) -> StreamPlan:
        """With its topics as they are now. Raises NoTopicError, and what else the cluster raises."""
        route, outputs = self.route, self.route.outputs

        def now(topic: Topic | None) -> Topic | None:
            return topic and route.client.topic(topic.address)

        source = route.client.topic(route.source.address)
        outputs = Outputs(now(outputs.findings), now(outputs.forward), now(outputs.dead))
        route = replace(route, source=source, outputs=outputs)
        return replace(self, route=route, judging=replace(self.judging, item=_item(source)))


def stream_plan(options: StreamOptions, config: ScanConfig, security: Security) -> StreamPlan:
    """Where messages come from and go to, and how they are judged. Raises MisuseError, and what the cluster raises."""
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
    """A topic of the same cluster by its bare name, or by a whole address."""
    if name is None:
        return None
    return parse_address(name) if "://" in name else source.beside(name)
