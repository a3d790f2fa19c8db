"""Runs one replication of one model: builds the kernel's tables, simulates, and collects the measurements."""

__lazy_modules__ = ["sim.engine.recording.answers", "sim.engine.recording.spool"]

import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, nullcontext, redirect_stdout, suppress
from dataclasses import replace
from functools import cache
from pathlib import Path
from threading import current_thread, main_thread
from typing import TYPE_CHECKING, Any

import numpy as np
from simpy.core import StopSimulation

from sim.core.compiled.jit import KERNEL
from sim.core.compiled.wasm import IN_BROWSER
from sim.core.errors import DsimError, PluginError
from sim.core.memory import collect_after_run, collect_until_freed, rare_garbage_collection, trim_heap, watch_memory
from sim.core.names import EarlyStop
from sim.engine.behaviours import CustomHandlerRunner
from sim.engine.clock import SLICE_EVENTS, Environment, Process
from sim.engine.cluster import Cluster
from sim.engine.kernel_loop import loop
from sim.engine.lifecycle.episodes import fault_episodes
from sim.engine.locks.deadlocks import find_deadlock
from sim.engine.lowering.callbacks import bind_python_hooks
from sim.engine.lowering.lower import build_kernel_tables
from sim.engine.observed.blame import attribute_lost_time
from sim.engine.observed.flow_periods import span_scopes
from sim.engine.observed.handler_times import handler_times
from sim.engine.observed.instance_calls import instance_calls
from sim.engine.observed.journal import MOST_OPEN
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Tracing
from sim.engine.recording import collect
from sim.engine.recording.answers import AnswerRecorder
from sim.engine.recording.cache_periods import CachePeriodRecorder
from sim.engine.recording.eviction_log import record_evictions
from sim.engine.recording.failure_reasons import FailureReasons
from sim.engine.recording.filter_log import record_filter_events
from sim.engine.recording.late_jobs import has_late_jobs
from sim.engine.recording.limit_log import record_adaptive_limits
from sim.engine.recording.link_usage import messages_on_links, record_link_usage
from sim.engine.recording.observe import MetricsObserver
from sim.engine.recording.paths import PathRecorder
from sim.engine.recording.periods import PeriodRecorder
from sim.engine.recording.scopes import gauged_names
from sim.engine.recording.spool import RequestLogWriter
from sim.engine.recording.tracer import Tracer
from sim.engine.recording.unanswered import (
    count_calls_to_dead_hosts,
    count_unsent_requests,
    deadlocked_worker_pools,
    find_hung_users,
)
from sim.engine.sampling.eligibility import is_sampled
from sim.engine.tables.connection_rows import peak_open_connections
from sim.engine.tables.histograms import LARGE
from sim.kernel.paths.entry import TRACER, handle_event
from sim.kernel.state.codes import BROKEN, DONE, FREE, FULL, LIMIT, NONE
from sim.model import Fault, Model

if TYPE_CHECKING:
    from sim.engine.sampling.sampler import PeriodSampler

_FIRST_CHECK_S = 0.05
"""The first interval between checks for abandoned work. Each further interval is twice as long."""
_MANY_CONTROL_EVENTS = 10_000

Progress = Callable[[float, int], None]
"""Progress callback, called periodically with the simulated time in seconds and the number of events handled so far."""

PLACES = {
    "instance": "instance {}",
    "disk": "the disk of {}",
    "queue": "the queue {}",
    "workers": "the workers {}",
    "link": "the link from {}",
}
"""For each kind of resource, the wording that names it as the most backed-up one in the message of an aborted run."""


@cache
def prepare() -> None:
    """Load the kernel, and compile it first if that has not been done."""
    KERNEL.callable(loop.advance_until)
    TRACER.address(handle_event)


class Simulation:
    """A replication that can be stepped, observed and changed while it runs.

    `env` is its SimPy environment and `cluster` the control plane's API; processes added to `env` act on the running
    system, and `env.run(until=…)` advances it before `run` finishes it.
    With `trace_messages`, `cluster.messages.trace` lists all messages between daemons in the order
    sent. `tracing` selects the requests that are traced (`Run.traced`).
    """

    def __init__(
        self,
        model: Model,
        replication: int = 0,
        *,
        requests_path: Path | None = None,
        progress: Progress | None = None,
        slice_events: int = SLICE_EVENTS,
        trace_messages: bool = False,
        tracing: Tracing | None = None,
    ) -> None:
        prepare()
        if model.run.record != "none" and requests_path is None:
            raise DsimError("run.record: requests are recorded to a file; give `requests_path` (or --out)")
        self.model, self.replication = model, replication
        self.tables = build_kernel_tables(model, replication)
        self.env = Environment(self.tables, slice_events)
        self.cluster = Cluster(self.env)
        self.behaviours = CustomHandlerRunner(self.env, self.cluster)
        self.spool = (
            RequestLogWriter(self.tables, requests_path) if requests_path and model.run.record != "none" else None
        )
        self.fault_episodes = self.cluster.episodes
        self.observer: MetricsObserver | None = None
        if trace_messages:
            self.cluster.messages.trace = []
        self.tracer = Tracer(self.tables, tracing) if tracing else None
        self._paths: PathRecorder | None = None
        if self.tracer and tracing:
            self.cluster._failure_notes.mark_of = self.tracer.mark_of
            self._paths = PathRecorder(self.cluster, self.tracer.paths, tracing)
        if model.effects:
            from sim.engine.effects.recorder import EffectRecorder

            self.cluster.effects = EffectRecorder(self.cluster)
        if any(source.has_tenants or source.long_lived for source in model.sources):
            from sim.engine.recording.clients import ClientRecorder

            ClientRecorder(self.cluster)
        self._last_s = tracing.until_s if tracing else np.inf
        self._wall_s, self._aborted_by = 0.0, ""
        self._may_be_inspected = True
        """Whether a caller may read the simulated system after `run`."""
        bind_python_hooks(self.env)
        self.env.drive = self._step
        self.env.on_spool = self._flush_record_buffers
        if progress:
            self.env.on_look = lambda: progress(self.env.scenario_time_s, int(self.tables.state["events"]))

    def run(self, *, is_brief: bool = False) -> Run:
        """Simulate the measured interval, and then let the requests in flight finish. With `is_brief`, keep only what
        the web page shows: no latency histograms of servers, and a `sample` instead of `traced`."""
        plan, state, env = self.model.run, self.tables.state, self.env
        self._start(may_sample=True, is_brief=is_brief)
        status = self._advance(self._run_to_end)
        env.drive, started = None, time.perf_counter() - self._wall_s
        observer, sampler = self.observer, self._sampler
        assert observer is not None
        self._log_final_state()
        if self._paths:
            self._paths.count_unfinished()
        if self.behaviours.runtime:
            self.behaviours.runtime.close()
        if not (self._may_be_inspected or self.cluster.checks):  # summarizing would otherwise raise the peak memory
            self.tables.release_working_memory()
        if self._periods:
            self._periods.count_open_work(self.cluster.effects.waiting_rows if self.cluster.effects else ())
        if sampler:
            sampler.finish()
        scopes = collect.collect_scopes(self.tables, observer, is_brief=is_brief)
        end_s = min(plan.duration_s, env.scenario_time_s)
        hung = find_hung_users(self.tables, end_s)
        count_unsent_requests(self.tables, scopes, hung, end_s)
        stopped = self._stop_reason(status)
        traced = self.tracer.finish(self.env.now, self.fault_episodes) if self.tracer else None
        blame, sample = [], traced.fewer() if traced and is_brief else None
        gauges = collect.collect_gauges(observer)
        reasons = FailureReasons(self.cluster, scopes, gauges)
        if traced and traced.tracing.thins:
            blame = sampler.blame(traced, reasons) if sampler else attribute_lost_time(traced, self.model, 1.0, reasons)
        run = Run(
            self.model.scenario,
            self.model.variant,
            self.replication,
            plan.seed,
            plan.warmup_s,
            plan.duration_s,
            stopped,
            round(env.scenario_time_s, 6) if sampler else env.now,
            scopes,
            gauges,
            observer.series(),
            self.spool.close() if self.spool else None,
            int(state["events"]),
            time.perf_counter() - started,
            self.fault_episodes,
            self.cluster.journal,
            self.cluster.violations(),
            None if is_brief else traced,
            blame,
            sampler.in_scenario_time(sample) if sampler and sample else sample,
            tuple(sampler.sampled_periods()) if sampler else (),
            control_events=env.next_sequence_number(),
            failure_origins=reasons.origins(),
            _timed_events=self.cluster._timed_events,
            _handler_times=handler_times(traced) if traced and traced.tracing.thins else (),
            _capacities=collect.collect_capacities(observer),
        )
        if traced and not (sampler or is_brief):
            peers = [one.name for own in self.model.services if len(own.all_instances) > 1 for one in own.all_instances]
            edges = [edge.name for edge in self.tables.edges]
            run._instance_calls = instance_calls(traced, edges, peers, run.windows.start_s) if peers else None
        if self._paths:
            run._path_totals, self._paths = self._paths.totals(reasons, has_skipped_time=bool(run.sampled)), None
        if traced:
            traced._path_totals = run._path_totals
        if self._periods:
            periods = self._periods.table(run.windows.start_s, run.end_s, hung)
            run.scopes = scopes + span_scopes(periods, [source.name for source in self.model.sources], plan.spans)
            run._flow_periods = None if is_brief else periods
        if self.behaviours.runtime:
            self.behaviours.runtime.network.usage.add_to(run)
            self.behaviours.runtime.network.reports.add_libraries_to(run)
        if observer.components and len(lengths_s := observer.window_lengths_s):
            blocks = [*observer.components.finish(lengths_s), *self.cluster._lock_meters.finish(lengths_s)]
            run._more_windows = Series(run.windows.start_s, blocks)
        return run

    def _start(self, *, may_sample: bool = False, is_brief: bool = False) -> None:
        """Start the control plane, the faults and the traffic, unless they have been started."""
        if self.observer is not None:
            return
        plan, env, started = self.model.run, self.env, time.perf_counter()
        with np.errstate(over="ignore"):
            self.observer = observer = MetricsObserver(env)
            self._periods = None if is_brief and not plan.spans else PeriodRecorder(env, self.replication)
            if not is_brief:
                observer.record_components()
            self._sampler = self._make_sampler(observer, is_brief=is_brief) if may_sample else None
            measure_at = self._sampler.measure_at if self._sampler else env.call_later
            self.cluster.start_components()
            record_adaptive_limits(self.cluster)
            measure_at(plan.warmup_s, observer.end_warmup)
            if self._periods:
                self._periods.start(measure_at)
                env.on_episode_edge = self._split_period
            if self.tables.state["answer_counters"]:
                AnswerRecorder(self.cluster, measure_at)
            if not self._sampler:
                CachePeriodRecorder(self.cluster)
            for fault in self.model.faults:
                env.process(self._inject_fault(fault))
            for source in range(len(self.model.sources)):
                env.apply_control_action(loop.START, source)
        if not self._sampler:
            end = env.urgent_event(min(float(np.nextafter(plan.duration_s, np.inf)), self._last_s))
            end.callbacks.append(lambda _: self._begin_drain())
        self._wall_s += time.perf_counter() - started

    @property
    def _has_ended(self) -> bool:
        return self.env._end is not None

    @property
    def _drain_end_s(self) -> float:
        return min(self.model.run.duration_s + self.model.run.drain_s, self._last_s) - self.env.skipped_s

    def _end_measurement(self) -> None:
        assert self.observer is not None
        if self.tables.state["time_series"]:
            self.observer.finish()

    def _begin_drain(self) -> None:
        """End the measured interval, and go on until its requests have finished."""
        env = self.env
        self._end_measurement()
        if self._drain_end_s <= env.now:
            env._stop(None)
        self.tables.state["draining"] = 1
        env.urgent_event(env.now + (self._drain_end_s - env.now)).callbacks.append(lambda _: env._stop(None))

    def _run_to_end(self) -> int | None:
        env = self.env
        assert self.observer is not None
        if self._sampler and self._sampler.run_until_end(self.observer.finish) is None:
            with suppress(StopSimulation):
                self._begin_drain()
        while env._end is None:  # a caller's earlier `until` may still stop it
            env.run()
        [status] = env._end
        self._end_measurement()
        if status == DONE:
            status = self._drain_abandoned_work()
        env.apply_control_action(loop.FLUSH, 0)
        return status

    def _drain_abandoned_work(self) -> int:
        """Go on while work that nobody waits for, such as an attempt that has timed out, can still cause effects or
        jobs of measured requests. Return the kernel's status."""
        env, effects = self.env, self.cluster.effects
        self.tables.state["draining"], began_s = 0, env.now
        while env.now < self._drain_end_s and (
            (effects and effects.has_unfinished_work()) or has_late_jobs(self.tables)
        ):
            status: int | None = env.run(until=min(2.0 * env.now - began_s + _FIRST_CHECK_S, self._drain_end_s))
            if status is not None:
                return status
        return DONE

    def _step(self, action: Callable[[], Any]) -> Any:
        """Carry out a caller's `env.run` or `env.step`."""
        if self._has_ended:
            raise DsimError(f"the run has ended at {self.env.now:g} s; give the scenario a longer run.duration")
        self._start()
        value = self._advance(action)
        return None if self._has_ended else value

    def _advance(self, action: Callable[[], Any]) -> Any:
        """Call a function that simulates. An exception may leave an event half done, so nothing can follow it."""
        if self._aborted_by:
            raise DsimError(f"the run was aborted by {self._aborted_by}, and cannot go on; start another")
        self.env.drive, started = None, time.perf_counter()
        processes = self.behaviours.advancing()
        try:
            with np.errstate(over="ignore"), self.env.periodic_interrupts(), processes, suppress(StopSimulation):
                return action()
        except BaseException as error:
            self._aborted_by = type(error).__name__
            raise
        finally:
            self.env.drive = self._step
            self._wall_s += time.perf_counter() - started

    def _log_final_state(self) -> None:
        for log_totals in self.cluster.on_run_end:
            log_totals()
        record_filter_events(self.cluster)
        record_evictions(self.cluster)
        record_link_usage(self.cluster)
        for call in find_deadlock(self.tables):
            self.cluster.record("calls", "deadlock", call)
        for call, count in count_calls_to_dead_hosts(self.tables).items():
            self.cluster.record("calls", "unanswered", call, str(count))
        for instance in deadlocked_worker_pools(self.tables):
            self.cluster.record("calls", "stuck", instance)
        for instance, count in peak_open_connections(self.tables).items():
            self.cluster.record("connections", MOST_OPEN, instance, str(count))

    def _make_sampler(self, observer: MetricsObserver, *, is_brief: bool) -> PeriodSampler | None:
        """Return the sampler of steady periods, or None if all must be simulated: a caller's own processes, handlers
        and traces rely on a clock that skips nothing."""
        if not is_sampled(self.model):
            return None
        tracing = self.tracer.tracing if self.tracer else None
        needs_traces = tracing is not None and (tracing.until_s < np.inf or not (tracing.thins or is_brief))
        if needs_traces or self.env.has_processes or self.tables.behaviours or self.cluster.messages.trace is not None:
            return None
        from sim.engine.sampling.sampler import PeriodSampler  # only runs of many hours need it

        return PeriodSampler(self.cluster, observer)

    def _flush_record_buffers(self) -> None:
        """Empty the kernel's buffers of recorded and traced requests."""
        for buffer in (self.spool, self.tracer, self.cluster.effects):
            if buffer:
                buffer.flush_buffer()

    def _inject_fault(self, fault: Fault) -> Process:
        """The SimPy process of one fault."""
        for start_s, end_s in fault_episodes(fault, self.model.run.seed, self.replication):
            yield self.env.at(start_s)
            if not fault.has_target(self.cluster):
                self.cluster.record("faults", "not_struck", fault.name, fault.target)
                continue
            undo = fault.start(self.cluster)
            self.fault_episodes.append((fault.name, self.env.now, end_s - self.env.skipped_s))
            self.env.on_episode_edge()
            if end_s < float("inf"):
                yield self.env.at(end_s)
                undo()
                self.env.on_episode_edge()

    def _split_period(self) -> None:
        assert self._periods is not None
        with self._sampler.weighted_counters() if self._sampler else nullcontext():
            self._periods.split()

    def _stop_reason(self, status: int | None) -> str | None:
        """Return the message for a status that ended the run early, or None."""
        now, state = self.env.scenario_time_s, self.tables.state
        if status == LIMIT:
            most = f"more than {self.model.run.max_in_flight:,} requests in flight (run.max_in_flight)"
            why = f"{most}, most of them {self._fullest_resource('queue')}; more load is offered than can be served"
            return str(EarlyStop(f"at {now:.6g} s", why))
        if status == FULL:
            smaller = ". The installed dsim has larger tables than the browser" if IN_BROWSER else ""
            return str(EarlyStop(f"at {now:.6g} s", self._overflow_reason() + smaller))
        if status == BROKEN:
            policy = self.tables.policies[int(state["bad_policy"]) - 1]
            raise PluginError(
                f"policy {policy}: picked endpoint {int(state['bad_pick'])} at {now:.6g} s; must be one of the `view` "
                "that it is given"
            )
        return self.env.standstill

    def _overflow_reason(self) -> str:
        """Explain why the kernel's tables are full, and what helps."""
        if self.tables.state["network"]["is_full"]:
            count = int(self.tables.state["transfers"]["used"])
            return (
                f"{count:,} transfers are under way, which is the limit; more bytes are offered than the network can "
                "carry. Lower the load or the sizes, raise the bandwidth, or give the calls a timeout"
            )
        tasks = self.tables.state["task"][: int(self.tables.state["tasks"]["length"])]
        there = tasks[tasks["state"] != FREE]
        if (messages := int(self.tables.state["messages"]["used"])) > 2 * len(there):
            return f"{messages:,} messages are unfinished, most {self._fullest_resource()}; the consumers fall behind"
        given_up = int(((there["call"] == NONE) & (there["parent"] == NONE)).sum())
        text = f"{len(there):,} requests or parts of them are under way, most {self._fullest_resource()}"
        if given_up < len(there) // 2:
            return f"{text}; demand exceeds capacity. Lower the load, or give servers a limit or a queue"
        return (
            f"{text}. Their callers have given up, but the servers still work on them. "
            f"Bound the queue (threads: {{queue: 100}}), "
            "let callers cancel (on_timeout: cancel), or wait longer between tries (backoff)"
        )

    def _fullest_resource(self, but: str = "") -> str:
        """Describe where most tasks or messages are, ignoring resources of the kind `but`."""
        if self.tables.state["tasks"]["used"] < self.tables.state["in_flight"] // 2:
            return "waiting to be sent again"
        known = [(kind, name) for kind, names in gauged_names(self.tables).items() for name in names]
        present = self.tables.state["instance"][: len(known)]["in_system"] * [kind != but for kind, _ in known]
        for station, messages in messages_on_links(self.tables):
            present[station] += messages
        kind, name = known[np.argmax(present)]
        unit = "messages" if kind == "queue" else "requests"
        return f"at {PLACES[kind].format(name.replace('→', 'to'))} ({int(present.max()):,} {unit})"


def simulate(
    model: Model,
    replication: int = 0,
    *,
    requests_path: Path | None = None,
    progress: Progress | None = None,
    tracing: Tracing | None = None,
) -> Run:
    """Run one replication. Raise DsimError if the model cannot run. A run that hits a limit returns normally, with
    `stopped` set."""
    blocks_before = sys.getallocatedblocks()
    with ExitStack() as collector_settings:
        # This includes lowering. If its objects were promoted, they would keep the whole run until a full collection.
        collector_settings.enter_context(rare_garbage_collection())
        simulation = Simulation(model, replication, requests_path=requests_path, progress=progress, tracing=tracing)
        simulation._may_be_inspected = False
        if len(simulation.tables.endpoint_rows) >= LARGE:  # an earlier run's results may have left tens of megabytes
            trim_heap()
        memory = watch_memory(simulation.tables.state)
        runs_user_code = simulation.behaviours.runs_user_code
        if runs_user_code:  # its runtime decides by itself when to collect garbage
            collector_settings.close()
        try:
            run = simulation.run()
        finally:
            simulation.tables.release_memory()
        first_messages = simulation.behaviours.runtime and simulation.behaviours.runtime.network.first_messages
        has_much_garbage = not runs_user_code and simulation.env.next_sequence_number() > _MANY_CONTROL_EVENTS
        if has_much_garbage:
            simulation.behaviours.close_handlers()
        del simulation
        if has_much_garbage:
            collect_after_run(blocks_before)  # the control plane consists of reference cycles
    collect_until_freed(memory)  # a component may keep a view of a table
    if first_messages and replication == 0:
        _check_repeats(model, first_messages)
    return run


def _check_repeats(model: Model, expected: list[tuple[float, str]]) -> None:
    """Simulate the first messages of processes again. Raises: PluginError if they differ."""
    again = Simulation(replace(model, run=replace(model.run, record="none")))
    runtime = again.behaviours.runtime_on_demand()
    with redirect_stdout(None) if current_thread() is main_thread() else nullcontext():
        again.env.run(until=float(np.nextafter(expected[-1][0], np.inf)))
        with runtime.advancing():
            runtime.kill()
    again.tables.release_memory()
    for (time_s, first), second in zip(expected, [*runtime.network.first_messages, None], strict=False):
        if (time_s, first) != second:
            other = f"at {second[0]:.9g} s {second[1]}" if second else "that did not happen"
            raise PluginError(
                f"the run does not repeat: at {time_s:.9g} s {first}, but with the same seed {other}. Keep state on "
                "self, not in a class or a module, and draw from self.random"
            )
