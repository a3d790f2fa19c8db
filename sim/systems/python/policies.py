"""`sim.Balancer` and `sim.Limit`: load balancers and admission control in plain Python.

The kernel calls their adapters like compiled hooks. The first word of a hook's state record holds the number of its
Python object. A crash resets that record, so that a restarted process gets a new object.
"""

from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

import numpy as np

from sim.core.compiled.draws import draw
from sim.core.compiled.jit import KERNEL
from sim.core.errors import DsimError
from sim.core.user_code import Extension
from sim.engine.clock import Environment
from sim.engine.kernel_loop import loop
from sim.kernel.rpc.hooked import HookPlugin, attempt_outcome
from sim.kernel.state import codes
from sim.model.balancing.policy import POLICIES, Policy
from sim.model.limits.limit import LIMITS
from sim.model.limits.limit import Limit as CompiledLimit
from sim.systems.python.base import Simulated, adapter, class_of, create


@dataclass(eq=False)
class Server:
    """An instance, as one client sees it. It is always the same object, so it can be the key of a dict."""

    name: str
    index: int
    """Its position in its service, from 0."""
    node: str
    zone: str
    outstanding: int = 0
    """The number of this client's requests that await its response."""


class Response(NamedTuple):
    """How an attempt ended."""

    outcome: str
    """`ok`, `error`, `timeout`, `refused`, `shed` …"""
    latency_s: float

    @property
    def ok(self) -> bool:
        """Whether the attempt succeeded."""
        return self.outcome == "ok"


class RequestInfo:
    """The request that a balancer or a limit decides about."""

    __slots__ = "_env", "_key", "_seed", "_source", "index"
    index: int
    """The number of the request in its traffic class."""

    def __init__(self, env: Environment, source: int, index: int, seed: int, key: int = 0) -> None:
        self._env, self._source, self._seed, self._key = env, source, seed, key
        self.index = index

    @property
    def key(self) -> int:
        """The request's `key`."""
        return self._key

    @property
    def priority(self) -> int:
        """The request's `priority`; higher is more important."""
        return int(KERNEL.callable(loop._request_priority)(self._env.tables.entry, self._source, self.index))

    @property
    def labels(self) -> tuple[str, ...]:
        """The `labels` of the request's traffic class."""
        tables = self._env.tables
        return () if self._source == codes.NONE else tables.model.sources[tables.client_groups[self._source][1]].labels

    def uniform(self, k: int = 0) -> float:
        """Return this attempt's k-th random number in (0, 1). It is the same in all variants."""
        return draw(self._seed, k)


class Balancer(Simulated, Extension):
    """A load balancer in plain Python. Each client has its own object for each service, and a new one after a crash.

    Pass the class as `balance`. A scenario file names it in snake case.
    """

    client_number: int
    """The position of the calling instance in its service, from 0; 0 for a traffic class."""
    _taken, _required = POLICIES, "pick"

    @abstractmethod
    def pick(self, servers: Sequence[Server], request: RequestInfo) -> Server:
        """Return one of `servers`, the instances that the client knows. Called only if there is a choice."""

    def on_response(self, server: Server, response: Response) -> None:
        """Called when an attempt has ended, also by a timeout."""

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        POLICIES[name] = adapter(_PythonPolicy, name, definition)


class Limit(Simulated, Extension):
    """Admission control in plain Python. Each instance has its own object, and a new one after a crash.

    Pass the class as a service's `limit`. A scenario file names it in snake case.
    """

    instance: str
    """The name of the instance."""
    _taken, _required = LIMITS, "admit"

    @property
    def present(self) -> int:
        """The number of requests that the instance is serving or that wait there."""
        return int(self._env.tables.state["instance"]["in_system"][self._env.tables.instance_row[self.instance]])

    @abstractmethod
    def admit(self, request: RequestInfo) -> bool:
        """Return whether to accept a request that has arrived. Otherwise it is `shed`."""

    def on_done(self, response: Response) -> None:
        """Called when an accepted request leaves the instance. Its latency counts from its arrival there."""

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        LIMITS[name] = adapter(_PythonLimit, name, definition)


class _PythonHooks(HookPlugin):
    definition: ClassVar[Any]
    client_state: ClassVar = {"_object": "i8"}

    @classmethod
    def params_at(cls, arena: np.ndarray, word: int) -> Mapping[str, Any]:
        record = arena[word : word + cls.client_type().itemsize // 8].view(cls.client_type())
        return {key: record[key].item() for key in cls.parameters}


class _PythonPolicy(_PythonHooks, Policy):
    @classmethod
    def goes_by_key(cls) -> bool:
        return "key" in class_of(cls.definition).pick.__code__.co_names

    @classmethod
    def _callbacks(cls, env: Environment) -> dict[str, Callable[..., int]]:
        hooks = _BalancerHooks(cls, env)
        return {"pick": hooks.pick, "on_send": hooks.on_send, "on_response": hooks.on_response}


class _BalancerHooks:
    """The balancers of one class in one run. The methods take the arguments of `sim.kernel.state.hooks.HOOK`."""

    def __init__(self, kind: type[_PythonPolicy], env: Environment) -> None:
        self._kind, self._env, self._columns = kind, env, env.tables.columns
        self._clients: list[tuple[Balancer, list[Server]]] = []
        self._hears = class_of(kind.definition).on_response is not Balancer.on_response

    def _client(self, channel: int) -> tuple[Balancer, list[Server]]:
        word, arena = self._columns.channel_client[channel], self._columns.arena
        if not arena[word]:
            self._clients.append(self._new_client(channel, word))
            arena[word] = len(self._clients)
        found: tuple[Balancer, list[Server]] = self._clients[arena[word] - 1]
        return found

    def _new_client(self, channel: int, word: int) -> tuple[Balancer, list[Server]]:
        tables = self._env.tables
        state, zones = tables.state, {node.name: node.zone for node in tables.model.nodes}
        service = tables.model.services[state["channel"]["service"][channel]]
        clients = [(one.name, n) for caller in tables.model.services for n, one in enumerate(caller.all_instances)]
        firsts = [
            *state["instance"]["channels"][: len(clients)],
            *state["source"]["channels"][: len(tables.client_groups)],
        ]
        clients += [(group.name, 0) for group, _ in tables.client_groups]
        name, number = clients[int(np.searchsorted(firsts, channel, side="right")) - 1]
        params, stream = self._kind.params_at(state["arena"], word), f"balancer:{name}:{service.name}:{self._env.now}"
        servers = [Server(one.name, n, one.node, zones[one.node]) for n, one in enumerate(service.all_instances)]
        return create(self._kind.definition, params, self._env, stream, client_number=number), servers

    def pick(self, channel: int, seed: int, call: int, seconds: float, code: int) -> int:
        (balancer, servers), columns = self._client(channel), self._columns
        listing = columns.channel_listing[channel]
        start = columns.listing_start[listing]
        view = [servers[index] for index in columns.member[start : start + columns.listing_count[listing]]]
        picked = balancer.pick(
            view[:],
            RequestInfo(self._env, columns.call_source[call], columns.call_index[call], seed, columns.call_key[call]),
        )
        if picked not in view:
            raise DsimError(f"pick returned {picked!r}; must return one of the servers that it is given")
        return picked.index

    def on_send(self, channel: int, seed: int, index: int, seconds: float, code: int) -> int:
        if self._columns.channel_client[channel]:  # a health check may precede the first pick
            self._client(channel)[1][index].outstanding += 1
        return 0

    def on_response(self, channel: int, task: int, index: int, sent_s: float, code: int) -> int:
        if self._columns.channel_client[channel]:
            balancer, servers = self._client(channel)
            server = servers[index]
            server.outstanding = max(server.outstanding - 1, 0)
            if self._hears:
                balancer.on_response(server, Response(codes.OUTCOMES[attempt_outcome(code)], self._env.now - sent_s))
        return 0


class _PythonLimit(_PythonHooks, CompiledLimit):
    @classmethod
    def needs_queue(cls) -> bool:
        return False

    @classmethod
    def max_concurrent(cls, params: Mapping[str, Any]) -> int | None:
        return None

    @classmethod
    def _callbacks(cls, env: Environment) -> dict[str, Callable[..., int]]:
        columns, limits = env.tables.columns, list[Limit]()

        def limit_of(task: int, cell: int) -> Any:
            word = columns.cell_client[cell]
            if not columns.arena[word]:
                name = list(env.tables.instance_row)[columns.task_instance[task]]
                params = cls.params_at(env.tables.state["arena"], word)
                limits.append(create(cls.definition, params, env, f"limit:{cls.name}:{name}:{env.now}", instance=name))
                columns.arena[word] = len(limits)
            return limits[columns.arena[word] - 1]

        def on_arrival(task: int, seed: int, cell: int, seconds: float, code: int) -> int:
            request = RequestInfo(
                env,
                columns.task_source[task],
                columns.task_index[task],
                columns.task_fresh[task] ^ 1,
                columns.task_key[task],
            )
            admitted = limit_of(task, cell).admit(request)
            if not isinstance(admitted, bool | np.bool_):
                raise DsimError(f"admit returned {admitted!r}; must return True or False")
            return codes.TAKE if admitted else codes.REFUSE

        def on_done(task: int, seed: int, cell: int, sojourn_s: float, code: int) -> int:
            limit_of(task, cell).on_done(Response(codes.OUTCOMES[code], sojourn_s))
            return 0

        return {"on_arrival": on_arrival, "on_done": on_done}
