"""The two tiers of tests, and the tables that say which tier a test is in.

The quick tier is what `pytest -n auto` runs: it takes about two minutes and needs no network, Java or browser. The slow
tier holds all other tests. `tests/conftest.py` applies these tables, and `tests/tidy/test_tiers.py` checks them.
"""

from __future__ import annotations

from collections.abc import Collection

QUICK, SLOW = "quick", "slow"

TIERS = {
    "chaos": SLOW,
    "conformance": SLOW,
    "e2e": SLOW,
    "e2e/test_commands.py": QUICK,
    "fuzz": SLOW,
    "golden": QUICK,
    "models": SLOW,
    "native": SLOW,
    "property": SLOW,
    "released": QUICK,
    "simulation": SLOW,
    "tidy": QUICK,
    "unit": QUICK,
    # The costly tests of the quick folders.
    "golden/hostile": SLOW,
    "golden/test_every_rule.py": SLOW,
    "golden/test_mutations.py": SLOW,
    "released/test_releases.py::test_a_connector_of_ones_own_goes_on": SLOW,
    "released/test_releases.py::test_a_lake_gains_the_derived_tables": SLOW,
    "released/test_releases.py::test_a_scan_goes_on": SLOW,
    "released/test_releases.py::test_an_upgrade_that_was_stopped_goes_on": SLOW,
    "tidy/test_extending.py": SLOW,
    "tidy/test_packaging.py::test_an_installed_wheel_compiles_nothing": SLOW,
    "tidy/test_packaging.py::test_sdist_holds_the_product_as_real_files": SLOW,
    "tidy/test_packaging.py::test_the_wheel_is_the_same_whoever_builds_it": SLOW,
    "tidy/test_packaging.py::test_wheel_holds_exactly_the_product": SLOW,
    "tidy/test_packaging.py::test_without_a_compiler_the_same_is_found": SLOW,
    "unit/archives/test_formats.py::test_7z": SLOW,
    "unit/archives/test_hostile.py": SLOW,
    "unit/deploy/test_ci.py::test_the_platforms_take_the_files": SLOW,
    "unit/deploy/test_deploy.py::test_files_of_others_are_as_their_schemas_say": SLOW,
    "unit/deploy/test_deploy.py::test_the_steps_of_the_image_install_a_gossip_that_works": SLOW,
    "unit/documents/test_extract.py::test_class_of_a_real_compiler": SLOW,
    "unit/engine/test_allowlists.py::test_every_combination_of_checks": SLOW,
    "unit/engine/test_anchors.py::test_how_many_built_in_rules_have_anchors": SLOW,
    "unit/engine/test_cache.py::test_two_writers_and_a_reader": SLOW,
    "unit/git/test_clones.py": SLOW,
    "unit/git/test_layout.py::test_planning_holds_little": SLOW,
    "unit/git/test_mirror.py": SLOW,
    "unit/git/test_real_packs.py": SLOW,
    "unit/git/test_worktree.py::test_changes_are_those_of_git_status": SLOW,
    "unit/lake/test_derived.py": SLOW,
    "unit/lake/test_found.py": SLOW,
    "unit/lake/test_liveness.py": SLOW,
    "unit/lake/test_maintain.py": SLOW,
    "unit/lake/test_many_writers.py": SLOW,
    "unit/lake/test_merging.py": SLOW,
    "unit/lake/test_overview.py": SLOW,
    "unit/lake/test_shard.py::test_a_commit_holds_whole_or_not_at_all": SLOW,
    "unit/lake/test_shard.py::test_crash_between_commits": SLOW,
    "unit/lake/test_shard.py::test_race_fences_one": SLOW,
    "unit/lake/test_shard.py::test_shards_commit_at_once": SLOW,
    "unit/lake/test_triage.py": SLOW,
    "unit/lake/test_upgrade.py": SLOW,
    "unit/lake/test_views.py::test_life_of_a_finding": SLOW,
    "unit/lake/test_views.py::test_sql_can_only_read_the_lake": SLOW,
    "unit/live/test_kinds.py": SLOW,
    "unit/rules/test_betterleaks_checks.py::test_no_answer_gets_another_verdict_than_the_rule_gives_it": SLOW,
    "unit/rules/test_builtin.py::test_examples_are_found_and_counterexamples_are_not": SLOW,
    "unit/rules/test_builtin.py::test_secrets_are_found_in_all_surroundings": SLOW,
    "unit/rules/test_gitleaks_format.py": SLOW,
    "unit/shards": SLOW,
    "unit/stream/test_fields.py::test_every_string_is_found_where_it_lies": SLOW,
    "unit/support/test_repos.py": SLOW,
    "unit/validators/test_checksums.py::test_checksum_decides": SLOW,
}
"""The tier of a folder, a file, or a test function (`file::function`) below `tests/`. The longest name that applies wins.

A test of a quick folder belongs in the slow tier if it takes over two seconds of CPU time, compiles another variant of
the built-in rules, or depends on how fast the machine is. List it here, or mark it with `@pytest.mark.slow`.
"""

SLOW_FIXTURES = frozenset({"browser", "dist", "gitea", "kafka"})
"""A test that uses one of these fixtures is slow wherever it is: they start a browser, a build or a server."""


def enclosing(name: str) -> list[str]:
    """Return the name of a test, file or folder and the names of all that contain it, innermost first."""
    path, _, function = name.partition("::")
    parts = path.split("/")
    paths = ["/".join(parts[:count]) for count in range(len(parts), 0, -1)]
    return [f"{path}::{function.partition('[')[0]}", *paths] if function else paths


def listed_tier(name: str) -> str | None:
    """Return the tier that TIERS gives to a test, file or folder, or None if no entry applies."""
    return next((TIERS[one] for one in enclosing(name) if one in TIERS), None)


def tier_of(name: str, fixtures: Collection[str] = (), *, marked_slow: bool = False) -> str:
    """Return the tier of a test. One that no entry applies to is quick, so that it cannot go unnoticed."""
    slow = marked_slow or listed_tier(name) == SLOW or not SLOW_FIXTURES.isdisjoint(fixtures)
    return SLOW if slow else QUICK


def is_wholly_slow(path: str) -> bool:
    """Return whether a file or folder holds no quick test, so that the quick tier need not import it."""
    quick_inside = any(tier == QUICK and path in enclosing(name) for name, tier in TIERS.items())
    return listed_tier(path) == SLOW and not quick_inside
