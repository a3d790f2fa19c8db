"""The processes of one run, and the kernel's signals to them."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cached_property, partial
from typing import Any

import simpy

from sim.core.compiled.jit import KERNEL
from sim.core.user_random import seeded_random
from sim.engine.cluster import Cluster
from sim.engine.control.control_messages import MessageRecord
from sim.engine.kernel_loop import loop as kernel
from sim.engine.processes.activity import Activity
from sim.engine.processes.cleanup import AUTOMATIC_COLLECTION
from sim.engine.processes.commands import Command
from sim.engine.processes.event_loop import ACTIVITY
from sim.engine.processes.host import Life, ProcessHost
from sim.engine.processes.interception import Envelope, Interception
from sim.engine.processes.isolation import Isolation, captures_of
from sim.engine.processes.messages import Message, Then
from sim.engine.processes.network import MessageNetwork, Routes
from sim.engine.processes.operations import Operations, attributes_of
from sim.kernel.state import codes
from sim.model import Service
from sim.model.steps.process import BACKGROUND, PROCESSES, RunProcess


class ProcessRuntime:
    """It is `cluster.components["processes"]` in a run that has any."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.env, self.network = cluster, cluster.env, MessageNetwork(cluster)
        self.scheduler, tables = self.network.scheduler, cluster.env.tables
        self.hosts: dict[str, ProcessHost] = {}
        self._on_due: dict[int, Callable[[int, int], None]] = {}
        self._columns, self._names = tables.columns, list(tables.instance_row)
        self._endpoints: list[tuple[str, Routes] | None] = [
            (step.endpoint, Routes(tables, entries, step)) if isinstance(step, RunProcess) else None
            for step, entries in tables.behaviours
        ]
        self._completed: set[Routes] = set()
        self._routes: dict[int, Routes] = {}
        self._definitions: dict[str, Any] = {}
        self.captures: dict[tuple[str, ...], Any] = {}
        """By the names of the process classes. Runs of unchanged code may share this."""
        self._resume_collection: Callable[[], object] | None = None
        self._numbers = {id(step): number for number, (step, _) in enumerate(tables.behaviours)}
        for step in (step for step, _ in tables.behaviours if isinstance(step, RunProcess)):
            self._definitions[step.process.name] = PROCESSES[step.process.name].definition
        for service in tables.model.services:
            for version, instance in service.versioned_instances:
                self.set_version(instance.name, version)
        cluster.components["processes"] = self

    def set_version(self, name: str, version: Service) -> None:
        """Let an instance run the process of a version, if that has one, from its next start."""
        for step in (step for one in version.endpoints if one.name == BACKGROUND for step in one.steps):
            if isinstance(step, RunProcess) and (found := self._endpoints[self._numbers[id(step)]]):
                service = next(one for one in self.env.tables.model.services if one.name == version.name)
                kind = PROCESSES[step.process.name]
                create = partial(kind.create, service, step.process.params)
                code = f"{name} ({kind.__name__})", create, found[1]
                if name in self.hosts:
                    self.hosts[name].load(*code)
                else:
                    self.hosts[name] = ProcessHost(self.network, name, *code)

    @property
    def processes(self) -> dict[str, Any]:
        """The object of each instance that is up."""
        return {
            name: host.life.process for name, host in self.hosts.items() if host.life and host.life.process is not None
        }

    @cached_property
    def _isolation(self) -> Isolation:
        stream = partial(seeded_random, self.env.tables.model.run.seed, self.env.tables.replication)
        if (names := tuple(self._definitions)) not in self.captures:
            self.captures[names] = captures_of(list(self._definitions.values()))
        return Isolation(self.scheduler, self.captures[names], stream)

    @contextmanager
    def advancing(self) -> Iterator[None]:
        """The context in which the simulation may run."""
        self._resume_collection = self._resume_collection or AUTOMATIC_COLLECTION.defer(self)
        with self._isolation.applied():
            try:
                yield
            except BaseException:
                self.kill()
                raise

    def close(self) -> None:
        """Discard all tasks. Raises: PluginError for an exception that nobody has awaited."""
        with self.advancing():
            self.kill()
        if self.scheduler.error:
            raise self.scheduler.error

    def kill(self) -> None:
        for host in self.hosts.values():
            if host.life:
                host.life.loop.kill()
        self.scheduler.at_end.close()
        if self._resume_collection:
            self._resume_collection()

    def take(self, kind: int, row: int, generation: int, number: int, outcome: int) -> bool:
        """Handle a signal if it is for a process, and return whether it was. Call `scheduler.run` next."""
        network = self.network
        if kind == codes.SIGNAL_MESSAGE:
            if message := network.messages.get(number):
                self._end_call(message, codes.OUTCOMES[outcome], row, generation)
        elif kind == codes.SIGNAL_START and (
            found := self._endpoints[self._columns.step_a[self._columns.task_pc[row]]]
        ):
            self._serve(found[0], found[1], row, generation)
        elif kind == codes.SIGNAL_GONE and (activity := network.serving.pop(row, None)):
            activity.row = codes.NONE
            activity.task.cancel()
            activity.task.add_done_callback(activity.task.get_loop()._on_task_done)  # it may never start
            for work in activity.work:
                network.give_up(work, "cancelled")
        elif kind == codes.SIGNAL_STORE:
            network.commands.take_signal(row, generation, number, outcome)
        elif kind == codes.SIGNAL_DUE:
            self._on_due[row](number, generation)
        else:
            return False
        return True

    def _end_call(self, message: Message, outcome: str, reply: int, attempts: int) -> None:
        interceptor = self.network.interceptor if message.then and outcome == "ok" else None
        if interceptor and message.envelope and (caught := interceptor.match(message.envelope.reply())):
            message.trace_interception(caught.fate, reply)
            caught.catch(
                lambda: message.end(outcome, reply, attempts, self.env._now),
                lambda: message.end("timeout", 0, attempts, self.env._now),
            )
        else:
            message.end(outcome, reply, attempts, self.env._now)

    def _serve(self, endpoint: str, routes: Routes, row: int, generation: int) -> None:
        network, name = self.network, self._names[self._columns.task_instance[row]]
        life, message = self.hosts[name].life, network.messages.get(self._columns.task_message[row])
        origin = network.fields.origin_of(row, message.origin if message else None) if network.fields.names else None
        if message and (message.is_published or not life):  # nobody awaits a consumer's result
            network.on_arrival(message, name)
            message = None
        if not life:
            return
        if routes not in self._completed:
            self._completed.add(routes)
            routes.include(life.background.routes)
        activity = self._activity(routes, row, generation, message)
        activity.origin = origin
        interceptor = network.interceptor if activity.sender in self.hosts else None
        if message and interceptor and (caught := interceptor.match(Envelope(message.sender, name, endpoint))):
            self._intercept(caught, message, activity)
        else:
            life.serve(endpoint, activity)

    def _intercept(self, caught: Interception, message: Message, activity: Activity) -> None:
        network, row, generation = self.network, activity.row, activity.generation
        host, endpoint = self.hosts[caught.envelope.receiver], caught.envelope.endpoint
        late = self._activity(activity.routes, row, generation, message)
        late.record, late.origin = network.attempt_record(message, host.host, caught.fate), activity.origin

        def deliver() -> None:
            self.env.apply_deferred()
            if caught.fate == "repeat" or not network.is_serving(row, generation):
                late.row = codes.NONE  # its reply goes nowhere
            if host.life:
                host.life.serve(endpoint, late)

        caught.catch(deliver, partial(network.reset, message, row, generation))
        if caught.fate == "repeat" and host.life:
            message.is_duplicated = True
            host.life.serve(endpoint, activity)

    def _activity(self, routes: Routes, row: int, generation: int, message: Message | None) -> Activity:
        columns = self._columns
        activity = Activity(routes, row, generation, message.sender if message else None, columns.task_key[row])
        if message:
            root = self.network.root_of(row)
            edge, activity.message = columns.task_edge[root], message
            is_direct = edge != codes.NONE and columns.task_carries[root] != codes.NONE
            activity.is_forwarded = not (
                is_direct and routes.step and self.env.tables.edges[edge].endpoint == routes.step.endpoint
            )
        if self.env.tables.model.effects and columns.task_source[row] != codes.NONE:
            activity.request = 1 + columns.task_source[row], columns.task_index[row], columns.task_measured[row]
            activity.item = columns.task_item[row]
        return activity

    def handled_message(self) -> MessageRecord | None:
        """Return the trace record of the request that the running code is serving, if any."""
        return getattr(ACTIVITY.get(None), "record", None)

    def unfinished_requests(self) -> set[tuple[int, int]]:
        """Return the source and the number of each measured request whose tasks may still have effects."""
        activities = (one for host in self.hosts.values() if host.life for one in host.life.loop.tasks.values())
        return {(one.request[0] - 1, one.request[1]) for one in activities if one and one.request and one.request[2]}

    # For workloads

    def take_over(self, source: int, on_due: Callable[[int, int], None]) -> None:
        """Let a traffic class send nothing itself. `on_due(index, user)` is called at each of its arrivals, with the
        request's number and the row of its closed-loop user or -1. It may `issue` that request."""
        self._on_due[source] = on_due
        self.env.tables.state["source"]["is_driven"][source] = 1

    def traffic_key(self, source: int, index: int) -> int:
        """Return the key that a traffic class gives its request with this number."""
        return int(KERNEL.callable(kernel._request_key)(self.env.tables.entry, source, index))

    def issue(
        self,
        source: int,
        target: int,
        args: tuple[Any, ...],
        then: Then,
        *,
        client: str,
        index: int,
        user: int = codes.NONE,
        server: int = codes.NONE,
        key: int | None = None,
        command: Command | None = None,
    ) -> Message:
        """Send a request of a traffic class to the endpoint at position `target` of its mix, now.

        `index` selects its random numbers, `client` names its sender, and `server` is an instance's ordinal, or -1 for
        the balancer's choice.
        """
        message, callee = (
            self.network.new_message(client, (args, {}), then),
            self.env.tables.model.sources[source].targets[target],
        )
        self.network.on_sent(message, callee.service, command.name if command else callee.endpoint)
        message.command = command
        if log := self.network.commands.log:
            log.on_sent(message)
        self.network.act(kernel.ISSUE, source, user, index << 32 | target, number := self.network.add(message), server)
        self.network.give(number, key)
        return message

    # For generator handlers

    def enter(self, row: int, generation: int) -> tuple[Life, Activity]:
        """Return the life of the instance that runs a generator handler, and an activity for the handler's request."""
        instance, number = (
            self._names[self._columns.task_instance[row]],
            self._columns.step_a[self._columns.task_pc[row]],
        )
        if number not in self._routes:
            self._routes[number] = Routes(self.env.tables, self.env.tables.behaviours[number][1])
        if instance not in self.hosts:
            self.hosts[instance] = ProcessHost(
                self.network, instance, instance, self._bare_process, self._routes[number]
            )
            self.hosts[instance].started()
        life = self.hosts[instance].life
        assert life is not None
        life.process = life.process or self._bare_process(life)
        life.background.routes = self._routes[number]  # a generator runs outside the tasks, and may `send`
        return life, Activity(self._routes[number], row, generation, key=self._columns.task_key[row])

    def event_for(self, awaitable: Any, life: Life, activity: Activity) -> simpy.Event:
        """Return an event for the result of something that a generator handler has yielded instead of awaiting it."""
        event = self.env.event()
        event.defused = True
        life.spawn(
            lambda: awaitable, lambda result, error: event.fail(error) if error else event.succeed(result), activity
        )
        self.scheduler.run()
        return event

    def _bare_process(self, life: Life) -> Any:
        tables = self.env.tables
        service = tables.model.services[tables.state["instance"]["service"][tables.instance_row[life.name]]]
        vars(process := Operations()).update(attributes_of(life, service))
        return process
