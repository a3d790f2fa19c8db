"""The answer in three numbers: how much load there was, how long answers took, and how many requests were answered."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.core.numbers import declared_time, measured
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.experiment import Results
from sim.experiment.estimates import Estimates

ALL = "all traffic"
PERCENTILES = ("p50", "p99")
MOST_IN_ORDER = 10
"""With more variants than these, the first lines of a table are its answer. Fewer keep the order of the scenario."""


@dataclass(frozen=True, slots=True)
class Traffic:
    """One class of traffic, or all of them together. `estimates` are by metric, as in `Results.estimates`."""

    name: str
    slo_latency_s: float | None
    """Up to when an answer is in time; None where any is, or where the classes differ."""
    has_slo: bool
    estimates: Mapping[str, Estimate]

    @property
    def well(self) -> str:
        """What a request has to be to count as available: `answered within 300 ms`."""
        if self.slo_latency_s is not None:
            return f"answered within {declared_time(self.slo_latency_s)}"
        return "answered in time" if self.has_slo else "answered"

    @property
    def load(self) -> str:
        """`400 requests a second`"""
        return f"{measured(self.estimates['offered_per_s'], spread=False)} requests a second"

    @property
    def latency(self) -> str:
        """`p50 22.3 ms, p99 313 ±9 ms`. Where so many requests fail that a quantile is among them, both are of the
        answered ones, and it says so."""
        if not self._is_infinite:
            return _percentiles(self.estimates, "latency_{}_s")
        if not math.isnan(self.estimates["latency_p50_ok_s"].value):
            return f"{_percentiles(self.estimates, 'latency_{}_ok_s')} of what was answered"
        if self.estimates["answered_share"].value == 0.0:
            return "no request was answered"
        return "too few requests succeeded in some runs to estimate a percentile"

    @property
    def availability(self) -> str:
        """`99.49 ±0.02 % answered within 300 ms`"""
        return f"{measured(self.estimates['availability'], 'share')} {self.well}"

    @property
    def notes(self) -> tuple[str, ...]:
        """Why numbers or their intervals are missing; infinite ones need no reason."""
        reasons: dict[str, list[str]] = {}
        for name, metric in {"p50": "latency_p50_s", "p99": "latency_p99_s", "availability": "availability"}.items():
            of = self.estimates[metric]
            if name != "availability" and self._is_infinite:
                continue  # those of the answered requests are told instead
            if math.isnan(of.value) or not of.has_interval:
                reasons.setdefault(of.reason.removeprefix(f"{name} "), []).append(name)
        return tuple(f"{listed(names)}: {reason}." for reason, names in reasons.items())

    @property
    def _is_infinite(self) -> bool:
        return ranks_failures([self.estimates])


def ranks_failures(
    rows: Iterable[Mapping[str, Estimate]], key: str = "latency_{}_s", percentiles: Sequence[str] = PERCENTILES
) -> bool:
    """Return whether so many requests failed in any row that one of these percentiles is infinite."""
    return any(math.isinf(row[key.format(p)].value) for row in rows for p in percentiles)


def failed_share(estimates: Mapping[str, Estimate]) -> float:
    """Return the share of requests that failed or were never answered."""
    return 1.0 - estimates["answered_share"].value


def late_share(estimates: Mapping[str, Estimate]) -> float:
    """Return the share of requests that succeeded after their latency objective."""
    return max(estimates["answered_share"].value - estimates["availability"].value, 0.0)


def all_work_sentence(done: Mapping[str, Estimate]) -> str:
    """Return which share of the requests had all their work done, and how long that took."""
    share = f"{measured(done['done_share'], 'share')} of the requests"
    if not ranks_failures([done], "done_{}_s"):
        return f"{share}, {_percentiles(done, 'done_{}_s')} after their arrival"
    if math.isnan(done["done_p50_ok_s"].value):
        return share
    return f"{share}; of those, {_percentiles(done, 'done_{}_ok_s')} after their arrival"


def _percentiles(estimates: Mapping[str, Estimate], key: str) -> str:
    return ", ".join(f"{p} {measured(estimates[key.format(p)], 'time')}" for p in PERCENTILES)


def classes(results: Results, variant: str) -> tuple[Traffic, ...]:
    """A class each."""
    return tuple(
        Traffic(s.name, s.slo_latency_s, s.slo_latency_s is not None, results.estimates(variant, s.name))
        for s in results.models[variant].sources
    )


def total(results: Results, variant: str) -> Traffic:
    """Of all classes together."""
    sources = results.models[variant].sources
    name = sources[0].name if len(sources) == 1 else ALL
    slos = [source.slo_latency_s for source in sources]
    return Traffic(name, slos[0] if len(set(slos)) == 1 else None, any(slos), results.measured(variant))


def complete(traffic: Traffic) -> Traffic:
    """With all estimates made."""
    found = traffic.estimates
    assert isinstance(found, Estimates)
    return replace(traffic, estimates=found.of("traffic"))


def in_order(results: Results) -> list[str]:
    """The variants as tables and pictures show them: of many the best first, by p99. Where too many requests fail for
    that, by the share that is answered, in tenths, and then by p50."""
    if len(results.variants) <= MOST_IN_ORDER:
        return results.variants

    def badness(variant: str) -> tuple[float, ...]:
        found = total(results, variant).estimates
        p99, p50 = found["latency_p99_s"].value, found["latency_p50_s"].value
        return math.inf if math.isnan(p99) else p99, -round(found["availability"].value, 1), p50

    return sorted(results.variants, key=badness)
