"""What became of new versions: when they were rolled back, and how many requests they got until then."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from sim.core.numbers import write
from sim.engine.observed.journal import Line
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.blast_radius import impacts

ENDS = {"rolled_back": "rolled back", "completed": "complete"}
"""Events of the journal that end a roll-out, in words."""
WELL = ("ok", "cancelled")
MORE = 1.1


@dataclass(frozen=True, slots=True)
class Release:
    """An entry of `rollouts`; means over the runs. The counts are of the measured part, without health checks."""

    name: str
    end: str
    """How it ended in most runs; empty: it did not."""
    runs: int
    """In how many."""
    of: int
    after_s: float
    """From the release to this end, in those runs."""
    requests: float
    """That instances with the new version got."""
    failed: float
    """Of these, there."""
    cost: float
    """Requests of all traffic that were not answered well while it went on, beyond the level before."""

    @property
    def sentence(self) -> str:
        """`version 2: rolled back after 60 s; it got 1,590 requests and failed 29 of them`"""
        end = f"{self.end} after {write(self.after_s, 'time', 2)}" if self.end else "not complete when the run ended"
        if self.runs < self.of:
            end += f" in {self.runs} of {self.of} runs"
        is_told = self.cost > MORE * self.failed + 0.5  # beside those that failed in the new version
        cost = f"{round(self.cost):,} more requests than usual failed meanwhile" if is_told else ""
        if self.cost < 0.5 and not self.failed:
            cost = "no more requests than usual failed meanwhile"
        numbers = f"it got {round(self.requests):,} requests and failed {round(self.failed):,} of them"
        return "; ".join(text for text in (f"{self.name}: {end}", cost, numbers) if text)


def released(run: Run) -> list[Line]:
    """The lines of the journal that begin roll-outs: the subject is the service, the detail the name."""
    return run.logged("released", "rollouts")


def releases(results: Results, variant: str) -> Iterator[Release]:
    """In the order in which they were released."""
    runs = results.of(variant)
    begun = released(runs[0])
    costs: dict[str, float] = {}
    for impact in impacts(results.only([variant])) if begun else ():
        costs[impact.fault] = costs.get(impact.fault, 0.0) + impact.failed / len(runs)
    for at_s, _, _, service, name in begun:
        new = next(of.new for of in results.models[variant].services if of.name == service)
        counts = [_counts(run, {place.name for place in new}) for run in runs]
        ends = [_end(run, service) for run in runs]
        found = [end for end, _ in ends]
        usual = max(found, key=found.count)
        after_s = [since_s - at_s for end, since_s in ends if end == usual]
        requests, failed = np.mean(counts, axis=0)
        numbers = float(np.mean(after_s)), float(requests), float(failed), costs.get(name, 0.0)
        yield Release(name, usual, len(after_s), len(runs), *numbers)


def _end(run: Run, service: str) -> tuple[str, float]:
    """How a roll-out ended, and when in s."""
    for at_s, component, event, subject, _ in run.journal:
        if component == "rollouts" and subject == service and event in ENDS:
            return ENDS[event], at_s
    return "", run.end_s


def _counts(run: Run, instances: set[str]) -> tuple[int, int]:
    """Requests that some instances got, and those that failed there."""
    scopes = [scope.cohort for scope in run.scopes if scope.kind == "instance" and scope.name in instances]
    ended = [(outcome, count) for of in scopes for outcome, count in of.outcomes.items()]
    return sum(of.offered for of in scopes), sum(count for outcome, count in ended if outcome not in WELL)
