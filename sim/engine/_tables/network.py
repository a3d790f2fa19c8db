"""The network in the kernel's tables: links, routes and transports."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from sim.core.distributions import Constant, DistributionTable
from sim.engine._tables.devices import add_device, add_node, check_table_capacity
from sim.kernel.state.codes import EVENT_LOOP, GOROUTINES, IDEAL, NONE, TCP, UDP
from sim.kernel.state.tables import annex
from sim.kernel.transport.packets import AT_ONCE, NO_ROUTE
from sim.model import Ideal, Link, Model, Network, Tcp, Transport, Udp
from sim.model.clients import LOCAL_PORTS
from sim.model.network.routes import next_hops

UNBOUNDED = 2**31 - 1


def has_only_latency(link: Link) -> bool:
    """Return whether a link has only a latency: no jitter, loss or bandwidth limit."""
    return link.jitter is None and link.loss == 0.0 and link.bandwidth_bps is None


def has_constant_latency(network: Network) -> bool:
    """Return whether, without faults, a message's latency depends only on its two ends."""
    latencies = [network.same_node, *(link.latency for link in network.links.values())]
    return all(map(has_only_latency, network.links.values())) and all(
        isinstance(latency, Constant | None) for latency in latencies
    )


def needs_transport_model(model: Model, transports: Iterable[Transport]) -> bool:
    """Return whether the model needs the transport model, because latencies alone do not describe its network."""
    return (
        model.network.routed
        or any(not has_only_latency(link) for link in model.network.links.values())
        or any(transport != Ideal() for transport in transports)
        or any(fault.touches_network for fault in model.faults)
    )


def add_transport(S: Any, row: int, transport: Transport) -> None:
    """Fill one row of the kernel's table of transport (connection and protocol) settings."""
    to = S.transport[row]
    to.streams, to.most_open, to.most_idle, to.rounds = 1, NONE, UNBOUNDED, 1
    match transport:
        case Ideal():
            to.kind, to.segment = IDEAL, Tcp().segment_bytes
            to.resend_least, to.resend_most = transport.resend_s, transport.resend_max_s
        case Udp():
            to.kind, to.segment = UDP, transport.datagram_bytes
        case Tcp():
            to.kind, to.segment = TCP, np.ceil(transport.segment_bytes)
            to.streams = UNBOUNDED if transport.streams is None else transport.streams
            to.rounds = 1 + transport.tls
            to.most_open = NONE if transport.max_connections is None else transport.max_connections
            to.most_idle = UNBOUNDED if transport.max_idle is None else transport.max_idle
            to.idle_for = transport.idle_timeout_s
            to.dial_for = np.inf if transport.connect_timeout_s is None else transport.connect_timeout_s
            to.initial, to.window = transport.initial_window, np.floor(transport.receive_window_bytes)
            to.resend_least, to.resend_first = transport.rto_min_s, transport.rto_initial_s
            to.resend_most, to.tries, to.dials = transport.rto_max_s, transport.retries, transport.dial_retries
            if transport.keep_alive_s is not None:
                to.probes, to.probe_after = transport.keep_alive_probes, transport.keep_alive_s
                to.probe_every = transport.keep_alive_every_s
            to.least_open, to.most_requests = transport.min_connections, transport.max_requests_per_connection or 0
            to.most_age, to.user_timeout = transport.max_connection_age_s or 0.0, transport.unacknowledged_s or 0.0
            to.connect_cpu, to.time_wait = transport.connect_cpu_s, transport.time_wait_s
            to.instance_ports, to.source_ports = transport.local_ports or LOCAL_PORTS, transport.local_ports or 0
            to.own_dial = transport._dials_per_request
            if transport.reconnect_backoff_s and not to.own_dial:
                to.backoff, to.max_backoff = transport.reconnect_backoff_s, transport.max_reconnect_backoff_s
            if transport.streams != 1:
                to.ping_after, to.ping_for = transport.ping_s or 0.0, transport.ping_timeout_s


def add_listeners(S: Any, model: Model) -> None:
    """Write each instance's limits and timeouts for incoming connections."""
    S.listener["first"][: S.instance_rows] = NONE
    for row, service in enumerate(model.services):
        first, rules = int(S.service[row].first_instance), service.accepting
        to = S.listener[first : first + len(service.all_instances)]
        to["most_accepted"], to["most_requests"] = rules.max_connections or 0, rules.max_requests or 0
        to["idle_for"], to["most_age"] = rules.keep_alive_s or 0.0, rules.max_age_s or 0.0
        to["most_sessions"], to["session_wait"] = rules.sessions or 0, rules.session_wait_s
        to["accept_cpu"], to["backlog"] = rules.accept_cpu_s or 0.0, rules.backlog or 0


@dataclass
class LinkChange:
    """What one fault does to one direction of a link."""

    link: tuple[str, str]
    down: bool
    latency_factor: float
    bandwidth_factor: float
    loss: float


@dataclass
class LinkTables:
    """The links of a model in the kernel's tables, with the changes that faults have made to them."""

    state: Any
    model: Model
    sites: dict[str, int]
    distributions: DistributionTable
    rows: dict[tuple[str, str], int] = field(default_factory=dict)
    stations: dict[tuple[str, str], int] = field(default_factory=dict)
    """Rows in the kernel's instance table that model the transmitters of bandwidth-limited links."""
    changes: list[LinkChange] = field(default_factory=list)

    def __post_init__(self) -> None:
        S = self.state
        check_table_capacity("link", len(self.model.network.links))
        check_table_capacity("route", len(self.sites) ** 2)
        for (sender, receiver), link in self.model.network.links.items():
            row = self.rows[sender, receiver] = len(self.rows)
            to = S.link[row]
            to.receiver, to.station = self.sites[receiver], NONE
            to.latency, to.jitter = self.distributions.add(link.latency), self.distributions.add(link.jitter)
            to.loss = to.kept_loss = link.loss
            to.slowness = 1.0
            if link.bandwidth_bps is not None:
                to.station = self.stations[sender, receiver] = self._add_transmitter(
                    link.bandwidth_bps / 8.0, link.sharing
                )
        add_listeners(S, self.model)
        S.sites = len(self.sites)
        self.cuts = np.zeros((S.sites + 1, S.sites + 1), np.int32)
        """For each pair of sites, the count of network changes at the time when their route was last cut. The last row
        and column stand for hosts without a site."""
        self.compute_routes()

    def _add_transmitter(self, bytes_per_s: float, sharing: str) -> int:
        node = add_node(self.state, 1.0)
        self.state.node[node].speed = bytes_per_s
        return add_device(self.state, node, EVENT_LOOP if sharing == "first_come" else GOROUTINES, 1.0)

    def compute_routes(self) -> None:
        """Compute the routing table: the next link from each site to each other."""
        S, count = self.state, len(self.sites)
        routes = np.full((count, count), NO_ROUTE if self.model.network.routed else AT_ONCE, np.int32)
        if self.model.network.routed:
            up = {
                pair: link.latency.mean() * float(S.link[self.rows[pair]].slowness)
                for pair, link in self.model.network.links.items()
                if not S.link[self.rows[pair]].down
            }
            hops = next_hops(list(self.sites), up)
            by_pair = np.full((count, count), NO_ROUTE, np.int32)
            for (sender, receiver), row in self.rows.items():
                by_pair[self.sites[sender], self.sites[receiver]] = row
            routes = np.where(hops >= 0, np.take_along_axis(by_pair, np.maximum(hops, 0), axis=1), NO_ROUTE)
            np.fill_diagonal(routes, AT_ONCE)
        else:
            for (sender, receiver), row in self.rows.items():
                routes[self.sites[sender], self.sites[receiver]] = row
        annex(S).route[: count * count] = routes.ravel()

    def record_link_cut(self, link: int, change: int) -> None:
        """Record that all routes through a link were cut by network change number `change`."""
        count = len(self.sites)
        routes, destinations = annex(self.state).route[: count * count].reshape(count, count), np.arange(count)
        at = np.repeat(destinations[:, None], count, axis=1)
        while True:
            links = routes[at, destinations]
            self.cuts[:-1, :-1][links == link] = change
            at = np.where(links < 0, destinations, self.state.link["receiver"][links])
            if (at == destinations).all():
                return
