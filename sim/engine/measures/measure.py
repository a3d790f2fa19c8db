"""What a measure declares. Tables, claims, verdicts, sweeps, capacity, JSON and the page read these declarations."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal, TypeVar

import numpy as np

from sim.core.numbers import DisplayUnit, Kind, measured, unit_of
from sim.core.parameters import Parameter
from sim.core.statistics import Averages, Estimate, Samples, decide
from sim.core.statistics.means import CONFIDENCE
from sim.core.units import format_duration, format_rate, format_share
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run, Scope, ScopeKind, span_name, taken_together

MARGIN = 0.05
"""Differences up to this share of the baseline count as equal."""
WINDOW_TARGET = 0.999
"""Share of good answers from which on a window has met its objective, where no other is declared."""
LIMITS: dict[Kind, Parameter] = {
    "rate": Parameter("rate", at_least=0.0),
    "time": Parameter("duration", at_least=0.0),
    "share": Parameter("percentage", at_least=0.0, at_most=1.0),
    "count": Parameter("integer", at_least=0),
}
MOST_DIGITS = 9

Better = Literal["more", "less", "neither"]
Table = Literal["traffic", "windows", "done", "extra", "claims"]
"""Where a measure is told. `traffic`: of every class of traffic, and of all together. `windows`: of every class.
`done`: where a variant has queues. `extra`: as a line, a column and a verdict of its own, where it `matters`.
`claims`: nowhere else."""


@dataclass(frozen=True)
class Seen:
    """What a measure looks at: the replications of one variant, and in them some classes of traffic taken together."""

    runs: Sequence[Run]
    names: Sequence[str]
    kind: ScopeKind = "source"
    """What the names are; the measures of traffic also describe services."""
    services: Sequence[ServiceOutline] = ()
    span: tuple[float, float] | None = None
    """The part of the run that a claim is about, [from, to) in seconds."""
    window_target: float = WINDOW_TARGET

    def scope(self, run: Run) -> Scope:
        """What one of the runs measured of these classes."""
        if self.span is not None:
            return taken_together([run.scope("span", span_name(name, self.span)) for name in self.names])
        return taken_together([run.scope(self.kind, name) for name in self.names])

    @cached_property
    def scopes(self) -> list[Scope]:
        return [self.scope(run) for run in self.runs]

    @cached_property
    def histograms(self) -> list[np.ndarray]:
        return [scope.latency.histogram for scope in self.scopes]

    @cached_property
    def all_work(self) -> Seen:
        """The same requests until all that they caused is done, messages in queues too."""
        return Seen(self.runs, self.names, self.runs[0].all_work)


class Measure:
    """One number that runs are judged by. A new one needs `name`, `label`, `unit`, `better` and `of_run`."""

    name: str
    """Of its column in tables, and its key in JSON; it ends in its unit."""
    label: str
    """As people read it."""
    heading: str = ""
    """Of its line in the answer, where the label does not suit; 13 characters fit."""
    unit: Kind
    better: Better
    claim: str = ""
    """Its name in claims; empty where none can be about it."""
    table: Table = "extra"
    place: int = 100
    """Tables have the measures in this order."""
    primary: bool = False
    """Do the verdicts on traffic rest on it? Those hold their 95 % all together."""
    phrase: str = ""
    """How the page tells a value, where it judges changes by this measure: `p99 {}`."""
    shared: str = ""
    """Why it is not known of one class of traffic, or nothing: `all traffic shares the instances`."""
    of_all_work: bool = False
    """Is it about requests with all that they caused, rather than about answers?"""
    whole_run_only: bool = False
    """Can it not be told of a part of a run, `seen.span`? Then claims about it have no `after` and `before`."""
    is_cost: bool = False
    """Tables tell costs last, after the bottleneck."""
    is_rest: bool = False
    """Is it what the share of `samples` leaves to 100 %?"""
    limits_load: bool = False
    """Does it get worse with the load, so that `dsim capacity` can look for the highest one?"""
    infinite: str = "infinite"
    """What an infinite value means."""

    # How runs give it ----------------------------------------------------------------------------------------------

    def looks_at(self, seen: Seen) -> Seen:
        """What the functions below are given."""
        return seen.all_work if self.of_all_work else seen

    def of_run(self, run: Run, seen: Seen) -> float:
        """Its value in one replication; nan where there is nothing to measure."""
        raise NotImplementedError

    def samples(self, seen: Seen) -> Samples:
        """What all replications say. Quantiles and shares of requests are no means of `of_run`."""
        return Averages([self.of_run(run, seen) for run in seen.runs])

    def excess(self, run: Run, seen: Seen, limit: float) -> tuple[float, float]:
        """(amount, of): it keeps to a limit where their quotient, over all replications, is below 1."""
        value = self.of_run(run, seen)
        return (value / limit, 1.0) if self.better == "less" else (limit, value)

    # How it is judged ----------------------------------------------------------------------------------------------

    @property
    def limit(self) -> Parameter:
        """What a claim may write as its limit."""
        return LIMITS[self.unit]

    def margin(self, base: float, share: float = MARGIN) -> float:
        """Which difference from the baseline's value counts as equal, in its own unit."""
        return share * abs(base)

    def meaning(self, change: float) -> Literal["better", "worse", "differs"]:
        if self.better == "neither":
            return "differs"
        return "better" if (change > 0.0) == (self.better == "more") else "worse"

    # How it is told ------------------------------------------------------------------------------------------------

    def text(self, of: Estimate, *, spread: bool = True) -> str:
        return measured(of, self.unit, spread=spread)

    def exact(self, value: float, digits: int | None) -> str:
        """As a claim has it, with so many digits, or all."""
        if self.unit == "count":
            return f"{value:,.{digits or MOST_DIGITS}g}"
        if self.unit == "share" and digits and value > 0.9:  # the distance from 100 % is what tells
            value, digits = round(1.0 - float(f"{1.0 - value:.{digits - 1}g}"), 15), None
        return {"share": format_share, "rate": format_rate, "time": format_duration}[self.unit](value, digits)

    def unit_of(self, values: Iterable[float]) -> DisplayUnit:
        """The unit in which to write all these values."""
        return unit_of(self.unit, min((abs(value) for value in values if 0.0 < abs(value) < np.inf), default=0.0))

    # Of an extra measure -------------------------------------------------------------------------------------------

    def matters(self, seen: Seen, *, claimed: bool) -> bool:
        """Is it worth a word in this variant? Then it is told of all. `claimed`: a claim of `expect:` is about it."""
        return claimed

    def sentence(self, of: Estimate, seen: Seen) -> str:
        """Its line in the answer."""
        return self.text(of)

    def alert(self, of: Estimate) -> str:
        """What the page has to say of it beside the headline, or nothing."""
        return ""

    def verdict(self, base: Samples, own: Samples) -> str:
        """How a variant differs from the baseline; nothing where that is not sure, or within the margin."""
        contrast, before, now = own.minus(base), base.estimate(), own.estimate()
        if decide(contrast.interval(), self.margin(before.value), contrast.p_value() <= 1.0 - CONFIDENCE) != "differs":
            return ""
        return f"{self.label} {self.text(now, spread=False)} instead of {self.text(before, spread=False)}"

    def aside(self, base: Samples, own: Samples) -> str:
        """The same for the page, which has little room and begins with one run."""
        return self.verdict(base, own)


MEASURES: dict[str, Measure] = {}
"""By name."""
CLAIMED: dict[str, Measure] = {}
"""By their names in claims."""

_Kind = TypeVar("_Kind", bound=type[Measure])


def register(kind: _Kind, *arguments: Any) -> _Kind:
    """Enter a measure: as a decorator of its class, or with the arguments of one member of a family."""
    measure = kind(*arguments)
    if measure.name in MEASURES or measure.claim in CLAIMED:
        raise ValueError(f"there is already a measure called {measure.name} or {measure.claim}")
    MEASURES[measure.name] = measure
    if measure.claim:
        CLAIMED[measure.claim] = measure
    return kind


def measures_of(*tables: Table) -> list[Measure]:
    """Those of these tables, in their order."""
    return sorted((of for of in MEASURES.values() if of.table in tables), key=lambda of: of.place)
