"""Simulate a system before and after a neutral change, and report the measures that have moved.

python -m tests.validation.neutral.compare 0 23             # all changes, on the systems 0 to 22
python -m tests.validation.neutral.compare 0 23 proxy       # only those with this word in their name
"""

import sys
from typing import NamedTuple

import numpy as np
import yaml
from scipy import stats

import sim
from sim.engine import Simulation
from sim.engine.observed.run import combine_scopes
from tests.validation.neutral.changes import CHANGES
from tests.validation.neutral.systems import system

TOLERANCE = 0.05
CONFIDENCE = 0.99
MEASURES = ("throughput", "succeeded", "mean", "p90")


class Shift(NamedTuple):
    """The change of a measure relative to its value before, and the half-width of its confidence interval."""

    measure: str
    value: float
    margin: float

    @property
    def is_too_large(self):
        return abs(self.value) - self.margin > TOLERANCE

    def __str__(self):
        return f"{self.measure} {self.value:+.1%} ± {self.margin:.1%}"


def measured(tree):
    """Return the measures of all traffic together, with shape (replications, measures)."""
    scenario = sim.load_text(yaml.safe_dump(tree, sort_keys=False), "neutral")
    model, rows = scenario.resolve(scenario.baseline), []
    for replication in range(model.run.replications):
        run = Simulation(model, replication).run()
        total = combine_scopes([run.scope("source", source.name) for source in model.sources])
        succeeded = total.latency.count
        latencies_s = total.latency.mean_s, total.latency.quantile_s(0.9)
        rows.append((succeeded / run.measured_s, succeeded / total.cohort.offered, *latencies_s))
    return np.array(rows)


def shifts(change, seed):
    """Return how far a change moves each measure. Runs with the same replication number are paired."""
    before, after = map(measured, CHANGES[change](system(seed), seed))
    differences = (after - before) / before.mean(axis=0)
    quantile = stats.t.ppf((1.0 + CONFIDENCE) / 2.0, len(differences) - 1)
    margins = quantile * differences.std(axis=0, ddof=1) / np.sqrt(len(differences))
    return [Shift(*values) for values in zip(MEASURES, differences.mean(axis=0), margins, strict=True)]


def main(first, end, word=""):
    for change in (name for name in CHANGES if word in name):
        by_seed = {seed: shifts(change, seed) for seed in range(int(first), int(end))}
        moved = {seed: [one for one in found if one.is_too_large] for seed, found in by_seed.items()}
        precise = sum(one.margin <= TOLERANCE for found in by_seed.values() for one in found)
        print(f"{change}: {sum(map(bool, moved.values()))} of {len(moved)} systems moved; {precise} precise checks")
        for seed, found in moved.items():
            if found:
                print(f"    {seed}: {', '.join(map(str, found))}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
