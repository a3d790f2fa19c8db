"""How quickly `dsim break` finds planted bugs, and how many runs a second it makes on the correct versions.

python -m benchmarks.counterexamples [SEED ...] [--only WORD ...] [--cpu SECONDS] [--correct RUNS] [--without PART]
"""

import argparse
import math
import time
from collections.abc import Callable
from contextlib import nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import sim
from sim.search.counterexamples import coverage, rules, weights
from sim.search.counterexamples.result import Counterexamples
from tests.validation.protocols.bugs import BUGS, CORRECT, HARD_BUGS, Case

ABLATIONS: dict[str, Callable[[], Any]] = {
    "nothing": nullcontext,
    "late-recipients": lambda: patch.object(weights, "LATE_RECIPIENT_CHANCE", 0.0),
    "stalls": lambda: patch.object(weights, "STALL_CHANCE", 0.0),
    "churn": lambda: patch.object(weights, "CHURN_CHANCE", 0.0),
    "probes": lambda: patch.object(coverage.Probes, "_instrument"),
    "visits": lambda: patch.object(rules.RuleDrawer, "_visits", return_value=()),
    "swarm": lambda: patch.object(weights, "RULE_COUNTS", {8: 1}),
}


def measure(case: Case, seed: int, runs: int, limit_s: float, folder: Path, *, shrinks: bool) -> str:
    found_at: list[str] = []

    def watch(text: str) -> None:
        if text.startswith("shrinking") and not found_at:
            found_at.append(f"found in {text.partition(': ')[2]} after {time.process_time() - started_s:.1f} s")
        if time.process_time() - started_s > limit_s or (found_at and not shrinks):
            raise KeyboardInterrupt

    started_s = time.process_time()
    result = sim.break_(case.load(folder), **case.options, seed=seed, budget=runs, workers=1, progress=watch)
    assert isinstance(result, Counterexamples)
    used_s = time.process_time() - started_s
    sizes = [
        f"{one.guarantee or 'exception'}, {len(one.faults)} faults, {len(one.operations)} operations"
        for one in result.findings
    ]
    totals = f"{result.runs} runs in {used_s:.1f} s of CPU time, {result.runs / used_s:.1f} a second"
    return "; ".join([*(found_at + sizes or ["no finding"]), totals, *result._notes])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=[1])
    parser.add_argument("--only", nargs="+", default=[""], help="the cases with one of these words in their names")
    parser.add_argument("--cpu", type=float, default=60.0, help="the limit for each bug, in seconds")
    parser.add_argument("--correct", type=int, default=0, help="search the correct versions with so many runs")
    parser.add_argument("--without", choices=ABLATIONS, help="leave a part of the search out, and do not shrink")
    given = parser.parse_args()
    cases, runs, limit_s = (
        (CORRECT, given.correct, math.inf) if given.correct else (BUGS | HARD_BUGS, 100_000, given.cpu)
    )
    with TemporaryDirectory() as folder, ABLATIONS[given.without or "nothing"]():
        for seed in given.seeds:
            for name in (name for name in cases if any(word in name for word in given.only)):
                text = measure(cases[name], seed, runs, limit_s, Path(folder), shrinks=not given.without)
                print(f"seed {seed}, {name}: {text}", flush=True)


if __name__ == "__main__":
    main()
