"""Questions about dead machines and failing networks, which were measured on Linux (see README.md).

`python -m tests.validation.real.failures.questions [NAME…]` simulates them, and prints each figure beside the real one.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

import numpy as np

import sim

FOLDER = Path(__file__).parent
MEASURED = json.loads((FOLDER / "measured.json").read_text(encoding="utf-8"))
QUESTIONS = MEASURED["questions"]
DESIGNS = ("a", "b")

SLOW_S = 0.5
"""A request is bad if it fails or takes longer than this."""
WARMUP_S = 2.0
RELATIVE_TOLERANCE = 0.25
ABSOLUTE_TOLERANCES = {"failed_pct": 0.5, "recovery_s": 1.0, "p99_ms": 10.0}
"""A figure is right within this, or within the relative tolerance."""
DECIDING_DIFFERENCES = {"failed_pct": (0.5, 0.1), "p99_ms": (50.0, 0.25)}
"""The figures that decide a verdict, in order, each with the least absolute and relative difference that counts."""


class Figure(NamedTuple):
    question: str
    design: str
    name: str
    real: float
    simulated: float

    @property
    def is_right(self):
        return abs(self.simulated - self.real) <= max(ABSOLUTE_TOLERANCES[self.name], RELATIVE_TOLERANCE * self.real)


def run_figures(starts_s, latencies_s, succeeded, duration_s, repair_s=None):
    """Return the figures of one real or simulated run.

    The recovery lasts from the repair to the end of the last bad request, or to the end of the run if a bad request
    began in its last second.
    """
    counted = (starts_s >= WARMUP_S) & (starts_s < duration_s)
    starts_s, latencies_s, succeeded = starts_s[counted], latencies_s[counted], succeeded[counted]
    good_s = np.sort(latencies_s[succeeded])
    figures = {"failed_pct": 100 * (1 - succeeded.mean()), "p99_ms": 1000 * good_s[int(0.99 * len(good_s))]}
    if repair_s is not None:
        bad = ~succeeded | (latencies_s > SLOW_S)
        last_end_s = np.nanmax([repair_s, *(starts_s + latencies_s)[bad]])
        figures["recovery_s"] = (duration_s if (starts_s[bad] > duration_s - 1).any() else last_end_s) - repair_s
    return figures


def simulate(path, repair_s=None):
    """Return the mean figures of each design of a scenario file."""
    scenario = sim.load(path, {"run.record": "all"})
    requests, means = sim.run(scenario, workers=1).requests(), {}
    for design, rows in requests.groupby("variant", sort=False, observed=True):
        duration_s = scenario.models[design].run.duration_s
        runs = [
            run_figures(run.intended_s.values, run.latency_s.values, (run.outcome == "ok").values, duration_s, repair_s)
            for _, run in rows.groupby("replication")
        ]
        means[design] = {name: fmean(run[name] for run in runs) for name in runs[0]}
    return means


def forecast(question):
    return simulate(FOLDER / "scenarios" / f"{question}.yaml", QUESTIONS[question].get("repair_s"))


def real_means(question):
    measured = QUESTIONS[question]["measured"]
    return {design: {name: fmean(runs) for name, runs in measured[design].items()} for design in DESIGNS}


def scored_figures(question, simulated):
    real, names = real_means(question), QUESTIONS[question]["figures"]
    return [
        Figure(question, design, name, real[design][name], simulated[design][name])
        for design in DESIGNS
        for name in names
    ]


def verdict(means):
    """Return whether design b is better than a, worse or equal."""
    for name, (absolute, relative) in DECIDING_DIFFERENCES.items():
        a, b = (means[design][name] for design in DESIGNS)
        if abs(a - b) > max(absolute, relative * max(a, b)):
            return "better" if b < a else "worse"
    return "equal"


def main(questions):
    figures, same_verdicts = [], 0
    for question in questions:
        simulated = forecast(question)
        verdicts = verdict(real_means(question)), verdict(simulated)
        same_verdicts += verdicts[0] == verdicts[1]
        print(f"{question}: b is {verdicts[0]}; simulated: {verdicts[1]}")
        for figure in scored_figures(question, simulated):
            figures.append(figure)
            miss = "" if figure.is_right else "miss"
            print(f"  {figure.design} {figure.name:<11}{figure.real:>9.1f}{figure.simulated:>9.1f}  {miss}")
    right = sum(figure.is_right for figure in figures)
    print(f"{right} of {len(figures)} figures are right, and {same_verdicts} of {len(questions)} verdicts")


if __name__ == "__main__":
    main([question for question in QUESTIONS if question.startswith(tuple(sys.argv[1:]) or "")])
