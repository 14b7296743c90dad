"""Builds a run's detector. Nothing here imports the dataflow, so hooks, the library and `explain` can use it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.engine.detect.delta import precheck
from gossip.engine.detect.detector import Detector
from gossip.engine.identity import scan_policy
from gossip.engine.limits import DECODE_DEPTH_MAX, SEGMENT_BYTES
from gossip.engine.rules.cache import Compiling, cached_builtin, cached_program

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.config import ScanConfig


def load_rules(config: ScanConfig, *, checks: bool = False) -> RuleSet:
    """The run's rules. With `checks`, other tools' verification checks are translated too. Raises MisuseError."""
    builtin = partial(cached_builtin, _folder(config))
    if config.rules or config.enabled_rules or config.disabled_rules:
        from gossip.engine.rules.loader import load_selected

        path = Path(config.rules) if config.rules else None
        rules = load_selected(path, config.enabled_rules, config.disabled_rules, builtin, checks=checks)
    else:
        rules = builtin()
    return rules if config.allow_comments else replace(rules, allow_comments=False)


def detector_maker(config: ScanConfig, compiling: Compiling = nullcontext) -> Callable[..., Detector]:
    """Compile the run's rules and return a factory of detectors, of which each thread needs one. Raises MisuseError.

    The factory takes an optional `observer` or `witness`.
    """
    return _maker(config, load_rules(config), None, compiling)


def build_detector(config: ScanConfig, compiling: Compiling = nullcontext) -> Detector:
    """A detector for the run's rules. Raises MisuseError."""
    return detector_maker(config, compiling)()


def build_precheck(config: ScanConfig, detector: Detector, again: frozenset[int]) -> Detector:
    """A detector that tests whether the rules with the indices `again` match at all. Raises MisuseError."""
    beside = detector.rule_set if again & detector.wordless else None
    return _maker(config, precheck(detector.rule_set, again), beside, nullcontext)()


def _folder(config: ScanConfig) -> Path | None:
    return Path(config.cache_folder) if config.cache_folder else None


def _maker(config: ScanConfig, rules: RuleSet, beside: RuleSet | None, compiling: Compiling) -> Callable[..., Detector]:
    program = cached_program(rules, _folder(config), config.decode, beside, compiling)
    depth = DECODE_DEPTH_MAX if config.decode_depth is None else config.decode_depth
    return partial(Detector, rules, program, segment_bytes=config.segment_bytes or SEGMENT_BYTES, decode_depth=depth)


def policy_of(config: ScanConfig, rules: RuleSet) -> bytes:
    """The 32-byte policy hash, which decides whether an earlier scan of the same content is still valid.

    It excludes the options that select content, which each unit records itself, and those that only affect output.
    """
    return scan_policy(rules.policy_hash, config.policy_text())
