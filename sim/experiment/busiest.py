"""What is closest to full, as it was measured: cores, workers, event loops, disks, links and limits."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from sim.analysis.explanation import StationLoad
from sim.observed.pools import Pool
from sim.observed.run import Run

ALIKE = 0.95
"""Stations that are at least this share as busy as the busiest are full together with it."""


@dataclass(frozen=True, slots=True)
class Busiest:
    """Stations that are full first, and the share of them that was busy on average."""

    stations: tuple[StationLoad, ...]
    share: float


def busiest(runs: Sequence[Run], stations: Sequence[StationLoad], pools: Sequence[Pool] = ()) -> Busiest | None:
    """None where nothing has a capacity, or all runs stopped at a limit before the end of their warm-up. `stations` are
    those of the model's explanation, `pools` those of its outline."""
    found: list[tuple[float, StationLoad]] = []
    for station in stations:
        seen = [busy for run in runs if not math.isnan(busy := _busy(run, station, pools))]
        if seen:
            found.append((sum(seen) / len(seen), station))
    if not found:
        return None
    most = max(share for share, _ in found)
    return Busiest(tuple(station for share, station in found if share >= ALIKE * most), most)


def _busy(run: Run, station: StationLoad, pools: Sequence[Pool]) -> float:
    """nan: not measured. Workers are busy while they hold a request, whether it computes or waits."""
    if used := [pool for pool in pools if (pool.kind, pool.name) == _place(station)]:
        return max(pool.used(run, station.capacity / pool.bound.most) for pool in used)
    gauge = run.gauge_of.get(_place(station)) or run.gauge_of.get(("instance", station.name))
    if gauge is None or math.isnan(gauge.utilization):
        return math.nan
    if station.kind == "rate limit":
        return run.scope("instance", station.name).throughput_per_s / station.capacity
    if station.kind == "workers" and gauge.kind == "instance":
        return (gauge.in_system_mean - gauge.queue_mean) / station.capacity
    return gauge.utilization


def _place(station: StationLoad) -> tuple[str, str]:
    return station.kind, station.name
