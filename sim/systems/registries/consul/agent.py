"""A client agent: the services of its node, their checks, and their synchronization with the servers.

Source: Consul 1.17, `agent/agent.go` (registration; `persistService`, `purgeService`: on disk before the answer;
reaping of critical services), `agent/checks/check.go` (HTTP and TCP checks: the first after a random part of the
interval, the next an interval after the last ended), `agent/ae/ae.go` and `agent/local/state.go` (a change goes to the
servers at once; all is compared every interval and a random part of it, which grows with the cluster; a failed
synchronization is made again after 15 s and as long at random).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any

from sim.engine._control.timers import Timer
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.systems.protocols.swim.config import scaled_interval_s
from sim.systems.registries.consul.calls import RpcFailed, ServerPool
from sim.systems.registries.consul.catalog import CatalogInstance, Deregister, Register, Status
from sim.systems.registries.consul.server import CatalogWrite, KeyQuery, NodeEntriesRequest, RenewSession, ServiceQuery
from sim.systems.registries.gossip_member import GossipMember, GossipPool
from sim.systems.registries.probing import HealthState

if TYPE_CHECKING:
    from sim.systems.registries.consul import Consul


DEFINITION_BYTES = 1000.0
"""Size of a service definition, stored as JSON in its own file."""
SYNC_RETRY_S = 15.0
"""Delay before a failed synchronization is retried; a random stagger of up to the same length is added."""
SYNC_SCALE_THRESHOLD = 128


@dataclass(eq=False, slots=True)
class LocalInstance:
    """An agent's state of one instance on its node."""

    entry: CatalogInstance
    check: HealthState
    """The instance's health check state. The first check result counts immediately, because Consul's success and
    failure counters start at their thresholds."""
    critical_since_s: float | None = None
    in_sync: bool = True
    is_gone: bool = False


class ConsulAgent(Daemon):
    """The Consul client agent of one node. `registered` lists its instances at time 0."""

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        node: str,
        settings: Consul,
        pool: GossipPool,
        registered: Sequence[CatalogInstance],
    ) -> None:
        self.gossip = GossipMember(cluster, host, pool, settings.hosts)  # which starts first
        super().__init__(cluster, host, f"{settings.name}.agent")
        self.node, self.settings = node, settings
        self.kept["services"] = {entry.instance: entry for entry in registered}

    # Lifecycle

    def started(self) -> None:
        self.locals: dict[str, LocalInstance] = {}
        self._deregistering: dict[str, Deregister] = {}
        self._retry: Timer | None = None
        self.servers = ServerPool(self, self.settings.addresses)
        for entry in self.kept["services"].values():
            self._add_instance(entry, "passing" if self.is_old else "critical", in_sync=self.is_old)
        self._plan_full_sync(self.uniform() if self.is_old else 1.0)
        reap_s = self.settings.reap_interval_s
        self.every(reap_s, self._reap_critical_instances, reap_s * self.uniform(), self._reap_due_s)
        if not self.is_old:
            self._sync_full()

    def _add_instance(self, entry: CatalogInstance, status: Status, in_sync: bool) -> None:
        if not self.settings.check:
            status = "passing"
        limits = self.settings.success_before_passing, self.settings.failures_before_critical
        local = LocalInstance(
            entry._replace(status=status), HealthState.initial_state(*limits, status == "passing"), in_sync=in_sync
        )
        local.critical_since_s = self.clock_s if status == "critical" else None
        self.locals[entry.instance] = local
        if self.settings.sends_probes:
            self.after(self.settings.interval_s * self.uniform(), self._run_health_check, local)

    # Processes of the node

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        match message:
            case CatalogWrite() | RenewSession():
                self.servers.call(message, reply)
            case KeyQuery() | ServiceQuery():
                self.servers.call(message, reply, message.wait_s)
            case Register(entry):
                self._register_instance(entry)
                self._persist(lambda services: services.update({entry.instance: entry}), lambda: reply(True))
            case Deregister(_, instance):
                self._withdraw_instance(instance, lambda: reply(True))
            case _:
                raise AssertionError(f"{self.address} was asked {message}")

    def _register_instance(self, entry: CatalogInstance) -> None:
        """Register an instance. If it is already known, its health check continues unchanged."""
        if entry.instance not in self.locals:
            self._add_instance(entry, "critical", in_sync=False)
        self._sync_changes()

    def _withdraw_instance(self, instance: str, then: Callable[[], None] = lambda: None) -> None:
        local = self.locals.pop(instance, None)
        self._persist(lambda services: services.pop(instance, None), then)
        if local is not None:
            local.is_gone = True
            self._deregistering[instance] = Deregister(self.node, instance)
            self._sync_changes()

    def _persist(self, change: Callable[[dict[str, CatalogInstance]], object], then: Callable[[], None]) -> None:
        """Write a change to the data directory, and call `then` once it is on disk."""

        def written() -> None:
            change(self.kept["services"])
            then()

        self.flush(DEFINITION_BYTES, written)

    # Checks

    def _run_health_check(self, local: LocalInstance) -> None:
        if local.is_gone:
            return

        def ended(outcome: str, taken_s: float) -> None:
            if local.is_gone:
                return
            self.after(self.settings.interval_s, self._run_health_check, local)
            if local.check.record_result(outcome == "ok"):
                self._on_health_change(local)

        self.issue(self.settings.probe_name(local.entry.service), ended, local.entry.instance)

    def _on_health_change(self, local: LocalInstance) -> None:
        passes = local.check.is_healthy
        local.entry, local.in_sync = local.entry._replace(status="passing" if passes else "critical"), False
        local.critical_since_s = None if passes else self.clock_s
        self.cluster.record(self.settings.name, "healthy" if passes else "unhealthy", local.entry.instance, "check")
        self._sync_changes()

    def _reap_due_s(self) -> float:
        """Return the earliest time at which an instance may have to be deregistered."""
        after_s = self.settings.deregister_critical_after_s
        since_s = [local.critical_since_s for local in self.locals.values() if local.critical_since_s is not None]
        return inf if after_s is None else min(since_s, default=self.clock_s) + after_s

    def _reap_critical_instances(self) -> None:
        """Deregister the instances that have been critical for too long."""
        after_s = self.settings.deregister_critical_after_s
        if after_s is None:
            return
        for instance, local in list(self.locals.items()):
            if local.critical_since_s is not None and self.clock_s - local.critical_since_s > after_s:
                self._withdraw_instance(instance)

    # Anti-entropy

    def _sync_changes(self) -> None:
        for local in self.locals.values():
            if not local.in_sync:
                local.in_sync = True
                self.servers.call(CatalogWrite(Register(local.entry)), partial(self._on_register_reply, local))
        deregistering, self._deregistering = self._deregistering, {}
        for command in deregistering.values():
            self.servers.call(CatalogWrite(command), partial(self._on_deregister_reply, command))

    def _on_register_reply(self, local: LocalInstance, answer: Any) -> None:
        if isinstance(answer, RpcFailed):
            local.in_sync = False
            self._schedule_sync_retry()

    def _on_deregister_reply(self, command: Deregister, answer: Any) -> None:
        if isinstance(answer, RpcFailed) and command.instance not in self.locals:
            self._deregistering[command.instance] = command
            self._schedule_sync_retry()

    def _schedule_sync_retry(self) -> None:
        if self._retry is None:
            self._retry = self.after(SYNC_RETRY_S + self._random_stagger_s(SYNC_RETRY_S), self._sync_full)

    def _sync_full(self) -> None:
        self._retry = None
        self.servers.call(NodeEntriesRequest(self.node), self._on_catalog_listing)

    def _on_catalog_listing(self, answer: Any) -> None:
        if isinstance(answer, RpcFailed):
            self._schedule_sync_retry()
            return
        for local in self.locals.values():
            local.in_sync = answer.get(local.entry.instance) == local.entry
        for instance in sorted(answer.keys() - self.locals.keys()):
            self._deregistering[instance] = Deregister(self.node, instance)
        self._sync_changes()

    def _plan_full_sync(self, share: float = 1.0) -> None:
        interval_s = self.settings.sync_interval_s
        self.after(share * (interval_s + self._random_stagger_s(interval_s)), self._full_sync_is_due)

    def _full_sync_is_due(self) -> None:
        self._plan_full_sync()
        self._sync_full()

    def _random_stagger_s(self, interval_s: float) -> float:
        return self.uniform() * scaled_interval_s(interval_s, len(self.gossip.member.roster), SYNC_SCALE_THRESHOLD)
