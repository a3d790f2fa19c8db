"""Maelstrom's clients: the phases of a test (`core.clj`), its history, and the verdict."""

import json
from collections.abc import Iterator, Sequence
from itertools import count, cycle, islice
from typing import Any

import msgspec
import simpy

from sim.systems.maelstrom.network import Json, Network, Steps, topology
from sim.systems.maelstrom.program import Program
from sim.systems.maelstrom.result import MaelstromResult
from sim.systems.maelstrom.workloads import PROTOCOLS, SETUP_RPCS, Rpc
from sim.systems.workloads.broadcast import stable_latencies_s
from sim.systems.workloads.history import Operation, Violation, successful

DEFINITE_CODES = 1, 10, 11, 12, 14, 20, 21, 22, 30
INIT_TIMEOUT_S, TIMEOUT_S, RECOVERY_S = 10.0, 5.0, 10.0
QUANTILES = {"min": 0.0, "p50": 0.5, "p95": 0.95, "p99": 0.99, "max": 1.0}


class Client:
    """Sends one request at a time to one node."""

    def __init__(self, name: str, node: Program) -> None:
        self.name, self.node, self._network = name, node, node.network
        self._message_id, self._response = 0, node.network.env.event()
        node.network.receivers[name] = self._receive

    def _receive(self, message: Json) -> None:
        if message["body"].get("in_reply_to") == self._message_id and not self._response.triggered:
            self._response.succeed(message["body"])
        elif "in_reply_to" not in message["body"]:
            self._network.warnings.setdefault("reply", f"a reply has no in_reply_to: {json.dumps(message):.200}")

    def call(self, kind: str, rpc: Rpc, args: Sequence[Any], timeout_s: float) -> Steps:
        """Return the body of the response, or None after the timeout."""
        self._message_id, self._response = self._message_id + 1, self._network.env.event()
        request = dict(zip(rpc.arguments, args, strict=True), type=kind, msg_id=self._message_id)
        self._network.send(self.name, self.node.name, request)
        yield self._response | self._network.env.timeout(timeout_s)
        response = self._response.value if self._response.triggered else None
        if response and response.get("type") != "error" and (problem := self._check(kind, rpc, response)):
            raise self.node.error_at(f"answered {kind} with {json.dumps(response):.200}; {problem}")
        return response

    def _check(self, kind: str, rpc: Rpc, response: Json) -> str | None:
        if response.get("type") != f"{kind}_ok":
            return f"the type must be {kind}_ok or error"
        if kind != "init" and (extra := response.keys() - {"type", "msg_id", "in_reply_to", rpc.result}):
            self._network.warnings.setdefault("field", f"Maelstrom would reject the field {min(extra)!r} in {kind}_ok")
        if rpc.result:
            try:
                msgspec.convert(response[rpc.result], rpc.result_type)
            except KeyError:
                return f"the field {rpc.result!r} is missing"
            except msgspec.ValidationError as error:
                return f"{rpc.result}: {error}"
        return None

    def set_up(self, kind: str, *args: Any) -> Steps:
        response = yield from self.call(kind, SETUP_RPCS[kind], args, INIT_TIMEOUT_S)
        if response is None or response["type"] == "error":
            got = f"{json.dumps(response):.200}" if response else f"nothing within {INIT_TIMEOUT_S:g} s"
            raise self.node.error_at(f"answered {kind} with {got}; must print one line with {kind}_ok and in_reply_to")


class Clients:
    """Runs a workload of `sim.workloads`. Subclasses replace the methods under "The workload"."""

    def __init__(self, network: Network, nodes: Sequence[Program]) -> None:
        self._network, self._env, self._settings = network, network.env, network.settings
        clients = (Client(f"c{number}", node) for number, node in enumerate(cycle(nodes)))
        self._initializers = list(islice(clients, len(nodes)))
        self._idle = list(islice(clients, self._settings.client_count))
        self._busy: dict[Client, simpy.Process] = {}
        self._protocol, self._random = PROTOCOLS[self._settings.workload], network.random("clients")
        self._history, self._positions = list[Operation](), count()
        self._timeout_s = max(self._settings.latency / 100, 1.0) if self._settings.workload == "lin-kv" else TIMEOUT_S
        self._prepare()

    # The workload

    def _prepare(self) -> None:
        assert self._protocol.workload
        self._workload = self._protocol.workload()
        vars(self._workload).update(self._protocol.parameters, random=self._random, _values=count())

    def _operate(self, client: Client) -> Steps:
        mix = self._workload.mix()
        return self._perform(client, self._random.choices(list(mix), list(mix.values()))[0])

    def _read_finally(self, client: Client) -> Steps:
        return self._perform(client, "read", is_final=True)

    def _perform(self, client: Client, kind: str, is_final: bool = False) -> Steps:
        def steps() -> Steps:
            operation = yield from self._call(client, kind, *args, is_final=is_final)
            if operation.status == "ok" and self._protocol.rpcs[kind].result == "messages":
                operation.result = operation.result or []
            self._workload.on_response(operation)

        # Maelstrom never compares with null, so a cas on a key with no known value expects one that is never written.
        args = [-1 if value is None else value for value in self._workload.arguments(kind)]
        return steps()

    def _counted(self) -> list[Operation]:
        """Return the operations that the statistics count."""
        return self._history

    def _check(self) -> Iterator[Violation]:
        for name in self._protocol.checks:
            found = getattr(self._workload, f"check_{name}")(self._history)
            yield from sorted(found, key=lambda violation: violation.is_undecided)[:1]

    # The phases of a test

    def run(self) -> Steps:
        env, settings, names = self._env, self._settings, self._settings.node_ids
        yield env.all_of([env.process(one.set_up("init", one.node.name, names)) for one in self._initializers])
        if settings.workload == "broadcast":
            neighbors = topology(settings.topology, names)
            yield env.all_of([env.process(client.set_up("topology", neighbors)) for client in self._idle])
        if settings.nemesis:
            env.process(self._network.run_nemesis(env.now + settings.time_limit))
        yield from self._generate(env.now + settings.time_limit)
        if self._protocol.has_final_reads:
            self._network.heal()
            yield env.timeout(RECOVERY_S)
            yield env.all_of([self._start(client, self._read_finally(client)) for client in list(self._idle)])

    def _generate(self, end_s: float) -> Steps:
        """Start operations at uniformly distributed intervals, as Jepsen's `stagger` does, while a client is idle."""
        env, random = self._env, self._random
        while env.now < end_s:
            if self._idle:
                client = random.choice(self._idle)
                self._start(client, self._operate(client))
                yield env.timeout(min(random.uniform(0.0, 2.0 / self._settings.rate), end_s - env.now))
            else:
                yield env.any_of(self._busy.values())
        yield env.all_of(self._busy.values())

    def _start(self, client: Client, steps: Steps) -> simpy.Process:
        def occupy() -> Steps:
            yield from steps
            del self._busy[client]
            self._idle.append(client)

        self._idle.remove(client)
        self._busy[client] = self._env.process(occupy())
        return self._busy[client]

    def _call(self, client: Client, kind: str, *args: Any, is_final: bool = False) -> Steps:
        """Send a request, and return its operation in the history when it has ended."""
        operation = Operation(client.name, kind, args, self._env.now, next(self._positions), is_final=is_final)
        self._history.append(operation)
        rpc = self._protocol.rpcs[kind]
        response = yield from client.call(kind, rpc, args, self._timeout_s)
        operation.returned_s, operation.instance = self._env.now, client.node.name
        if response and response["type"] != "error":
            operation.status, operation.end = "ok", next(self._positions)
            operation.result = True if kind == "cas" else response.get(rpc.result)
        elif kind == "read" or (response and response.get("code") in DEFINITE_CODES):
            operation.status = "failed"
        return operation

    # The verdict

    def _violations(self) -> Iterator[Violation]:
        yield from self._check()
        history, needed = self._counted(), self._settings.min_availability
        if (succeeded := sum(one.status == "ok" for one in history)) / len(history) < needed:
            yield Violation(f"{succeeded:,} of {len(history):,} operations succeeded; {100 * needed:g} % must")
        for kind in self._protocol.rpcs:
            if not successful(self._history, kind):
                yield Violation(f"no {kind} succeeded; --log-stderr and --log-net-send may show why", is_undecided=True)

    def result(self) -> MaelstromResult:
        history, violations, settings = self._counted(), list(self._violations()), self._settings
        is_undecided = violations and all(violation.is_undecided for violation in violations)
        unread = [f"{one.instance} failed its final read" for one in history if one.is_final and one.status != "ok"]
        return MaelstromResult(
            workload=settings.workload,
            seed=int(settings.seed),
            valid=None if is_undecided else not violations,
            problems=list(dict.fromkeys(violation.text for violation in violations)),
            operations={status: sum(one.status == status for one in history) for status in ("ok", "failed", "unknown")},
            messages=self._network.counts,
            messages_per_operation=self._network.counts["servers"] / len(history),
            stable_latencies_s=stable_latencies_s(history, QUANTILES, 0.0) if settings.workload == "broadcast" else {},
            warnings=[*settings.warnings(), *self._network.warnings.values(), *unread[:1]],
        )
