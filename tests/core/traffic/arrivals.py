"""Generate the arrival times of a process without running a simulation."""

import math
from pathlib import Path

import numpy as np

from sim.core.compiled.addresses import addresses_of, floats_at, make_record_accessor
from sim.core.compiled.jit import CompilationUnit, f8, i8, u8
from sim.core.distributions import Constant, DistributionTable
from sim.core.distributions.rows import DISTRIBUTION
from sim.core.traffic import ARRIVAL, Arrivals, lower_arrivals
from sim.core.traffic.kernel import next_arrival

UNIT = CompilationUnit("arrivals", Path(__file__).read_bytes())
arrival_at, distribution_at = make_record_accessor(ARRIVAL), make_record_accessor(DISTRIBUTION)


@UNIT.entry(i8, u8, u8, u8, i8, f8, u8, i8)
def fill_arrivals(arrival, gap, data, length, until_s, out, room):  # type: ignore[no-untyped-def]
    """Write arrival times up to until_s to the array at the address `out`; returns how many."""
    times, numbers = floats_at(out, room), floats_at(data, length)
    count = 0
    while count < room:
        time_s = next_arrival(arrival_at(arrival), distribution_at(gap), numbers)
        if not time_s <= until_s or time_s == math.inf:
            break
        times[count] = time_s
        count += 1
    return count


def arrival_times(arrivals: Arrivals, key: np.uint64, until_s: float = math.inf, count: int = 1_000_000) -> np.ndarray:
    """The first arrivals of an open process: those in [0, until_s], at most `count` of them. float64 seconds."""
    table = DistributionTable()
    table.add(Constant(0.0))
    rows = np.zeros(1, ARRIVAL)
    lower_arrivals(rows[0], arrivals, key, table)
    out = np.empty(count)
    gap, data = table.rows()[[rows[0].gap]][0], table.data()
    with np.errstate(over="ignore"), addresses_of(rows[0], gap, data, out) as (arrival, law, numbers, times):
        filled = UNIT.callable(fill_arrivals)(arrival, law, numbers, len(data), until_s, times, count)
    return out[:filled]
