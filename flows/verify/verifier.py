"""What asking works with, made and checked before anything is scanned or sent."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterable
from contextlib import nullcontext
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache
from typing import TYPE_CHECKING

import gossip
from gossip.connectors.live.client import Client
from gossip.engine.identity import TenantKey
from gossip.engine.live.routes import Routes
from gossip.flows.run.detector import build_detector, load_rules
from gossip.flows.verify.candidates import NO_CHECK, Candidate, candidates_of, checks_by_rule
from gossip.flows.verify.reading import PLACES_MAX, Reader
from gossip.schemas.detection import DETECTION_OPTIONS, DecodeMode

if TYPE_CHECKING:
    from gossip.connectors.lake.found import Wanted
    from gossip.connectors.lake.location import Location
    from gossip.engine.detect.detector import Detector
    from gossip.engine.rules.cache import Compiling
    from gossip.flows.verify.targets import Targets
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.live import SecretPlace
    from gossip.schemas.permits import Permits


class Verifier:
    """The checks of some rules, where they may ask, and how secrets are read again. Opens no socket."""

    def __init__(
        self, config: ScanConfig, permits: Permits, targets: Targets, compiling: Compiling = nullcontext
    ) -> None:
        """Raises MisuseError."""
        built_in = load_rules(replace(config, rules=None, enabled_rules=(), disabled_rules=()))
        self.checks = checks_by_rule(load_rules(config, checks=True), built_in)
        self.level = permits.level
        self.routes = Routes(permits, [one.check for one in self.checks.values()])
        self.client = Client(f"gossip/{gossip.__version__}", permits.ca)
        self.tenant, self.key = config.tenant, TenantKey(config.tenant_key)
        # Nobody has kept how a finding's scan decoded: first as most do, then all.
        modes: dict[DecodeMode, None] = {"anchors" if config.decode == "off" else config.decode: None, "thorough": None}
        self.reader = Reader(targets, self.key, [_detector(config, mode, compiling) for mode in modes])

    def candidates(self, places: Iterable[SecretPlace]) -> tuple[list[Candidate], Counter[str]]:
        """As `candidates_of`."""
        return candidates_of(places, self.checks, self.level, datetime.now(UTC))

    def candidates_in(
        self, lake: Location, wanted: Wanted, targets: Container[str] | None = None
    ) -> tuple[list[Candidate], Counter[str]]:
        """The same for findings of a lake; of all its targets, or of some by name. Raises its errors."""
        from gossip.connectors.lake.liveness import secret_places

        places, secrets = secret_places(lake, wanted, self.checks, self.tenant, PLACES_MAX)
        candidates, left_out = self.candidates(one for one in places if targets is None or one.target in targets)
        return candidates, left_out + Counter({NO_CHECK: secrets - len(candidates) - left_out.total()})


def _detector(config: ScanConfig, decode: DecodeMode, compiling: Compiling) -> Callable[[], Detector]:
    _, deepest = DETECTION_OPTIONS["decode_depth"].bounds or (None, None)
    widest = replace(config, decode=decode, decode_depth=deepest, allow_comments=False)
    return cache(lambda: build_detector(widest, compiling))
