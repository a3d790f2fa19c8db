"""`replica_lag`: the replicas of a database apply each write later.

They still receive and flush the log on time, as with a replay that is held up. So reads there are stale, and commits
wait only if they wait for the replay. A failover loses nothing more. The replicas stop when the fault begins, until
they are far enough behind, and catch up at their normal speed when it ends.
"""

from collections import deque
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Annotated, Any

from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Fault, Service, Undo, all_of
from sim.model.forms import MistakeError
from sim.model.forms.base import unknown
from sim.model.forms.fields import Duration, custom_parser_metadata, read_identifier, require
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import any_of, one_key_schema, one_or_list_schema
from sim.model.steps.step import calls_in
from sim.systems.failures.form import TargetsForm
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.system import FaultTargetIndex, LeaderName
from sim.systems.failures.target_names import names_role, read_role
from sim.systems.failures.targets import make_list_reader

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster
    from sim.engine.control.groups import LogPosition

STEPS, SHORTEST_STEP_S = 25, 0.001
"""A lagging replica advances in so many steps per delay, so that a write is late by the delay ± 2 %."""


class DelayedReplay:
    """The replay of one replica. Of several delays at once, the longest applies."""

    def __init__(self, cluster: Cluster, instance: str) -> None:
        self._env, self._groups, self._instance = cluster.env, cluster.groups, instance
        self._delays_s: list[float] = []
        self._flushed: deque[tuple[float, LogPosition]] = deque()
        """The times at which the end of the log was read, with the positions that are not replayed yet."""
        self._changes = 0

    def delay(self, delay_s: float) -> Undo:
        def undo() -> None:
            self._delays_s.remove(delay_s)
            self._restart()

        self._delays_s.append(delay_s)
        self._restart()
        return undo

    def _restart(self) -> None:
        self._changes += 1
        if self._delays_s:
            self._env.process(self._replay(max(self._delays_s), self._changes))
        else:
            self._flushed.clear()
            self._groups.resume_replay(self._instance)

    def _replay(self, delay_s: float, changes: int) -> Process:
        steps = min(STEPS, int(delay_s / SHORTEST_STEP_S))
        step_s = max(delay_s / (steps + 0.5), SHORTEST_STEP_S / 2)  # a write waits half a step until it is noticed
        while changes == self._changes:
            self._flushed.append((self._env.now, self._groups.flushed_position(self._instance)))
            due = None
            while self._flushed and self._env.now - self._flushed[0][0] > delay_s - step_s:
                _, due = self._flushed.popleft()
            self._groups.limit_replay(self._instance, due)
            yield self._env.timeout(step_s)


@dataclass(frozen=True, slots=True)
class ReplicaLag(Fault):
    """Each of `servers` applies writes `by_s` seconds later, while it is a replica."""

    by_s: float
    servers: tuple[str, ...]

    @property
    def subject(self) -> str:
        return f"replication {'in' if self.target_kind == 'service' else 'to'} {self.target}"

    @property
    def condition(self) -> str:
        return f"{format_duration(self.by_s, 3)} behind"

    def start(self, cluster: Cluster) -> Undo:
        servers = (self.target,) if self.target_kind == "instance" else self.servers
        replays = (cluster.components.setdefault(f"replay of {name}", DelayedReplay(cluster, name)) for name in servers)
        return all_of(replay.delay(self.by_s) for replay in replays)


def _streams_log(service: Service) -> bool:
    return service.has_primary and len(service.instances) > 1


def _read_replicas(value: Any) -> str | LeaderName:
    if not names_role(value):
        return read_identifier(value)
    role = read_role(value)
    if role.role == "leader" or role.is_node:
        raise MistakeError(f"got {role}; must be a replica; write {{follower: {role.cluster}}}")
    return role


_ONE_TARGET = any_of(IDENTIFIER_SCHEMA, one_key_schema(dict.fromkeys(("follower", "followers"), IDENTIFIER_SCHEMA)))
Replicas = Annotated[
    tuple[str | LeaderName, ...],
    *custom_parser_metadata(make_list_reader(_read_replicas, "service"), one_or_list_schema(_ONE_TARGET)),
]


class ReplicaLagForm(TargetsForm):
    kind = "replica_lag"
    example = "{at: 40s, replica_lag: db, by: 5s, for: 20s}"
    needs = (*TargetsForm.needs, ("traffic",))

    replica_lag: Replicas = require("the replicas of a database, or one of them, apply writes later", "db")
    by: Duration = require("how much later", "5s")

    def _parts(self, target: str | LeaderName, system: FaultTargetIndex) -> list[Any]:
        return system.roles_by_shard(target) if isinstance(target, LeaderName) else system.shards_or_self(target)

    def fault(self, target: str | LeaderName, system: FaultTargetIndex, cause: str) -> Fault:
        if isinstance(target, str):
            return self._lag(target, system, cause)
        store = self._lag(target.cluster, system, cause)
        part = replace(store, target_kind="instance", target=store.servers[0])
        return AtLeader(cause, cause, "several", str(target), self.when, system.cluster(target)[0], part, target.role)

    def _lag(self, target: str, system: FaultTargetIndex, cause: str) -> ReplicaLag:
        databases = [name for name, service in system.services.items() if _streams_log(service)]
        store = system.services.get(target if target in system.services else system.service_of.get(target, ""))
        if store is None:
            raise MistakeError(unknown("database", target, databases, "declare one with replicas under `stores`"))
        if store.name not in databases:
            raise MistakeError(_refusal(target, store, databases))
        if target != store.name:
            return ReplicaLag(cause, cause, "instance", target, self.when, self.by, (target,))
        return ReplicaLag(cause, cause, "service", target, self.when, self.by, tuple(i.name for i in store.instances))

    def idle(self, fault: Fault, system: FaultTargetIndex) -> str:
        store = system.services[fault.target if fault.target_kind == "service" else system.service_of[fault.target]]
        calls = [call for service in system.services.values() for call in calls_in(service.steps)]
        called = {callee for call in calls for callee in (call.callee, *call.policy.mirrored_to)}
        for source in system.sources.values():
            called |= {*((one.service, one.endpoint) for one in source.targets), *source.policy.mirrored_to}
        reads = [one.name for one in store.endpoints if one.role]
        if (store.log and store.log.waits_for_replay) or any((store.name, name) in called for name in reads):
            return ""
        return f"nothing reads from the replicas of {store.name}; call {store.name}.{reads[0]}, or remove it"


def _refusal(target: str, store: Service, databases: list[str]) -> str:
    """Return why the replicas of a store or service cannot lag, and what to write instead."""
    if store.has_primary:
        return f"got {target}, which has no replica; write replicas: 1 in {store.name}, or remove the fault"
    allowed = listed(databases, "or") if databases else "a SQL database with replicas"
    return (
        f"got {target}, which has no read replicas that replay a primary's log; must be {allowed}; "
        "to make a server of another store fall behind, write latency, pause or partition"
    )
