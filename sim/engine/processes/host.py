"""One instance that runs a `sim.Process`: its lives, the requests that it serves, and its operations."""

import asyncio
from collections.abc import Callable
from contextvars import Context
from functools import cache, partial
from inspect import Parameter, isawaitable, signature
from math import inf
from signal import SIGTERM
from types import CoroutineType, GeneratorType
from typing import Any

from sim.core.errors import DsimError
from sim.core.names import Endpoint
from sim.core.traffic.fields import FieldValue
from sim.core.user_random import seeded_random
from sim.engine.daemons import Daemon
from sim.engine.effects.code_calls import AMBIGUOUS_CALL
from sim.engine.kernel_loop import loop as kernel
from sim.engine.paths.named_waits import NamedWaits
from sim.engine.processes.activity import Activity
from sim.engine.processes.clocks import ProcessClock
from sim.engine.processes.commands import Command
from sim.engine.processes.connections import connect_to_store
from sim.engine.processes.deliveries import received_message
from sim.engine.processes.disk import Disk
from sim.engine.processes.event_loop import ACTIVITY, ProcessLoop, drive, is_call_failure
from sim.engine.processes.interception import Envelope
from sim.engine.processes.keys import key_number
from sim.engine.processes.messages import CallError, Message, Then, stored_bytes, thaw, value_and_key
from sim.engine.processes.network import MessageNetwork, Routes, in_kernel
from sim.engine.processes.resources import OwnResources
from sim.engine.processes.store_memory import held_bytes
from sim.engine.processes.unsupported import end_run
from sim.engine.processes.waits import charged_to
from sim.kernel.state import codes
from sim.model.regional_copies import in_region
from sim.model.reporting.waits import IO, Wait
from sim.model.steps.process import BACKGROUND


class Life:
    """A process from its start to its crash. Afterwards its operations do nothing."""

    def __init__(self, host: ProcessHost) -> None:
        tables, self.name, self.network = host.cluster.env.tables, host.host, host.network
        random = seeded_random(tables.model.run.seed, tables.replication, f"process:{self.name}:{host._at.incarnation}")
        self.loop = ProcessLoop(self.network.scheduler, host._at, host.subject, random)
        self.loop.clock, self.loop.owner = host.process_clock, self
        self.disk, self.background = Disk(self.loop, host.kept, partial(in_kernel, host.flush)), host.background
        self.process: Any = None
        self.last_request: Any = None
        """The trace record of the request that has just arrived, until an event log takes it."""
        self.on_crash: dict[object, Callable[[], object]] = {}
        """How each of its open connections is closed."""
        self._copies, self._region = tables.model.regional_copies, host._at.region
        self._uniform, self._signature = host.uniform, cache(signature)
        self._row, self._step = tables.instance_row[self.name], host.background.routes.step
        service = tables.model.services[tables.state["instance"]["service"][self._row]]
        self.resources = OwnResources(self.loop, self.network.usage, service.name)
        self._slice_s = (
            float(tables.state["scheduler"]["slice"][self._row]) if self._step and self._step.tick_s else inf
        )

    @staticmethod
    def of(loop: ProcessLoop) -> Life:
        if not isinstance(loop.owner, Life):
            loop.refuse("sent a request outside a process", "send it in an endpoint or in on_start")
        return loop.owner

    @property
    def named_waits(self) -> NamedWaits:
        return self.network.cluster._named_waits

    def local_name(self, name: str) -> str:
        """Return the copy that this process uses of a store with `per: region`. Any other name stands for itself."""
        local = in_region(name, self._copies, self._region)
        if (store := Endpoint.parse(local).service) in self._copies:
            advice = f"give its service a region, or name one copy, such as {next(iter(self._copies[store].values()))}"
            end_run(DsimError(f"{store} has a copy in each region, but {self.name} runs outside all regions; {advice}"))
        return local

    async def connect(self, host: str, protocol: asyncio.Protocol) -> asyncio.Transport:
        return await connect_to_store(self, self.network.commands.destinations, self.local_name(host), protocol)

    def spawn(self, function: Callable[[], Any], then: Then | None = None, activity: Activity | None = None) -> Any:
        """Call a function in a new task. `then` gets its result or its failed call; other exceptions end the run."""
        context = Context()
        context.run(ACTIVITY.set, activity or self.background)
        return self.loop.start_task(self._run(function, then), context)

    async def _run(self, function: Callable[[], Any], then: Then | None) -> None:
        task = asyncio.current_task(self.loop)
        try:
            try:
                result, failure = function(), None
                if type(result) is GeneratorType:
                    result = await drive(result)
                elif type(result) is CoroutineType or isawaitable(result):
                    result = await result
            except asyncio.CancelledError as error:
                result, failure = None, _as_call_error(error, "cancelled")
            except Exception as error:
                if then is None or not is_call_failure(error):
                    raise
                result, failure = None, error if isinstance(error, CallError) else _as_call_error(error, "timeout")
            if then and not self.loop.is_closed():
                then(result, failure)
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            self.loop.fail(error)
        self.loop.tasks.pop(task, None)  # type: ignore[arg-type]

    def serve(self, endpoint: str, activity: Activity) -> None:
        """Run an endpoint for a request. One that comes from plain traffic has no message."""
        if activity.row != codes.NONE:
            self.network.serving[activity.row] = activity
        self.network.reports.served[self.name] += 1
        if activity.message and activity.message.record:
            if not hasattr(activity, "record"):  # an intercepted request has one
                activity.record = self.network.attempt_record(activity.message, self.name)
            activity.record.arrived_s, self.last_request = self.network.env.now, activity.record
        if log := self.network.commands.log:
            log.on_request(self, activity)
        activity.task = self.spawn(partial(self._invoke, endpoint, activity), partial(self.respond, activity), activity)

    def _invoke(self, endpoint: str, activity: Activity) -> Any:
        if endpoint == BACKGROUND:
            return None
        method, message = getattr(self.process, endpoint), activity.message
        if message is None:
            return method(**self._plain_arguments(method, activity))
        if message.is_withdrawn:
            raise CallError("the client has given up connecting", is_definite=True)
        args, kwargs = thaw(message.arguments)
        message.served += 1
        fields = self._fields(method, activity, len(args)) if activity.origin else {}
        if activity.is_forwarded and not (args or kwargs):
            kwargs = self._plain_arguments(method, activity)
        elif activity.is_forwarded and not _accepts(method, args, fields | kwargs):  # such as a call to authenticate
            activity.message = None
            return method(**self._plain_arguments(method, activity))
        if message.operation:
            message.operation.instance = self.name
        return method(*args, **fields | kwargs)

    def _fields(self, method: Callable[..., object], activity: Activity, positional: int = 0) -> dict[str, FieldValue]:
        """Return the request's fields for the parameters of an endpoint that so many positional arguments leave."""
        parameters = self._signature(method).parameters
        taken = [name for name, one in parameters.items() if one.kind < Parameter.VAR_POSITIONAL][:positional]
        fields = self.network.fields.arguments(activity.origin, parameters)
        return {name: value for name, value in fields.items() if name not in taken}

    def respond(self, activity: Activity, result: Any, error: CallError | None) -> None:
        network, row, message, step = self.network, activity.row, activity.message, activity.routes.step
        activity.row, activity.task, activity.message = codes.NONE, None, None
        if log := network.commands.log:
            log.on_handled(activity, error)
        if row == codes.NONE:
            return
        del network.serving[row]
        if error is not None:
            network.cluster._failure_notes.note_exception(row, error._original or error)
        if message and message.operation and not message.then and error is None:
            message.operation._unseen_result = result
        reply = network.keep_response(message, self.name, result, error) if message and message.then else 0
        size = network.size_of(error.detail if error else result) if reply or not message else 0.0
        if size or (message and message.size_bytes):
            network.reports.note_sizes(network.columns.task_edge[network.root_of(row)], message, size)
        if reply and step and activity.is_forwarded and result is not None:
            network.reports.forwarded.add((step.process.name, step.endpoint))
        activity.record = None  # tasks that outlive the request are background work
        response = row, activity.generation, error is None, reply, size
        if (
            network.interceptor
            and reply
            and message
            and step
            and not message.operation
            and (caught := network.interceptor.match(Envelope(self.name, message.sender, step.endpoint, True)))
        ):
            message.trace_interception(caught.fate, reply)
            caught.catch(partial(network.respond_late, *response), partial(network.reset, message, *response[:2]))
        else:
            network.act(kernel.RETURN, *response)

    def _plain_arguments(self, method: Any, activity: Activity) -> dict[str, Any]:
        parameters = self._signature(method)
        given: dict[str, Any] = {"key": activity.key} if "key" in parameters.parameters else {}
        if activity.origin:
            given |= self._fields(method, activity)
        fields = self.network.fields.names
        first = next((one for name, one in parameters.parameters.items() if name != "key" and name not in fields), None)
        if (
            first
            and _takes_message(first)
            and activity.row != codes.NONE
            and (received := received_message(self, activity))
        ):
            has_default = not isinstance(received, list) and received.value is None and first.default is not first.empty
            given[first.name] = first.default if has_default else received
        try:
            parameters.bind(**given)
        except TypeError as error:
            advice = "built-in callers pass only `key` or their own arguments; give it a default, or use a workload"
            advice += ", or add it to the traffic's `fields` (a batch and background work have none)"
            raise DsimError(f"{method.__name__}: {error}; {advice}") from None
        return given

    def _start(self, activity: Activity, action: int, step: int, number: int, amount: float, is_apart: bool) -> None:
        """Start an operation in a branch of the request, or else as background work."""
        is_apart = is_apart or activity.row == codes.NONE
        owner = self.background if is_apart else activity
        owner.operations += 1
        row, generation = (self._row, codes.NONE) if is_apart else (activity.row, activity.generation)
        self.network.act(action, row, generation, owner.operations << 32 | step, number, amount)
        if is_apart and activity.request:
            given = self.network.columns.given_request
            given[0], given[1], given[2] = activity.request
            self.network.columns.given_item[0] = activity.item

    def _run_locally(self, action: int, step: int, amount: float, is_apart: bool = False) -> asyncio.Future[None]:
        future: asyncio.Future[None] = asyncio.Future(loop=self.loop)
        activity = ACTIVITY.get(self.background)
        if not self.loop.is_closed():
            number = self.network.add(Message(self.name, None, partial(self.loop.resolve, future)))
            if activity.row != codes.NONE and not is_apart:
                activity.work.append(number)
            self._start(activity, action, step, number, amount, is_apart)
        return future

    async def cpu(self, work_s: float) -> None:
        """Work as a `cpu` step of the service does, including the wait of `cpu_share` and `cpu_wait`."""
        if not 0.0 <= work_s < inf:
            raise DsimError(f"cpu: got {work_s!r}; must be a number of core-seconds of at least 0")
        wait_s = work_s * self._step.wait_scale if self._step else 0.0
        if not (wait_s and self._step and self._step.cpu_scale == 0.0):
            await self._burst(work_s)
        if wait_s:
            pace = float(self.network.env.tables.state["instance"]["pace"][self._row])
            with charged_to(self.loop, Wait(IO)):
                await asyncio.sleep(wait_s / pace * self.loop.clock.rate)

    def _burst(self, work_s: float, is_apart: bool = False) -> asyncio.Future[None]:
        work_s *= self._step.cpu_scale if self._step else 1.0
        if work_s >= self._slice_s and self._step:
            self.network.env.tables.state["scheduler"]["tick"][self._row], self._slice_s = self._step.tick_s, inf
        self.loop.used_cpu_s += work_s
        return self._run_locally(kernel.WORK, 0, work_s, is_apart)

    def message_work(self, is_apart: bool = False) -> asyncio.Future[None] | None:
        """Start the CPU work for one message or reply, if there is any."""
        return self._burst(self._step.message_cpu_s, is_apart) if self._step and self._step.message_cpu_s else None

    def effect(self, name: str, is_undo: bool) -> asyncio.Future[None]:
        activity = ACTIVITY.get(self.background)
        if activity.routes.step is None:
            raise DsimError(
                "a generator handler cannot record effects; use a sim.Process, or call an endpoint that does"
            )
        if not isinstance(name, str) or name not in activity.routes.effects:
            example = f"effects: {{at_most_once: [{name}]}}"
            raise DsimError(f"got the effect {name!r}, which no rule of the scenario names; write e.g. {example}")
        if activity.request is None and not self.loop.is_closed():
            advice = "record it in an endpoint that traffic reaches, or in a task that such an endpoint starts"
            raise DsimError(f"the effect {name} belongs to no request; {advice}")
        return self._run_locally(kernel.STEPS, activity.routes.effects[name][is_undo], 0.0)

    async def call(
        self, to: str, endpoint: str | None, arguments: Any, timeout: float | None, command: Command | None = None
    ) -> Any:
        """Send a message, and return its result. Raises: CallError."""
        future: asyncio.Future[Any] = asyncio.Future(loop=self.loop)
        number = self.send(to, endpoint, arguments, partial(self.loop.resolve, future), command)
        timer = None if timeout is None else self.loop.call_later(timeout, self.network.give_up, number, "timeout")
        try:
            result = await future
        except asyncio.CancelledError:
            self.network.give_up(number, "cancelled")
            raise
        except CallError as error:
            if error.outcome == "error" and (work := self.message_work()):
                await work
            raise
        finally:
            if timer:
                timer.cancel()
            del future  # its exception refers to this frame, and the cycle would keep the callers' variables alive
        if work := self.message_work():
            await work
        return result

    def send(
        self, to: str, endpoint: str | None, arguments: Any, then: Then | None, command: Command | None = None
    ) -> int:
        """Send a message, and return its number. Without `then` it is one-way, and no part of the current request."""
        if self.loop.is_dead:
            return 0
        activity, network = ACTIVITY.get(self.background), self.network
        if self._copies and isinstance(to, str):
            to = self.local_name(to)
        if network.keys.shard_maps and isinstance(to, str):
            to = self._shard_for(to, endpoint, arguments, activity)
        is_outside = activity.routes.is_in_transaction and (then is None or activity.row == codes.NONE)
        try:
            step, pinned, endpoint = (self.background if is_outside else activity).routes.find(to, endpoint)
        except DsimError as error:
            if isinstance(to, str) and Endpoint.parse(to).service in network.commands.destinations:
                end_run(error)
            raise
        if (key := command.key if command else network.keys.of_call(to, endpoint, *arguments)) is None:
            key = activity.key
        edge = network.columns.step_a[step]
        if (broker := network.broker_edges.get(edge)) and (content := value_and_key(*arguments)):
            value, own_key = content
            if problem := broker.message_problem(endpoint, value, stored_bytes(value), stored_bytes(own_key)):
                self._refuse_message(problem, then)
                return 0
            if own_key is None and broker.spreads_keyless_messages:
                key = key_number(self._uniform())
        message = network.new_message(self.name, arguments, then)
        number, message.origin = network.add(message), activity.origin
        network.on_sent(message, to, command.name if command else endpoint)
        message.command, message.is_published = command, edge in network.broker_edges
        if message.is_published:
            network.commands.memory.note_write(held_bytes(message.arguments))
        if log := network.commands.log:
            log.on_sent(message)
        if not command and edge in network.reports.store_edges:
            network.reports.note_arguments(edge, *arguments)
        network.reports.sent[self.name] += 1
        is_item = network.columns.edge_item[edge] and activity is not self.background
        item = activity.number_call(edge, message, has_arguments=any(arguments)) if is_item else 0
        if activity.call_numbers and activity.call_numbers.is_ambiguous:
            network.reports.warn(*AMBIGUOUS_CALL)
        transmit = partial(self._transmit, activity, step, pinned, key, item)
        if then and (command or message.is_published):
            message.envelope = Envelope(self.name, to, command.name if command else endpoint)
            if network.interceptor and (caught := network.interceptor.match(message.envelope)):
                message.trace_interception(caught.fate)
                caught.catch(lambda: message.then and transmit(number), partial(network.give_up, number, "timeout"))
                return number
        if work := self.message_work(is_apart=then is None):
            work.add_done_callback(partial(self._transmit_after_work, message, transmit, number))
        elif network.faults:
            self._transmit_with_faults(message, transmit, number)
        else:
            transmit(number)
        return number

    def _refuse_message(self, problem: str, then: Then | None) -> None:
        if then:
            error = CallError(problem, is_definite=True)
            error._is_received = True
            self.loop.call_soon(then, None, error)

    def _transmit_after_work(self, message: Message, transmit: Callable[[int], None], number: int, work: Any) -> None:
        if work.exception():
            self.network.give_up(number, "cancelled")
        elif message.then or number & 1:
            self.network.messages[number] = message  # the network may have forgotten a one-way message
            self._transmit_with_faults(message, transmit, number)

    def _shard_for(self, to: str, endpoint: str | None, arguments: Any, activity: Activity) -> str:
        """Return a destination in which a sharded name is replaced by the shard of the call's key."""
        keys, name = self.network.keys, Endpoint.parse(to).service
        if name not in keys.shard_maps:
            return to
        key = keys.of_call(to, endpoint, *arguments)
        if key is None and activity.key is None:
            advice = f"pass key=…, or call one shard, such as {keys.shard_maps[name].shards[0]}"
            raise DsimError(f"{name} is sharded, and background work has no key; {advice}")
        return f"{keys.shard_maps[name].shard_of(activity.key if key is None else key)}{to.removeprefix(name)}"

    def _transmit_with_faults(self, message: Message, transmit: Callable[[int], None], number: int) -> None:
        def transmit_copy() -> None:
            copy = Message(message.sender, message.arguments, None)
            copy.record, copy.size_bytes, copy.is_published = message.record, message.size_bytes, message.is_published
            copy.origin = message.origin
            transmit(self.network.add(copy))

        delay_s = 0.0
        for is_duplicate, probability, within_s in () if message.command else self.network.faults:
            if self._uniform() >= probability:
                continue
            if is_duplicate:
                message.is_duplicated = True
                self.loop.call_later(within_s * self._uniform(), transmit_copy)
            else:
                delay_s += within_s * self._uniform()
        if delay_s:  # the network may meanwhile forget a message that nobody awaits
            self.loop.call_later(delay_s, lambda: transmit(number) if message.then else transmit_copy())
        else:
            transmit(number)

    def _transmit(self, activity: Activity, step: int, pinned: int, key: int | None, item: int, number: int) -> None:
        self._start(activity, kernel.MESSAGE, step, number, pinned, bool(number & 1))
        self.network.give(number, key)
        self.network.columns.given_item[1] = item


def _takes_message(parameter: Parameter) -> bool:
    is_named = parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY)
    return is_named and (parameter.default is parameter.empty or parameter.name == "message")


def _accepts(method: Any, args: Any, kwargs: Any) -> bool:
    try:
        signature(method).bind(*args, **kwargs)
    except TypeError:
        return False
    return True


class ProcessHost(Daemon):
    """An instance. `create` returns the object for a new life."""

    def __init__(
        self,
        network: MessageNetwork,
        name: str,
        subject: str,
        create: Callable[[Life], Any],
        routes: Routes,
    ) -> None:
        super().__init__(network.cluster, name, "process")
        self.network, self.process_clock = network, ProcessClock(self._at.clock)
        self.life: Life | None = None
        self.load(subject, create, routes)

    def load(self, subject: str, create: Callable[[Life], Any], routes: Routes) -> None:
        """Set the code of the next lives."""
        self.subject, self._create = subject, create
        self.background = Activity(routes)

    def scale_clock_rate(self, factor: float) -> None:
        self.process_clock.scale_rate(factor)
        if self.life:
            self.life.loop.restart_timers()

    def started(self) -> None:
        life = self.life = Life(self)

        def start() -> Any:
            life.process = life.process or self._create(life)
            return life.process.on_start()

        life.spawn(start)
        self.after(0.0, self.network.scheduler.run)

    def stopping(self) -> None:
        if life := self.life:
            if handler := life.loop.signal_handlers.get(SIGTERM):
                life.spawn(handler)
            life.spawn(lambda: life.process.on_stop(), lambda result, error: None)
            self.after(0.0, self.network.scheduler.run)

    def crashed(self) -> None:
        life, self.life = self.life, None
        if life:
            for close in list(life.on_crash.values()):
                close()
            life.resources.free_all()
            life.loop.kill()
            self.network.forget_sender(self.host)


def _as_call_error(error: BaseException, outcome: str) -> CallError:
    failure = CallError(outcome=outcome)
    failure._original = error
    return failure
