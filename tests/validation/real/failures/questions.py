"""Questions about dead machines and failing networks, which were measured on Linux (see README.md).

`python -m tests.validation.real.failures.questions [NAME…]` simulates them, and prints each figure beside the real one.
"""

import json
import sys
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

import numpy as np

import sim
from tests.validation.real import scoring

FOLDER = Path(__file__).parent
MEASURED = json.loads((FOLDER / "measured.json").read_text(encoding="utf-8"))
QUESTIONS = MEASURED["questions"]
DESIGNS = ("a", "b")
DECIDING = ("failed_pct", "p99_ms")

SLOW_S = 0.5
"""A request is bad if it fails or takes longer than this."""
WARMUP_S = 2.0


class Figure(NamedTuple):
    question: str
    design: str
    name: str
    real: float
    simulated: float

    @property
    def is_right(self):
        return scoring.is_right(self.name, self.simulated, self.real)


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
    """Return whether the failed share of design b, or else its p99, is `lower`, `higher` or `equal`."""
    return scoring.verdict({design: {name: means[design][name] for name in DECIDING} for design in DESIGNS})


def score(forecasts):
    """Return how many figures of some questions' forecasts are right, of how many, and how many verdicts are."""
    figures = [figure for question, means in forecasts.items() for figure in scored_figures(question, means)]
    same_verdicts = sum(verdict(means) == verdict(real_means(question)) for question, means in forecasts.items())
    return sum(figure.is_right for figure in figures), len(figures), same_verdicts


def main(questions):
    now = {question: forecast(question) for question in questions}
    first = {question: QUESTIONS[question]["first_forecast"] for question in questions}
    print(f"{'':<15}{'real':>9}{'first':>9}{'now':>9}")
    for question in questions:
        print(question, *(verdict(means) for means in (real_means(question), first[question], now[question])))
        for old, new in zip(*(scored_figures(question, one[question]) for one in (first, now)), strict=True):
            cells = "".join(f"{one.simulated:>9.1f}{' ' if one.is_right else '!'}" for one in (old, new))
            print(f"  {new.design} {new.name:<11}{new.real:>9.1f}{cells}")
    for sample in sorted({QUESTIONS[question]["sample"] for question in questions}):
        own = [question for question in questions if QUESTIONS[question]["sample"] == sample]
        for title, forecasts in ("at first sight", first), ("now", now):
            right, figures, verdicts = score({question: forecasts[question] for question in own})
            print(f"sample {sample}, {title}: {right} of {figures} figures, {verdicts} of {len(own)} verdicts")


if __name__ == "__main__":
    main([question for question in QUESTIONS if question.startswith(tuple(sys.argv[1:]) or "")])
