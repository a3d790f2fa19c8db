"""Keep topology hints in step with the ready worker nodes, and log when Kubernetes drops them and sets them again.

Source: `TopologyCache.SetNodes` in topologycache.go of Kubernetes 1.34, which leaves out the nodes of the control plane
and those that are not ready.
"""

from collections import defaultdict
from collections.abc import Callable, Collection
from types import SimpleNamespace

import numpy as np

from sim.engine.tables.call_filters import resolve_call_filters, worker_cpu_shares
from sim.engine.tables.lowered import KernelTables
from sim.model.filters.kubernetes import ZONES, TopologyAwareRouting, allocate_servers_to_zones

COMPONENT = "filters"


class TopologyHints:
    """Follows the lists of the clients that use `locality: kubernetes`. The hints count as dropped while any of a
    service's clients has a list without them."""

    def __init__(self, tables: KernelTables, record: Callable[[str, str, str, str], None]) -> None:
        self._tables, self._record = tables, record
        self._cells = _filter_cells(tables)
        self._unready: frozenset[str] = frozenset()
        self._generation = 0
        self._ready_count: dict[tuple[str, str], int] = {}
        self._unhinted_clients = defaultdict[str, set[str]](set)
        self._cpu = worker_cpu_shares(tables.model) if self._cells else np.zeros(ZONES)
        for client, service in self._cells:
            self.note_list(client, service, len(tables.services[service].instances))

    def note_unready_nodes(self, nodes: Collection[str]) -> None:
        """Set the nodes that are not ready. A loss reaches each client with its next list, which lacks the lost pods.
        A return reaches all at once, since its pods may already be listed."""
        if not self._cells or self._unready == set(nodes):
            return
        has_returned, self._unready = not self._unready.issubset(nodes), frozenset(nodes)
        self._cpu = worker_cpu_shares(self._tables.model, self._unready)
        self._generation += 1
        for (client, service), ready in self._ready_count.items() if has_returned else ():
            self.note_list(client, service, ready)

    def note_list(self, client: str, service: str, ready: int) -> None:
        """Note that a client's list of a service has `ready` instances."""
        if (client, service) not in self._cells:
            return
        self._ready_count[client, service] = ready
        for cell in self._cells[client, service] if self._generation else ():
            self._write_cpu_shares(cell)
        clients = self._unhinted_clients[service]
        had_hints = not clients
        if allocate_servers_to_zones(SimpleNamespace(cpu=self._cpu, missing=np.zeros(ZONES)), ready):
            clients.discard(client)
        else:
            clients.add(client)
        if had_hints == bool(clients):
            self._record(COMPONENT, "hints_dropped" if had_hints else "hints_set", service, str(ready))

    def _write_cpu_shares(self, cell: int) -> None:
        """Update the state of a client's filter, and the state with which that client restarts."""
        state, layout = self._tables.state, TopologyAwareRouting.client_type()
        for start in state["cell"][cell]["client"], state["cell"][cell]["template"]:
            record = state["arena"][start : start + layout.itemsize // 8].view(layout)
            record["cpu"], record["generation"], record["version"] = self._cpu, self._generation, 0


def _filter_cells(tables: KernelTables) -> dict[tuple[str, str], list[int]]:
    """Return the rows of the filter's state cells, by client and called service."""
    state, cells = tables.state, dict[tuple[str, str], list[int]]()
    for row, edge in enumerate(tables.edges):
        if "locality" not in edge.policy.filters:
            continue
        filters = resolve_call_filters(edge.policy, tables.services[edge.service].has_canaries)
        for number in (number for number, (kind, _) in enumerate(filters) if kind is TopologyAwareRouting):
            ordinal = state["filter"][state["edge"][row]["filters"] + number]["cell"]
            for client, host in tables.caller_rows[edge.client].items():
                cells.setdefault((client, edge.service), []).append(int(host["cells"] + ordinal))
    return cells
