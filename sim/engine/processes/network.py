"""Carry the messages of processes through the kernel: find their routes, and keep their data while they travel."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from sim.core.compiled.declarations import INTERPRETED
from sim.core.errors import DsimError
from sim.core.names import Endpoint
from sim.core.words import listed
from sim.engine.cluster import Cluster
from sim.engine.control.control_messages import MessageRecord
from sim.engine.daemons import BROKEN_AFTER_S
from sim.engine.kernel_loop import loop as kernel
from sim.engine.processes.commands import IN_TRANSACTION, StoreCommands
from sim.engine.processes.event_loop import Scheduler
from sim.engine.processes.fields import RequestFields
from sim.engine.processes.interception import Interceptor
from sim.engine.processes.keys import CallKeys
from sim.engine.processes.messages import CallError, Message, Then, freeze, size_of, thaw
from sim.engine.processes.reports import Reports
from sim.engine.processes.usage import ResourceUsage
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state import codes
from sim.kernel.state.tables import annex
from sim.model import CallPolicy
from sim.model.steps.process import RunProcess, StatementCall

FIRST_MESSAGES = 300
"""The number of messages that are compared to check that a run repeats."""
_FEWEST_KEPT, _MOST_NEW_BYTES = 1024, 1 << 26


def in_kernel(function: Callable[..., Any], *args: Any) -> Any:
    """Call the kernel from a task, whose context has NumPy's default settings. Interpreted hashes overflow."""
    if not INTERPRETED:
        return function(*args)
    with np.errstate(over="ignore"):
        return function(*args)


class Invocation(NamedTuple):
    """The content of a traced request."""

    endpoint: str
    args: tuple[Any, ...]
    kwargs: dict[str, Any]

    def __str__(self) -> str:
        arguments = [*map(repr, self.args), *(f"{key}={value!r}" for key, value in self.kwargs.items())]
        return f"{self.endpoint}({', '.join(arguments)})"


class Reply(NamedTuple):
    """The content of a traced response: a result, or the detail of an error."""

    is_ok: bool
    value: Any

    def __str__(self) -> str:
        if self.is_ok:
            return f"returns {self.value!r}"
        return "fails" if self.value is None else f"fails: {self.value!r}"


class Routes:
    """The calls that one endpoint may make. `entries` are their rows in the kernel's program."""

    def __init__(self, tables: KernelTables, entries: Sequence[int], step: RunProcess | None = None) -> None:
        self.step, calls = step, len(step.calls if step else entries)
        effects = step.effects[::2] if step else ()
        self.effects = {one.name: entries[calls + 2 * at : calls + 2 * at + 2] for at, one in enumerate(effects)}
        """The rows that record and undo each effect."""
        self.is_in_transaction = bool(
            step and any(call.policy.in_transaction and not isinstance(call, StatementCall) for call in step.calls)
        )
        self._tables, self._found = tables, dict[tuple[str, str | None], tuple[int, int, str]]()
        self._steps: dict[str, dict[str, int]] = {}
        for number, entry in enumerate(entries[:calls]):
            edge = tables.edges[tables.columns.step_a[entry]]
            suffix = IN_TRANSACTION if step and isinstance(step.calls[number], StatementCall) else ""
            self._steps.setdefault(edge.service, {})[edge.endpoint + suffix] = entry

    def timeout_s(self, service: str, endpoint: str) -> float | None:
        """Return the shortest time limit of a call, or None."""
        policy: CallPolicy = self._tables.edges[self._tables.columns.step_a[self.find(service, endpoint)[0]]].policy
        return policy.shortest_limit_s

    def caches(self, service: str) -> bool:
        edges = (
            self._tables.edges[self._tables.columns.step_a[step]] for step in self._steps.get(service, {}).values()
        )
        return any(edge.policy.filters.get("cache") for edge in edges)

    def _uncallable(self, service: str, endpoint: str | None) -> DsimError:
        name = f"{service}.{endpoint}" if endpoint else service
        brokers = [one.name for one in self._tables.model.directories if getattr(one.settings, "has_queues", False)]
        if service in self._tables.broker_tables or service in brokers:
            return DsimError(f"cannot call {name}; a queue needs a consumer, such as consume: {{{name}: {{}}}}")
        return DsimError(f"cannot call {name}; it must not be a relay, and the call needs cache: none")

    def endpoints_of(self, to: str) -> list[str]:
        """Return the endpoints that can be called at a service or an instance; none if it is unknown."""
        if (row := self._tables.instance_row.get(to)) is not None:
            to = self._tables.model.services[self._tables.state["instance"]["service"][row]].name
        return list(self._steps.get(to, ()))

    def include(self, shared: Routes) -> None:
        """Add the services that only `shared` can call."""
        self._steps = shared._steps | self._steps

    def find(self, to: str, endpoint: str | None) -> tuple[int, int, str]:
        """Return the step for a call to a service or an instance, the instance's ordinal or -1, and the endpoint."""
        if not isinstance(to, str) or not (endpoint is None or isinstance(endpoint, str)):
            raise DsimError(
                f'got {to!r:.40}, {endpoint!r:.40}; must be two names, as in self.call("kv-1", "read", key)'
            )
        if (to, endpoint) not in self._found:
            self._found[to, endpoint] = self._resolve(to, endpoint)
        return self._found[to, endpoint]

    def _resolve(self, to: str, endpoint: str | None) -> tuple[int, int, str]:
        tables, pinned = self._tables, codes.NONE
        service, endpoint = Endpoint.parse(to) if endpoint is None else (to, endpoint)
        if (row := tables.instance_row.get(service)) is not None:
            number = tables.state["instance"]["service"][row]
            service, pinned = (
                tables.model.services[number].name,
                row - int(tables.state["service"]["first_instance"][number]),
            )
        if service not in self._steps:
            if any(known.name == service for known in tables.model.services):
                if self.step:
                    raise self._uncallable(service, endpoint)
                raise DsimError(f"dsim did not expect a call to {service}; list it under the caller's `calls`")
            raise DsimError(f"got the unknown destination {to!r}; must be {listed(self._steps, 'or')}, or an instance")
        steps = self._steps[service]
        endpoint = endpoint or (next(iter(steps)) if len(steps) == 1 else "main")
        if endpoint not in steps:
            known = (one.name for part in tables.model.services if part.name == service for one in part.endpoints)
            if self.step and endpoint in known:
                raise self._uncallable(service, endpoint)
            names = listed([name for name in steps if IN_TRANSACTION not in name], "or")
            raise DsimError(f"{service} has no endpoint {endpoint!r}; must be {names}")
        return steps[endpoint], pinned, endpoint


class MessageNetwork:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.env, self.scheduler = cluster, cluster.env, Scheduler(cluster.env)
        self.keys, self.columns = CallKeys(cluster), cluster.env.tables.columns
        self.reports, self.fields = Reports(cluster, self.keys), RequestFields(cluster.env.tables)
        self.usage, self._new_bytes = ResourceUsage(cluster), 0
        cluster.env.tables.state["has_payloads"] = 1
        self.commands = StoreCommands(self)
        tables = self.env.tables
        rules = {
            one.name: one.broker for one in tables.model.services if one.broker and one.name in tables.broker_tables
        }
        self.broker_edges = {row: rules[edge.service] for row, edge in enumerate(tables.edges) if edge.service in rules}
        """The rules of the broker at each edge that leads to one."""
        self.messages: dict[int, Message] = {}
        self.commands.memory.add_store("the messages of brokers", self._published_payloads)
        self.serving: dict[int, Any] = {}
        """The activity of each request that a process is serving, by its task's row."""
        self.faults: list[tuple[bool, float, float]] = []
        """For each active fault: whether it duplicates or delays messages, their share, and the longest delay in s."""
        self.interceptor: Interceptor | None = None
        self.first_messages: list[tuple[float, str]] = []
        self.messages_to_keep = FIRST_MESSAGES
        self.measured_messages = 0
        """The requests, responses and one-way messages that processes have sent each other or a service in the measured
        interval. Retries and retransmissions do not count."""
        self._number, self._collect_at, self._is_expiring = 0, _FEWEST_KEPT, False
        self._control, self._plan = cluster.messages, cluster.env.tables.model.run

    def act(self, *action: Any) -> None:
        """Apply a control action before anything else happens."""
        if self.env.deferred:
            in_kernel(self.env.apply_deferred)
        self.env.deferred = action

    def new_message(self, sender: str, arguments: tuple[Any, Any], then: Then | None) -> Message:
        message = Message(sender, freeze(arguments), then)
        self._new_bytes += len(message.arguments)
        message.size_bytes = self.size_of(arguments) if any(arguments) else 0.0
        return message

    def size_of(self, content: Any) -> float:
        """Return the bytes of some content, or 0 if it is None or the network ignores sizes."""
        return size_of(content) if content is not None and self.columns.transport_unit[0] else 0.0

    def give(self, number: int, key: int | None) -> None:
        """Set the key and the size of the call that the pending control action starts."""
        self.keys.give(key)
        self.columns.given_bytes[0] = self.messages[number].size_bytes

    def root_of(self, row: int) -> int:
        """Return the task of which a task is a branch, directly or not, or else the task itself."""
        while (parent := self.columns.task_parent[row]) != codes.NONE:
            row = parent
        return row

    def add(self, message: Message) -> int:
        """Keep a message, and return its number."""
        if len(self.messages) > self._collect_at or self._new_bytes > _MOST_NEW_BYTES:
            self._collect()
        self._number = self._number % (2**31 - 8) + 2
        number = self._number + (message.then is None)
        self.messages[number] = message
        if number & 1 and not self._is_expiring:
            self._is_expiring = True
            self.env.call_later(BROKEN_AFTER_S, self._expire)
        return number

    def _collect(self) -> None:
        """Drop the messages that nobody awaits, and that no attempt can still deliver."""
        in_kernel(self.env.apply_deferred)
        state = self.env.tables.state
        tasks, calls = state["task"][: state["tasks"]["length"]], state["call"][: state["calls"]["length"]]
        of_tasks, of_calls = (annex(state)[f"{table}_payload"]["message"] for table in ("task", "call"))
        live = {*of_tasks[: len(tasks)][tasks["state"] != codes.FREE].tolist(), *of_calls[: len(calls)].tolist()}
        live.update(annex(state)["delivery"]["payload"][: state["messages"]["length"]].tolist())
        self._new_bytes = 0
        self.messages = {number: kept for number, kept in self.messages.items() if kept.then or number in live}
        self._collect_at = 2 * len(self.messages) + max(_FEWEST_KEPT, len(tasks) // 8)

    def _published_payloads(self) -> list[object]:
        return [message.arguments for message in self.messages.values() if message.is_published]

    def _expire(self) -> None:
        """Stop retransmitting old one-way messages, as a broken connection does."""
        self.act(kernel.GIVE_UP, 0, 0, codes.TIMEOUT, codes.NONE, self.env.now - BROKEN_AFTER_S)
        self.env.call_later(1.0, self._expire)

    def give_up(self, number: int, outcome: str) -> None:
        """End a call at its sender. Its request may still be served."""
        if (message := self.messages.get(number)) and message.then:
            message.end(outcome, 0, 1, self.env.now)
            self.act(kernel.GIVE_UP, 0, 0, codes.OUTCOMES.index(outcome), number, 0.0)

    def is_serving(self, row: int, generation: int) -> bool:
        """Return whether a server still works on a request."""
        is_over = self.columns.task_state[row] in (codes.REPLYING, codes.SILENT)
        return bool(self.columns.task_generation[row] == generation and not is_over)

    def respond_late(self, row: int, generation: int, is_ok: bool, reply: int, size_bytes: float) -> None:
        self.env.apply_deferred()
        if self.is_serving(row, generation):
            self.act(kernel.RETURN, row, generation, is_ok, reply, size_bytes)

    def reset(self, message: Message, row: int, generation: int) -> None:
        """Fail the attempt whose request or reply has been dropped."""
        message.is_dropped = True
        self.respond_late(row, generation, False, 0, 0.0)

    def forget_sender(self, name: str) -> None:
        for message in self.messages.values():
            if message.sender == name:
                message.then = None

    def on_sent(self, message: Message, to: str, endpoint: str) -> None:
        self._count(message)
        if self._control.trace is not None:
            message.record = self._control.record_message(
                message.sender, to, Invocation(endpoint, *thaw(message.arguments))
            )
        if len(self.first_messages) < self.messages_to_keep:
            args, kwargs = thaw(message.arguments)
            self._remember(f"{message.sender} sent {endpoint}{args!r}{kwargs or ''} to {to}")

    def on_arrival(self, message: Message, instance: str) -> None:
        if message.is_published and (log := self.commands.log) and not log.is_detailed:
            return  # the log shows its delivery by the broker
        if record := self.attempt_record(message, instance):
            record.arrived_s = self.env.now

    def attempt_record(self, message: Message, instance: str, fate: str = "") -> MessageRecord | None:
        """Return the trace record of an attempt that has reached an instance. A retry or a duplicate gets its own."""
        if record := message.record:
            if record.arrived_s is not None or fate == "repeat" or (record.interception and not message.envelope):
                record = replace(record, arrived_s=None, interception="")
                self._control.trace.append(record)  # type: ignore[union-attr]
            record.receiver, record.interception = instance, fate or record.interception
        return record

    def keep_response(self, message: Message, server: str, result: Any, error: CallError | None) -> int:
        """Keep a response, and return its number. An error that a handler has only passed on is not definite."""
        self._count(message)
        frozen, record = freeze(error.detail if error else result), None
        if self._control.trace is not None:
            content = Reply(error is None, thaw(frozen))
            record = MessageRecord(self.env.now, server, message.sender, content, request=message.record)
            if self.commands.log:
                self.commands.log.on_reply(message, record)
            self._control.trace.append(record)
        if len(self.first_messages) < self.messages_to_keep:
            self._remember(f"{server} returned {error or result!r} to {message.sender}")
        self._new_bytes += len(frozen)
        is_definite = error is not None and error.is_definite and not error._is_received
        message.responses.append((frozen, error is None, is_definite, record))
        return len(message.responses)

    def _count(self, message: Message) -> None:
        if self._plan.warmup_s <= self.env._now <= self._plan.duration_s:
            self.measured_messages += message.sender in self.env.tables.instance_row

    def _remember(self, text: str) -> None:
        if self.env.now <= self._plan.duration_s:  # the repetition does not wait for late effects
            self.first_messages.append((self.env.now, re.sub(" at 0x[0-9a-fA-F]+", "", text)[:300]))
