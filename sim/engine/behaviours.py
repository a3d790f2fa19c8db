"""Handlers that a user writes as SimPy generators.

    def handle(request):
        yield request.cpu(0.002)                      # core-seconds on this instance
        outcome = yield request.call("orders.place")  # 'ok', 'timeout', …; a call that the endpoint declares
        yield request.timeout(0.01)                   # a wait
        if outcome != "ok":
            request.fail()

The kernel writes a signal when a task reaches such an endpoint; the generator runs as a SimPy process at that simulated
time. What it yields is carried out by the kernel in a branch of the task, so queues, shares, timeouts, retries and
crashes treat it like any other work. Falling off the end answers ok; `request.fail()` answers error.
"""

__lazy_modules__ = ["sim.engine.effects.code_calls", "sim.engine.processes.messages"]

import sys
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from inspect import isawaitable
from random import Random
from types import GeneratorType
from typing import TYPE_CHECKING, Any, NoReturn, cast

import numpy as np
import simpy

from sim.core.compiled.draws import draw
from sim.core.compiled.jit import KERNEL
from sim.core.compiled.keys import USER_WORDS
from sim.core.errors import DsimError, PluginError
from sim.core.user_code import definitions, latest
from sim.core.user_files import user_error
from sim.core.user_random import seeded_random
from sim.engine.clock import Environment
from sim.engine.cluster import Cluster
from sim.engine.control.failure_notes import user_line
from sim.engine.control.node_clocks import NodeClock
from sim.engine.effects.code_calls import CallNumbers
from sim.engine.kernel_loop import loop
from sim.engine.locks.tokens import LockTokens
from sim.engine.lowering.brokers import record_broker_event
from sim.engine.processes.messages import CallError
from sim.kernel.state import codes
from sim.kernel.state.requests import priority_of_task, task_has_shared_key
from sim.model.policies.calls import FAILURES
from sim.model.reasons import Reason
from sim.model.regional_copies import in_region
from sim.model.steps.draws import step_random_key
from sim.model.steps.process import RunProcess

if TYPE_CHECKING:
    from sim.engine.processes.runtime import ProcessRuntime

Handler = Callable[["Request"], Generator[simpy.Event, Any, Any]]
BODY = "body"
"""The name under which a built-in handler finds its nested steps."""
VISITS = 1 << 20
OPERATIONS = 64
"""Size of the range of operation numbers reserved for each execution of a user-written handler step. An operation's
number selects its random draws."""
_LOG_SIGNALS = frozenset((*range(codes.SIGNAL_COMMAND, codes.SIGNAL_CAUGHT_UP + 1), codes.SIGNAL_OVERDUE))
_GONE = object()
"""The cause of the interrupt that ends the handler of a cancelled or killed request."""
_NO_GENERATOR = "must be a generator: a function that yields what the request does, e.g. yield request.cpu(0.001)"


class _HandlerFailedError(Exception):
    pass


class Request:
    """The request that a user-written handler (a behaviour) receives. It stands for one task in the kernel."""

    _entered: Any = None
    _has_failed_call = False
    _call_numbers: CallNumbers | None = None

    def __init__(self, owner: CustomHandlerRunner, task: int, generation: int, calls: dict[str, int]) -> None:
        columns = owner.columns
        self.env: simpy.Environment = owner.env
        self.index: int = columns.task_index[task]
        """Sequence number of the request within its traffic source."""
        self._owner, self._task, self._generation = owner, task, generation
        self._calls, self._key = calls, columns.task_fresh[task]
        self._operations = OPERATIONS * (columns.task_visit[task] % VISITS)
        self._instance: int = columns.task_instance[task]
        self._waiting: dict[int, simpy.Event] = {}
        self._may_defer = False
        """Whether the handler is a user's. The built-in ones read the kernel's tables right after their actions."""

    @property
    def process(self) -> Any:
        """The instance's operations of `sim.Process`, such as `send` and `disk`. Yield what a process would await."""
        life, activity = self._owner.runtime_on_demand().enter(self._task, self._generation)
        self._entered = self._entered or (life, activity)
        return life.process

    @property
    def random(self) -> Random:
        """The instance's own random numbers, as a `random.Random`. Unlike `uniform`, they depend on the order of its
        requests."""
        streams = self._owner._streams
        if self._instance not in streams:
            tables = self._owner.env.tables
            streams[self._instance] = seeded_random(
                tables.model.run.seed, tables.replication, f"handlers:{self.instance}"
            )
        return streams[self._instance]

    @property
    def state(self) -> dict[Any, Any]:
        """A dictionary that this process keeps between requests and loses in a crash. Use it instead of module-level
        variables, which would carry over between replications."""
        row = self._owner.env.tables.state["instance"][self._instance]
        life = self._instance, int(row["deaths"]), int(row["silent_deaths"])
        return self._owner.states.setdefault(life, {})

    @property
    def key(self) -> int:
        """The key that the call carries, such as the `key` of its traffic class."""
        return int(self._owner.columns.task_key[self._task])

    @property
    def priority(self) -> int:
        """The priority of the request (`priority:` of its traffic class); higher is more important."""
        return int(KERNEL.callable(priority_of_task)(self._owner.env.tables.entry, self._task))

    @property
    def labels(self) -> tuple[str, ...]:
        """The labels of the request (`labels:` of its traffic class)."""
        source = int(self._owner.env.tables.state["task"][self._task]["source"])
        tables = self._owner.env.tables
        return () if source == codes.NONE else tables.model.sources[tables.client_groups[source][1]].labels

    @property
    def deadline(self) -> float:
        """The simulated time at which the caller gives up, or inf."""
        return float(self._owner.env.tables.state["task"][self._task]["due"])

    @property
    def now(self) -> float:
        """Simulated time in seconds."""
        return float(self.env.now)

    @property
    def clock(self) -> NodeClock:
        """The clocks of the node that runs this request: `request.clock.wall()` and `request.clock.monotonic()`."""
        tables = self._owner.env.tables
        node = int(tables.state["instance"][int(tables.state["task"][self._task]["instance"])]["node"])
        return self._owner.cluster.clock(tables.model.nodes[node].name)

    def timeout(self, wait_s: float) -> simpy.Event:
        """Return an event that fires after `wait_s` seconds."""
        return self.env.timeout(wait_s)

    def uniform(self, k: int) -> float:
        """The k-th uniform number of this attempt, k = 0, 1, …: reproducible, independent of all other draws."""
        if not 0 <= k < USER_WORDS:
            raise DsimError(f"request.uniform: got {k!r}; must be an integer of at least 0 and below 2**40")
        return draw(self._key, k)

    def cpu(self, work_s: float) -> simpy.Event:
        """Return an event that fires when this task has received `work_s` core-seconds."""
        if not work_s >= 0.0:
            raise DsimError(f"request.cpu: got {work_s!r}; must be a number of core-seconds of at least 0")
        return self._start_kernel_operation(loop.BURST, codes.OK_PC, work_s)

    def call(self, target: str) -> simpy.Event:
        """Call an endpoint. The returned event fires when the call ends; its value is the name of the outcome."""
        if target not in self._calls and (copies := self._owner.env.tables.model.regional_copies):
            target = in_region(target, copies, self.cluster.hosts.find_host(self.instance).region)
        if target not in self._calls:
            known = ", ".join(self._calls) or "none"
            raise DsimError(
                f"request.call: got {target!r}; the endpoint declares under `calls:`: {known}; add it there"
            )
        pc, columns = self._calls[target], self._owner.columns
        edge = columns.step_a[pc]
        if not columns.edge_item[edge]:
            return self._start_kernel_operation(loop.CALL, pc, 0.0)
        numbers = self._call_numbers = self._call_numbers or CallNumbers()
        number = numbers.begin(edge)
        ended = self._start_kernel_operation(loop.CALL, pc, float(number))
        ended.callbacks.append(lambda event: numbers.end(edge, number, has_failed=event.value != "ok"))
        return ended

    def fail(self) -> None:
        """End the handler with an error response."""
        raise _HandlerFailedError

    # For built-in handlers

    def _fail(self, reason: Reason, *, is_passed_on: bool = False) -> NoReturn:
        """End the handler with an error response. With `is_passed_on`, a call or a nested step may know more."""
        self.cluster._failure_notes.note(self._task, reason, is_passed_on=is_passed_on)
        raise _HandlerFailedError

    @property
    def cluster(self) -> Cluster:
        return self._owner.cluster

    @property
    def instance(self) -> str:
        """The name of the instance that runs the handler."""
        return self._owner.instances[self._instance]

    def run_body(self) -> simpy.Event:
        """Run the nested steps. The returned event fires when they end; its value is `ok` or the failure."""
        return self._start_kernel_operation(loop.CALL, self._calls[BODY], 0.0)

    def run_operation(self, name: str) -> simpy.Event:
        """Run one of the programs that a built-in handler lists in `operations`. The event's value is the outcome."""
        return self._start_kernel_operation(loop.CALL, self._calls[name], 0.0)

    @property
    def crash_count(self) -> int:
        """How often the instance that runs the handler has crashed, alone or with its host."""
        row = self._owner.env.tables.state["instance"][self._instance]
        return int(row["deaths"]) + int(row["silent_deaths"])

    @property
    def has_key(self) -> bool:
        """Whether other requests can have the same key."""
        return bool(KERNEL.callable(task_has_shared_key)(self._owner.env.tables.entry, self._task))

    @property
    def task_row(self) -> int:
        """The row of the kernel's task table that stands for this handler."""
        return self._task

    @property
    def _endpoint(self) -> str:
        """The endpoint that serves the request, as `service.endpoint`; empty for other work."""
        tables = self._owner.env.tables
        task = tables.tasks[self._task]
        while task["parent"] >= 0:  # a branch keeps the statistics row of an earlier task
            task = tables.tasks[task["parent"]]
        is_served = task["edge"] >= 0 and 0 <= task["stat"] < len(tables.endpoint_rows)
        return tables.endpoint_rows[task["stat"]][1] if is_served else ""

    @property
    def _identity(self) -> tuple[int, int]:
        """The row and the generation of the handler's task."""
        return self._task, self._generation

    def step_uniform(self) -> float:
        """Return a uniform random number that belongs to this execution of the current step."""
        with np.errstate(over="ignore"):
            return draw(step_random_key(self._owner.env.tables.state, self._task), 0)

    @property
    def is_run_over(self) -> bool:
        """Whether the simulation's memory has been released, so that a generator that is closed must do nothing."""
        return self._owner.env.tables.tasks is None

    def set_token(self, tokens: LockTokens, token: Any) -> None:
        """Attach a token to the later operations of this handler, and to the requests that they send."""
        tokens.set_token(self._task, self._generation, token)

    def token(self, tokens: LockTokens) -> Any:
        """Return the token of this handler or of its nearest caller that has one, or None."""
        return tokens.token_of(self._task)

    def hold(self, holding: Any) -> Any:
        """Attach a distributed-lock token to all later operations of this request's handler, or detach it with None.
        Return the previous token."""
        return self._owner.holdings.set_token(self._task, self._generation, holding)

    @property
    def held(self) -> Any:
        """The distributed-lock token that this request's handler or its nearest caller holds, or None."""
        return self._owner.holdings.token_of(self._task)

    def _start_kernel_operation(self, act: int, pc: int, amount: float) -> simpy.Event:
        env, self._operations = self._owner.env, self._operations + 1
        event = self._waiting[self._operations] = simpy.Event(env)
        if env.deferred:
            env.apply_deferred()
        env.deferred = act, self._task, self._generation, pc, self._operations, amount
        if not self._may_defer:
            env.apply_deferred()
        return event


class _HandlerProcess(simpy.Process):
    """The SimPy process of one request. It starts and ends without events of its own, which would double its cost."""

    env: Environment

    def __init__(self, owner: CustomHandlerRunner, task: int, generation: int) -> None:
        columns = owner.columns
        self._handler, self._subject, calls = owner.handlers[number := columns.step_a[columns.task_pc[task]]]
        self.env, self.callbacks = owner.env, []
        self.request = Request(owner, task, generation, calls)
        self.request._may_defer = owner.is_users[number]

    def _event_for(self, yielded: Any) -> simpy.Event:
        if not isawaitable(yielded):
            raise DsimError(f"yielded {yielded!r}; must be an event, e.g. yield request.timeout(0.01)")
        request, runtime = self.request, self.request._owner.runtime_on_demand()
        request._entered = request._entered or runtime.enter(request._task, request._generation)
        return runtime.event_for(yielded, *request._entered)

    def _start(self, event: simpy.Event) -> None:
        self._resume(None)

    def _resume(self, event: Any) -> None:
        """Run the generator until it waits or ends. An `event` of None starts it."""
        env, request = self.env, self.request
        env._active_proc, succeeded = self, 0
        try:
            while True:
                if event is None:
                    self._generator = generator = self._handler(request)
                    if type(generator) is not GeneratorType and not isinstance(generator, Generator):
                        raise DsimError(_NO_GENERATOR)
                    event = next(generator)
                elif event._ok:
                    if type(event._value) is str and event._value in FAILURES:
                        request._has_failed_call = True
                    event = self._generator.send(event._value)
                elif isinstance(event._value, simpy.Interrupt) and event._value.cause is _GONE:
                    self._generator.close()
                    break
                else:
                    event.defused = True
                    event = self._generator.throw(event._value)
                if not isinstance(event, simpy.Event):
                    event = self._event_for(event)
                if event.callbacks is not None:
                    event.callbacks.append(self._resume)
                    self._target, env._active_proc = event, None
                    return
        except StopIteration:
            succeeded = 1
        except _HandlerFailedError as error:
            if request._may_defer:  # the built-in handlers have noted their own reasons
                reason = Reason("handler", f"request.fail(){user_line(error)}")
                request.cluster._failure_notes.note(request._task, reason, is_passed_on=request._has_failed_call)
        except (simpy.Interrupt, CallError) as error:
            request.cluster._failure_notes.note_exception(request._task, error)
        except Exception as error:
            raise user_error(self._subject, error, env.now) from error
        self._ok, self._value, env._active_proc = True, None, None
        if request._entered:
            request._entered[1].row = codes.NONE
        if self.callbacks:
            env.schedule(self)
        if request._owner.processes.pop((request._task, request._generation), None):
            if env.deferred:
                env.apply_deferred()
            env.deferred = loop.FINISH, request._task, request._generation, succeeded, 0, 0.0
            if not request._may_defer:
                env.apply_deferred()


class CustomHandlerRunner:
    """Runs the user-written SimPy generators (behaviours) of all tasks that are executing one."""

    def __init__(self, env: Environment, cluster: Cluster) -> None:
        self.env = env
        self.cluster = cluster
        self.processes: dict[tuple[int, int], _HandlerProcess] = {}
        self.columns, self._streams = env.tables.columns, dict[int, Random]()
        self.is_users = [isinstance(handler, str) for handler, _ in env.tables.behaviours]
        self.states: dict[tuple[int, int, int], dict[Any, Any]] = {}
        """The handlers' persistent state, by instance and number of crashes."""
        self.holdings = LockTokens(env.tables)
        self.instances = list(env.tables.instance_row)
        self.handlers = list(self._declared_handlers())
        env.on_signals, env._take_signal = self.read_signals, self._take_signal
        self.runtime: ProcessRuntime | None = None
        self._contexts: ExitStack | None = None
        has_workload = any(source.has_workload for source in env.tables.model.sources)
        if has_workload or any(isinstance(handler, RunProcess) for handler, _ in env.tables.behaviours):
            self.runtime_on_demand()

    def runtime_on_demand(self) -> ProcessRuntime:
        from sim.engine.processes.runtime import ProcessRuntime  # asyncio takes long to import

        if self.runtime is None:
            self.runtime = ProcessRuntime(self.cluster)
            if self._contexts:
                self._contexts.enter_context(self.runtime.advancing())
        return self.runtime

    @contextmanager
    def advancing(self) -> Iterator[None]:
        """Isolate processes while the simulation runs, including those that a handler creates meanwhile."""
        with ExitStack() as self._contexts:
            self._contexts.callback(setattr, self, "_contexts", None)
            if self.runtime:
                self._contexts.enter_context(self.runtime.advancing())
            yield

    @property
    def runs_user_code(self) -> bool:
        return self.runtime is not None or any(self.is_users)

    def close_handlers(self) -> None:
        """Close the handlers that a finished run has left. If the garbage collector did that, their clean-up would
        keep the whole run alive until the next full collection."""
        for process in self.processes.values():
            if generator := getattr(process, "_generator", None):  # None if it has not started
                generator.close()

    @property
    def waiting(self) -> dict[tuple[int, int], dict[int, simpy.Event]]:
        """The pending operations of each task."""
        return {task: process.request._waiting for task, process in self.processes.items()}

    def _declared_handlers(self) -> Iterator[tuple[Any, str, dict[str, int]]]:
        """Yield each handler with its name and the calls that it may make."""
        for handler, entries in self.env.tables.behaviours:
            if isinstance(handler, str):
                yield find_handler(handler), f"behaviour {handler}", self._call_rows_by_target(entries)
            else:
                yield (
                    getattr(handler, "handle", None),  # a process has none
                    f"step {type(handler).__name__.lower()}",
                    dict(zip(getattr(handler, "operations", (BODY,)), entries, strict=False)),
                )

    def _call_rows_by_target(self, entries: Sequence[int]) -> dict[str, int]:
        tables = self.env.tables
        calls: dict[str, int] = {}
        for entry in entries:
            edge = tables.edges[int(tables.state["step"][entry]["a"])]
            calls[f"{edge.service}.{edge.endpoint}"] = entry
            calls.setdefault(edge.service, entry)
        return calls

    def read_signals(self) -> None:
        """Process the kernel's pending notifications for Python code, such as that a user-written handler starts or
        that one of its operations has ended."""
        count = self.columns.outbox_length
        signals = self.env.tables.signals[: count[0]].tolist()
        count[0] = 0
        for kind, task, generation, operation, outcome in signals:
            if self.runtime and self.runtime.take(kind, task, generation, operation, outcome):
                continue
            if kind in _LOG_SIGNALS:
                self.cluster.groups.handle_signal(kind, task, generation, operation, outcome)
            elif kind == codes.SIGNAL_START:
                started = self.processes[task, generation] = _HandlerProcess(self, task, generation)
                self.env.urgent_event(self.env.now).callbacks.append(started._start)
            elif kind == codes.SIGNAL_DONE:
                process = self.processes.get((task, generation))
                if process and (event := process.request._waiting.pop(operation, None)):
                    event.succeed(codes.OUTCOMES[outcome])
            elif kind == codes.SIGNAL_ENDED:
                self.env.finish_kernel_operation(operation, codes.OUTCOMES[outcome])
            elif kind == codes.SIGNAL_FULL:
                self.env.on_full_memory(task)
            elif kind == codes.SIGNAL_COLD_START:
                self.cluster.cold_starters[task]()
            elif kind == codes.SIGNAL_NEWS:
                record_broker_event(self.cluster, task, generation, operation, outcome)
            else:
                process = self.processes.pop((task, generation), None)
                if process is not None and process.is_alive:
                    process.interrupt(_GONE)
                    if process.request._entered:
                        process.request._entered[1].row = codes.NONE
        if self.runtime and self.runtime.scheduler.runnable:
            self.env.call_later(0.0, self.runtime.scheduler.run)

    def _take_signal(self) -> bool:
        """Resume a handler at once, if the kernel has stopped for that alone. No other event is due then."""
        columns = self.columns
        kind = columns.outbox_kind[0]
        if codes.SIGNAL_DONE < kind < codes.SIGNAL_MESSAGE or columns.outbox_length[0] != 1:
            return False
        columns.outbox_length[0] = 0
        self.env.here = self.env._now, -1
        key = task, generation = columns.outbox_task[0], columns.outbox_generation[0]
        runtime = self.runtime
        if runtime and runtime.take(kind, task, generation, columns.outbox_operation[0], columns.outbox_outcome[0]):
            runtime.scheduler.run()
        elif kind == codes.SIGNAL_START:
            started = self.processes[key] = _HandlerProcess(self, task, generation)
            started._resume(None)
        elif (process := self.processes.get(key)) and (
            event := process.request._waiting.pop(columns.outbox_operation[0], None)
        ):
            event._ok, event._value = True, codes.OUTCOMES[columns.outbox_outcome[0]]
            callbacks, event.callbacks = event.callbacks, None  # type: ignore[assignment]
            for callback in callbacks:
                callback(event)
        return True


def find_handler(function: str) -> Handler:
    """Return the generator function `module:function` of a loaded plugin."""
    module, _, name = function.partition(":")
    if function in definitions:
        return cast(Handler, latest(function))
    if module not in sys.modules:
        raise PluginError(
            f"behaviour {function}: no module {module!r} is loaded; give its file with --plugin {module}.py"
        )
    handler = getattr(sys.modules[module], name, None)
    if handler is None:
        raise PluginError(
            f"behaviour {function}: {module} has no function {name!r}; define `def {name}(request):` there"
        )
    checked: Handler = handler
    return checked
