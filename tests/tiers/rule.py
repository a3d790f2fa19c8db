"""The rule for when a test case runs. docs/internals/tests.md states it.

Costs are CPU seconds from `costs.json`, and the lists of paths are in `paths.toml`.
"""

from __future__ import annotations

import re
import tomllib
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import IntEnum
from functools import cache
from pathlib import Path, PurePosixPath
from zlib import crc32

from tests.tiers.costs import FAST_S, Costs, function_of

BUDGET_S = 250.0
"""What `.ci/run` spends on slow cases, on all cores together."""
FUNCTION_BUDGET_S = 20.0
"""The most that one test function gets of the budget, so that a long series cannot displace all other tests."""


class Tier(IntEnum):
    QUICK = 0  # `make test`
    FAST = 1  # every `.ci/run`
    SLOW = 2  # `.ci/run` after a change that can affect it, within the budget
    VERIFY_ONLY = 3


class Relation(IntEnum):
    """How directly a changed file affects a test."""

    SAME_FILE = 0
    DIRECT = 1
    INDIRECT = 2


Urgency = tuple[Relation, int]
"""A relation, and the age of the change in commits. The smallest is the most urgent."""


@dataclass(frozen=True)
class Table:
    """The content of `paths.toml`, which explains the fields."""

    quick: list[str]
    quick_at_any_cost: list[str]
    always: list[str]
    verify_only: list[str]
    affected: dict[str, dict[str, str]]

    @property
    def quick_files(self) -> set[str]:
        """The only test files that `make test` imports."""
        return {entry.partition("::")[0] for entry in (*self.quick, *self.quick_at_any_cost)}

    def tests_affected_by(self, path: str) -> dict[Relation, list[str]]:
        """Return the tests that a change of this file can affect, as patterns for `matches`."""
        file = PurePosixPath(path)
        if file.parts[0] == "tests" and file.match("test_*.py"):
            return {Relation.SAME_FILE: [path]}
        rows = [row for prefix, row in self.affected.items() if path.startswith(prefix)]
        direct = [f"tests/{name}" for row in rows for name in row.get("direct", "").split()]
        indirect = [f"tests/{name}" for row in rows for name in row.get("indirect", "").split()]
        if not rows:
            indirect = ["tests/"]  # nothing is known about this file
            if file.parts[0] == "tests" and len(file.parts) > 2:
                direct = [f"{PurePosixPath(*file.parts[:-1][:3])}/"]  # data or a helper of these tests
        return {Relation.DIRECT: direct, Relation.INDIRECT: indirect}


def read_table(path: Path) -> Table:
    return Table(**tomllib.loads(path.read_text("utf-8")))


def matches(case: str, patterns: Iterable[str]) -> bool:
    """Return whether a pytest node ID starts with one of the patterns, in which `*` stands for any text."""
    return any(_compiled(pattern).match(case) for pattern in patterns)


@cache
def _compiled(pattern: str) -> re.Pattern[str]:
    return re.compile(".*".join(map(re.escape, pattern.split("*"))))


def tier_of(case: str, costs: Costs, table: Table) -> Tier:
    if matches(case, table.verify_only):
        return Tier.VERIFY_ONLY
    is_fast = costs.cost_s(case) <= FAST_S
    if matches(case, table.quick_at_any_cost) or (is_fast and case.startswith(tuple(table.quick))):
        return Tier.QUICK
    if is_fast or matches(case, table.always):
        return Tier.FAST
    return Tier.SLOW


def urgencies(files: Iterable[str], ages: Mapping[str, int], table: Table) -> dict[str, Urgency]:
    """Return the urgency of each test file that a change can affect. `ages` has the age of each changed file."""
    by_pattern: dict[str, Urgency] = {}
    for path, age in ages.items():
        for relation, patterns in table.tests_affected_by(path).items():
            for pattern in patterns:
                by_pattern[pattern] = min((relation, age), by_pattern.get(pattern, (relation, age)))
    most_urgent_first = sorted(by_pattern, key=by_pattern.__getitem__)
    found = {file: next((one for one in most_urgent_first if matches(file, [one])), None) for file in files}
    return {file: by_pattern[pattern] for file, pattern in found.items() if pattern is not None}


@dataclass(frozen=True)
class Choice:
    """The slow cases that the changes can affect. All others are in neither list."""

    chosen: list[str]
    left_out: list[str]


def choose_slow_cases(
    slow: Iterable[str], ages: Mapping[str, int], costs: Costs, table: Table, budget_s: float = BUDGET_S
) -> Choice:
    """Fill the budget with affected cases: direct before indirect, recent before old, and cheap before expensive."""
    files = {case: case.partition("::")[0] for case in slow}
    urgency = urgencies(set(files.values()), ages, table)
    # A series counts with the cost of its cases so far. Its first cases therefore come early, and its last ones late.
    # The checksum spreads them over the series, in the same way in every run.
    function_s, running_total_s = Counter[str](), {}
    affected = [case for case, file in files.items() if file in urgency]
    for case in sorted(affected, key=lambda case: (costs.cost_s(case), crc32(case.encode()))):
        function_s[function_of(case)] += costs.cost_s(case)
        running_total_s[case] = function_s[function_of(case)]
    choice = Choice([], [])
    for case in sorted(running_total_s, key=lambda case: (urgency[files[case]], running_total_s[case])):
        if costs.cost_s(case) <= budget_s and running_total_s[case] <= FUNCTION_BUDGET_S:
            budget_s -= costs.cost_s(case)
            choice.chosen.append(case)
        else:
            choice.left_out.append(case)
    return choice
