"""A client agent: the services of its node, their checks, and their synchronization with the servers.

Source: Consul 1.17, `agent/agent.go` (registration; `persistService`, `purgeService`: on disk before the answer;
reaping of critical services), `agent/checks/check.go` (HTTP and TCP checks: the first after a random part of the
interval, the next an interval after the last ended), `agent/local/state.go` (what a synchronization sends;
`anti_entropy.py` says when), `agent/consul/client_serf.go` (the agent uses the servers that gossip lists as alive).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.systems.protocols.swim.config import scaled_interval_s
from sim.systems.protocols.swim.messages import Record
from sim.systems.registries.consul.anti_entropy import AntiEntropy
from sim.systems.registries.consul.calls import RpcFailed, ServerPool
from sim.systems.registries.consul.catalog import CatalogInstance, Deregister, Register, Status
from sim.systems.registries.consul.server import CatalogWrite, KeyQuery, NodeEntriesRequest, RenewSession, ServiceQuery
from sim.systems.registries.gossip_member import GossipMember, GossipPool
from sim.systems.registries.probing import HealthState

if TYPE_CHECKING:
    from sim.systems.registries.consul import Consul


DEFINITION_BYTES = 1000.0
"""Size of a service definition, stored as JSON in its own file."""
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
        self.gossip = GossipMember(  # which starts first
            cluster, host, pool, settings.hosts, self._on_member_change, on_event=lambda _: self._sync.on_server_up()
        )
        super().__init__(cluster, host, f"{settings.name}.agent")
        self.node, self.settings = node, settings
        self._server_addresses = dict(zip(settings.hosts, settings.addresses, strict=True))
        self.kept["services"] = {entry.instance: entry for entry in registered}

    # Lifecycle

    def started(self) -> None:
        self.locals: dict[str, LocalInstance] = {}
        self._deregistering: dict[str, Deregister] = {}
        self.servers = ServerPool(self, self.settings.addresses if self.is_old else ())
        self._sync = AntiEntropy(
            self, self.settings.sync_interval_s, self._random_stagger_s, self._sync_full, self._send_changes
        )
        for entry in self.kept["services"].values():
            self._add_instance(entry, "passing" if self.is_old else "critical", in_sync=self.is_old)
        reap_s = self.settings.reap_interval_s
        self.every(reap_s, self._reap_critical_instances, reap_s * self.uniform(), self._reap_due_s)
        self._sync.start()

    def _on_member_change(self, record: Record) -> None:
        address = self._server_addresses.get(record.name)
        if address is None or record.status == "suspect":
            return
        if record.status != "alive":
            self.servers.remove(address)
        elif self.servers.add(address):
            self._sync.on_server_up()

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
            self._deregistering.pop(entry.instance, None)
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
                self._on_health_change(local, has_timed_out=outcome == "timeout")

        self.issue(self.settings.probe_name(local.entry.service), ended, local.entry.instance)

    def _on_health_change(self, local: LocalInstance, *, has_timed_out: bool = False) -> None:
        passes = local.check.is_healthy
        local.entry, local.in_sync = local.entry._replace(status="passing" if passes else "critical"), False
        local.critical_since_s = None if passes else self.clock_s
        event, timed_by = "healthy" if passes else "unhealthy", timer_names(self.settings.name, "interval", "check_ttl")
        timed_by += timer_names(self.settings.name, "timeout") if has_timed_out else ()
        self.cluster.record(self.settings.name, event, local.entry.instance, "check", timed_by=timed_by)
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
        self._sync.on_change()

    def _send_changes(self, done: Callable[[bool], None]) -> None:
        """Send the changes that the servers lack, one after the other, up to the first error."""
        changed = (Register(local.entry) for local in self.locals.values() if not local.in_sync)
        command = next(iter(self._deregistering.values()), None) or next(changed, None)
        if command is None:
            done(True)
        else:
            self.servers.call(CatalogWrite(command), partial(self._on_change_reply, command, done))

    def _on_change_reply(self, command: Register | Deregister, done: Callable[[bool], None], answer: Any) -> None:
        if isinstance(answer, RpcFailed):
            done(False)
            return
        if isinstance(command, Deregister):
            self._deregistering.pop(command.instance, None)
        elif local := self.locals.get(command.entry.instance):
            local.in_sync = local.entry == command.entry
        self._send_changes(done)

    def _sync_full(self, done: Callable[[bool], None]) -> None:
        self.servers.call(NodeEntriesRequest(self.node), partial(self._on_catalog_listing, done))

    def _on_catalog_listing(self, done: Callable[[bool], None], answer: Any) -> None:
        if isinstance(answer, RpcFailed):
            done(False)
            return
        for local in self.locals.values():
            local.in_sync = answer.get(local.entry.instance) == local.entry
        for instance in sorted(answer.keys() - self.locals.keys()):
            self._deregistering[instance] = Deregister(self.node, instance)
        self._send_changes(done)

    def _random_stagger_s(self, interval_s: float) -> float:
        return self.uniform() * scaled_interval_s(interval_s, len(self.gossip.member.roster), SYNC_SCALE_THRESHOLD)
