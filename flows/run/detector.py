"""The detector of a run. Without the dataflow, for whoever scans in its own process: hooks, programs, `explain`."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.engine.detect.delta import first_look
from gossip.engine.detect.detector import Detector
from gossip.engine.limits import DECODE_DEPTH_MAX, SEGMENT_BYTES
from gossip.engine.rules.cache import Compiling, cached_program
from gossip.engine.rules.loader import load_selected

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.config import ScanConfig


def load_rules(config: ScanConfig) -> RuleSet:
    """The run's rules. Raises MisuseError."""
    path = Path(config.rules_path) if config.rules_path else None
    rules = load_selected(path, config.enabled_rules, config.disabled_rules)
    return rules if config.allow_comments else replace(rules, allow_comments=False)


def build_detector(config: ScanConfig, compiling: Compiling = nullcontext) -> Detector:
    """A detector for the run's rules. Raises MisuseError."""
    rules = load_rules(config)
    folder = Path(config.cache_folder) if config.cache_folder else None
    program = cached_program(rules, folder, config.decode, compiling=compiling)
    depth = DECODE_DEPTH_MAX if config.decode_depth is None else config.decode_depth
    return Detector(rules, program, segment_bytes=config.segment_bytes or SEGMENT_BYTES, decode_depth=depth)


def build_first_look(config: ScanConfig, detector: Detector, again: frozenset[int]) -> Detector:
    """The detector that tells whether some of the rules, by index, find anything. Raises MisuseError."""
    rules = first_look(detector.rule_set, again)
    beside = detector.rule_set if again & detector.wordless else None
    program = cached_program(rules, Path(config.cache_folder) if config.cache_folder else None, config.decode, beside)
    depth = DECODE_DEPTH_MAX if config.decode_depth is None else config.decode_depth
    return Detector(rules, program, segment_bytes=config.segment_bytes or SEGMENT_BYTES, decode_depth=depth)
