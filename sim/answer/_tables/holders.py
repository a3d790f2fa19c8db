"""The flow that holds most of a resource, and the mean wait for it."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.answer._tables.demand import ROWS, analysed_names
from sim.answer._tables.members import calls_at
from sim.answer._tables.usage import Usage
from sim.core.names import Endpoint
from sim.engine.observed._link_usage import COMPONENT, LINK_USAGE
from sim.engine.observed._more_windows import recorded_total
from sim.engine.observed.peaks import arrivals_per_window
from sim.experiment.bottleneck._activity import activities
from sim.experiment.bottleneck._table import ResourceUse
from sim.experiment.bottleneck.locks import _analysed_names, exclusive_lock_stations
from sim.experiment.bottleneck.station import MeasuredStation

if TYPE_CHECKING:
    from sim.scenario.analysis._demands import Demand

MOST_RUNS = 3
"""The shares of the flows come from this many runs, since dividing a resource is slow and they vary little."""
WITHOUT_USERS = ("link", "disk", "lock")
"""The kinds whose series do not say which calls use them."""


class Holder(NamedTuple):
    flow: str
    share: float
    is_estimate: bool


def main_holder(
    usage: Usage, saturated: Sequence[np.ndarray], demand: Demand | None, names: Mapping[str, str]
) -> Holder | None:
    """Return the flow that held most of a resource while it was saturated, or else in the whole time.

    `names` has the short name of each flow.
    """
    if (station := _station(usage) or _station_of_copy(usage)) is None:
        return Holder(demand.main_source, demand.main_share, True) if demand else None
    is_saturated = any(mask.any() for mask in saturated)
    use = _use(usage, station, saturated if is_saturated else usage.windows.grid.masks(usage.windows.whole), MOST_RUNS)
    if not (total := sum(share.held for share in use.by_flow.values())) > 0.0:
        return None
    flow, share = next(iter(use.by_flow.items()))
    return Holder(names.get(flow, flow), share.held / total, use.basis_of(flow) == "apportioned")


def mean_wait_s(usage: Usage, demand: Demand | None) -> float:
    """Return the time spent waiting for a resource, per request that came to it; nan if either is not measured."""
    if usage.series("wait"):
        return usage.mean("wait")
    if (waiting := usage.series("waiting")) is None:
        return math.nan
    waited_s, measured_s = waiting.totals(usage.windows.whole)
    return waited_s / (_arrivals(usage, demand, measured_s) or math.nan) if waited_s else 0.0


def _arrivals(usage: Usage, demand: Demand | None, measured_s: float) -> float:
    family, windows = usage.family, usage.windows
    runs, masks = windows.grid.runs, windows.grid.masks(windows.whole)
    if counted := (_station(usage) if family.kind == "link" else _station_of_copy(usage)):  # per message or call
        shares = _use(usage, counted, masks, MOST_RUNS).by_flow.values()
        return measured_s * sum(share.arrivals_per_s for share in shares)
    if family.kind in WITHOUT_USERS:  # the wait is per user request of the traffic classes that need it
        sources = [source.name for source in windows.outline.sources]
        share = demand.traffic_share if demand else float(len(sources) == 1)
        return share and share * sum(map(np.dot, (arrivals_per_window(run, "source", sources) for run in runs), masks))
    if family.kind == "queue":
        return float(sum(map(np.dot, (recorded_total(run, "queue", family.members, "offered") for run in runs), masks)))
    if family.kind == "node":
        places = [place for name in family.services for place in windows.outline.service(name).all_placed_instances]
        return calls_at(windows, [[one.name for one in places if one.node in own] for own in map(set, usage.members)])
    if not family.channel_pool and (calls := calls_at(windows, usage.members)):
        return calls
    station = _station(usage)
    flows = _use(usage, station, masks, len(runs)).by_flow if station else {}
    jobs = sum(
        run.scope("flow", name).total.offered for run in runs for name in flows if ("flow", name) in run.scope_of
    )
    per_s = jobs / sum(run.end_s for run in runs) or sum(share.arrivals_per_s for share in flows.values())
    return per_s * measured_s * (1.0 if math.isnan(usage.call_share) else usage.call_share)


def _use(usage: Usage, station: MeasuredStation, masks: Sequence[np.ndarray], most_runs: int) -> ResourceUse:
    chosen = [(one, mask) for one, mask in zip(usage.windows.activities, masks, strict=True) if mask.any()][:most_runs]
    weights = [activity.lengths_s * mask for activity, mask in chosen]
    return ResourceUse(station, activities([activity.run for activity, _ in chosen], usage.windows.outline, weights))


def _station_of_copy(usage: Usage) -> MeasuredStation | None:
    """Return a lock or a disk of a store's copy. The calculated demand divides it as if all regions used it."""
    family, regions = usage.family, usage.windows.outline._regions
    if not regions:
        return None
    if family.kind == "disk" and family.services and regions.copies.issuperset(family.services):
        members = tuple(usage.members[0])
        return MeasuredStation(str(family.key), 1.0, math.nan, kind="disk", members=members, services=family.services)
    store, key = family.key.owner.rpartition(" at ")[2], family.lock_name.removeprefix(ROWS)
    if family.kind == "lock" and store in regions.copies and key and (handlers := regions.users_of(store, key)):
        services = tuple(dict.fromkeys([store, *(Endpoint.parse(name).service for name in handlers)]))
        return MeasuredStation(str(family.key), 1.0, math.nan, kind="lock", members=(key,), services=services)
    return None


def _station(usage: Usage) -> MeasuredStation | None:
    """Return a resource in the form that `Results.resources` divides among flows, or None if runs do not show that."""
    family, runs = usage.family, usage.windows.grid.runs
    if family.kind == "lock":
        locks = exclusive_lock_stations(runs, math.nan)
        logged = [one for one in locks if analysed_names(family)[0] in _analysed_names(runs, one)]
        return max(logged, key=lambda station: station.busy, default=None)
    if family.kind == "link":
        link = MeasuredStation(str(family.key), 1.0, math.nan, kind="link", members=tuple(usage.members[0]))
        return link if runs[0].logged(LINK_USAGE, COMPONENT) else None
    if family.kind in WITHOUT_USERS:
        return None
    members = tuple(f"{name} {family.channel_pool}".rstrip() for name in usage.members[0])
    services = tuple(name for name in family.services if ("service", name) in runs[0].scope_of)
    station = MeasuredStation(str(family.key), 1.0, math.nan, kind=family.kind, members=members, services=services)
    return station if services else None
