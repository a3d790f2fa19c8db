"""The answer in three numbers: how much load there was, how long answers took, and how many requests were answered."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace

from sim.experiment import Results
from sim.experiment.estimates import Estimates
from sim.numbers import declared_time, measured
from sim.statistics import Estimate
from sim.words import listed

ALL = "all traffic"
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
        if self._is_infinite:
            if math.isnan(self.estimates["latency_p50_ok_s"].value):
                return "no request was answered"
            return f"{self._quantiles('ok_s')} of what was answered"
        return self._quantiles("s")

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
        return any(math.isinf(self.estimates[f"latency_{q}_s"].value) for q in ("p50", "p99"))

    def _quantiles(self, of: str) -> str:
        found = {q: self.estimates[f"latency_{q}_{of}"] for q in ("p50", "p99")}
        return ", ".join(f"{q} {measured(estimate, 'time')}" for q, estimate in found.items())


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
