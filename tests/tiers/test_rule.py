"""The rule for when a test runs, and the table and record that it reads."""

from __future__ import annotations

import re

import pytest

from tests.tidy.sources import ROOT
from tests.tiers.costs import FAST_S, RECORD, Costs
from tests.tiers.rule import (
    FUNCTION_BUDGET_S,
    Choice,
    Relation,
    Table,
    Tier,
    choose_slow_cases,
    matches,
    read_table,
    tier_of,
)

TABLE = Table(
    quick=["tests/test_main.py"],
    quick_at_any_cost=["tests/a.py::test_readme"],
    always=["tests/compatibility/"],
    verify_only=["tests/theory/*[slow"],
    affected={"sim/ui/": {"direct": "ui/", "indirect": "answer/"}, "sim/answer/": {"direct": "answer/"}, "NEWS": {}},
)
LISTED = "tests/test_main.py::test_a"
UI, ANSWER, KERNEL = (f"tests/{folder}/test_a.py::test_a" for folder in ("ui", "answer", "kernel"))
PROJECT_TABLE, PROJECT_COSTS = read_table(RECORD.with_name("paths.toml")), Costs.read(RECORD)
PACKAGES = [folder.parent.name for folder in sorted(ROOT.glob("sim/[a-z]*/__init__.py"))]


def choose(seconds: dict[str, float], ages: dict[str, int], budget_s: float = 100.0) -> Choice:
    return choose_slow_cases(seconds, ages, Costs("", seconds), TABLE, budget_s)


@pytest.mark.parametrize(
    "case, cost_s, tier",
    [
        (LISTED, FAST_S, Tier.QUICK),
        (LISTED, FAST_S + 0.01, Tier.SLOW),
        (UI, 0.0, Tier.FAST),
        (UI, FAST_S, Tier.FAST),
        (UI, FAST_S + 0.01, Tier.SLOW),
        ("tests/a.py::test_readme", 99.0, Tier.QUICK),
        ("tests/compatibility/test_a.py::test_a", 99.0, Tier.FAST),
        ("tests/theory/test_a.py::test_a[slow-mm1]", 0.0, Tier.VERIFY_ONLY),
        ("tests/theory/test_a.py::test_a[s]", 0.0, Tier.FAST),
    ],
)
def test_the_cost_decides_the_tier_unless_the_table_does(case: str, cost_s: float, tier: Tier) -> None:
    assert tier_of(case, Costs("", {case: cost_s}), TABLE) == tier


def test_a_new_test_is_fast_and_a_new_case_costs_as_much_as_its_function() -> None:
    costs = Costs("", {UI: 9.0})
    assert (tier_of(ANSWER, costs, TABLE), tier_of(f"{UI}[new]", costs, TABLE)) == (Tier.FAST, Tier.SLOW)


@pytest.mark.parametrize(
    "ages, order",
    [
        ({}, []),
        ({"NEWS": 0}, []),
        ({"sim/ui/cli.py": 1}, [UI, ANSWER]),
        ({"sim/ui/cli.py": 1, "sim/answer/why.py": 2}, [UI, ANSWER]),
        ({"sim/ui/cli.py": 2, "sim/answer/why.py": 1}, [ANSWER, UI]),
        ({"sim/ui/cli.py": 1, "tests/kernel/test_a.py": 9}, [KERNEL, UI, ANSWER]),
        ({"pyproject.toml": 1}, [KERNEL, ANSWER, UI]),
        ({"tests/ui/helper.py": 1}, [UI, KERNEL, ANSWER]),
    ],
    ids=str,
)
def test_direct_comes_before_indirect_recent_before_old_and_cheap_before_expensive(
    ages: dict[str, int], order: list[str]
) -> None:
    assert choose({UI: 3.0, ANSWER: 2.0, KERNEL: 1.0}, ages) == Choice(order, [])


def test_a_case_that_exceeds_the_budget_is_left_out_and_a_cheaper_one_takes_its_place() -> None:
    assert choose({UI: 3.0, ANSWER: 2.0}, {"sim/ui/cli.py": 1}, budget_s=2.5) == Choice([ANSWER], [UI])


def test_a_long_series_displaces_no_other_test() -> None:
    series = {f"{UI}[{seed}]": 1.0 for seed in range(500)}
    single = "tests/ui/test_b.py::test_b"
    choice = choose(series | {single: 5.0}, {"sim/ui/cli.py": 1}, budget_s=20.0)
    assert single in choice.chosen and len(choice.chosen) == 16 and len(choice.left_out) == 485
    assert len(choose(series, {"sim/ui/cli.py": 1}, budget_s=1000.0).chosen) == FUNCTION_BUDGET_S


def test_the_record_names_only_existing_tests() -> None:
    removed = PROJECT_COSTS.removed_tests(ROOT)
    assert not removed, f"tests/tiers/costs.json names {removed}; run make costs"


def test_each_pattern_of_the_table_matches_a_test() -> None:
    files = [path.relative_to(ROOT).as_posix() for path in ROOT.glob("tests/**/test_*.py")]
    rows = [PROJECT_TABLE.tests_affected_by(prefix + "x") for prefix in PROJECT_TABLE.affected]
    patterns = {pattern for row in rows for patterns in row.values() for pattern in patterns}
    patterns |= {
        *PROJECT_TABLE.quick,
        *PROJECT_TABLE.quick_at_any_cost,
        *PROJECT_TABLE.always,
        *PROJECT_TABLE.verify_only,
    }
    tests = [*files, *PROJECT_COSTS.seconds]
    # The record lists single cases only where their costs differ, so the part in brackets is not checked.
    starts = {re.sub(r"\[.*", "", pattern) for pattern in patterns}
    assert [start for start in sorted(starts) if not any(matches(test, [start]) for test in tests)] == []
    assert [prefix for prefix in PROJECT_TABLE.affected if not (ROOT / prefix).exists()] == []


def test_the_quick_lists_name_files() -> None:
    """A folder or a `*` would count as quick in CI, although `make test` does not collect it."""
    assert [file for file in PROJECT_TABLE.quick_files if not (ROOT / file).is_file()] == []


def test_no_quick_test_skips_for_a_missing_package() -> None:
    """CI runs the quick tests only with the `test` extra, so such a test would never run there."""
    assert [file for file in PROJECT_TABLE.quick_files if "importorskip" in (ROOT / file).read_text("utf-8")] == []


@pytest.mark.parametrize("package", PACKAGES)
def test_each_package_has_a_row_and_quick_tests_of_its_own(package: str) -> None:
    assert f"sim/{package}/" in PROJECT_TABLE.affected, "add a row to tests/tiers/paths.toml"
    own_folder = PROJECT_TABLE.tests_affected_by(f"sim/{package}/module.py")[Relation.DIRECT][0]
    own_tests = [test for test in PROJECT_COSTS.seconds if test.startswith(own_folder)]
    assert any(tier_of(test, PROJECT_COSTS, PROJECT_TABLE) == Tier.QUICK for test in own_tests)
