"""The demand of connection churn on cores and local ports. It grows with the load, unlike other demands."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from sim.model import Service, Tcp, Threads
from sim.model.policies.clients import LOCAL_PORTS
from sim.model.steps.parallel import Parallel
from sim.model.steps.step import EndpointName, calls_in
from sim.scenario.analysis.demand import ModelFlows, StationDemand
from sim.scenario.analysis.saturation import Saturation, solve_saturation
from sim.scenario.analysis.stations import NOWHERE, QueueingStation, Stations, max_load_factor

MAX_CONCURRENCY = 2000
"""The number of concurrent calls per pool at which their distribution is truncated."""
MAX_LOAD_FACTOR, BISECTIONS, ITERATIONS, TOLERANCE = 1e6, 18, 30, 1e-4


def concurrency_distribution(mean: float, utilization: float = 0.0, most: int = MAX_CONCURRENCY) -> np.ndarray:
    """Return the probabilities of 0 … `most` concurrent calls in an M/M/c queue; `mean` excludes the queueing."""
    ratios = np.maximum(mean / np.arange(1, most + 1), max(utilization, 1e-300))
    logs = np.concatenate(([0.0], np.cumsum(np.log(ratios))))
    weights = np.exp(logs - logs.max())
    return np.asarray(weights / weights.sum())


def reconnect_share(probabilities: np.ndarray, max_idle: int, max_connections: int | None = None) -> float:
    """Return the share of calls that open a connection, if their concurrency is a birth-death chain.

    Connection m + 1 opens when the concurrency reaches m + 1, and closes when it falls to m - `max_idle`. The chain
    commutes between two states at the rate of their effective conductance, here that of the steps in series.
    """
    if max_idle == 0:
        return 1.0
    resistances = 1.0 / np.maximum(probabilities[:-1][:max_connections], 1e-300)
    if len(resistances) <= max_idle:
        return 0.0
    return float((1.0 / np.convolve(resistances, np.ones(max_idle + 1), "valid")).sum())


@dataclass
class _Pools:
    """The pools of one client for one service. Arrays are per request of each source."""

    name: str
    client: Service | None
    server: Service
    tcp: Tcp
    clients: int
    server_shares: np.ndarray
    """The share of the calls that each instance gets."""
    address_share: float
    """The share of a client's calls that its busiest pool makes."""
    attempts: np.ndarray
    held_s: np.ndarray
    endpoints: tuple[EndpointName, ...] = ()
    fan_out: float = 1.0
    """The calls that one request makes at once."""

    def reconnects(self, rates: np.ndarray, utilization: float) -> float:
        """Return the share of calls that connect, given the server's CPU utilization."""
        tcp, accepting = self.tcp, self.server.accepting
        retired = 1.0 / min(tcp.max_requests_per_connection or np.inf, accepting.max_requests or np.inf)
        if not tcp.closes_spare_connections:
            return retired
        mean = float(self.held_s @ rates) * self.address_share / self.clients
        most = MAX_CONCURRENCY
        if self.client and isinstance(self.client.concurrency, Threads):
            most = min(most, round(self.client.concurrency.workers * self.fan_out))
        own = utilization / (utilization + self.clients * (1.0 - utilization))
        probabilities = concurrency_distribution(min(mean, MAX_CONCURRENCY / 2), own, most)
        burst, idle = self.fan_out * self.address_share, tcp.max_idle or 0
        in_bursts = (min(burst, tcp.max_connections or burst) - idle) / burst
        return max(retired, in_bursts, reconnect_share(probabilities, idle, tcp.max_connections))

    @property
    def ports_per_s(self) -> float | None:
        """The highest sustained rate of new connections of one pool, if its ports limit that."""
        ports = self.tcp.local_ports or (LOCAL_PORTS if self.client else None)
        closes_first = self.tcp.closes_spare_connections or self.tcp.max_requests_per_connection
        return ports / self.tcp.time_wait_s if ports and self.tcp.time_wait_s and closes_first else None


def _find_pools(flows: ModelFlows) -> Iterator[_Pools]:
    services = {service.name: service for service in flows.model.services}
    for name in dict.fromkeys(edge.service for edge in flows.traffic.edges if isinstance(edge.policy.transport, Tcp)):
        found: dict[tuple[str, Tcp], _Pools] = {}
        for edge, callers, attempts in flows.calls_to(name):
            if not isinstance(tcp := edge.policy.transport, Tcp) or edge.policy.in_transaction:
                continue
            source = next((source for source in flows.model.sources if source.name == edge.caller), None)
            label = f"{source.name if source else edge.client} → {name}"
            if (label, tcp) not in found:
                routed = flows.times.routing.instance_shares(
                    callers, edge.callee, flows.times.locations[name], edge.policy
                )
                shares, zeros = np.atleast_2d(routed).mean(axis=0), np.zeros((2, len(attempts)))
                client, count = (
                    (None, len(source.client_groups)) if source else (services[edge.client], len(callers.site))
                )
                address = 1.0 if edge.policy.by_connection else float(shares.max())
                found[label, tcp] = _Pools(
                    label, client, services[name], tcp, count, shares, address, zeros[0], zeros[1]
                )
            pools = found[label, tcp]
            pools.attempts += attempts
            pools.held_s += attempts * flows.times.mean_attempt_s(callers, edge.callee, edge.policy)
            pools.endpoints = tuple(dict.fromkeys((*pools.endpoints, edge.callee)))
        for pools in found.values():
            tcp, accepting = pools.tcp, pools.server.accepting
            reconnects = tcp.closes_spare_connections or tcp.max_requests_per_connection or accepting.max_requests
            has_cost = pools.ports_per_s or tcp.connect_cpu_s or accepting.accept_cpu_s
            if reconnects and has_cost and np.isfinite(pools.held_s).all():
                yield replace(pools, fan_out=_fan_out(flows, pools))


def _fan_out(flows: ModelFlows, pools: _Pools) -> float:
    """Return the mean number of calls that start together with a call, itself included."""
    others = 0.0
    for endpoint, step, executions in flows.executions(Parallel):
        if pools.client and endpoint[0] == pools.client.name:
            width = sum(any(call.service == pools.server.name for call in calls_in(steps)) for steps in step.branches)
            others += float(executions @ flows.rates_per_s) * width * (width - 1)
    return 1.0 + others / (float(pools.attempts @ flows.rates_per_s) or 1.0)


class _Churn:
    """The stations of a model with those of local ports, and the demand of new connections on them."""

    def __init__(self, stations: Stations, pools: list[_Pools]) -> None:
        ports = [QueueingStation("ports", one.name, rate) for one in pools if (rate := one.ports_per_s)]
        fixed = np.vstack([stations.fixed, np.zeros((len(ports), stations.sources))])
        self.pools, self.stations = pools, replace(stations, places=[*stations.places, *ports], fixed=fixed)
        self.base, self.attempts = self.stations.demands(), np.array([one.attempts for one in pools])
        self.costs = np.zeros((len(fixed), len(pools)))
        """The demand of one new connection of each pool on each station."""
        self.residents = np.bincount(np.concatenate([rows.node for rows in stations.by_service.values()]))
        port_rows = iter(range(len(stations.places), len(fixed)))
        for cost, one in zip(self.costs.T, pools, strict=True):
            self._add_cpu(cost, one.server, (one.server.accepting.accept_cpu_s or 0.0) * one.server_shares)
            if one.client:
                self._add_cpu(cost, one.client, one.tcp.connect_cpu_s / one.clients)
            if one.ports_per_s:
                cost[next(port_rows)] = one.address_share / one.clients

    def _add_cpu(self, cost: np.ndarray, service: Service, work_s: float | np.ndarray) -> None:
        rows = self.stations.by_service[service.name]
        for places in (rows.node, rows.own):
            np.add.at(cost, places[places != NOWHERE], (work_s / rows.speed)[places != NOWHERE])

    def _utilization(self, pools: _Pools, use: np.ndarray, rates: np.ndarray, shares: np.ndarray) -> float:
        """Return the utilization of the cores that a server has for its calls.

        It gets the cores that others leave, or its fair share, and connection setup takes its part of them first.
        """
        server, stations, at = pools.server, self.stations, int(pools.server_shares.argmax())
        rows, is_own = stations.by_service[server.name], np.array([one.server is server for one in self.pools])
        work = sum(channel.core_s @ rates for channel in stations.channels if channel.service == server.name)
        setup = (server.accepting.accept_cpu_s or 0.0) * (shares * is_own) @ self.attempts @ rates
        work, setup = (part * pools.server_shares[at] / rows.speed[at] for part in (work, setup))
        busy, node = work + setup, rows.node[at]
        cores = max(stations.capacity[node] - use[node] + busy, stations.capacity[node] / self.residents[node])
        if rows.own[at] != NOWHERE:
            cores = min(cores, stations.capacity[rows.own[at]])
        return float(work / (cores - setup)) if busy < cores else 1.0

    def shares(self, rates: np.ndarray) -> np.ndarray:
        """Return each pool's share of calls that connect. Connecting adds load, so this is a fixed point."""
        shares = np.zeros(len(self.pools))
        for _ in range(ITERATIONS):
            use = (self.base + self.demands(shares)) @ rates
            new = np.array([one.reconnects(rates, self._utilization(one, use, rates, shares)) for one in self.pools])
            if np.abs(new - shares).max() < TOLERANCE:
                return new
            shares = np.where(new < shares, (shares + new) / 2.0, new)  # a pool that fills up stops reconnecting
        return shares

    def demands(self, shares: np.ndarray) -> np.ndarray:
        return np.asarray((self.costs * shares) @ self.attempts)

    def saturation_factor(self, rates: np.ndarray) -> float:
        """Return the multiple of the load that saturates a station, with the churn of that load."""

        def bound(shares: np.ndarray) -> float:
            use = (self.base + self.demands(shares)) @ rates
            return min(max_load_factor(use, self.stations.capacity), MAX_LOAD_FACTOR)

        low, high = bound(np.ones(len(self.pools))), bound(np.zeros(len(self.pools)))
        for _ in range(BISECTIONS if low < high else 0):
            middle = (low * high) ** 0.5
            low, high = (middle, high) if bound(self.shares(rates * middle)) >= middle else (low, middle)
        return high

    def stations_at(self, rates: np.ndarray) -> Stations:
        shares = self.shares(rates)
        ports = (
            StationDemand(
                "ports", one.name, rate, share * one.attempts * one.address_share / one.clients, one.endpoints
            )
            for one, share in zip(self.pools, shares, strict=True)
            if (rate := one.ports_per_s) and share > TOLERANCE
        )
        return replace(
            self.stations, fixed=self.stations.fixed + self.demands(shares), limits=[*self.stations.limits, *ports]
        )


def solve_with_churn(flows: ModelFlows, stations: Stations, rates: np.ndarray) -> tuple[Stations, Saturation]:
    """Return the stations with the churn at these source rates, and the saturation point with the churn there."""
    pools = list(_find_pools(flows))
    if not pools or not np.isfinite(stations.demands() @ rates).all():
        return stations, solve_saturation(stations, rates)
    churn = _Churn(stations, pools)
    factor = churn.saturation_factor(rates)
    return churn.stations_at(rates * min(factor, 1.0)), solve_saturation(churn.stations_at(rates * factor), rates)
