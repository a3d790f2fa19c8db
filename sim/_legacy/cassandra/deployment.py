"""The running processes of one store, and the observer that counts its stale reads and its errors."""

from __future__ import annotations

import json
from collections import Counter, OrderedDict
from collections.abc import Generator
from typing import TYPE_CHECKING, Any

import simpy

from sim._legacy.cassandra.coordinator import Coordinator
from sim._legacy.cassandra.keyspace import Keyspace, PartitionBuckets
from sim._legacy.cassandra.replica import Replica
from sim.engine._locks.tokens import REMEMBERED
from sim.engine._recording.stale_reads import StaleReadLog
from sim.engine.behaviours import Request
from sim.engine.cluster import Cluster
from sim.kernel.state.codes import IN_PROCESS
from sim.systems.stores.cassandra.failures import COORDINATED, OK, THROTTLED
from sim.systems.stores.cassandra.keyspace import Location
from sim.systems.stores.cassandra.liveness import _start_drivers
from sim.systems.stores.cassandra.steps import OPERATIONS

if TYPE_CHECKING:
    from sim.systems.stores.cassandra import Cassandra

Steps = Generator[simpy.Event, Any, str]


class CassandraDeployment:
    """The replicas, coordinators and client drivers of one store."""

    def __init__(self, cluster: Cluster, settings: Cassandra) -> None:
        self._cluster, self._name = cluster, settings.name
        nodes = {node.name: Location(node.region or "", node.zone) for node in cluster.env.tables.model.nodes}
        locations = {host: nodes[cluster.node_of(host)] for host in (*settings.hosts, *settings.data_hosts)}
        data_locations = {host: locations[host] for host in settings.data_hosts}
        self.keyspace = Keyspace(data_locations, settings.replication_factor, settings.partitions)
        self._coordinators = {host: Coordinator(cluster, host, settings, locations) for host in settings.hosts}
        for host in settings.data_hosts:
            Replica(cluster, host, settings, self.keyspace)
        _start_drivers(cluster, settings, locations)
        work_edges = [cluster.env.tables.probe_row[settings.probe_name(operation)] for operation in OPERATIONS]
        cluster.env.tables.state["edge"]["route"][work_edges] = IN_PROCESS  # a replica's own work crosses no network
        self._buckets: dict[str, PartitionBuckets] = {}
        if capacity := settings.partition_capacity:
            rates = {"read": capacity.reads_per_s, "write": capacity.writes_per_s}
            self._buckets = {operation: PartitionBuckets(rate, capacity.burst_s) for operation, rate in rates.items()}
        self._stale_reads = StaleReadLog(cluster, settings.name)
        self._own_writes: OrderedDict[tuple[int, int], int] = OrderedDict()
        """The version that each recent request has written, by its client group and number."""
        self._results = Counter[str]()
        cluster.on_run_end.append(self._log_results)

    def coordinate(self, request: Request, operation: str) -> Generator[simpy.Event, Any]:
        """Run a `read` or a `write` of the request's key at the server that received it."""
        key, plan = request.key, self._cluster.env.tables.model.run
        is_measured = plan.warmup_s <= request.now <= plan.duration_s
        if self._buckets and not self._buckets[operation].take_token(self.keyspace.partition_of(key), request.now):
            result = THROTTLED
        else:
            result = yield from (self._read if operation == "read" else self._write)(request, key)
        self._results[result] += is_measured
        if result != OK:
            request.fail()

    def _write(self, request: Request, key: int) -> Steps:
        row, done, writer = self.keyspace.row_of(key), request.env.event(), (request.client_group, request.index)
        coordinator = self._coordinators[request.instance]
        coordinator.coordinate_write(row, self.keyspace.next_timestamp(), lambda *response: done.succeed(response))
        result, version = yield done
        if result == OK:
            row.acknowledged = max(row.acknowledged, version)
            self._stale_reads.count_write(request)
            self._own_writes[writer] = max(version, self._own_writes.get(writer, 0))
            if len(self._own_writes) > REMEMBERED:
                self._own_writes.popitem(last=False)
        return str(result)

    def _read(self, request: Request, key: int) -> Steps:
        row, done, group = self.keyspace.row_of(key), request.env.event(), request.client_group
        acknowledged, own = row.acknowledged, self._own_writes.get((group, request.index), 0)
        self._coordinators[request.instance].coordinate_read(row, lambda *response: done.succeed(response))
        result, version = yield done
        if result == OK:
            is_stale, is_outdated = version < acknowledged, version < row.acknowledged
            self._stale_reads.count_read(
                request, is_stale=is_stale, misses_own_write=version < own, is_outdated=is_outdated
            )
        return str(result)

    def _log_results(self) -> None:
        self._cluster.record(self._name, COORDINATED, self._name, json.dumps(self._results, sort_keys=True))
