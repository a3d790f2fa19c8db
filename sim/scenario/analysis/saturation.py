"""Compute the saturation load with load-aware balancers, as a linear program over their distributions.

`y[c, j]` is the load that channel c sends to instance j, in units of the channel's declared load. The program maximizes
the factor f subject to: every station's use is within its capacity; each channel sends f in total; and any k instances
of a channel that compares d of n get at least C(k, d) / C(n, d) of it (`sim.scenario.analysis.spread`). The last is one
row for each k, as the sum of the k smallest is a concave function of y: k·t − Σ max(t − y_j, 0) at its best t. If a
channel can move load only within groups of instances (`steering`), these rows apply to each group.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from sim.scenario.analysis.stations import ROUNDING, BalancerFlow, Stations, are_all_equal, max_load_factor
from sim.scenario.analysis.steering import Steering

MAX_SUBSET_SIZES = 16
"""Maximum number of subset sizes k for which the linear program constrains the load of the k least loaded instances.
More constraints would hardly change the result."""
SATURATED_SLACK = 1e-6
"""A resource counts as a bottleneck when its unused fraction of capacity is below this value."""
UNEVENNESS_COST = 1e-4
"""The cost of a deviation from the split at low load. It only breaks ties."""


@dataclass(frozen=True, slots=True)
class Saturation:
    """The saturation point of a set of stations.

    `factor` is the multiple of the declared load at saturation, or infinity. `full` has the indices of the bottleneck
    stations. `spread` has the instances' shares at saturation for each load-aware channel, and `even_factor` is the
    factor without load-aware balancing.
    """

    factor: float
    even_factor: float
    full: tuple[int, ...]
    spread: dict[int, np.ndarray]


def solve_saturation(stations: Stations, rates: np.ndarray) -> Saturation:
    """Return the saturation point when the source `rates`, of shape (sources,), are scaled together."""
    use = _utilization_of(stations.demands(), rates)
    factor = max_load_factor(use, stations.capacity)
    steering = [
        number
        for number, channel in enumerate(stations.channels)
        if stations.compared_instance_count(channel) > 1
        and not are_all_equal(_instance_utilizations(stations, channel, use))
    ]
    full = () if factor == np.inf else _saturated_stations(use * factor, stations.capacity, ROUNDING)
    even = Saturation(factor, factor, full, {})
    if not steering or not np.isfinite(factor) or factor == 0.0:
        return even
    return _load_aware_saturation(stations, rates, steering, even)


def _utilization_of(demands: np.ndarray, rates: np.ndarray) -> np.ndarray:
    with np.errstate(invalid="ignore"):
        return np.asarray(np.where((demands == 0.0) | (rates == 0.0), 0.0, demands * rates).sum(axis=1))


def _saturated_stations(use: np.ndarray, capacity: np.ndarray, slack: float) -> tuple[int, ...]:
    with np.errstate(invalid="ignore"):
        return tuple(int(row) for row in np.flatnonzero((use >= capacity * (1.0 - slack)) | np.isnan(use)))


def _instance_utilizations(stations: Stations, channel: BalancerFlow, use: np.ndarray) -> np.ndarray:
    """Return, for each instance that a load balancer sends to, the utilization of the instance's busiest resource."""
    found = np.zeros(len(stations.by_service[channel.service].speed))
    for places, amount in stations.by_service[channel.service].station_demands(channel):
        found = np.maximum(found, np.where((amount > 0.0).any(axis=0), use[places] / stations.capacity[places], 0.0))
    return found


def _load_aware_saturation(stations: Stations, rates: np.ndarray, steering: list[int], even: Saturation) -> Saturation:
    program = _LinearProgram(stations, rates, steering)
    factor = program.max_load_factor()
    if factor <= even.factor * (1.0 + SATURATED_SLACK) and even.factor >= 1.0:
        return even  # in an overloaded system, the balancers may still protect other services than the bottleneck
    spread = program.most_even_distribution(factor)
    use = program.fixed * factor
    for number in steering:
        rows, demands = stations.used_stations(stations.channels[number], spread[number])
        use[rows] += _utilization_of(demands, rates) * factor
    return Saturation(factor, even.factor, _saturated_stations(use, stations.capacity, SATURATED_SLACK), spread)


def _mean_shares(stations: Stations, number: int, rates: np.ndarray) -> np.ndarray:
    """Return each instance's share of a channel's attempts at low load, for all sources together."""
    channel = stations.channels[number]
    shares, weights = stations.even_shares(channel), np.nan_to_num(channel.attempts * rates)
    return shares if shares.ndim == 1 else np.asarray(weights @ shares / max(weights.sum(), 1e-300))


Row = dict[int, float]
"""One sparse row of the linear program's constraint matrix: coefficients by column index."""


class _LinearProgram:
    """The linear program of the saturation load.

    Its columns are the factor, then for each load-aware channel its loads y, and t and s for each subset size.
    """

    def __init__(self, stations: Stations, rates: np.ndarray, steering: list[int]) -> None:
        self.stations = stations
        self.limits: list[tuple[float | None, float | None]] = [(0.0, None)]
        """The bounds of each column."""
        self.at_most: list[tuple[Row, float]] = [({}, float(capacity)) for capacity in stations.capacity]
        self.equal: list[tuple[Row, float]] = []
        self.loads: dict[int, range] = {}
        """For each load balancer, the columns of the linear program that hold the load that it sends to each
        instance."""
        self._low_load_shares = {number: _mean_shares(stations, number, rates) for number in steering}
        self.fixed = _utilization_of(stations.fixed, rates)
        load_aware = set(steering)
        for number, channel in enumerate(stations.channels):
            if number in load_aware:
                self._constrain_channel(number, channel, rates)
            else:
                rows, demands = stations.used_stations(channel, stations.even_shares(channel))
                self.fixed[rows] += _utilization_of(demands, rates)
        for station, use in enumerate(self.fixed):
            self.at_most[station][0][0] = float(use)

    def max_load_factor(self) -> float:
        return float(self._solve({0: -1.0})[0])

    def most_even_distribution(self, factor: float) -> dict[int, np.ndarray]:
        """Return each load balancer's distribution over its instances that sustains the load multiple `factor`, and
        gives its busiest station the lowest utilization."""
        self.limits[0] = (factor * (1.0 - ROUNDING), factor)
        costs: Row = {}
        for number, columns in self.loads.items():
            costs[self._highest_utilization(self.stations.channels[number])] = 1.0
            for column, share in zip(columns, self._low_load_shares[number].tolist(), strict=True):
                deviation = self._new_column()
                costs[deviation] = UNEVENNESS_COST / factor
                self.at_most.append(({column: 1.0, deviation: -1.0}, factor * share))
                self.at_most.append(({column: -1.0, deviation: -1.0}, -factor * share))
        best = self._solve(costs)
        return {number: best[columns.start : columns.stop] / best[0] for number, columns in self.loads.items()}

    def _highest_utilization(self, channel: BalancerFlow) -> int:
        """Return a new column that is at least the utilization of each station that a channel uses."""
        column, demands = self._new_column(), self.stations.by_service[channel.service].station_demands(channel)
        for station in sorted({row for places, amount in demands for row in places[amount.any(axis=0)].tolist()}):
            use, capacity = self.at_most[station]
            self.at_most.append(({**use, column: -capacity}, 0.0))
        return column

    def _solve(self, costs: Row) -> np.ndarray:
        from sim.core.scipy import HAS_SCIPY, solvers

        if not HAS_SCIPY:
            return solvers.minimize_linear(costs, self.at_most, self.equal, self.limits)
        from scipy.optimize import linprog

        best = linprog(
            [costs.get(column, 0.0) for column in range(len(self.limits))],
            A_ub=self._sparse_matrix(self.at_most),
            b_ub=[bound for _, bound in self.at_most],
            A_eq=self._sparse_matrix(self.equal),
            b_eq=[bound for _, bound in self.equal],
            bounds=self.limits,
            method="highs",
        )
        assert best.status == 0, best.message
        return np.asarray(best.x)

    def _sparse_matrix(self, rows: list[tuple[Row, float]]) -> Any:
        from scipy.sparse import coo_array

        entries = [(row, column, value) for row, (found, _) in enumerate(rows) for column, value in found.items()]
        at, columns, values = zip(*entries, strict=True)
        return coo_array((values, (at, columns)), shape=(len(rows), len(self.limits)))

    def _constrain_channel(self, number: int, channel: BalancerFlow, rates: np.ndarray) -> None:
        seating, steering = self.stations.by_service[channel.service], channel.steering
        loads = range(len(self.limits), len(self.limits) + len(seating.speed))
        self.loads[number] = loads
        self.limits += [(0.0, 0.0)] * len(loads)  # an instance outside all groups gets no calls
        for places, amount in seating.station_demands(channel):
            for column, place, seconds in zip(loads, places, rates @ amount, strict=True):
                if seconds > 0.0:
                    self.at_most[int(place)][0][column] = float(seconds)
        for group in steering.groups:
            share = float(self._low_load_shares[number][group].sum())
            self._constrain_group([loads[instance] for instance in group], share, steering)

    def _constrain_group(self, loads: Sequence[int], share: float, steering: Steering) -> None:
        """Add the constraints for some instances among which a balancer divides the fraction `share` of its load."""
        for column in loads:
            self.limits[column] = (0.0, None)
        # With bounded loads, no single split meets all minimum shares, so the columns are capacity that must be free.
        surplus = {self._new_column(): -1.0} if steering.load_bound else {}
        self.equal.append(({0: -share, **dict.fromkeys(loads, 1.0), **surplus}, 0.0))
        if least := steering.minimum_shares(len(loads)):
            for k in np.unique(np.linspace(min(least), max(least), min(MAX_SUBSET_SIZES, len(least))).astype(int)):
                self._constrain_smallest_loads(loads, int(k), share * least[k])

    def _constrain_smallest_loads(self, loads: Sequence[int], k: int, share: float) -> None:
        """Add the constraint that the k least loaded instances together get at least the fraction `share` of the
        load."""
        t = self._new_column(None)
        slack = {column: self._new_column() for column in loads}
        self.at_most.append(({0: share, t: -float(k), **dict.fromkeys(slack.values(), 1.0)}, 0.0))
        self.at_most += [({t: 1.0, s: -1.0, column: -1.0}, 0.0) for column, s in slack.items()]

    def _new_column(self, least: float | None = 0.0) -> int:
        self.limits.append((least, None))
        return len(self.limits) - 1
