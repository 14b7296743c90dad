"""Builds a run's detector. Nothing here imports the dataflow, so hooks, the library and `explain` can use it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.engine.detect.detector import Detector
from gossip.engine.identity import scan_policy
from gossip.engine.limits import DECODE_DEPTH_MAX, SEGMENT_BYTES
from gossip.engine.rules.cache import Compiling, cached_builtin, cached_program

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.rules.program import Program
    from gossip.engine.rules.stored import Folder
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.detection import DecodeMode


def load_rules(config: ScanConfig, *, checks: bool = False) -> RuleSet:
    """The run's rules. With `checks`, other tools' verification checks are translated too. Raises MisuseError."""
    return _loaded(config, checks=checks)[0]


def _loaded(config: ScanConfig, *, checks: bool = False) -> tuple[RuleSet, RuleSet | None]:
    """Return the run's rules, and the built-in rules if the run uses them."""
    used: list[RuleSet] = []

    def builtin() -> RuleSet:
        if not used:
            used.append(cached_builtin(_folder(config)))
        return used[0]

    if config.rules:
        from pathlib import Path

        from gossip.engine.rules.loader import load_selected

        rules = load_selected(Path(config.rules), config.enabled_rules, config.disabled_rules, builtin, checks=checks)
    elif config.enabled_rules or config.disabled_rules:
        from gossip.engine.rules.selection import selected

        rules = selected(builtin(), config.enabled_rules, config.disabled_rules)
    else:
        rules = builtin()
    return rules if config.allow_comments else replace(rules, allow_comments=False), next(iter(used), None)


def detector_maker(config: ScanConfig, compiling: Compiling = nullcontext) -> Callable[..., Detector]:
    """Compile the run's rules and return a factory of detectors, of which each thread needs one. Raises MisuseError.

    The factory takes an optional `observer` or `witness`.
    """
    rules, builtin = _loaded(config)
    return _maker(config, rules, program_of(rules, builtin, _folder(config), config.decode, compiling))


def program_of(
    rules: RuleSet, builtin: RuleSet | None, folder: Folder, decode: DecodeMode, compiling: Compiling = nullcontext
) -> Program:
    """Return the program of a rule set, compiling only what that of `builtin` lacks. Raises MisuseError."""
    if builtin is None or (
        rules.rules is builtin.rules and rules.allowlists is builtin.allowlists and decode == "anchors"
    ):
        return cached_program(builtin or rules, folder, decode, compiling=compiling)
    from gossip.engine.rules.combining import combined, divided

    division = divided(rules, builtin)
    if not division.reused:
        return cached_program(rules, folder, decode, compiling=compiling)
    own = None
    # The user's rules come first, so that a mistake in them is reported without waiting for the built-in ones.
    if division.own.rules or division.own.allowlists or decode == "thorough":
        own = cached_program(division.own, folder, decode, compiling=compiling, shared=False)
    return combined(division, cached_program(builtin, folder, compiling=compiling), own, decoding=decode != "off")


def build_detector(config: ScanConfig, compiling: Compiling = nullcontext) -> Detector:
    """A detector for the run's rules. Raises MisuseError."""
    return detector_maker(config, compiling)()


def build_precheck(config: ScanConfig, detector: Detector, again: frozenset[int]) -> Detector:
    """A detector that tests whether the rules with the indices `again` match at all. Raises MisuseError."""
    from gossip.engine.detect.delta import precheck, prechecked
    from gossip.engine.rules.combining import narrowed

    rules = precheck(detector.rule_set, again)
    # A rule without a literal sees what the other rules cause to be decoded, so it needs their expressions. The rules
    # of a combined program are mostly built-in ones, which are never compiled again.
    if again & detector.wordless or (rules.rules and detector.program.parts):
        program = narrowed(detector.program, prechecked(detector.rule_set, again))
    else:
        program = cached_program(rules, _folder(config), config.decode)
    return _maker(config, rules, program)()


def _folder(config: ScanConfig) -> str | None:
    return config.cache_folder or None


def _maker(config: ScanConfig, rules: RuleSet, program: Program) -> Callable[..., Detector]:
    depth = DECODE_DEPTH_MAX if config.decode_depth is None else config.decode_depth
    return partial(Detector, rules, program, segment_bytes=config.segment_bytes or SEGMENT_BYTES, decode_depth=depth)


def policy_of(config: ScanConfig, rules: RuleSet) -> bytes:
    """The 32-byte policy hash, which decides whether an earlier scan of the same content is still valid.

    It excludes the options that select content, which each unit records itself, and those that only affect output.
    """
    return scan_policy(rules.policy_hash, config.policy_text())
