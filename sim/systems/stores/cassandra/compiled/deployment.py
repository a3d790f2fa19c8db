"""Set up a store's tables and processes, enlarge the tables on demand, and log the results of its requests."""

import json
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary

import numpy as np

from sim.core.compiled.addresses import address_in_python, release_addresses
from sim.core.compiled.draws import name_hash, stream_key
from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control import control_messages
from sim.engine.daemons import MESSAGE_BYTES, Daemon
from sim.engine.kernel_loop import loop
from sim.engine.measures.store_errors import COORDINATED, OK, REASONS, THROTTLED, TIMEOUT, UNAVAILABLE
from sim.engine.recording.stale_reads import StaleReadLog
from sim.engine.tables.devices import check_table_capacity
from sim.kernel.state.codes import IN_PROCESS, NONE
from sim.systems.stores.cassandra.compiled import entry, tables
from sim.systems.stores.cassandra.compiled.hints import BATCH
from sim.systems.stores.cassandra.compiled.inspection import StoreInspector
from sim.systems.stores.cassandra.consistency import is_local, required_responses
from sim.systems.stores.cassandra.keyspace import Location
from sim.systems.stores.cassandra.liveness import COORDINATOR, FailureDetector, start_drivers

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter
    from sim.systems.stores.cassandra import Cassandra

REPLICA = "replica"
RESULTS = {
    OK: tables.SUCCEEDED,
    UNAVAILABLE: tables.UNAVAILABLE,
    TIMEOUT: tables.TIMED_OUT,
    THROTTLED: tables.THROTTLED,
}


class CompiledDeployment:
    """The tables, servers and client drivers of one store."""

    def __init__(self, cluster: Cluster, settings: Cassandra) -> None:
        self._cluster, self._settings, self._kernel = cluster, settings, cluster.env.tables
        nodes = {node.name: Location(node.region or "", node.zone) for node in self._kernel.model.nodes}
        locations = {host: nodes[cluster.node_of(host)] for host in (*settings.data_hosts, *settings.hosts)}
        self._server_rows = {host: row for row, host in enumerate(locations)}
        self.store: Any = np.zeros(1, tables.STORE)[0]
        self.arrays: WeakValueDictionary[str, np.ndarray] = WeakValueDictionary()
        """The store's tables. The kernel's tables own them, so that both are freed together."""
        self._write_settings(len({locations[host].region for host in settings.data_hosts}))
        self._write_operations()
        self._write_servers(locations)
        self._register_group()
        for name in tables.GROWING:
            self.store[name].rows.free = NONE
        self._enlarge_tables()
        for host in settings.hosts:
            CoordinatorProcess(cluster, host, settings, self)
        for host in settings.data_hosts:
            ReplicaProcess(cluster, host, self)
        start_drivers(cluster, settings, locations)
        cluster.on_run_end.append(self._log_results)

    def _inspect(self, writer: EventWriter) -> None:
        StoreInspector(writer, self._settings.name, list(self._server_rows), self.store, self.arrays)

    def pin_row(self, key: int, partition: int) -> int:
        """Return the number of a key's row, which is then never forgotten."""
        self._cluster.env.apply_control_action(loop.TELL_MEMBER, self.store.first_member, key, partition, entry.PIN_ROW)
        return int(self.store.pinned_row)

    def notify(self, operation: int, host: str, other: str | None = None) -> None:
        """Apply a control operation at a server, which may be about another one."""
        member, peer = self.store.first_member + self._server_rows[host], self._server_rows[other or host]
        self._cluster.env.apply_control_action(loop.TELL_MEMBER, member, pc=peer, operation=operation)

    def _write_settings(self, regions: int) -> None:
        store, settings, network = self.store, self._settings, control_messages.RULES
        store.number = StaleReadLog(self._cluster, settings.name).number
        store.key = stream_key(self._kernel.model.run.seed, self._kernel.replication, f"hints:{settings.name}")
        store.data_servers, store.first_coordinator = len(settings.data_hosts), self._server_rows[settings.hosts[0]]
        store.factor, store.replicas = settings.replication_factor, settings.replication_factor * regions
        store.partitions, store.concurrency = settings.partitions, settings.concurrency
        store.repairs, store.hint_window_s = settings.read_repair != "none", settings.hint_window_s
        store.resend_s, store.resend_max_s, store.message_bytes = network.resend_s, network.resend_max_s, MESSAGE_BYTES
        store.spare_rows = 2 * (BATCH + store.replicas)
        self._resize("placement", store.partitions * store.replicas).fill(NONE)
        self._resize("rank", store.replicas)
        self._resize("token_bucket", store.partitions * len(tables.OPERATION_NAMES))

    def _write_operations(self) -> None:
        store, settings = self.store, self._settings
        for operation, name in zip(store.operation, tables.OPERATION_NAMES, strict=True):
            level = getattr(settings, f"{name}_consistency")
            operation.needed = required_responses(level, store.factor, store.replicas)
            operation.max_distance = tables.REMOTE - 1 if is_local(level) else tables.REMOTE
            operation.timeout_s = getattr(settings, f"{name}_timeout_s")
            operation.edge = self._kernel.probe_row[settings.probe_name(name)]
            self._kernel.state.edge[operation.edge].route = IN_PROCESS  # a replica's own work crosses no network
            if capacity := settings.partition_capacity:
                operation.rate_per_s = getattr(capacity, f"{name}s_per_s")
                operation.burst = max(operation.rate_per_s * capacity.burst_s, 1.0)
        policy, needed = settings.speculative_retry, store.operation[tables.READ].needed
        store.first_reads = {"all": store.replicas, "always": needed + 1}.get(str(policy), needed)
        store.reads_digests = policy != "all"  # Dynamo reads whole values
        store.speculation_s = np.inf if isinstance(policy, str) else policy

    def _write_servers(self, locations: Mapping[str, Location]) -> None:
        zones, regions = list(locations.values()), [location.region for location in locations.values()]
        servers = self._resize("server", len(locations))
        servers["instance"] = [self._kernel.instance_row[host] for host in locations]
        servers["node"] = self._kernel.state["instance"]["node"][servers["instance"]]
        servers["zone"], servers["region"] = list(map(zones.index, zones)), list(map(regions.index, regions))
        servers["token"] = [name_hash(f"server {row}") for row in range(len(servers))]
        data = servers[: self.store.data_servers]
        peers = self._resize("peer", len(servers) * len(data))
        for field in ("instance", "zone", "region"):
            peers["distance"] += np.not_equal.outer(servers[field], data[field]).ravel()
        for lists in (peers["hints"], *(servers["stage"][name] for name in ("pending", "waiting", "running"))):
            lists["head"] = lists["tail"] = NONE

    def _register_group(self) -> None:
        """Add the store to the kernel's replica groups, through which its steps and events reach the unit."""
        state, instances = self._kernel.state, self.arrays["server"]["instance"]
        number, first = int(np.count_nonzero(state.group["count"])), int(state.group["count"].sum())
        check_table_capacity("group", number + 1)
        check_table_capacity("replica", first + 1 + len(instances))
        group, members = state.group[number], state.replica[first : first + 1 + len(instances)]
        group.first, group.count = first, len(members)
        group.rules = entry.RULES.address(entry.handle_cassandra_operation)
        members["group"], members["instance"] = number, [NONE, *instances]
        members[0].key, self.store.first_member = address_in_python(self.store), first + 1
        self._kernel.kept = (*self._kernel.kept, self.store)
        state.service["group"][state.instance["service"][instances]] = number
        state.reserve = max(state.reserve, self.store.spare_rows)

    def _resize(self, name: str, capacity: int) -> np.ndarray:
        """Create a table, or replace it by a larger one with the same first rows."""
        old, new = self.arrays.get(name), np.zeros(capacity, tables.ARRAYS[name])
        if old is not None:
            new[: len(old)] = old
            release_addresses(old)
        self._kernel.kept = (*(array for array in self._kernel.kept if array is not old), new)
        self.arrays[name], self.store[name].address, self.store[name].capacity = new, address_in_python(new), capacity
        return new

    def _enlarge_tables(self) -> None:
        store = self.store
        for name in tables.GROWING:
            needed = int(store[name].rows.used + 2 * store.spare_rows)
            if needed > store[name].capacity:
                self._resize(name, 1 << needed.bit_length())
        if store.hash_bucket.capacity < store.row.capacity:
            self._resize("version", store.row.capacity * store.replicas)
            self._resize("hash_bucket", store.row.capacity).fill(NONE)
            self.notify(entry.REHASH, self._settings.hosts[0])
        store.growth_signal = self._cluster.env.await_kernel_signal(lambda _: self._enlarge_tables())

    def _log_results(self) -> None:
        counts = {result: count for result, column in RESULTS.items() if (count := int(self.store.results[column]))}
        self._cluster.record(self._settings.name, COORDINATED, self._settings.name, json.dumps(counts, sort_keys=True))
        if unused := {(self._settings.name, kind) for cause, kind in REASONS.items() if cause not in counts}:
            self._cluster._failure_notes.ruled_out |= unused


class CoordinatorProcess(FailureDetector):
    """Reports to the unit when a coordinator starts or crashes, and which replicas it believes to be down."""

    def __init__(self, cluster: Cluster, host: str, settings: Cassandra, deployment: CompiledDeployment) -> None:
        super().__init__(cluster, host, COORDINATOR, settings, settings.data_hosts, REPLICA)
        self._deployment = deployment

    def started(self) -> None:
        super().started()
        self._deployment.notify(entry.STARTED, self.host)

    def crashed(self) -> None:
        self._deployment.notify(entry.CRASHED, self.host)

    def liveness_changed(self, server: str) -> None:
        is_down = server in self.down_since_s
        name, event = self.settings.name, "marked_down" if is_down else "marked_up"
        self.cluster.record(name, event, server, self.host, timed_by=timer_names(name, "down_after") if is_down else ())
        self._deployment.notify(entry.MARK_DOWN if is_down else entry.MARK_UP, self.host, server)


class ReplicaProcess(Daemon):
    """Answers the heartbeats to a data server, and reports its crashes to the unit."""

    def __init__(self, cluster: Cluster, host: str, deployment: CompiledDeployment) -> None:
        super().__init__(cluster, host, REPLICA)
        self._deployment = deployment

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        reply(None)

    def crashed(self) -> None:
        self._deployment.notify(entry.CRASHED, self.host)
