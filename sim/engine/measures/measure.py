"""The base class of measures: the metrics, such as p99 latency or availability, by which runs are judged. Tables,
claims, verdicts, sweeps, capacity searches, JSON and the web page read its fields."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Literal, get_args

import numpy as np

from sim.core.names import FlowName
from sim.core.numbers import INFINITE, DisplayUnit, Kind, choose_display_unit, format_estimate
from sim.core.parameters import Parameter
from sim.core.statistics import Averages, Estimate, Samples
from sim.core.units import format_duration, format_rate, format_share
from sim.engine.measures.wording import change_clause, subject
from sim.engine.observed.clients import ClientTime, client_time
from sim.engine.observed.flow_periods import RESOLUTION
from sim.engine.observed.flow_scopes import scope_of_flow
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.random_outages import RandomOutages, unseen_share
from sim.engine.observed.run import Run, Scope, ScopeKind, combine_scopes, span_name
from sim.model.reporting.billing import Billing

MARGIN = 0.05
"""Equivalence margin: a difference of up to this fraction of the baseline value counts as no difference."""
WINDOW_TARGET = 0.999
"""The share of good requests that a window needs to meet its objective, unless another is declared."""
LIMITS: dict[Kind, Parameter] = {
    "rate": Parameter("rate", at_least=0.0),
    "time": Parameter("duration", at_least=0.0),
    "share": Parameter("percentage", at_least=0.0, at_most=1.0),
    "count": Parameter("integer", at_least=0),
}
MEAN_COUNT = Parameter("number", at_least=0.0)
"""The limit of a count whose mean may be a fraction, such as the length of a queue."""
MOST_DIGITS = 9

Better = Literal["more", "less", "neither"]
Table = Literal["traffic", "windows", "done", "extra", "claims", "selections"]
"""Where a measure is reported. `traffic`: for each traffic class and the total. `windows`: for each traffic class.
`done`: if a variant has message queues. `extra`: as its own line, column and verdict, if `Measure.matters` is true.
`claims`: only in assertions such as those of `expect:`. `selections`: only in `Results.select`."""
FlowKind = Literal["class", "class in a region", "endpoint", "job", "some users' jobs"]
"""The requests or jobs that a selection can read."""
ALL_FLOWS: tuple[FlowKind, ...] = get_args(FlowKind)


@dataclass(frozen=True)
class MeasureInput:
    """The input of a measure: the replications of one variant, and the traffic classes to combine."""

    runs: Sequence[Run]
    names: Sequence[str]
    kind: ScopeKind = "source"
    """The kind of object that `names` refers to: traffic classes by default, but measures of traffic also apply to
    services."""
    services: Sequence[ServiceOutline] = ()
    span: tuple[float, float] | None = None
    """The part of the run that a claim is about, [from, to) in seconds."""
    window_target: float = WINDOW_TARGET
    billing: Billing = field(default_factory=Billing, hash=False)
    outline: Outline | None = field(default=None, compare=False)
    """The outline of the variant's model; None for the measures of a single service or endpoint."""
    outages: Sequence[RandomOutages] = field(default=(), compare=False, kw_only=True)
    """The variant's random faults."""

    @property
    def share_unseen(self) -> float:
        """The share of the items that random faults may fail, beyond those that these runs have seen."""
        return unseen_share(self.outages, sum(map(self.length_s, self.runs))) if self.outages else 0.0

    @property
    def flow(self) -> str:
        """The flow or the regional users that a claim names in place of a traffic class, or an empty string."""
        is_flow = self.kind == "source" and len(self.names) == 1 and FlowName.is_reference(self.names[0])
        return self.names[0] if is_flow else ""

    @property
    def resolution(self) -> float:
        """The relative error of the histograms, if they were merged from periods; otherwise 0."""
        return RESOLUTION if any(scope.latency._is_from_periods for scope in self.scopes) else 0.0

    @property
    def highest_weight(self) -> int:
        return max((run.highest_weight for run in self.runs), default=1)

    def length_s(self, run: Run) -> float:
        """Return the time that was measured in one run."""
        if self.span is None:
            return max(run.measured_s, 0.0)
        return max(min(self.span[1], run.end_s) - max(self.span[0], run.warmup_s), 0.0)

    def _spans(self, run: Run) -> Sequence[tuple[float, float]]:
        """Return the selected times of one run, or nothing if the whole run is meant."""
        return [self.span] if self.span else []

    def scope(self, run: Run) -> Scope:
        """Return the combined measurements of these classes in one run."""
        if self.flow:
            return scope_of_flow(run, self.flow, self.span)
        if self.span is not None:
            return combine_scopes([run.scope("span", span_name(name, self.span)) for name in self.names])
        return combine_scopes([run.scope(self.kind, name) for name in self.names])

    @cached_property
    def scopes(self) -> list[Scope]:
        return [self.scope(run) for run in self.runs]

    @cached_property
    def histograms(self) -> list[np.ndarray]:
        return [scope.latency.histogram for scope in self.scopes]

    @cached_property
    def all_work(self) -> MeasureInput:
        """The same requests, measured until all their work is done, including queued messages."""
        return MeasureInput(self.runs, self.names, self.runs[0].all_work, outages=self.outages)

    @cached_property
    def without_jobs(self) -> MeasureInput:
        """These traffic classes without the scheduled jobs, unless there are no others."""
        scheduled = self.outline.scheduled if self.outline and self.kind == "source" else ()
        others = [name for name in self.names if name not in scheduled]
        return replace(self, names=others) if 0 < len(others) < len(self.names) else self

    @cached_property
    def long_lived(self) -> Sequence[str]:
        """The traffic classes among these whose clients hold long-lived connections."""
        names = self.names if self.kind in ("source", "done") and not self.flow else ()
        return [name for name in names if any(client_time(run, name, self.span).total_s for run in self.runs)]

    def client_seconds(self, run: Run) -> ClientTime:
        times = [client_time(run, name, self.span) for name in self.long_lived]
        return ClientTime(sum(one.disconnected_s for one in times), sum(one.total_s for one in times))

    @cached_property
    def without_reconnects(self) -> MeasureInput:
        """These traffic classes without the long-lived ones, unless there are no others. Their requests only open
        connections, and more of those fail if clients notice a dead server sooner."""
        others = [name for name in self.names if name not in self.long_lived] if len(self.names) > 1 else []
        return replace(self, names=others) if 0 < len(others) < len(self.names) else self


class Measure:
    """One number that runs are judged by. A new one needs `name`, `label`, `unit`, `better` and `of_run`.

    `Results.select` has it for every flow and period, unless it is `shared` or `whole_run_only`. For those, `of_run`
    may read only `seen.scope(run)` and `run.measured_s`.
    """

    name: str
    """The column name and JSON key; it ends in the unit."""
    label: str
    """The name shown to users."""
    heading: str = ""
    """The heading of this measure's line in the summary, if the label does not suit; at most 13 characters."""
    unit: Kind
    better: Better
    claim: str = ""
    """The name of this measure in claims such as `p99 < 300ms`, or empty if claims cannot use it."""
    table: Table = "extra"
    place: int = 100
    """The sort order in tables."""
    primary: bool = False
    """Whether this is one of the main measures of a comparison, which the forest plot always shows."""
    phrase: str = ""
    """The format string with which the web page shows a value of this measure when it judges a change: `p99 {}`."""
    shared: str = ""
    """The reason why this measure cannot be given per traffic class, if any: `all traffic shares the instances`."""
    of_all_work: bool = False
    """Whether this measure covers all the work that a request causes, not only its response."""
    _of_consumers: bool = False
    """Whether a claim about this measure names a service that consumes a queue, instead of a traffic class."""
    whole_run_only: bool = False
    """Whether this measure exists only for a whole run. Claims about it then cannot use `after` or `before`."""
    _advice = ""
    """A clause of `sentence` that casts doubt on the figure. The default output has the sentence if it occurs."""
    _flow_kinds: Collection[FlowKind] | None = None
    """The flows for whose periods a selection has this measure, if that does not follow from the other fields."""
    _yields_claim: bool = False
    """Whether a plugin's measure may take this one's `claim`, which is a common word."""
    _reads_spans: bool = False
    """Whether it reads the selected time from the whole run, through `MeasureInput._spans`."""
    is_cost: bool = False
    """Whether this measure is a cost. Tables show costs last, after the bottleneck."""
    shown_if_variants_differ: bool = False
    """Whether this measure is reported whenever its value differs between variants, even if `matters` is false for all
    of them."""
    only_if_claimed: bool = False
    """Whether this measure is so costly that sweeps compute it only if a claim or `judge_by` names it."""
    is_rest: bool = False
    """Whether this measure is the complement of the fraction that `samples` returns, as the error rate is of the
    success rate."""
    limits_load: bool = False
    """Whether this measure worsens with load, so that `dsim capacity` can search by it."""
    infinite: str = "infinite"
    """Text that tells the user what an infinite value of this measure means."""
    infinite_word: str = INFINITE
    """What tables and plots show in place of an infinite value."""
    _leaves_out_failures: bool = False
    """Whether this is a latency of only the items that succeed."""

    @property
    def select_name(self) -> str:
        """Return the name under which selections, sweeps and claims accept this measure."""
        return self.claim or self.name

    @property
    def title(self) -> str:
        """Return the label for a plot. It has `select_name`, and says if failures are left out."""
        name, label = self.select_name, self.label + (" of successes" if self._leaves_out_failures else "")
        return label if f" {name} " in f" {label} " or label == name.replace("_", " ") else f"{name}: {label}"

    # Computation -------------------------------------------------------------------------------------------------

    def looks_at(self, seen: MeasureInput) -> MeasureInput:
        """Return the measurements from which this measure is computed: the given ones, or those that include
        asynchronous work."""
        return seen.all_work if self.of_all_work else seen

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        """Return the value in one replication, or nan if there is nothing to measure."""
        raise NotImplementedError

    def samples(self, seen: MeasureInput) -> Samples:
        """Return the samples of all replications. Override this for quantiles and shares, which are not means of
        `of_run`."""
        weights = [weight for run in seen.runs if (weight := self._weight(run, seen)) is not None]
        return Averages([self.of_run(run, seen) for run in seen.runs], weights)

    def _weight(self, run: Run, seen: MeasureInput) -> float | None:
        """Return the number of items or seconds over which `of_run` is an average, or None if it is a total."""
        return None

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        """Return the observed amount and the amount that `limit` allows in one run, such as slow requests and their
        error budget. The limit is met if the ratio of their sums over all runs is below 1."""
        value = self.of_run(run, seen)
        return (value / limit, 1.0) if self.better == "less" else (limit, value)

    # Comparison --------------------------------------------------------------------------------------------------

    @property
    def limit(self) -> Parameter:
        """The declaration of the values that a claim may use as a threshold for this measure, such as `300ms` in `p99 <
        300ms`."""
        return LIMITS[self.unit]

    def margin(self, base: float, share: float = MARGIN) -> float:
        """Return the largest difference from the baseline's value that counts as equal, in the measure's unit."""
        return share * abs(base)

    def meaning(self, change: float) -> Literal["better", "worse", "differs"]:
        if self.better == "neither":
            return "differs"
        return "better" if (change > 0.0) == (self.better == "more") else "worse"

    # Formatting --------------------------------------------------------------------------------------------------

    def text(self, of: Estimate, *, spread: bool = True) -> str:
        """Format the estimate `of`, with its confidence interval if `spread` is true."""
        return self.infinite_word if of.value == np.inf else format_estimate(of, self.unit, spread=spread)

    def exact(self, value: float, digits: int | None) -> str:
        """Format a value for a claim, with `digits` significant digits, or all if None."""
        if self.unit == "count":
            digits = digits or MOST_DIGITS
            return f"{value:,.0f}" if 10**digits - 0.5 <= abs(value) < np.inf else f"{value:,.{digits}g}"
        if self.unit == "share" and digits and value > 0.9:  # the distance from 100 % carries the information
            value, digits = round(1.0 - float(f"{1.0 - value:.{digits - 1}g}"), 15), None
        return {"share": format_share, "rate": format_rate, "time": format_duration}[self.unit](value, digits)

    def unit_of(self, values: Iterable[float]) -> DisplayUnit:
        """Return one display unit that suits all the given values."""
        return choose_display_unit(
            self.unit, min((abs(value) for value in values if 0.0 < abs(value) < np.inf), default=0.0)
        )

    # For extra measures ------------------------------------------------------------------------------------------

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        """Return whether this measure is worth reporting for this variant; it is then reported for all. `claimed` is
        true if a claim of `expect:` uses it."""
        return claimed

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        """Return the measure's line in the answer, for the estimate `of`."""
        return self.text(of)

    def missing_value_sentence(self, of: Estimate) -> str:
        """Return the measure's line in the answer if the estimate `of` has no value; by default there is no line."""
        return ""

    def change_text(self, before: Estimate, now: Estimate) -> str:
        """Return a clause such as `restarts fall from 24 to 0`."""
        old, new = (self.text(estimate, spread=False) for estimate in (before, now))
        if old == new:  # the paired difference is more precise than either value
            old, new = (self.text(Estimate(estimate.value)) for estimate in (before, now))
        return change_clause(subject(self.label), old, new, rises=now.value > before.value)


YIELDING: dict[str, Measure] = {}
"""The measures that have their name in claims only if no other measure has it."""
FAMILIES: list[Callable[[str], Measure | None]] = [YIELDING.get]
"""Each function returns the measure for a name that is not registered, such as `p99.99`, or None."""


class _Registry(dict[str, Measure]):
    """Lists the registered measures. Indexing it also finds the members of `FAMILIES`."""

    def __missing__(self, name: str) -> Measure:
        for measure in filter(None, (MEASURES.get(name), *(family(name) for family in FAMILIES))):
            return measure
        raise KeyError(name)


MEASURES: dict[str, Measure] = _Registry()
"""All measures, by name."""
CLAIMED: dict[str, Measure] = _Registry()
"""The measures that claims can use, by their names in claims."""


def register[MeasureType: type[Measure]](kind: MeasureType, *arguments: Any) -> MeasureType:
    """Register a measure: as a class decorator, or with the arguments of one member of a family."""
    measure = kind(*arguments)
    claimed = YIELDING if measure._yields_claim else CLAIMED
    for attribute, value, registry in (("name", measure.name, MEASURES), ("claim", measure.claim, claimed)):
        known = registry.get(value)
        is_redefined = type(known) is not kind and repr(type(known)) == repr(kind)  # it replaces the old definition
        if known is not None and not is_redefined:
            raise ValueError(
                f"{kind.__name__}.{attribute}: got {value}, which is already the {attribute} of the measure "
                f"{known.name} ({known.label}); must be unique; choose another {attribute}"
            )
    MEASURES[measure.name] = measure
    if measure.claim:
        claimed[measure.claim] = measure
    return kind


def measures_of(*tables: Table) -> list[Measure]:
    """Return the measures that are reported in the given result tables, in display order."""
    return sorted(
        (measure for measure in MEASURES.values() if measure.table in tables), key=lambda measure: measure.place
    )
