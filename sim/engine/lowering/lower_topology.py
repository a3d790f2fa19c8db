"""Write a model's nodes, services and instances into the kernel's tables."""

from math import inf

import numpy as np

from sim.core.compiled.draws import draw, stream_key
from sim.engine.control.groups import add_replica_groups
from sim.engine.lowering.brokers import add_queue_gauges
from sim.engine.lowering.lower_state import TableBuilderState, fill_row
from sim.engine.tables import devices
from sim.engine.tables.devices import check_table_capacity as _check
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.kernel.state import reactions
from sim.kernel.state.codes import NONE
from sim.model import Service
from sim.model.limits.limit import LIMITS

EMPTY = "top", "queue_head", "queue_tail", "loop_head", "loop_tail", "first_resident", "last_resident"
"""Names of the fields in an instance's row that hold the head or tail of a linked list, and start empty."""


class TopologyTableBuilder(TableBuilderState):
    """Fills the rows of nodes, services, instances and link latencies."""

    def _fill_topology_rows(self) -> None:
        S, model = self.state, self.model
        sizes = ("node", len(model.nodes)), ("instance", len(self.instances)), ("service", len(model.services))
        for table, count in sizes:
            _check(table, count)
        S.nodes, S.instances = len(model.nodes), len(self.instances)
        S.node_rows, S.instance_rows = S.nodes, S.instances
        for row, node in enumerate(model.nodes):
            to = S.node[row]
            to.first_instance, to.zone, to.cores, to.speed = NONE, self.zone[node.site], node.cores, node.speed
            to.disk, to.memory = NONE, inf if node.memory_bytes is None else node.memory_bytes
        stats = 0
        for row, (service, instance) in enumerate(self.instances):
            self.first_instance.setdefault(service.name, row)
            served = list(self._served_endpoints(service))
            self._fill_instance_row(row, service, instance.node, instance.cores, stats if served else 0)
            if instance.cgroup or instance.scheduler:
                phase = draw(stream_key(model.run.seed, self.replication, f"period:{instance.name}"), 0)
                devices.add_cpu_scheduling(S, row, instance, model.nodes[self.node_row[instance.node]], phase)
            for endpoint in served:
                self.endpoint_rows.append((instance.name, f"{service.name}.{endpoint.name}"))
            stats = len(self.endpoint_rows)
        for row, service in enumerate(model.services):
            S.service[row].first_instance = self.first_instance.get(service.name, 0)
            S.service[row].instance_count = len(service.all_instances)
            S.service[row].initial_count = max(len(service.instances), 1)
            for ordinal in range(len(service.all_instances)):
                S.instance[S.service[row].first_instance + ordinal].key_slot = ordinal % S.service[row].initial_count
            S.service[row].first_new = len(service.all_instances) - len(service.new_instances)
            S.service[row].canary_start = S.service[row].first_new
            S.service[row].canary_end = S.service[row].first_new + service.canaries
            S.service[row].group = NONE
            S.service[row].caller_reaction = reactions.CODES[service.when_caller_leaves]
        add_replica_groups(S, model, self.replication)
        self.disk_row = devices.add_disks(S, model.nodes, self.distributions)
        self.queue_row = add_queue_gauges(S, model)
        self._fill_link_latencies()

    def _fill_instance_row(self, row: int, service: Service, node: str, cores: float, stats: int) -> None:
        host = self.node_row[node]
        clock = self.model.nodes[host].clock
        drift = 0.0 if clock is None else clock.drift
        fill_row(
            self.state.instance[row],
            service=self.service_row[service.name],
            node=host,
            zone=self.zone[self.model.nodes[host].site],
            node_next=self.state["node"][host]["first_instance"],
            **dict.fromkeys(EMPTY, NONE),
            stats=stats,
            limit=self._store_limit_state(service),
            ranked=max(
                (1 + limit.params.get("preempt", 0) for limit in service.limits if LIMITS[limit.name].rank), default=0
            ),
            own_speed=1.0,
            pace=1.0,
            slowest=service.slowdown[-1][0] if service.slowdown else 0,
            slowdown=self._store_slowdown(service),
            speed=self.model.nodes[host].speed,
            drift=self.drifts.index(drift),
            stretch=1.0 / (1.0 + drift),
            down=self.instances[row][1].name in self.spare,
            **devices.concurrency_fields(service.concurrency, cores),
            **devices.memory_fields(service.memory, self.model.nodes[host]),
        )
        self.state["node"][host]["first_instance"] = row
        self.state["position"][row] = NONE

    def _store_slowdown(self, service: Service) -> int:
        """Store a service's slowdown factor for each number of concurrent requests, and return its start."""
        if not service.slowdown:
            return 0
        requests, times = zip((0, 1.0), *service.slowdown, strict=True)
        return self.distributions.append(np.interp(np.arange(requests[-1] + 1), requests, times))

    def _store_limit_state(self, service: Service) -> int:
        """Allocate the state of a service's admission limits, and return the index of the first limit's state cell. The
        cells of its other limits follow."""
        if not service.limits:
            return NONE
        if service.name not in self.limit_cells:
            fill_row(
                self.state.service[self.service_row[service.name]], limits=self.limits, limit_count=len(service.limits)
            )
            _check("limit", self.limits + len(service.limits))
            cells = []
            for limit in service.limits:
                kind = LIMITS[limit.name]
                self.state.limit[self.limits].hook[:] = [compiled_hook_addresses(kind)[hook] for hook in kind.hooks]
                cells.append(self.cell(kind, limit.params, service.name))
                self.limits += 1
            self.limit_cells[service.name] = cells[0]
        return self.limit_cells[service.name]

    def _fill_link_latencies(self) -> None:
        S, zones = self.state, len(self.zone)
        _check("latency", zones * zones)
        S.zones = zones
        S.latency[: zones * zones] = NONE
        for (sender, receiver), link in self.model.network.links.items():
            S.latency[self.zone[sender] * zones + self.zone[receiver]] = self.distributions.add(link.latency)
        S.same_node = self.distributions.add(self.model.network.same_node)
