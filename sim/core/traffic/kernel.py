"""Compiled functions that compute the next arrival time of each kind of process.

The draw behind arrival i is word i of the source's key (a standard exponential), whatever the process: a source whose
rate alone is changed keeps its draws. Sojourns and gaps have keys of their own, derived from the source's.
"""

import math

import numpy as np

from sim.core.compiled.draws import derive, name_hash, uniform
from sim.core.compiled.jit import f8, f8s, kernel
from sim.core.distributions.rows import DISTRIBUTION
from sim.core.distributions.sampling import sample
from sim.core.traffic.base import ARRIVAL, CONSTANT, DIURNAL, EVERY, MMPP, POISSON, RENEWAL, SEGMENTS, TRACE

GAP_SALT, SOJOURN_SALT, STATE_SALT = (name_hash(name) for name in ("gap", "sojourn", "state"))
"""Salts that derive, from a traffic class's random key, the keys for inter-arrival gaps, for the time spent in each
state of a Markov-modulated process, and for its initial state. Requests are salted by their index."""
NEWTON_STEPS_MAX = 100
_TWO_PI = 2.0 * math.pi


@kernel(f8, ARRIVAL)
def _standard_exponential(arrival):
    """Return the standard exponential variate for the next arrival."""
    return -math.log(uniform(arrival.key, arrival.index))


@kernel(f8, ARRIVAL, DISTRIBUTION, f8s)
def _next_renewal(arrival, gap, data):
    key = derive(derive(arrival.key, GAP_SALT), np.uint64(arrival.index))
    return arrival.time_s + sample(gap, data, key, arrival.index)


@kernel(f8, ARRIVAL, f8s)
def _next_recorded(arrival, data):
    if arrival.a > 0.0:  # the period at which the trace repeats
        return arrival.a * (arrival.index // arrival.length) + data[arrival.start + arrival.index % arrival.length]
    return data[arrival.start + arrival.index] if arrival.index < arrival.length else math.inf


@kernel(f8, ARRIVAL, f8s)
def _next_piecewise(arrival, data):
    """Return the next arrival time for a piecewise linear rate.

    Data holds (start in s, rate per s, slope per s²) per segment. `position` is the segment of the last arrival.
    """
    need = _standard_exponential(arrival)
    time_s = arrival.time_s
    at = max(arrival.position, 0)
    while True:
        row = arrival.start + 3 * at
        slope = data[row + 2]
        rate = max(data[row + 1] + slope * (time_s - data[row]), 0.0)
        if at == arrival.length - 1:
            arrival.position = at
            return time_s + need / rate if rate > 0.0 else math.inf
        end_s = data[row + 3]
        rate_end = max(data[row + 1] + slope * (end_s - data[row]), 0.0)
        supply = 0.5 * (rate + rate_end) * (end_s - time_s)
        if need < supply:
            arrival.position = at
            root = math.sqrt(max(rate * rate + 2.0 * slope * need, 0.0))
            return min(time_s + 2.0 * need / (rate + root), end_s) if need > 0.0 else time_s
        need -= supply
        time_s = end_s
        at += 1


@kernel(f8, ARRIVAL, f8s)
def _sample_sojourn(arrival, data):
    """Return how many seconds a Markov-modulated Poisson process stays in state `position`, on its stay number
    `episode`."""
    key = derive(arrival.key, SOJOURN_SALT)
    return -data[arrival.start + 3 * arrival.position + 1] * math.log(uniform(key, arrival.episode))


@kernel(f8, ARRIVAL, f8s)
def _next_mmpp(arrival, data):
    """Return the next MMPP arrival time. Data holds (rate, mean sojourn, cumulative share of time) per state."""
    if arrival.position < 0:
        choice = uniform(derive(arrival.key, STATE_SALT), 0)
        arrival.position = 0
        while arrival.position < arrival.length - 1 and choice >= data[arrival.start + 3 * arrival.position + 2]:
            arrival.position += 1
        arrival.until_s = _sample_sojourn(arrival, data)
    need = _standard_exponential(arrival)
    time_s = arrival.time_s
    while True:
        rate = data[arrival.start + 3 * arrival.position]
        supply = rate * (arrival.until_s - time_s)
        if need < supply:
            return min(time_s + need / rate, arrival.until_s)
        need -= supply
        time_s = arrival.until_s
        arrival.episode += 1
        arrival.position = (arrival.position + 1) % arrival.length
        arrival.until_s = time_s + _sample_sojourn(arrival, data)


@kernel(f8, ARRIVAL)
def _next_diurnal(arrival):
    """Compute the next arrival of a diurnal (sinusoidal) arrival process.

    The gap x solves a·(x + b·c/2π·(cos θ - cos(θ + 2πx/c))) = need. It is found by Newton's method within a bracket.
    """
    mean, swing, period_s = arrival.a, arrival.b, arrival.c
    turns = arrival.time_s / period_s + arrival.d
    begin = _TWO_PI * (turns - math.floor(turns))
    pace = 1.0 + swing * math.sin(begin)
    need = _standard_exponential(arrival) / mean
    reach = swing * period_s / _TWO_PI
    low, high = max(need - 2.0 * reach, need / (1.0 + swing)), need + 2.0 * reach
    gap = min(max(need / max(pace, 0.1), low), high)
    for _ in range(NEWTON_STEPS_MAX):
        half = 0.5 * _TWO_PI * gap / period_s
        excess = gap + 2.0 * reach * math.sin(begin + half) * math.sin(half) - need
        slope = 1.0 + swing * math.sin(begin + 2.0 * half)
        if abs(excess) <= 1e-14 * gap * slope:
            break
        if excess > 0.0:
            high = gap
        else:
            low = gap
        refined = gap - excess / slope if slope > 0.0 else high
        gap = refined if low < refined < high else 0.5 * (low + high)
    return arrival.time_s + gap


@kernel(f8, ARRIVAL, f8s)
def _next_periodic(arrival, data):
    """Return the next arrival time of a periodic process, whose batches 0 to k have ⌊(k + 1)·a⌋ arrivals in total.

    It is the earliest of the round's remaining arrivals, which are uniform over the rest of the round. Data, if
    present, holds the round times of one period.
    """
    each, period_s, first_s, within_s = arrival.a, arrival.b, arrival.c, arrival.d
    turn = math.ceil((arrival.index + 1) / each - 1e-9) - 1
    left = max(math.floor((turn + 1) * each + 1e-9) - arrival.index, 1)
    begin_s = first_s + turn * period_s
    if arrival.length > 0:
        begin_s = turn // arrival.length * period_s + data[arrival.start + turn % arrival.length]
    from_s = max(begin_s, arrival.time_s)
    return from_s - max(begin_s + within_s - from_s, 0.0) * math.expm1(-_standard_exponential(arrival) / left)


@kernel(f8, ARRIVAL, DISTRIBUTION, f8s, inline=True)
def next_arrival(arrival, gap, data):
    """The absolute time in s of the next arrival, inf when there is none; advances the row in place.

    Args:
        arrival: a row of dtype ARRIVAL, modified in place (time_s, index and the state of its process).
        gap: the distribution row number `arrival.gap`; only read by a renewal process.
        data: the numbers that all processes and distributions share, float64.
    """
    if arrival.time_s == math.inf:
        return math.inf
    if arrival.code == POISSON:
        arrival.time_s += arrival.a * _standard_exponential(arrival)
    else:
        arrival.time_s = _next_unless_poisson(arrival, gap, data)
    arrival.index += 1
    return arrival.time_s


@kernel(f8, ARRIVAL, DISTRIBUTION, f8s)
def _next_unless_poisson(arrival, gap, data):
    code = arrival.code
    if code == CONSTANT:
        time_s = (arrival.index + 1) / arrival.a
    elif code == RENEWAL:
        time_s = _next_renewal(arrival, gap, data)
    elif code == SEGMENTS:
        time_s = _next_piecewise(arrival, data)
    elif code == MMPP:
        time_s = _next_mmpp(arrival, data)
    elif code == DIURNAL:
        time_s = _next_diurnal(arrival)
    elif code == EVERY:
        time_s = _next_periodic(arrival, data)
    elif code == TRACE:
        time_s = _next_recorded(arrival, data)
    else:
        time_s = math.inf  # CLOSED: the engine moves the users
    return time_s
