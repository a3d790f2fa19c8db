"""Integrate the use of the resources and waits of processes over time, as the kernel does for its own."""

from typing import NamedTuple

import numpy as np

from sim.engine.cluster import Cluster
from sim.engine.observed.processes import COMPONENT
from sim.engine.observed.resources import NAMED, NamedResource
from sim.engine.observed.run import Gauge, Run
from sim.engine.observed.series import Series, SeriesBlock
from sim.model import RunPlan


class Levels(NamedTuple):
    """The state of a resource at one time, in the order of the fields of `Gauge`."""

    in_system: float = 0.0
    queue: float = 0.0
    used: float = 0.0
    utilization: float = 0.0


class UsageMeter:
    """The time integrals of one resource of one instance, over all its lives."""

    def __init__(self, resource: NamedResource, plan: RunPlan) -> None:
        self.resource, self._plan = resource, plan
        self._levels, self._since_s = Levels(), 0.0
        self._totals = [0.0] * len(Levels._fields)
        self._at_warmup: list[float] | None = None
        self._at_window_starts: list[list[float]] = []
        self.capacities: set[float] = set()
        """The capacity in each life of the process."""

    def set_levels(self, now_s: float, levels: Levels) -> None:
        now_s = min(now_s, self._plan.duration_s)
        while (start_s := len(self._at_window_starts) * self._plan.window_s) <= now_s:
            self._at_window_starts.append(self._totals_at(start_s))
        if self._at_warmup is None and now_s >= self._plan.warmup_s:
            self._at_warmup = self._totals_at(self._plan.warmup_s)
        self._totals, self._levels, self._since_s = self._totals_at(now_s), levels, now_s

    def _totals_at(self, time_s: float) -> list[float]:
        elapsed_s = time_s - self._since_s
        return [total + level * elapsed_s for total, level in zip(self._totals, self._levels, strict=True)]

    def finish(self, run: Run) -> tuple[list[float], np.ndarray]:
        """Return the mean levels in the measured interval, and in each window with the shape (windows, levels)."""
        self.set_levels(run.end_s, Levels())
        grown = np.subtract(self._totals, self._at_warmup or self._totals)
        means = grown / run.measured_s if run.measured_s > 0.0 else grown * np.nan
        totals = [*self._at_window_starts[: len(run.windows)], self._totals]
        lengths_s = np.diff(run.windows.start_s, append=run.end_s)[:, None]
        by_window = np.diff(totals, axis=0)
        return means.tolist(), np.divide(by_window, lengths_s, out=np.zeros_like(by_window), where=lengths_s > 0.0)


class ResourceUsage:
    """The meters of a run."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.meters: dict[str, dict[tuple[str, str], UsageMeter]] = {}
        """By instance, and then by kind and name."""
        cluster.on_run_end.append(self._log)

    def _log(self) -> None:
        for instance, meters in self.meters.items():
            for meter in meters.values():
                self._cluster.record(COMPONENT, NAMED, instance, meter.resource.to_json())

    def add_to(self, run: Run) -> None:
        """Add a gauge and a time series for each meter to a run that has ended."""
        by_kind: dict[str, dict[str, np.ndarray]] = {}
        for instance in self._cluster.env.tables.instance_row:
            for meter in self.meters.get(instance, {}).values():
                kind, name = meter.resource.kind, meter.resource.gauge_name(instance)
                means, by_kind.setdefault(kind, {})[name] = meter.finish(run)
                run.gauges.append(Gauge(kind, name, *means))
                if len(meter.capacities) == 1:
                    run._capacities.setdefault(kind, {})[name] = float(*meter.capacities)
        blocks = [_series_block(kind, by_name) for kind, by_name in by_kind.items() if len(run.windows)]
        if blocks:
            run.windows = Series(run.windows.start_s, [*run.windows.blocks, *blocks])


def _series_block(kind: str, by_name: dict[str, np.ndarray]) -> SeriesBlock:
    levels = np.stack(list(by_name.values()), axis=1)
    columns = {name: levels[..., Levels._fields.index(name)] for name in ("in_system", "queue", "utilization")}
    return SeriesBlock(kind, list(by_name), columns)
