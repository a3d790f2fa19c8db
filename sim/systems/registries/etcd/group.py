"""A running etcd cluster, and the processes that register in it and discover others.

Source: the service discovery pattern in etcd's documentation (a key under a lease that its owner keeps alive; a read,
then a watch: `clientv3/naming`). etcd leaves the handling of a lost lease to the application: here the process
registers again, as most libraries do, retrying after the setting `retry_s`.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.model.checks.events import InstanceRegistered as Known
from sim.systems.initial_leaders import draw_leading_server
from sim.systems.registries.etcd.client import EtcdClient, Session
from sim.systems.registries.etcd.locks import PREFIX as LOCKS
from sim.systems.registries.etcd.locks import EtcdLocks
from sim.systems.registries.etcd.renewals import renewal_interval_s
from sim.systems.registries.etcd.server import EtcdServer, RangeResponse
from sim.systems.registries.etcd.state import Command, CommandResult, GrantLease, KeyEvent, PutKey, RevokeLease
from sim.systems.registries.locks import lock_user_instances
from sim.systems.registries.raft_group import RaftGroup, etcd_timers

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd


PREFIX = "services"


def service_key(service: str, instance: str = "") -> str:
    """Return the key of an instance or, without one, the key prefix of its service."""
    return f"{PREFIX}/{service}/{instance}"


class EtcdCluster:
    """A running etcd cluster. At time 0 it has a leader, and every instance is registered."""

    def __init__(self, cluster: Cluster, etcd: Etcd) -> None:
        self.cluster, self.etcd = cluster, etcd
        self._service_of = {name: service for service in etcd.registered for name in cluster.instances_of(service)}
        self._called = {host: tuple(called) for host, _, called in etcd.parties(cluster)}
        self._ago_s: dict[str, float] = {}
        self._ttl_s = max(etcd.lease_s, etcd.minimum_ttl_s)
        renewed_every_s = renewal_interval_s(self._ttl_s)
        timers = etcd_timers(self.etcd.heartbeat_s, self.etcd.election_s, self.etcd.pre_vote)
        self.raft = RaftGroup(cluster, etcd.name, etcd.hosts, timers, etcd.costs_in(cluster))
        self.leader = self.raft.leader
        self.servers = {
            host: EtcdServer(cluster, host, self.raft, self.etcd, self._ago_s, self._journal_change)
            for host in etcd.hosts
        }
        self.clients: dict[str, EtcdClient] = {}
        self.locks = EtcdLocks(cluster, etcd.name, self.clients)
        for host in dict.fromkeys([*self._called, *lock_user_instances(etcd.name, cluster)]):
            client = self.clients[host] = EtcdClient(cluster, host, etcd, self._start_client)
            if host in self._service_of and client.is_up:
                self._ago_s[self._initial_lease_id(host)] = renewed_every_s * client.uniform()
        self.raft.bootstrap(self._bootstrap_commands(), draw_leading_server(cluster, etcd))
        self._first_revision = self.servers[etcd.hosts[0]].store.revision

    def client_at(self, host: str) -> EtcdClient:
        if host not in self.clients:
            self.clients[host] = EtcdClient(self.cluster, host, self.etcd, self._start_client)
            self.clients[host].started()
        return self.clients[host]

    def _initial_lease_id(self, host: str) -> str:
        return f"{host}/{self.etcd.name}#0"

    def _bootstrap_commands(self) -> list[Command]:
        """Return the log commands by which all instances are already registered at time 0."""
        commands: list[Command] = []
        for host, service in self._service_of.items():
            if not self.cluster.is_up(host):
                continue
            lease = self._initial_lease_id(host)
            commands += [GrantLease(lease, self._ttl_s), PutKey(service_key(service, host), host, lease)]
            self.cluster.observe(Known(0.0, service, host))
        return commands

    def _start_client(self, client: EtcdClient) -> None:
        """Start a process's registration and watches; called at each start of the process."""
        host = client.host
        if host in self._service_of:
            registration = Registration(client, self.etcd.lease_s, service_key(self._service_of[host], host))
            if client.is_old:
                lease = self._initial_lease_id(host)
                registration.resume(lease, self._ago_s[lease])
            else:
                registration.begin()
        for service in self._called.get(host, ()):
            view = ServiceWatch(client, service)
            if client.is_old:
                view.resume(self.cluster.instances_of(service, spare=False), self._first_revision + 1)
            else:
                view.begin()

    def _journal_change(self, index: int, command: Command, events: Iterable[KeyEvent]) -> None:
        """Write a change of etcd's keys to the run's event log, once, when the first member applies it."""
        if self.raft.is_first_to_apply(index) and self.cluster.env.now > 0.0:
            for event in events:
                self._record_event(event, isinstance(command, RevokeLease) and command.is_over)

    def _record_event(self, event: KeyEvent, is_over: bool) -> None:
        root, _, rest = event.key.partition("/")
        if root == LOCKS and event.after is None:
            self.locks.on_key_deleted(event, is_over)
        service, _, instance = rest.partition("/")
        if root != PREFIX or self._service_of.get(instance) != service:
            return
        if event.after is None:
            timed_by = timer_names(self.etcd.name, "lease") if is_over else ()
            self.cluster.record(self.etcd.name, "expired" if is_over else "deregistered", instance, timed_by=timed_by)
        elif event.before is None:
            self.cluster.record(self.etcd.name, "registered", instance)
            self.cluster.observe(Known(self.cluster.env.now, service, instance))


class Registration:
    """Keeps the key of an instance in etcd for as long as its process lives."""

    def __init__(self, client: EtcdClient, ttl_s: float, key: str) -> None:
        self._client, self._ttl_s, self._key = client, ttl_s, key
        self._session: Session | None = None
        self._is_over = False
        client.on_stop(self._deregister)

    def begin(self) -> None:
        if not self._is_over:
            self._session = Session(self._client, self._ttl_s, self._put_instance_key, self._retry)
            self._session.open()

    def resume(self, lease: str, confirmed_ago_s: float) -> None:
        self._session = Session(self._client, self._ttl_s, self._put_instance_key, self._retry)
        self._session.resume(lease, confirmed_ago_s)

    def _put_instance_key(self, session: Session) -> None:
        def then(result: Any) -> None:
            if not isinstance(result, CommandResult) or result.error:
                self._client.renewals.stop_renewing(session.lease)
                self._retry(session)

        self._client.write(PutKey(self._key, self._client.host, session.lease), then)

    def _retry(self, session: Session) -> None:
        if session is self._session and not self._is_over:
            self._session = None
            self._client.after(self._client.settings.retry_s, self.begin)

    def _deregister(self) -> None:
        """Deregister the instance, because its process is shutting down."""
        self._is_over = True
        if self._session is not None:
            self._session.close()


class ServiceWatch:
    """The instances of one service, as one client knows them."""

    def __init__(self, client: EtcdClient, service: str) -> None:
        self._client, self._service = client, service
        self._prefix = service_key(service)
        self._members: set[str] = set()

    def resume(self, members: Sequence[str], revision: int) -> None:
        """Initialize the client's list of instances from a read that happened before the run began and is still
        current."""
        self._members = set(members)
        self._client.watch(self._prefix, revision, self._on_events)

    def begin(self) -> None:
        """Start with an empty list of instances, and read the current list from etcd."""
        self._publish()
        self._read()

    def _read(self) -> None:
        self._client.read(self._prefix, self._on_range)

    def _on_range(self, answer: Any) -> None:
        if isinstance(answer, RangeResponse):
            self._members = {found.value for found in answer.key_values}
            self._publish()
            self._client.watch(self._prefix, answer.revision + 1, self._on_events)
        else:
            self._client.after(self._client.settings.retry_s, self._read)

    def _on_events(self, events: Sequence[KeyEvent]) -> None:
        if not events:
            self._read()
        for event in events:
            if event.after is not None:
                self._members.add(event.after.value)
            elif event.before is not None:
                self._members.discard(event.before.value)
        self._publish()

    def _publish(self) -> None:
        members = sorted(self._members, key=lambda name: (len(name), name))
        self._client.cluster.publish(self._client.host, self._service, members)
