"""Map the kernel's counter rows to the measured objects (scopes): traffic classes, calls, endpoints, services,
instances and nodes."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate, pairwise
from typing import Any

import numpy as np

from sim.core.names import Endpoint
from sim.engine.observed.run import ScopeKind
from sim.engine.tables.lowered import KernelTables
from sim.model import total_prefetch_by_backlog
from sim.model.default_health import HEALTH


@dataclass
class ScopeGrouping:
    """Maps counter rows to the measured objects (scopes) of one kind, such as services. `group[row]` is the index of
    the object that a row belongs to, or -1."""

    kind: ScopeKind
    names: list[str]
    group: np.ndarray

    def sum_by_scope(self, values: np.ndarray) -> np.ndarray:
        """Sum per-row values for each measured object, such as a service: shape (rows, …) → shape (objects, …)."""
        rows, starts, scopes = self._sorted_rows
        if len(rows) == len(scopes) == len(self.names):  # one row each
            return values.take(rows, axis=0)
        total = np.zeros((len(self.names), *values.shape[1:]), values.dtype)
        if values.dtype.kind == "f":  # `at` adds in the order of the rows, which fixes the last bits of the sum
            np.add.at(total, self.group[rows], values[rows])
        elif len(rows):
            total[scopes] = np.add.reduceat(values[rows], starts)
        return total

    @cached_property
    def _sorted_rows(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Return the counter rows sorted by the measured object that they belong to, the position at which each
        object's rows start, and the indexes of those objects."""
        rows = self.group.argsort(kind="stable")
        rows = rows[self.group[rows] >= 0]
        scopes = self.group[rows]
        starts = (scopes != np.concatenate(([-1], scopes[:-1]))).nonzero()[0]
        return rows, starts, scopes[starts]


class CombinedGrouping:
    """Several groupings of the same counter rows, whose measured objects (scopes) are numbered consecutively.

    One NumPy call then serves all kinds of object, which halves the time to collect the results of a short run.
    """

    def __init__(self, groupings: Sequence[ScopeGrouping]) -> None:
        self.objects = [(grouping.kind, name) for grouping in groupings for name in grouping.names]
        """The kind and name of each measured object."""
        firsts = np.array([*accumulate((len(grouping.names) for grouping in groupings), initial=0)])
        groups = np.array([grouping.group for grouping in groupings])
        kinds, rows = (groups >= 0).nonzero()
        scopes = groups[kinds, rows] + firsts[kinds]
        order = scopes.argsort(kind="stable")
        self.rows, self.scopes = rows[order], scopes[order]
        """The counter row and the object of each membership, sorted by object and then by row."""
        self._bounds = self.scopes.searchsorted(np.arange(len(self.objects) + 1))
        self._occupied = (self._bounds[1:] > self._bounds[:-1]).nonzero()[0]

    def sum_members(self, values: np.ndarray) -> np.ndarray:
        """Sum floats in row order, which fixes the last bits: shape (memberships,) → shape (objects,)."""
        return np.bincount(self.scopes, values, len(self.objects))

    def reduce_rows(self, operation: np.ufunc, values: np.ndarray, empty: float = 0) -> np.ndarray:
        """Reduce each object's values with an operation such as `np.add`: shape (rows, …) → shape (objects, …).
        Objects without rows get `empty`."""
        reduced = np.full((len(self.objects), *values.shape[1:]), empty, values.dtype)
        reduced[self._occupied] = operation.reduceat(values[self.rows], self._bounds[self._occupied])
        return reduced

    def rows_by_scope(self) -> list[tuple[int, ...]]:
        """Return the counter rows of each measured object, in ascending order."""
        rows = tuple(self.rows.tolist())
        return [rows[start:end] for start, end in pairwise(self._bounds.tolist())]


def _group_by_label(kind: ScopeKind, labels: Iterable[str | None], known: Iterable[str] = ()) -> ScopeGrouping:
    """Group counter rows into measured objects by their label; `known` names objects that may have no rows."""
    numbers = {name: number for number, name in enumerate(known)}
    group = [-1 if label is None else numbers.setdefault(label, len(numbers)) for label in labels]
    return ScopeGrouping(kind, list(numbers), np.array(group, np.int64))


def stat_groupings(tables: KernelTables) -> list[ScopeGrouping]:
    """Return how the kernel's statistics rows map to each kind of measured object. The server-side rows (instance ×
    endpoint) come first, then those of the call edges."""
    model, edges, served = tables.model, tables.edges, tables.endpoint_rows
    node_of = {instance.name: instance.node for service in model.services for instance in service.all_instances}
    no_server: list[Any] = [None] * len(served)
    no_edge: list[Any] = [None] * len(edges)
    undeclared = {f"{service}.{HEALTH}" for service in tables.default_health}
    return [
        _group_by_label("source", [*no_server, *(e.caller.client if e.is_root else None for e in edges)]),
        _group_by_label("request", [*no_server, *(e.name if e.is_root else None for e in edges)]),
        _group_by_label("call", [*no_server, *(None if e.is_root or e.counts else e.name for e in edges)]),
        _group_by_label("endpoint", [*(None if name in undeclared else name for _, name in served), *no_edge]),
        _group_by_label("service", [*(Endpoint.parse(endpoint).service for _, endpoint in served), *no_edge]),
        _group_by_label("instance", [*(instance for instance, _ in served), *no_edge]),
        _group_by_label(
            "node", [*(node_of[instance] for instance, _ in served), *no_edge], [n.name for n in model.nodes]
        ),
        _group_by_label("done", [*no_server, *(e.name if e.counts == "done" else None for e in edges)]),
        _group_by_label("queue", [*no_server, *(e.name if e.counts == "queue" else None for e in edges)]),
        *_delivery_groupings(tables),
        _group_by_label("flow", [*no_server, *(e.flow or None for e in edges)]),
    ]


def _delivery_groupings(tables: KernelTables) -> Iterator[ScopeGrouping]:
    """Group the deliveries of all backlogs that a service consumes. Competing services share their backlog's row."""
    rows_of: dict[str, list[int]] = {}
    for row, edge in enumerate(tables.edges, len(tables.endpoint_rows)):
        if edge.counts == "delivery":
            rows_of.setdefault(edge.name, []).append(row)
    for consumer in (service for service in tables.model.services if service.consumes):
        rows = [row for one in consumer.consumes for row in rows_of.get(one.backlog(consumer.name), ())]
        group = np.full(len(tables.endpoint_rows) + len(tables.edges), -1, np.int64)
        group[rows] = 0
        yield ScopeGrouping("delivery", [consumer.name] if rows else [], group)


def gauged_names(tables: KernelTables) -> dict[ScopeKind, list[str]]:
    """Return the names of everything that has a row in the instance table, by kind and in row order."""
    services = tables.model.services
    return {
        "instance": [instance.name for service in services for instance in service.all_instances],
        "disk": list(tables.disk_row),
        "queue": list(tables.queue_row),
        "workers": [f"{i.name} {pool.name}" for s in services for i in s.all_instances for pool in s.workers],
        "link": [] if tables.wires is None else [f"{sender} → {to}" for sender, to in tables.wires.stations],
    }


def gauge_groupings(tables: KernelTables) -> list[tuple[ScopeGrouping, np.ndarray]]:
    """Return the groupings of instances, nodes, disks, queues, workers and links, each with its capacities.

    A capacity is in cores, in messages that all consumers may hold at once, or in workers; 1 for a disk or a link.
    """
    model, found = tables.model, gauged_names(tables)
    instances = [instance for service in model.services for instance in service.all_instances]
    others = [None] * sum(len(names) for kind, names in found.items() if kind != "instance")
    cores = {node.name: node.cores for node in model.nodes}
    usable = [
        min(float(row["own_cores"]), cores[i.node]) for row, i in zip(_instance_rows(tables), instances, strict=False)
    ]
    workers = [pool.count for service in model.services for _ in service.all_instances for pool in service.workers]
    prefetch = total_prefetch_by_backlog(model.services, with_spare=True)

    def group(kind: ScopeKind) -> ScopeGrouping:
        return _group_by_label(
            kind, [name if other == kind else None for other, names in found.items() for name in names]
        )

    return [
        (group("instance"), np.array(usable)),
        (_group_by_label("node", [*(i.node for i in instances), *others], cores), np.array(list(cores.values()))),
        (group("disk"), np.ones(len(found["disk"]))),
        (group("queue"), np.array([prefetch.get(name, 1) for name in found["queue"]])),
        (group("workers"), np.array(workers)),
        (group("link"), np.ones(len(found["link"]))),
    ]


def _instance_rows(tables: KernelTables) -> Any:
    return tables.state["instance"][: int(tables.state["instances"])]
