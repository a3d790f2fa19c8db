"""The demand for each station as `dsim explain` calculates it, in the form that results keep for their tables."""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from sim.scenario.analysis.operational import OperationalAnalysis


class Demand(NamedTuple):
    """The work that is offered to a station without faults, as a share of its capacity."""

    kind: str
    name: str
    mean: float
    peak: float
    """The demand with every traffic class at its peak; `mean` if the peak is unbounded."""
    main_source: str
    """The traffic class that causes most of `mean`."""
    main_share: float
    traffic_share: float
    """The share of all user requests that belong to the classes that use it."""


def station_demands(analysis: OperationalAnalysis) -> Iterator[Demand]:
    """Yield the stations that have a finite demand."""
    rates = analysis.rates
    for load in analysis.station_loads():
        by_source = np.nan_to_num(np.array(list(load.demands_s.values())) * rates)
        if 0.0 < load.utilization < math.inf and by_source.any() and np.isfinite(rates).all():
            peak = load.peak_utilization if math.isfinite(load.peak_utilization) else load.utilization
            main = analysis.traffic.source_names[int(by_source.argmax())], float(by_source.max() / by_source.sum())
            traffic_share = float(rates[by_source > 0.0].sum() / rates.sum())
            yield Demand(load.kind, load.name, float(load.utilization), float(peak), *main, traffic_share)
