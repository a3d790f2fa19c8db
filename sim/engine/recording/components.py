"""Record the requests of each instance and queue, and the use of pools and limits, in each time window."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

import numpy as np

from sim.core.compiled.addresses import address_in_python, release_addresses
from sim.engine.observed.more_windows import (
    ACCEPT_QUEUE,
    CONNECTION_LIMIT,
    CONNECTIONS,
    CORES,
    REDELIVERY,
    SESSIONS,
    client_limit_series,
)
from sim.engine.observed.pools import limit_name
from sim.engine.observed.run import CALLS
from sim.engine.observed.series import SeriesBlock
from sim.engine.recording.scopes import ScopeGrouping
from sim.engine.tables.devices import store_in_arena
from sim.engine.tables.lowered import CallEdge, KernelTables
from sim.kernel.metrics.components import CALL_TOTALS, COMPONENT_SERIES, TOTALS
from sim.kernel.metrics.meters import LEVEL, LEVELS
from sim.kernel.state.codes import ALL, NONE
from sim.kernel.state.tables import annex
from sim.model.filters.filter import FILTERS, Bound, client_bounds
from sim.model.policies.clients import Tcp

METER_WORDS = len(LEVELS) * LEVEL.itemsize // 8


@dataclass
class _Meter:
    users: list[tuple[np.ndarray, int]] = field(default_factory=list)
    """The columns and rows of the kernel's tables that refer to it."""
    size: float = 0.0
    pools: dict[tuple[int, Bound], list[CallEdge]] = field(default_factory=dict)
    """The edges that share each of a client's pools, by the pool's number and limit."""


def _number_objects(groupings: Sequence[ScopeGrouping], stats: int) -> tuple[np.ndarray, int]:
    """Return the object of each statistics row, numbered across the groupings, and the number of objects."""
    numbers, count = np.full(stats, NONE, np.int64), 0
    for grouping in groupings:
        numbers = np.where(grouping.group >= 0, count + grouping.group, numbers)
        count += len(grouping.names)
    return numbers, count


class ComponentRecorder:
    """Sets up `sim.kernel.metrics.components` for one run, and reads its series."""

    def __init__(self, tables: KernelTables, groupings: Sequence[ScopeGrouping], windows: int) -> None:
        self._tables = tables
        self._groupings = [one for one in groupings if one.kind in ("instance", "queue") and one.names]
        self._meters: defaultdict[tuple[str, str], _Meter] = defaultdict(_Meter)
        """By the kind and the name of their series."""
        self._add_client_limits()
        self._add_servers_and_queues()
        self._add_accept_queues()
        self._add_open_connections()
        self._record = record = np.zeros(1, COMPONENT_SERIES)[0]
        self._allocate_meters()
        component_of, count = _number_objects(self._groupings, len(groupings[0].group))
        record["stats"], record["components"], record["levels"] = len(component_of), count, len(self.levels)
        self._totals = np.zeros((windows, count, len(TOTALS)))
        self._integrals = np.zeros((windows, len(self._meters), len(LEVELS)))
        self._call_groupings = [one for one in groupings if one.kind in CALLS and one.names]
        call_of_stat, calls = _number_objects(self._call_groupings, len(component_of))
        record["edges"], record["calls"] = len(tables.edges), calls
        self._call_totals = np.zeros((windows, calls, len(CALL_TOTALS)), np.int64)
        self._instances = [name for one in self._groupings if one.kind == "instance" for name in one.names]
        record["instances"] = len(self._instances)
        self._core_waits_s = np.zeros((windows, len(self._instances)))
        self._arrays = {
            "instance_rows": np.array([tables.instance_row[name] for name in self._instances], np.int64),
            "core_waits": self._core_waits_s.reshape(-1),
            "component_of": component_of,
            "totals": self._totals.reshape(-1),
            "integrals": self._integrals.reshape(-1),
            "call_of": call_of_stat[len(tables.endpoint_rows) :].copy(),
            "call_totals": self._call_totals.reshape(-1),
        }
        for name, array in self._arrays.items():
            record[name] = address_in_python(array)
        self.address = address_in_python(record)

    def _add_client_limits(self) -> None:
        state = self._tables.state
        for row, edge in enumerate(self._tables.edges):
            if edge.counts or edge.caller.probe:
                continue
            scope_kind, policy = "request" if edge.is_root else "call", edge.policy
            if isinstance(tcp := policy.transport, Tcp):
                for bound in client_bounds((), tcp.max_connections, tcp.streams, policy.by_connection):
                    kind = client_limit_series(scope_kind, "connections")
                    self._add_edge(kind, "pool_meter", row, (edge.channel, bound))
            limits = [(use.name, use.params) for use in policy.filters.get("limit", ())]
            queueing = [(name, params) for name, params in limits if FILTERS["limit"][name].queues]
            for bound in client_bounds(queueing[-1:], None, None, by_connection=False):  # the last one has the queue
                kind = client_limit_series(scope_kind, "rate" if bound.is_rate else "calls")
                self._add_edge(kind, "limit_meter", row, (int(state["edge"]["client_queue"][row]), bound))

    def _add_edge(self, kind: str, column: str, row: int, pool: tuple[int, Bound]) -> None:
        edge = self._tables.edges[row]
        meter = self._meters[kind, limit_name(edge.caller.client, edge.service)]
        meter.users.append((annex(self._tables.state)["flow"][column], row))
        meter.pools.setdefault(pool, []).append(edge)

    def _add_servers_and_queues(self) -> None:
        tables = self._tables
        for service in tables.model.services:
            for kind, column, size in (
                (CONNECTION_LIMIT, "meter", service.accepting.max_connections),
                (SESSIONS, "session_meter", service.accepting.sessions),
            ):
                for instance in service.all_instances if size else ():
                    user = annex(tables.state)["slots"][column], tables.instance_row[instance.name]
                    self._meters[kind, instance.name] = _Meter([user], size or 0)
        for row, name in enumerate(tables.queue_row):
            self._meters[REDELIVERY, name] = _Meter([(tables.state["queue"]["meter"], row)])

    def _add_accept_queues(self) -> None:
        """Meter the limited accept queues. Only clients whose connections are simulated use them."""
        tables = self._tables
        dialled = {edge.service for edge in tables.edges if isinstance(edge.policy.transport, Tcp)}
        for service in tables.model.services:
            if service.name in dialled and (backlog := service.accepting.backlog):
                for instance in service.all_instances:
                    user = tables.state["listener"]["meter"], tables.instance_row[instance.name]
                    self._meters[ACCEPT_QUEUE, instance.name] = _Meter([user], backlog + 1)  # as in Linux

    def _add_open_connections(self) -> None:
        """Meter the servers that clients connect to, unless the meter of their limit does that."""
        tables = self._tables
        connected = {edge.service for edge in tables.edges if isinstance(edge.policy.transport, Tcp)}
        for source in tables.model.sources:
            if source.long_lived:
                connected |= {source.targets[0].service, *source.long_lived.upstreams}
        for service in tables.model.services:
            if service.name in connected and not service.accepting.max_connections:
                for instance in service.all_instances:
                    user = annex(tables.state)["slots"]["meter"], tables.instance_row[instance.name]
                    self._meters[CONNECTIONS, instance.name] = _Meter([user])

    def _allocate_meters(self) -> None:
        """Put the meters into the arena, and tell their users where."""
        if not self._meters:
            return
        state, words = self._tables.state, METER_WORDS * len(self._meters)
        self._record["first_meter"] = first = store_in_arena(state, np.zeros(words, np.int64))
        assert first, "the offset 0 stands for no meter"
        for number, meter in enumerate(self._meters.values()):
            for column, row in meter.users:
                column[row] = first + METER_WORDS * number
            meter.users.clear()  # a view would keep the kernel's tables in memory after the run

    @property
    def levels(self) -> np.ndarray:
        """A view of the levels of all meters."""
        first, words = int(self._record["first_meter"]), METER_WORDS * len(self._meters)
        return np.asarray(self._tables.state["arena"][first : first + words].view(LEVEL))

    def finish(self, lengths_s: np.ndarray) -> list[SeriesBlock]:
        """Return the series of a run that has ended, given the lengths of its windows."""
        release_addresses(self._record, *self._arrays.values())
        windows = len(lengths_s)
        requests = [*self._request_series(windows), *self._call_series(windows)]
        return [*requests, *self._meter_series(lengths_s), self._core_series(lengths_s)]

    def _core_series(self, lengths_s: np.ndarray) -> SeriesBlock:
        waited_s = np.diff(self._core_waits_s[: len(lengths_s)], axis=0, prepend=0.0)
        return SeriesBlock(CORES, self._instances, {"waiting": waited_s / lengths_s[:, None]})

    def _call_series(self, windows: int) -> Iterator[SeriesBlock]:
        first = 0
        for grouping in self._call_groupings:
            gained = np.diff(self._call_totals[:windows, first : first + len(grouping.names)], axis=0, prepend=0)
            first += len(grouping.names)
            columns = {name: gained[..., number].copy() for number, name in enumerate(CALL_TOTALS)}
            yield SeriesBlock(grouping.kind, grouping.names, columns)

    def _request_series(self, windows: int) -> Iterator[SeriesBlock]:
        first = 0
        for grouping in self._groupings:
            gained = np.diff(self._totals[:windows, first : first + len(grouping.names)], axis=0, prepend=0.0)
            first += len(grouping.names)
            totals = {name: gained[..., number] for number, name in enumerate(TOTALS)}
            mean_s = totals.pop("latency_s") / np.where(totals["ok"] > 0.0, totals["ok"], np.nan)
            names = [name for name in totals if grouping.kind == "instance" or not name.startswith("caller_")]
            counts = {name: totals[name].astype(np.int64) for name in names}
            yield SeriesBlock(grouping.kind, grouping.names, counts | {"latency_mean_s": mean_s})

    def _meter_series(self, lengths_s: np.ndarray) -> Iterator[SeriesBlock]:
        for kind in dict.fromkeys(kind for kind, _ in self._meters):
            numbers = {name: number for number, (other, name) in enumerate(self._meters) if other == kind}
            gained = np.diff(self._integrals[: len(lengths_s), list(numbers.values())], axis=0, prepend=0.0)
            columns = {name: gained[..., number] / lengths_s[:, None] for number, name in enumerate(LEVELS)}
            sizes = [self._sizes(self._meters[kind, name]) for name in numbers]
            columns |= {name: np.tile([one[name] for one in sizes], (len(lengths_s), 1)) for name in sizes[0]}
            yield SeriesBlock(kind, list(numbers), columns)

    def _sizes(self, meter: _Meter) -> dict[str, float]:
        if not meter.pools:
            return {"size": meter.size}
        size = sum(bound.most for _, bound in meter.pools if not bound.is_per_server)
        per_server = [(bound.most, edges) for (_, bound), edges in meter.pools.items() if bound.is_per_server]
        return {
            "size": size,
            "size_per_server": sum(most for most, _ in per_server),
            "largest_size": size + sum(most * self._called_servers(edges) for most, edges in per_server),
        }

    def _called_servers(self, edges: Sequence[CallEdge]) -> int:
        """Return how many instances had requests for the endpoints of some edges. A replica, for one, has no writes."""
        tables = self._tables
        service = tables.services[edges[0].service]
        called = {edge.endpoint for edge in edges}
        ordinals = np.array([number for number, one in enumerate(service.endpoints) if one.name in called], np.int64)
        first_stats = tables.state["instance"]["stats"][
            [tables.instance_row[one.name] for one in service.all_instances]
        ]
        return int(tables.state["stat"]["offered"][first_stats[:, None] + ordinals, ALL].any(axis=1).sum())
