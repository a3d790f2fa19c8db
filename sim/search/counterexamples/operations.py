"""Send the operations of a fault schedule, as the scenario's own clients could have sent them."""

from collections.abc import Callable, Sequence
from random import Random

from sim.core.traffic import Closed
from sim.engine.cluster import Cluster
from sim.search.counterexamples import weights
from sim.search.counterexamples.schedules import Call, FaultSchedule
from sim.search.counterexamples.weights import weighted
from sim.systems.workloads.clients import WorkloadRun
from sim.systems.workloads.history import Operation
from sim.systems.workloads.script import ScriptedOperation

PATIENCE = 3.0
"""The usual latencies for which a client waits for a response, before it sends its next operation anyway."""
Calls = Sequence[tuple[Call, str | None]]
"""Operations in order, each with its instance, if any."""


class OperationSender:
    """`tick` returns an unused time after a given one. `on_success` gets the instance that has served an operation."""

    def __init__(
        self,
        cluster: Cluster,
        workloads: Sequence[WorkloadRun],
        schedule: FaultSchedule,
        random: Random,
        tick: Callable[[float], float],
        on_success: Callable[[str | None], None],
    ) -> None:
        self._env, self._hosts = cluster.env, cluster.components["processes"].hosts
        self._schedule, self._random, self._tick, self._on_success = schedule, random, tick, on_success
        self._clients = {clients.name: (run, clients) for run in workloads for clients in run.clients}
        self._keys: dict[str, tuple[object, ...]] = {}
        self.remaining = schedule.most_operations

    def send_burst(self) -> None:
        """Send a few operations one after the other, or nearly at once; often to the same instance."""
        random, hosts = self._random, list(self._hosts)
        instance = random.choice(hosts) if hosts and random.random() < weights.ONE_INSTANCE_BURST_CHANCE else None
        size = weighted(random, weights.BURST_SIZES)
        calls = [(weighted(random, dict(self._schedule.call_weights)), instance) for _ in range(size)]
        if random.random() < weights.SEQUENTIAL_BURST_CHANCE:
            self.send_at(self._env.now, calls)
            return
        for call in calls:
            self.send_at(self._env.now + self._schedule.latency_s * random.random() ** weights.BURST_SKEW, [call])

    def send_at(self, time_s: float, calls: Calls, then: Callable[[], object] = lambda: None) -> None:
        """Send operations one after the other, and call `then` after the last."""
        if not calls:
            then()
        elif (time_s := self._tick(time_s)) < self._env.tables.model.run.duration_s:
            self._env.call_at(time_s, 0, self._send, calls, then)

    def _send(self, calls: Calls, then: Callable[[], object]) -> None:
        ((source, endpoint), wanted), *rest = calls
        if not self.remaining or not (sessions := self._free_sessions(source)):
            return
        self.remaining -= 1
        run, clients = self._clients[source]
        args = clients.draw_arguments(endpoint, self._keys.get(run.service, ()))
        if self._schedule.has_one_key:
            self._keys.setdefault(run.service, args[:1])
        session, instance = self._route(source, sessions, run.owners(clients.key_of(endpoint, args)), wanted)
        pending = [rest]

        def go_on(operation: Operation | None = None, error: object = None) -> None:
            if operation and operation.status == "ok":
                self._on_success(operation.instance)
            if pending:
                self.send_at(self._env.now, pending.pop(), then)

        clients.send(ScriptedOperation(self._env.now, session, instance, endpoint, args, len(clients.sent)), then=go_on)
        self._env.call_later(PATIENCE * self._schedule.latency_s, go_on)

    def _free_sessions(self, source: str) -> Sequence[int]:
        """A closed-loop user has only one operation at a time."""
        run, clients = self._clients[source]
        arrivals = next(one.arrivals for one in self._env.tables.model.sources if one.name == source)
        if not isinstance(arrivals, Closed):
            return range(clients.workload.sessions or sum(run.initial_counts.values()))
        busy = {line.session for line, operation in clients.sent if operation.returned_s > self._env.now}
        return [user for user in range(min(arrivals.users, self._schedule.most_operations)) if user not in busy]

    def _route(
        self, source: str, sessions: Sequence[int], owners: Sequence[str | None], wanted: str | None
    ) -> tuple[int, str | None]:
        """Return a session and an instance that the scenario's own clients could have used together."""
        (run, clients), random = self._clients[source], self._random
        owners = [name for name in owners if name and self._hosts[name]._at.is_wanted]
        instance = wanted if wanted in owners else random.choice(owners or [None])
        if clients.workload.sticky:
            own = run.instances[instance][1] if instance else -1
            return own if own in sessions else random.choice(sessions), None
        session = sessions[0] if random.random() < weights.FIRST_SESSION_CHANCE else random.choice(sessions)
        return session, instance if clients.may_call_any_instance else None
