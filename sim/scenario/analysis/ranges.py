"""The load at which a variant saturates, across the unknowns of its scenario. Nothing is simulated."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from sim.core.equality import equal_nan
from sim.core.names import NumberedName
from sim.core.traffic import Closed, Diurnal
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.core.words import listed
from sim.model import Model
from sim.scenario.analysis import words
from sim.scenario.analysis.contention import pool_limit
from sim.scenario.analysis.operational import OperationalAnalysis, analyse_model
from sim.scenario.analysis.python_work import describe_python_code
from sim.scenario.analysis.stations import NOWHERE
from sim.scenario.variants.unknowns import CORNERS, Corner, Unknown, key_path

if TYPE_CHECKING:
    from sim.scenario import Scenario

MAX_CANDIDATES = 8
MAX_PROBES = 16
PROBED_SERVICES = 120
"""Work limit for ranking the uncertain values by influence: the total number of services in all scenario variations
that are evaluated."""
MIN_INFLUENCE = 0.03
"""Minimum relative change of the saturation load that an uncertain value must cause to be named in the output."""
MAX_NAMED = 2


@dataclass(frozen=True, slots=True)
class SaturationPoint:
    """The saturation load of one model in user requests a second, all traffic together; inf if nothing limits it."""

    rate_per_s: float
    planned_peak_per_s: float
    """The declared load, with ramps, spikes and daily cycles at their highest rate."""
    services: tuple[str, ...] = ()
    """The services whose settings decide the saturation load."""
    is_contended: bool = False
    """Whether a worker pool saturates below the bound of the utilization law."""


@equal_nan
@dataclass(frozen=True, slots=True)
class SaturationRange:
    """The saturation load in user requests a second, all traffic together; inf where there is no bound.

    `value` belongs to the file's own values, and `low <= value <= high`. All are nan if requests never end.
    """

    value: float
    low: float
    high: float
    depends_on: tuple[Unknown, ...] = ()
    """The unknowns that the range depends on, the most influential first."""
    ignores: str = ""
    """A clause that describes an effect which this analytic range ignores."""

    @property
    def is_wide(self) -> bool:
        """Return whether the unknowns move the saturation load noticeably."""
        return self.high > self.low * (1.0 + MIN_INFLUENCE)

    @property
    def range_text(self) -> str:
        """Return the range in words: "saturates between 34 and 210 requests/s (most likely 36)"."""
        return f"{self._bounds_text}, but this ignores that {self.ignores}" if self.ignores else self._bounds_text

    @property
    def _bounds_text(self) -> str:
        value, low, high = (words.format_number(rate) for rate in (self.value, self.low, self.high))
        if math.isnan(self.value):
            return "has no saturation load, because requests call each other without end"
        if math.isinf(self.low):
            return "has no known saturation load: nothing in the scenario limits it"
        if not self.is_wide:
            return f"saturates at {value} requests/s"
        if math.isinf(self.high):
            likely = "" if math.isinf(self.value) else f" (most likely {value})"
            return f"saturates at {low} requests/s or more{likely}; the data shows no upper bound"
        return f"saturates between {low} and {high} requests/s (most likely {value})"

    @property
    def sentence(self) -> str:
        """Return the range, what it depends on and what would narrow it, without a capital or a full stop."""
        return "; ".join(filter(None, (self.range_text, describe_unknown_dependence(self.depends_on))))


def describe_unknown_dependence(unknowns: Sequence[Unknown]) -> str:
    """Return the phrase "depends on …; add … to narrow this" for the first few uncertain values, or "" if there are
    none."""
    if not unknowns:
        return ""
    subjects = list(dict.fromkeys(unknown.subject for unknown in unknowns))
    if len(subjects) > MAX_NAMED + 1:
        subjects[MAX_NAMED:] = [f"{len(subjects) - MAX_NAMED} more unknowns"]
    advice = next((f"; add {unknown.narrow} to narrow this" for unknown in unknowns if unknown.narrow), "")
    return f"depends on {listed(subjects)}{advice}"


def saturation_point(model: Model) -> SaturationPoint:
    """Return the load at which the first resource saturates, corrected for the CPU contention that keeps pooled workers
    busy longer."""
    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        return analysed_saturation_point(analyse_model(model))


def analysed_saturation_point(analysis: OperationalAnalysis) -> SaturationPoint:
    """Return the `saturation_point` of a model that has been analysed."""
    with np.errstate(invalid="ignore", over="ignore"):
        offered = float(analysis.wanted.sum())
        peak = _planned_peak(analysis)
        if analysis.traffic.endless:
            return SaturationPoint(math.nan, peak)
        if analysis.saturation.factor == math.inf:
            return SaturationPoint(math.inf, peak)
        if limit := pool_limit(analysis):
            return SaturationPoint(offered * limit.factor, peak, limit.services, is_contended=True)
        return SaturationPoint(offered * analysis.saturation.factor, peak, _limiting_services(analysis))


def saturation_range(scenario: Scenario, variant: str | None = None) -> SaturationRange:
    """Return the saturation load of a variant (by default the baseline) at the file's values, and with all uncertain
    values pessimistic or all optimistic.

    Raises: DsimError for an unknown variant, or for an invalid value under `unknowns:`.
    """
    variant = variant or scenario.baseline
    return saturation_range_from_point(scenario, variant, saturation_point(scenario.resolve(variant)))


def saturation_range_from_point(scenario: Scenario, variant: str, point: SaturationPoint) -> SaturationRange:
    """Return the saturation range of a variant whose saturation load at the file's own values is known."""
    code = describe_python_code(scenario.resolve(variant))
    ignores = code and f"{code} may lower the saturation load"
    if not scenario.unknowns_in(variant) or math.isnan(point.rate_per_s):
        return SaturationRange(point.rate_per_s, point.rate_per_s, point.rate_per_s, ignores=ignores)
    corners = {corner: saturation_point(scenario.at_corner(variant, corner).model) for corner in CORNERS}
    rates = [point.rate_per_s, *(end.rate_per_s for end in corners.values() if not math.isnan(end.rate_per_s))]
    found = SaturationRange(point.rate_per_s, min(rates), max(rates), ignores=ignores)
    if not found.is_wide:
        return found
    return replace(found, depends_on=_rank_unknowns(scenario, variant, point, corners))


def _planned_peak(analysis: OperationalAnalysis) -> float:
    """Return the total open load at its planned peak. The bursts of random or replayed arrivals do not count."""
    return sum(
        rate.peak_per_s if isinstance(source.arrivals, PiecewiseLinearRate | Diurnal) else rate.mean_per_s
        for source, rate in zip(analysis.model.sources, analysis.asked, strict=True)
        if not isinstance(source.arrivals, Closed)
    )


def _limiting_services(analysis: OperationalAnalysis) -> tuple[str, ...]:
    """Return the services whose resources saturate first, busiest first, followed by the services that they call."""
    full, stations = set(analysis.saturation.full) - {NOWHERE}, analysis.stations
    work = dict.fromkeys(stations.by_service, 0.0)
    for channel in stations.channels:
        work[channel.service] += float(channel.core_s @ analysis.wanted)
    names = [
        name
        for name, seating in stations.by_service.items()
        if any(full.intersection(rows.tolist()) for rows in (seating.node, seating.own, seating.workers, seating.rate))
    ]
    names.sort(key=lambda name: -work[name])
    places = {stations.places[row].name for row in full}
    for edge in analysis.traffic.edges:
        if any(f"{client} → {edge.service}" in places for client in (edge.client, edge.caller)):  # a caller's pool
            names += [edge.client, edge.service]
    if any(stations.places[row].kind in ("workers", "pool") for row in full):
        names += [edge.service for edge in analysis.traffic.edges if edge.client in names]
    return tuple(dict.fromkeys(names))


def _rank_unknowns(
    scenario: Scenario, variant: str, point: SaturationPoint, corners: Mapping[Corner, SaturationPoint]
) -> tuple[Unknown, ...]:
    """Rank the uncertain values by their influence on the saturation load. Starting from the all-pessimistic or
    all-optimistic scenario, each value in turn is switched to its opposite extreme."""
    unknowns, model = scenario.unknowns_in(variant), scenario.resolve(variant)
    limiting = [name for end in (corners["pessimistic"], point, corners["optimistic"]) for name in end.services]
    candidates = (_related_unknowns(unknowns, limiting, model) or list(unknowns))[:MAX_CANDIDATES]
    probed = candidates[: min(MAX_PROBES, PROBED_SERVICES // len(model.services)) // len(CORNERS)]
    if len(candidates) == 1:
        return tuple(candidates)
    influence = dict.fromkeys(probed, 0.0)
    for corner, opposite in (CORNERS, CORNERS[::-1]):
        for unknown in probed:
            values = {**dict.fromkeys(unknowns, corner), unknown: opposite}
            rate = saturation_point(scenario.assigned(variant, values).model).rate_per_s
            influence[unknown] += _relative_change(rate, corners[corner].rate_per_s)
    ranked = sorted((u for u in probed if influence[u] >= MIN_INFLUENCE), key=lambda u: -influence[u])
    return (*ranked, *candidates[len(probed) :]) or tuple(candidates)


def _related_unknowns(unknowns: Iterable[Unknown], services: Sequence[str], model: Model) -> list[Unknown]:
    """Return the uncertain values that concern the given services or their nodes, in the order of the services,
    followed by the global ones."""
    nodes = {service.name: {NumberedName.parse(i.node).group for i in service.instances} for service in model.services}
    order: dict[tuple[str, ...], int] = {}
    for name in services:
        for subject in (("services", name), ("stores", name), *(("nodes", n) for n in sorted(nodes.get(name, ())))):
            order.setdefault(subject, len(order))
    paths = {unknown: key_path(unknown.key)[:2] for unknown in unknowns}
    related = [u for u, path in paths.items() if path in order or path[0] not in ("services", "stores", "nodes")]
    return sorted(related, key=lambda unknown: order.get(paths[unknown], len(order)))


def _relative_change(first: float, second: float) -> float:
    """Return the relative difference of two loads, from 0 (equal) to 1 (only one of them is infinite)."""
    low, high = sorted((first, second))
    return 1.0 - low / high if low < high else 0.0
