"""The network in the kernel's tables: links, routes and transports."""

__lazy_modules__ = ["sim.engine.tables.bandwidths", "sim.model.network.routes"]

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from sim.core.distributions import Constant, DistributionTable
from sim.engine.tables.bandwidths import Bandwidths
from sim.engine.tables.devices import check_table_capacity
from sim.kernel.state.codes import IDEAL, NONE, TCP, UDP
from sim.kernel.state.tables import annex
from sim.kernel.transport.routes import AT_ONCE, EQUAL_ROUTES, NO_ROUTE
from sim.model import Ideal, Link, Model, Network, Tcp, Transport, Udp
from sim.model.network.routes import ShortestRoutes
from sim.model.policies.clients import LOCAL_PORTS

UNBOUNDED = 2**31 - 1


def has_only_latency(link: Link) -> bool:
    """Return whether a link has only a latency: no jitter, loss or bandwidth limit."""
    return link.jitter is None and link.loss == 0.0 and link.bandwidth_bps is None


def has_random_delays(network: Network) -> bool:
    """Return whether, without faults, the same message can take different times on an idle network."""
    links = network.links.values()
    latencies = [network.same_node, *(link.latency for link in links)]
    is_noisy = any(link.jitter is not None or link.loss > 0.0 for link in links)
    return is_noisy or not all(isinstance(latency, Constant | None) for latency in latencies)


def _has_interfaces(model: Model) -> bool:
    """Return whether some node or instance has a bandwidth."""
    return any(node.bandwidth_bps for node in model.nodes) or any(one.bandwidth_bps for one in model.services)


def needs_transport_model(model: Model, transports: Iterable[Transport], *, has_windows: bool) -> bool:
    """Return whether the model needs the transport model, because latencies alone do not describe its network.

    It `has_windows` if some message can be larger than its first window.
    """
    return (
        model.network.routed
        or (has_windows and model.network.has_latency)
        or _has_interfaces(model)
        or any(not has_only_latency(link) for link in model.network.links.values())
        or any(transport != Ideal() for transport in transports)
        or any(fault.touches_network for fault in model.faults)
    )


def add_transport(S: Any, row: int, transport: Transport) -> None:
    """Fill one row of the kernel's table of transport (connection and protocol) settings."""
    to = S.transport[row]
    to.streams, to.most_open, to.most_idle, to.rounds = 1, NONE, UNBOUNDED, 1
    to.initial, to.window = Tcp().initial_window, Tcp().receive_window_bytes
    match transport:
        case Ideal():
            to.kind, to.segment, to.window = IDEAL, Tcp().segment_bytes, np.floor(transport.receive_window_bytes)
            to.resend_least, to.resend_most, to.tries = transport.resend_s, transport.resend_max_s, Tcp().retries
        case Udp():
            to.kind, to.segment, to.window = UDP, transport.datagram_bytes, np.inf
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
            to.resend_most, to.tries, to.dials = transport.rto_max_s, transport.retries, transport.syn_retransmissions
            to.linear_dials, to.probes_tail = transport.syn_linear_timeouts, transport.tail_loss_probe
            if transport.keep_alive_s is not None:
                to.probes, to.probe_after = transport.keep_alive_probes, transport.keep_alive_s
                to.probe_every = transport.keep_alive_every_s
            to.least_open, to.most_requests = transport.min_connections, transport.max_requests_per_connection or 0
            to.most_age, to.user_timeout = transport.max_connection_age_s or 0.0, transport.unacknowledged_s or 0.0
            to.connect_cpu, to.time_wait = transport.connect_cpu_s, transport.time_wait_s
            to.instance_ports, to.source_ports = transport.local_ports or LOCAL_PORTS, transport.local_ports or 0
            to.own_dial = transport.dials_per_request
            to.processes = transport.processes if transport.streams == 1 else 1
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
    """Rows in the kernel's instance table that have the gauges of links and interfaces with a bandwidth."""
    changes: list[LinkChange] = field(default_factory=list)

    def __post_init__(self) -> None:
        S = self.state
        check_table_capacity("link", len(self.model.network.links))
        check_table_capacity("route", len(self.sites) ** 2)
        bandwidths = Bandwidths(S)
        for (sender, receiver), link in self.model.network.links.items():
            row = self.rows[sender, receiver] = len(self.rows)
            to = S.link[row]
            to.receiver, to.station, to.resource, to.trunk = self.sites[receiver], NONE, NONE, NONE
            to.latency, to.jitter = self.distributions.add(link.latency), self.distributions.add(link.jitter)
            to.loss = to.kept_loss = link.loss
            to.slowness, to.mean_latency = 1.0, _typical_latency_s(link)
            if link.bandwidth_bps is not None:
                ends = link.shared_as or (sender, receiver)
                if link.trunk is None:
                    to.resource = bandwidths.add(ends, link.bandwidth_bps, link.sharing, link.buffer_bytes)
                else:
                    to.trunk = bandwidths.add(link.trunk, link.bandwidth_bps, link.sharing, link.buffer_bytes)
                    to.resource = bandwidths.add_passive(ends, link.bandwidth_bps, link.buffer_bytes)
                to.station = bandwidths.stations[link.trunk or ends] if link.sharing == "first_come" else NONE
        bandwidths.add_interfaces(self.model)
        self.stations = bandwidths.stations
        add_listeners(S, self.model)
        S.sites = len(self.sites)
        self.cuts = np.zeros((S.sites + 1, S.sites + 1), np.int32)
        """For each pair of sites, the count of network changes at the time when a route between them was last cut. The
        last row and column stand for hosts without a site."""
        self._routes: ShortestRoutes | None = None
        self.compute_routes()

    def compute_routes(self) -> None:
        """Compute the routing table: the next links from each site to each other."""
        S, count = self.state, len(self.sites)
        routes = np.full((count, count), NO_ROUTE if self.model.network.routed else AT_ONCE, np.int32)
        if self.model.network.routed:
            down, slowness = (S["link"][name][: len(self.rows)].tolist() for name in ("down", "slowness"))
            up = {
                pair: link.latency.mean() * slowness[row]
                for row, (pair, link) in enumerate(self.model.network.links.items())
                if not down[row]
            }
            self._routes = ShortestRoutes(list(self.sites), up)
            self._fill_shortest_routes(routes, self._routes)
            np.fill_diagonal(routes, AT_ONCE)
            if (outside := self.sites.get(self.model.network.outside_site)) is not None:
                routes[outside, :] = routes[:, outside] = AT_ONCE
        else:
            for (sender, receiver), row in self.rows.items():
                routes[self.sites[sender], self.sites[receiver]] = row
        annex(S).route[: count * count] = routes.ravel()

    def _fill_shortest_routes(self, table: np.ndarray, routes: ShortestRoutes) -> None:
        """Enter the next link of each route, or the position of a list of equally good ones."""
        rows = np.array([self.rows[pair] for pair in routes.links], np.int32)
        lists: list[int] = []
        for site, links in enumerate(routes.leaving):
            if not links:
                continue
            choices, own_rows = routes.choices(site), rows[links]
            counts = choices.sum(axis=0)
            table[site] = np.where(counts > 0, own_rows[choices.argmax(axis=0)], NO_ROUTE)
            if len(goals := np.flatnonzero(counts > 1)):
                packed = np.ascontiguousarray(np.packbits(choices[:, goals], axis=0).T)
                _, examples, kinds = np.unique(packed.view(f"V{packed.shape[1]}").ravel(), True, True)
                entries = []
                for goal in goals[examples]:
                    entries.append(EQUAL_ROUTES - len(lists))
                    lists += [int(counts[goal]), *own_rows[choices[:, goal]].tolist()]
                table[site, goals] = np.array(entries)[kinds]
        check_table_capacity("equal_links", len(lists))
        annex(self.state).equal_links[: len(lists)] = lists

    def record_link_cut(self, link: int, change: int) -> None:
        """Record that the routes through a link were cut by network change number `change`."""
        sender, receiver = pair = list(self.rows)[link]
        if self._routes is None:
            self.cuts[self.sites[sender], self.sites[receiver]] = change
        else:
            self.cuts[:-1, :-1][self._routes.routes_through(pair)] = change


def _typical_latency_s(link: Link) -> float:
    """Return the latency that the windows of transfers reckon with. An infinite mean would stop them, and is left
    out."""
    means_s = (part.mean() for part in (link.latency, link.jitter) if part is not None)
    return sum(mean_s for mean_s in means_s if np.isfinite(mean_s))
