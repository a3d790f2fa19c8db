"""The record of what each test costs (`costs.json`), and of the commit on which `make verify` last passed.

`python -m tests.tiers.costs` removes the tests that no longer exist; with `--verified`, it also records the commit.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from statistics import median

RECORD = Path(__file__).with_name("costs.json")
MEASURABLE_S = 0.01
"""Costs up to this are mostly noise, and say nothing about the speed of a machine."""
FAST_S = 1.0
"""`.ci/run` always runs the cases that cost at most this."""
NOISE = 1.5
"""Costs that differ by less than this factor count as equal. That keeps diffs small, and the tiers stable."""
FEWEST_COMPARISONS = 20
"""With fewer known cases than this, a run says too little about the speed of its machine."""


def function_of(case: str) -> str:
    return case.partition("[")[0]


@dataclass
class Costs:
    verified_commit: str
    seconds: dict[str, float]
    """CPU seconds of one case, by node ID. A function's entry stands for all its cases that have none of their own."""

    @classmethod
    def read(cls, path: Path) -> Costs:
        record = json.loads(path.read_text("utf-8"))
        seconds = {f"{file}::{name}": s for file, tests in record["cpu_seconds"].items() for name, s in tests.items()}
        return cls(record["verified_commit"], seconds)

    def write(self, path: Path) -> None:
        files: dict[str, dict[str, float]] = defaultdict(dict)
        for test, cost_s in sorted(self.seconds.items()):
            file, _, name = test.partition("::")
            files[file][name] = cost_s
        record = {"verified_commit": self.verified_commit, "cpu_seconds": files}
        path.write_text(json.dumps(record, indent=1) + "\n", "utf-8")

    def is_known(self, case: str) -> bool:
        return function_of(case) in self.seconds

    def cost_s(self, case: str) -> float:
        """Return the cost of a case. A new test costs nothing until it is recorded, so that CI runs it."""
        return self.seconds.get(case, self.seconds.get(function_of(case), 0.0))

    def update(self, measured_s: Mapping[str, float]) -> None:
        """Enter measured costs, converted to the speed of the machine on which the others were recorded."""
        scale = self._speed_ratio(measured_s)
        functions: dict[str, dict[str, float]] = defaultdict(dict)
        for case, seconds in measured_s.items():
            functions[function_of(case)][case] = self._stable_cost_s(case, seconds * scale)
        for function, cases in functions.items():
            # The entry of a known series also stands for the cases that this run has left out, so it must stay.
            is_known_series = function in self.seconds and function not in cases
            mean_s = self._stable_cost_s(function, sum(cases.values()) / len(cases))
            typical_s = self.seconds[function] if is_known_series else mean_s
            self.seconds[function] = typical_s
            for case, cost_s in cases.items():
                if case != function:
                    self.seconds.pop(case, None)
                    if not _are_alike(cost_s, typical_s):
                        self.seconds[case] = cost_s

    def _speed_ratio(self, measured_s: Mapping[str, float]) -> float:
        ratios = [self.cost_s(case) / s for case, s in measured_s.items() if s and self.cost_s(case) > MEASURABLE_S]
        return median(ratios) if len(ratios) >= FEWEST_COMPARISONS else 1.0

    def _stable_cost_s(self, case: str, seconds: float) -> float:
        recorded_s = self.cost_s(case)
        if self.is_known(case) and recorded_s / NOISE <= seconds <= recorded_s * NOISE:
            return recorded_s
        return round(seconds, 3 if seconds < FAST_S else 1)

    def removed_tests(self, root: Path) -> list[str]:
        """Return the entries whose file or function no longer exists."""
        words: dict[str, set[str]] = {}
        removed = []
        for test in self.seconds:
            file, *_, function = function_of(test).split("::")
            if file not in words:
                text = (root / file).read_text("utf-8") if (root / file).exists() else ""
                words[file] = set(re.findall(r"\btest\w*", text))
            if function not in words[file]:
                removed.append(test)
        return removed


def _are_alike(one_s: float, other_s: float) -> bool:
    """Return whether one cost can stand for another: they are in one tier, and close unless both are negligible."""
    low_s, high_s = sorted((one_s, other_s))
    if low_s <= FAST_S < high_s:
        return False
    return high_s <= FAST_S or high_s <= low_s * NOISE


def main() -> None:
    root = RECORD.parents[2]
    costs = Costs.read(RECORD)
    for test in costs.removed_tests(root):
        del costs.seconds[test]
    if "--verified" in sys.argv:
        costs.verified_commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=root, text=True).strip()
    costs.write(RECORD)


if __name__ == "__main__":
    main()
