"""Drive a run whose steady periods are sampled, and translate its records to the scenario's time."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from heapq import heappop, heappush

import numpy as np
import simpy

from sim.engine.cluster import Cluster
from sim.engine.observed.blame import attribute_lost_time
from sim.engine.observed.failure_origins import ReasonLookup
from sim.engine.observed.run import Blame, SampledPeriod
from sim.engine.observed.traces import AttemptSample, Traced
from sim.engine.recording.observe import MetricsObserver
from sim.engine.recording.unanswered import open_calls
from sim.engine.sampling.load_curve import LoadCurve, retime_arrivals
from sim.engine.sampling.steadiness import SteadinessMonitor
from sim.engine.sampling.weighted_counters import WeightedCounters

WEIGHTS = (20, 10, 5, 2)
CHECK_EVERY_S = 30.0
"""The simulated time between two checks of the system's state, during which the weight stays the same."""
BEFORE_CHANGE_S, AFTER_CHANGE_S = 60.0, 120.0
"""The time that is simulated in full before a fault, rollout or sudden change of load, and after a change of load."""
AROUND_PEAK_S = 150.0
WINDOW_REQUESTS, WINDOW_SIMULATED_S = 500, 5.0
"""The fewest requests and seconds that are simulated in each window of the time series."""
SLACK_S = 1e-7


class PeriodSampler:
    """Runs the measured interval in steps, each with a weight, and closes the windows of the time series."""

    def __init__(self, cluster: Cluster, observer: MetricsObserver) -> None:
        self._cluster, self._observer, self._env = cluster, observer, cluster.env
        self._model, self._plan = self._env.tables.model, self._env.tables.model.run
        self._load, self._counters = LoadCurve(self._model), WeightedCounters(observer)
        self._monitor = SteadinessMonitor(cluster, observer)
        self._events: list[tuple[float, int, simpy.Event]] = []
        self._readings: list[tuple[float, int, Callable[[], object]]] = []
        """Heaps, by the scenario's time, of the events of faults and rollouts, and of the measurements to take."""
        self._changes: list[tuple[float, float, int]] = [(0.0, 0.0, 1)]
        """The simulated time, the scenario's time and the new weight at each change of the weight."""
        self._env.timetable = self._event_at
        self._env.tables.state["cohort_start"] = self._env.tables.state["cohort_end"] = np.inf
        self.measure_at(self._plan.warmup_s, self._start_cohort)
        for end_s in observer.take_over_windows():
            self.measure_at(end_s, observer.close_window)

    def measure_at(self, time_s: float, read: Callable[[], object]) -> None:
        """Call `read` at a time of the scenario, while the kernel's tables hold the weighted counters."""
        heappush(self._readings, (time_s, self._env.next_sequence_number(), read))

    def weighted_counters(self) -> AbstractContextManager[None]:
        """Let the kernel's tables hold the weighted counters during a block."""
        return self._counters.applied()

    def run_until_end(self, *last_readings: Callable[[], object]) -> int | None:
        """Simulate until `run.duration`, then take the `last_readings` of the counters. Return the kernel's status
        if the run stopped early."""
        env, status, check_s = self._env, None, CHECK_EVERY_S
        self._handle_due_events()
        while status is None and env.scenario_time_s < self._plan.duration_s - SLACK_S:
            if env.now >= check_s - SLACK_S:
                self._monitor.check()
                weights = WEIGHTS if self._monitor.highest_weight(1.0) > 1 else ()
                self._set_weight(next(filter(self._allows_weight, weights), 1))
                check_s = env.now + CHECK_EVERY_S
            status = self._run_step(check_s)
            if status is None:
                self._handle_due_events()
        self._set_weight(1)
        env.tables.state["cohort_end"] = env.now
        with self._counters.applied():
            for read in last_readings:
                read()
        return status

    def finish(self) -> None:
        """Weight the kernel's counters for good, and translate the recorded times, after the kernel has stopped."""
        cluster, tables = self._cluster, self._env.tables
        self._counters.apply_finally()
        started_s, rows = tables.state["call"]["started"], open_calls(tables)
        started_s[rows] = self._scenario_times_s(started_s[rows])
        times_s = self._scenario_times_s(np.array([entry.time_s for entry in cluster.journal])).tolist()
        cluster.journal[:] = [entry._replace(time_s=t) for entry, t in zip(cluster.journal, times_s, strict=True)]
        for index, (name, start_s, end_s) in enumerate(cluster.episodes):
            start_s, end_s = self._scenario_times_s(np.array([start_s, end_s])).tolist()
            cluster.episodes[index] = name, start_s, end_s

    def sampled_periods(self) -> list[SampledPeriod]:
        """Return the periods with a weight above 1, in the scenario's time."""
        pairs = zip(self._changes, self._changes[1:], strict=False)
        return [SampledPeriod(start_s, end_s, weight) for (_, start_s, weight), (_, end_s, _) in pairs if weight > 1]

    def blame(self, traced: Traced, reasons: ReasonLookup | None = None) -> list[Blame]:
        """Return where the traced requests lost their time, with weighted counts and in the scenario's time."""
        simulated_s, _, weights = np.array(self._changes).T
        periods = simulated_s.searchsorted(traced.request_columns["intended_s"], side="right") - 1
        start_s, end_s = (float(self._env.tables.state[name]) for name in ("cohort_start", "cohort_end"))
        model = replace(self._model, run=replace(self._plan, warmup_s=start_s, duration_s=end_s))
        found = attribute_lost_time(traced, model, weights[periods], reasons)
        for blame in found:
            blame.first_s, blame.last_s = self._scenario_times_s(np.array([blame.first_s, blame.last_s])).tolist()
        return found

    def in_scenario_time(self, sample: AttemptSample) -> AttemptSample:
        return sample._replace(sent_s=self._scenario_times_s(sample.sent_s))

    def _allows_weight(self, weight: int) -> bool:
        """Return whether the time until the next check may be simulated with this weight."""
        start_s, monitor, peak_s = self._env.scenario_time_s, self._monitor, self._load.peak_s
        end_s, simulated_window_s = start_s + weight * CHECK_EVERY_S, self._plan.window_s / weight
        return (
            simulated_window_s >= WINDOW_SIMULATED_S
            and simulated_window_s * monitor.rate_per_s >= WINDOW_REQUESTS
            and not (self._events and self._events[0][0] < min(end_s + BEFORE_CHANGE_S, self._plan.duration_s))
            and not (peak_s is not None and start_s - AROUND_PEAK_S < peak_s < end_s + AROUND_PEAK_S)
            and self._load.is_smooth(start_s - AFTER_CHANGE_S, end_s + BEFORE_CHANGE_S)
            and weight <= monitor.highest_weight(self._load.growth(monitor.measured_at_s, start_s, end_s))
        )

    def _set_weight(self, weight: int) -> None:
        if weight != self._counters.weight:
            self._counters.set_weight(weight)
            self._env.tables.state["periods"]["weight"] = weight
            retime_arrivals(self._env, weight)
            self._changes.append((self._env.now, round(self._env.scenario_time_s, 6), weight))

    def _run_step(self, check_s: float) -> int | None:
        """Simulate until the next check, event or measurement."""
        env, weight = self._env, self._counters.weight
        due_s = min([self._plan.duration_s, *(heap[0][0] for heap in (self._events, self._readings) if heap)])
        status: int | None = env.run(until=min(check_s, env.now + (due_s - env.scenario_time_s) / weight))
        simulated_s, scenario_s, _ = self._changes[-1]
        reached_s = scenario_s + weight * (env.now - simulated_s)
        env.skipped_s = (due_s if abs(reached_s - due_s) < 100 * SLACK_S else reached_s) - env.now
        return status

    def _handle_due_events(self) -> None:
        env, now_s = self._env, self._env.scenario_time_s + SLACK_S
        if self._readings and self._readings[0][0] <= now_s:
            with self._counters.applied():
                while self._readings and self._readings[0][0] <= now_s:
                    heappop(self._readings)[2]()
        while self._events and self._events[0][0] <= now_s:
            heappop(self._events)[2].succeed()
        while env.peek() <= env.now:  # each fault now asks for its next event
            env.step()

    def _event_at(self, time_s: float) -> simpy.Event:
        if time_s <= self._env.scenario_time_s + SLACK_S:
            return self._env.timeout(0.0)
        event = self._env.event()
        heappush(self._events, (time_s, self._env.next_sequence_number(), event))
        return event

    def _start_cohort(self) -> None:
        self._env.tables.state["cohort_start"] = self._env.now

    def _scenario_times_s(self, simulated_s: np.ndarray) -> np.ndarray:
        starts_s, scenario_starts_s, weights = np.array(self._changes).T
        period = np.maximum(starts_s.searchsorted(simulated_s, side="right") - 1, 0)
        return np.asarray(scenario_starts_s[period] + weights[period] * (simulated_s - starts_s[period])).round(6)
