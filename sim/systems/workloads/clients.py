"""Send the operations of workloads to one service, and record their history."""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from itertools import count
from math import inf, nextafter
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.engine.observed.workloads import LIVE, LIVE_WITHIN_S, CheckOutcome
from sim.model import Component, Model, PluginChoice
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.sharding import KeySubset
from sim.systems.data.value_store import open_access
from sim.systems.python.base import create
from sim.systems.workloads.base import WORKLOADS, Workload
from sim.systems.workloads.checking import Checker, user_code
from sim.systems.workloads.history import Operation
from sim.systems.workloads.script import FINAL_SESSION, PROBE_SESSION, ScriptedOperation, read_script

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.data.direct import DirectAccess

FINAL_READS_S = 10.0
"""The time after which unanswered final reads are abandoned."""
FINAL_TRIES, FINAL_RETRY_S = 3, 0.2
FINAL_ROUNDS, MIN_FINAL_READERS = 20, 8
"""An instance gets its final reads in about so many rounds, because one burst could overload it."""
_FINAL_STREAM = 1 << 30
OnEnd = Callable[[Operation, Any], object]
"""Gets an operation that has ended, and its error or None."""


@dataclass(frozen=True, slots=True)
class ServiceWorkload(Component):
    """The traffic classes that send a workload to one service. They share one history."""

    name: str
    service: str
    sources: dict[str, PluginChoice]

    @property
    def settle_s(self) -> float:
        return float(max(choice.params["settle"] for choice in self.sources.values()))

    @property
    def live_within_s(self) -> float:
        """The time for the check of liveness, or 0 if there is none or the workload has its own."""
        times_s = [choice.params.get("live_within", 0.0) for choice in self.sources.values()]
        return 0.0 if LIVE in self.guarantees else float(max(times_s))

    @property
    def ending_s(self) -> float:
        """A bound on the time from the end of the traffic to the last check."""
        return self.settle_s + FINAL_READS_S + 10 * self.live_within_s

    @property
    def guarantees(self) -> tuple[str, ...]:
        return tuple(WORKLOADS[next(iter(self.sources.values())).name].guarantees)

    def start(self, cluster: Cluster) -> None:
        cluster.components[self.name] = WorkloadRun(cluster, self)


def with_workload_parameters(model: Model, changes: Callable[[str], Mapping[str, Any]]) -> Model:
    """Return a model with the parameters that a function returns for each traffic class, and time for its checks."""

    def changed(workload: ServiceWorkload) -> ServiceWorkload:
        sources = {name: replace(one, params={**one.params, **changes(name)}) for name, one in workload.sources.items()}
        return replace(workload, sources=sources)

    components = tuple(changed(one) if isinstance(one, ServiceWorkload) else one for one in model.components)
    drain_s = max([model.run.drain_s, *(one.ending_s for one in components if isinstance(one, ServiceWorkload))])
    return replace(model, components=components, run=replace(model.run, drain_s=drain_s))


def with_liveness_checks(model: Model) -> Model:
    if any(isinstance(one, ServiceWorkload) and one.live_within_s for one in model.components):
        return model
    return with_workload_parameters(model, lambda source: {"live_within": LIVE_WITHIN_S})


class WorkloadRun:
    def __init__(self, cluster: Cluster, settings: ServiceWorkload) -> None:
        self.env, self.runtime, model = cluster.env, cluster.components["processes"], cluster.env.tables.model
        self.service, self._shard_map = settings.service, self.runtime.network.keys.shard_maps.get(settings.service)
        names = self._shard_map.shards if self._shard_map else [settings.service]
        parts = [service for service in model.services if service.name in names]
        self.initial_counts = {part.name: len(part.instances) for part in parts}
        self.instances = {one.name: (part.name, at) for part in parts for at, one in enumerate(part.all_instances)}
        """The service or shard of each instance, and its ordinal there."""
        self.access = cache(self._open_store)
        self.history: list[Operation] = []
        self.positions, self.values = count(), count(1)
        self.clients = [Clients(self, name, choice) for name, choice in settings.sources.items()]
        self.checker = Checker(cluster, settings.service, self.clients[0].workload, self.history)
        self._readers, self._repetitions, self._live_within_s = 0, FINAL_TRIES, settings.live_within_s
        self.liveness: Any = None
        self.on_finished: Callable[[], object] = lambda: None
        if self._live_within_s:
            self.checker.liveness = CheckOutcome(LIVE, 0, "the run ended before this check")
        has_final_reads = type(self.clients[0].workload).final_reads is not Workload.final_reads
        self.is_finished = not (has_final_reads or self._live_within_s)
        if not self.is_finished:
            self.env.tables.state["cohort_open"] += 1  # the run goes on until `_finish`
            self.env.call_later(nextafter(model.run.duration_s + settings.settle_s, inf), self._begin_final_reads)

    def _open_store(self, store: str, reads_at: str = "") -> DirectAccess:
        return open_access(self.runtime.network, store, reads_at)

    def shard_of(self, key: int) -> str:
        """Return the shard that has a key, or the service if it has no shards."""
        return str(self._shard_map.shard_of(key)) if self._shard_map else self.service

    def owners(self, key: int | None) -> Sequence[str | None]:
        """Return the instances that must have a key in the end. None stands for the one that the balancer picks."""
        if self.runtime.hosts.keys().isdisjoint(self.instances):  # a gateway
            return [None]
        if key is None:
            return list(self.instances)
        if self.is_partitioned:
            return [None]
        shard = self.shard_of(key)
        return [name for name, (part, _) in self.instances.items() if part == shard]

    @cached_property
    def is_partitioned(self) -> bool:
        """Whether clients or a gateway send each key to its own instance."""
        calls = (edge for edge in self.env.tables.edges if edge.service in self.initial_counts)
        policies = (edge.policy for edge in calls if edge.client not in self.initial_counts)
        return not self.clients[0].workload.sticky and any(
            POLICIES[policy.balance.policy].goes_by_key()
            or any(issubclass(FILTERS["subset"][use.name], KeySubset) for use in policy.filters.get("subset", ()))
            for policy in policies
        )

    def _begin_final_reads(self) -> None:
        with user_code(workload := self.clients[0].workload):
            calls = list(workload.final_reads(self.history))
        self._read_everywhere(calls)
        self.env.call_later(FINAL_READS_S, self._abandon_final_reads)

    def _abandon_final_reads(self) -> None:
        self._repetitions = 0
        self._release(self._readers)

    def _read_everywhere(self, calls: Sequence[tuple[Any, ...]]) -> None:
        readers, running = min(max(len(calls) // FINAL_ROUNDS, MIN_FINAL_READERS), len(calls)), self.runtime.processes
        queues: dict[str | None, deque[tuple[Any, int]]] = {}
        for call in calls:
            for name in self.owners(self.clients[0].key_of(call[0], call[1:])):
                if name is None or name in running:
                    queues.setdefault(name, deque()).append((call, 1))
        self._readers = 1 + readers * len(queues)
        for name in list(queues) * readers:
            self._read_next(name, queues[name])
        self._release(1)

    def _read_next(self, instance: str | None, queue: deque[tuple[Any, int]]) -> None:
        if not queue:
            self._release(1)
            return
        call, tries = queue.popleft()

        def then(operation: Operation, error: Any) -> None:
            again = operation.status != "ok" and tries < FINAL_TRIES
            if again:
                queue.append((call, tries + 1))
            self.env.call_later(FINAL_RETRY_S if again else 0.0, self._read_next, instance, queue)

        stream = _FINAL_STREAM + len(self.history)
        self.clients[0].send(
            ScriptedOperation(self.env.now, FINAL_SESSION, instance, call[0], tuple(call[1:]), stream), then=then
        )

    def _release(self, readers: int) -> None:
        is_last, self._readers = self._readers == readers > 0, self._readers - readers
        if not is_last:
            return
        if self._repetitions and (calls := list(self.clients[0].workload._repeated_reads(self.history))):
            self._repetitions -= 1
            self._read_everywhere(calls)
        elif self._live_within_s:
            self.env.call_later(0.0, self._check_liveness)
        else:
            self._finish(None)

    def _check_liveness(self) -> None:
        from sim.systems.workloads.liveness import LivenessCheck  # asyncio takes long to import

        self.checker.outcomes()  # before the probes change any data
        self.liveness = LivenessCheck(self, self._live_within_s, self._finish)

    def _finish(self, liveness: CheckOutcome | None) -> None:
        self.checker.liveness, self.is_finished = liveness, True
        self.env.tables.state["cohort_open"] -= 1
        self.env.tables.state["unchecked"] = 0
        self.on_finished()


class Clients:
    """The sessions of one traffic class."""

    def __init__(self, run: WorkloadRun, name: str, choice: PluginChoice) -> None:
        self.name, self._run, self._model = name, run, run.env.tables.model
        self._row = [source.name for source in self._model.sources].index(name)
        targets = self._model.sources[self._row].targets
        self._targets = {(target.service, target.endpoint): position for position, target in enumerate(targets)}
        is_store = any(one.name == targets[0].service for one in self._model.directories)
        self._store = run.access(run.service, targets[0].endpoint) if is_store else None
        self.workload: Workload = create(
            WORKLOADS[choice.name].definition,
            choice.params,
            run.env,
            f"workload:{name}",
            _values=run.values,
            _access=run.access,
            _store_lookups={},
        )
        mix = self.mix = self.workload.mix()
        self._endpoints, self._weights = list(mix), list(mix.values())
        self.sent: list[tuple[ScriptedOperation, Operation]] = []
        run.runtime.take_over(self._row, (lambda index, user: None) if choice.params["script"] else self._on_arrival)
        for position, line in enumerate(read_script(choice.params["script"])):
            run.env.call_later(line.time_s, self.send, line._replace(stream=position) if line.stream is None else line)

    def _on_arrival(self, index: int, user: int) -> None:
        run, workload = self._run, self.workload
        if run.env.now > self._model.run.duration_s:
            return
        if user < 0:
            session = workload.random.randrange(workload.sessions or sum(run.initial_counts.values()))
        else:
            session = user - int(run.env.tables.state["source"]["first_user"][self._row])
        [endpoint] = workload.random.choices(self._endpoints, self._weights)
        self.send(ScriptedOperation(run.env.now, session, None, endpoint, self.draw_arguments(endpoint), index), user)

    def draw_arguments(self, endpoint: str, key: tuple[Any, ...] = ()) -> tuple[Any, ...]:
        """Return the arguments of a new operation. A built-in workload's then concern the key in `key`, if any."""
        with user_code(self.workload):
            if not isinstance(args := self.workload.arguments(endpoint), tuple | list):
                raise DsimError(f"arguments returned {args!r:.40}; must return a tuple")
        return self.workload._with_key(endpoint, tuple(args), *key) if key else tuple(args)

    @cached_property
    def may_call_any_instance(self) -> bool:
        """Whether an operation could reach each owner of its key, whatever the state of the clients' policies."""
        policy = self._model.sources[self._row].policy
        is_restricted = any(map(policy.filters.get, ("subset", "locality", "filters"))) or self._run.is_partitioned
        is_own = hasattr(POLICIES[policy.balance.policy], "definition")
        return not (is_restricted or is_own or self._run.env.tables.reserve_instances)

    def key_of(self, endpoint: str, args: Sequence[Any]) -> int | None:
        """Return the key that an operation's arguments give, or None."""
        known = {"key": args[0]} if args and self.workload._starts_with_key else {}
        key: int | None = self._run.runtime.network.keys.of_call(self._run.service, endpoint, args, known)
        return key

    def send(self, line: ScriptedOperation, user: int = -1, then: OnEnd | None = None) -> Operation:
        """Send an operation now."""
        run, is_final = self._run, line.session < 0
        if line.endpoint not in self._endpoints:
            raise DsimError(f"{type(self.workload).__name__} calls {line.endpoint!r}; add that endpoint to its mix")
        purpose = "probe" if line.session == PROBE_SESSION else "final"
        session = f"{purpose}@{line.instance or run.service}" if is_final else f"{self.name}.c{line.session + 1}"
        operation = Operation(session, line.endpoint, line.args, run.env.now, next(run.positions), is_final=is_final)
        if line.session != PROBE_SESSION:
            run.history.append(operation)
        if not is_final:
            self.sent.append((line, operation))
        if (key := self.key_of(line.endpoint, line.args)) is None:
            key = run.runtime.traffic_key(self._row, line.stream)
        part, server = run.instances[line.instance] if line.instance else (run.shard_of(key), -1)
        if self.workload.sticky and not line.instance:
            server = line.session % run.initial_counts[part]
        endpoint, command, on_end = line.endpoint, None, partial(self._on_end, operation, then)
        if self._store:
            part, endpoint, command = (call := getattr(self._store, endpoint)(*line.args)).send(None)
            key, on_end = command.key, partial(_finish_store_call, call, on_end)
        message = run.runtime.issue(
            self._row,
            self._targets[part, endpoint],
            command.shown if command else line.args,
            on_end,
            client=session,
            index=line.stream,
            user=user,
            server=server,
            key=key,
            command=command,
        )
        message.operation = operation
        return operation

    def _on_end(self, operation: Operation, then: OnEnd | None, result: Any, error: Any) -> None:
        operation.returned_s = self._run.env.now
        if error is None:
            operation.status, operation.result, operation.end = "ok", result, next(self._run.positions)
        elif error.is_definite:
            operation.status = "failed"
        with user_code(self.workload):
            self.workload.on_response(operation)
        if then:
            then(operation, error)


def _finish_store_call(call: Any, then: Callable[[Any, Any], None], reply: Any, error: Exception | None) -> None:
    from sim.engine.processes.messages import CallError  # reading a scenario needs no engine

    try:
        call.throw(error) if error else call.send(reply)
    except StopIteration as stop:
        then(stop.value, None)
    except CallError as failure:
        then(None, failure)
