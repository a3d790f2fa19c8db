"""Divide the requests that a service is serving or queueing among its endpoints and their callers."""

from collections.abc import Sequence
from functools import cached_property

import numpy as np

from sim.experiment.selection.activity import TINY, Activity, CallSeries, latest_arrivals, proportions

FITTING_ROUNDS = 8
DEFAULT_PROBE_S = 1e-6
"""The weight of a health check that the scenario does not declare. It matters only if nothing else uses the CPU."""


class ServiceLoad:
    """The requests at one service in one run. Arrays have shape (`calls`, windows) unless they are totals.

    A request in service either waits for a call, and those are counted for each endpoint, or runs its own steps. The
    gauge gives the total, and the mean self times of the traced requests divide the rest. Both are measured at the
    server, so they include work that its caller has abandoned.
    """

    def __init__(self, activity: Activity, name: str) -> None:
        self._activity, self._service = activity, activity.outline.service(name)
        self.name, self.run, self.calls = name, activity.run, activity.calls_to(name)

    def _total(self, column: str) -> np.ndarray:
        return np.asarray(self._activity.gauge("instance", self._service.all_instances, column).sum(axis=0))

    @cached_property
    def _serving(self) -> np.ndarray:
        return np.asarray(np.maximum(self._total("in_system") - self._total("queue"), 0.0))

    @cached_property
    def _arrivals(self) -> np.ndarray:
        return np.array([one.attempts_per_call * one.started for one in self.calls])

    @cached_property
    def _rows(self) -> dict[str, list[int]]:
        """The rows of each endpoint's calls."""
        rows: dict[str, list[int]] = {}
        for row, calls in enumerate(self.calls):
            rows.setdefault(str(calls.name.to), []).append(row)
        return rows

    @cached_property
    def queue_shares(self) -> np.ndarray:
        """The shares of the queue, which consists of the latest arrivals."""
        return proportions(latest_arrivals(self._arrivals, np.maximum(self._total("queue"), 1.0)))

    @cached_property
    def _in_calls(self) -> np.ndarray:
        """The requests of each endpoint that wait for calls; shape (endpoints, windows)."""
        found = np.zeros((len(self._rows), len(self._serving)))
        for row, endpoint in enumerate(self._rows):
            traced = self._activity.run._handler_time_of.get(endpoint)
            overlap = traced.in_calls_s / traced.calls_s if traced and traced.calls_s else 1.0  # of parallel calls
            found[row] = overlap * sum(self._activity.awaited(endpoint).values())
        return np.asarray(proportions(found) * np.minimum(found.sum(axis=0), self._serving))

    def _self_time_s(self, endpoint: str) -> float:
        """Return the mean time of a request in its own steps. Probes and rare requests may not have been traced."""
        run = self._activity.run
        if traced := run._handler_time_of.get(endpoint):
            return traced.self_s / traced.requests
        if not (scope := run.scope_of.get(("endpoint", endpoint))) or not scope.latency.count:
            return 0.0
        lengths_s = self._activity.lengths_s
        in_calls = sum(self._activity.awaited(endpoint).values(), np.zeros(len(lengths_s)))
        calls_s = float(in_calls @ lengths_s) / scope.total.offered
        wait_s = float(self._total("queue") @ lengths_s) / max(float(self._arrivals.sum()), 1.0)
        return max(scope.latency.mean_s - wait_s - calls_s, scope.latency.min_s - calls_s, 0.0)

    def _ending_within(self, calls: CallSeries, time_s: float) -> np.ndarray:
        """Return the mean number of attempts that end within a time, which are in service if that is their duration."""
        ends_s = np.append(0.0, np.cumsum(self._activity.lengths_s))
        middles_s, ended = (ends_s[1:] + ends_s[:-1]) / 2.0, np.append(0.0, np.cumsum(calls.ended))
        unfinished = min(calls.in_flight[-1], self._serving[-1])
        curve = np.append(ends_s, ends_s[-1] + time_s + TINY), np.append(ended, ended[-1] + unfinished)
        ending = np.interp(middles_s + time_s, *curve) - np.interp(middles_s, *curve)
        # A call that has failed may still be served, so its work follows its end.
        failed = np.append(0.0, np.cumsum(calls.ended - calls.columns["ok"]))
        before, now, after = (np.interp(middles_s + shift_s, ends_s, failed) for shift_s in (-time_s, 0.0, time_s))
        return np.asarray(calls.attempts_per_call * (ending - (after - now) + (now - before)))

    @cached_property
    def _in_own_steps(self) -> np.ndarray:
        """The requests of each endpoint that run their own steps; shape (endpoints, windows)."""
        amounts = np.zeros_like(self._in_calls)
        for number, (endpoint, rows) in enumerate(self._rows.items()):
            time_s = self._self_time_s(endpoint)
            for calls in (self.calls[row] for row in rows):
                amounts[number] += self._ending_within(calls, time_s) + TINY * (calls.mean_in_flight + TINY)
        return np.asarray(proportions(amounts) * np.maximum(self._serving - self._in_calls.sum(axis=0), 0.0))

    @cached_property
    def _caller_shares(self) -> np.ndarray:
        """The share of each caller in the requests that its endpoint is serving: those that have been in flight
        longest, since the others queue at the caller or at the server."""
        found = np.ones((len(self.calls), len(self._serving)))
        for rows, serving in zip(self._rows.values(), self._in_calls + self._in_own_steps, strict=True):
            if len(rows) > 1:
                present = np.array([self.calls[row].mean_in_flight for row in rows])
                started = np.array([self.calls[row].started for row in rows])
                queued = latest_arrivals(started, np.maximum(present.sum(axis=0) - serving, 0.0))
                found[rows] = proportions(np.maximum(present - queued, 0.0) + TINY * (present + TINY))
        return found

    def _by_caller(self, by_endpoint: np.ndarray) -> np.ndarray:
        found = self._caller_shares.copy()
        for rows, amounts in zip(self._rows.values(), by_endpoint, strict=True):
            found[rows] *= amounts
        return found

    @property
    def in_service(self) -> np.ndarray:
        """The mean number of requests that are being served, also while they wait for a call."""
        return self._by_caller(self._in_calls + self._in_own_steps)

    @property
    def in_own_steps(self) -> np.ndarray:
        """The mean number of requests that are being served, and wait for no call."""
        return self._by_caller(self._in_own_steps)

    def in_own_steps_at(self, instances: Sequence[str]) -> np.ndarray:
        """Return the total of `in_own_steps` at each of some instances, with the requests that queue for an event
        loop; shape (instances, windows)."""
        present, queued = (self._activity.gauge("instance", instances, name) for name in ("in_system", "queue"))
        own_share = 1.0 - self._in_calls.sum(axis=0) / np.maximum(self._serving, TINY)
        return np.asarray((present - queued) * own_share + (0.0 if self._service.workers else queued))

    def _declared_cpu_s(self, calls: CallSeries) -> float:
        if calls.is_session:  # its statements are calls of their own
            return 0.0
        caller, endpoint = calls.name.caller, str(calls.name.to)
        usual_s = self._service.cpu_s.get(endpoint, DEFAULT_PROBE_S if caller.probe else np.nan)
        return self._activity.outline.call_cpu_s.get((str(caller), endpoint), usual_s)

    @cached_property
    def busy_cores(self) -> np.ndarray:
        """The busy cores of each instance; shape (instances, windows)."""
        names = self._service.all_instances
        cores = self._activity.capacities("instance", names)
        return np.asarray(cores * self._activity.gauge("instance", names, "utilization"))

    @property
    def cpu_work(self) -> np.ndarray:
        """Amounts that are proportional to the CPU time of each caller's requests. The kernel does not measure that
        time by endpoint, so the declared one divides the service's busy cores or, if it is unknown, the self time."""
        demands_s = list(map(self._declared_cpu_s, self.calls))
        amounts = self.in_own_steps + TINY * self._arrivals  # a broker works without holding a request
        busy = self.busy_cores.sum(axis=0)
        if not np.isnan(demands_s).any() and any(demands_s):
            declared = TINY * amounts + np.array(list(map(self._ending_within, self.calls, demands_s, strict=True)))
            amounts = spread_over_stays(declared, amounts, busy)
        return np.asarray(proportions(amounts) * busy)


def spread_over_stays(work: np.ndarray, present: np.ndarray, busy: np.ndarray) -> np.ndarray:
    """Move each caller's `work`, which lies just before the ends of its requests, into their whole stays.

    A burst that shares its core, or a transfer its link, lasts longer than its work. Iterative proportional fitting
    keeps each caller's total, and matches the `busy` units of each window.
    """
    totals = work.sum(axis=1, keepdims=True)
    amounts = work + totals * proportions(present.T).T
    for _ in range(FITTING_ROUNDS):
        amounts = totals * proportions((proportions(amounts) * busy + TINY * amounts).T).T
    return np.asarray(amounts)
