"""Fit the steps of each endpoint's handler (calls, self time and failures) from the traced requests that it served."""

from collections import Counter
from typing import Any

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting.cpu.self_time import CpuSplit
from sim.importers.fitting.from_traces.outages import (
    Outage,
    deepest_outages,
    find_outage,
    outage_warning,
    outcomes_at_callers,
)
from sim.importers.fitting.from_traces.shapes import Calls, ControlFlowMiner, RecordedCall
from sim.importers.fitting.from_traces.survivors import RequestCalls, request_weights, resampled
from sim.importers.fitting.limits.capacities import ObservedLimits
from sim.importers.fitting.limits.policies import InferredPolicies
from sim.importers.fitting.limits.waiting import time_outside_server_s
from sim.importers.fitting.spans.recording import Recording, group_rows
from sim.importers.fitting.writing import counts
from sim.importers.fitting.writing.distributions import fit_distribution, format_duration
from sim.importers.fitting.writing.yaml_text import CommentedValue, count_with_noun

MAX_CALLS = 150_000
"""Maximum number of calls to analyse. Beyond it, an evenly spread subset of the requests is used."""
MIN_ANALYSED = 300
RARE = 0.001
"""Calls made by less than this share of an endpoint's requests are omitted, and count as its self time."""
NOTABLE_CUT_SHARE = 0.1
"""Share of an endpoint's requests that failed calls must cut short for a warning."""
GOLDEN = 0.6180339887498949
LATE_S = 0.001
MIN_NETWORK_S = 5e-5


class HandlerFitter:
    """Fits the steps of endpoints.

    `round_trip_s` is the time that the fastest kind of call spends outside its server. Any excess in other calls counts
    as the caller's self time.
    """

    def __init__(self, recording: Recording, waiting: ObservedLimits, policies: InferredPolicies, broker: str) -> None:
        self.recording, self.waiting, self.policies, self.broker = recording, waiting, policies, broker
        visits, attempts, endpoints = recording.visits, recording.attempts, recording.endpoints
        self.visits_of = {endpoint: rows for (endpoint,), rows in group_rows(visits.endpoint)}
        self.length_s = visits.duration_s
        capacities = (waiting.by_endpoint.get(n) or waiting.capacities.get(e.service) for n, e in enumerate(endpoints))
        self.lag_s = np.array([capacity.lag_s if capacity else 0.0 for capacity in capacities])
        uses_network = np.array([endpoint.role not in ("untraced", "pool") for endpoint in endpoints])
        travels = uses_network[attempts.callee] & uses_network[visits.endpoint[attempts.visit]] & (attempts.visit >= 0)
        away_s = (
            time_outside_server_s(recording)
            - visits.waited_s[attempts.served]
            - np.maximum(self.lag_s, 0.0)[attempts.callee]
        )
        usual_s = [
            np.median(away_s[rows]) for _, rows in group_rows(attempts.callee, among=travels & ~np.isnan(away_s))
        ]
        self.round_trip_s = float(min(usual_s)) if usual_s and min(usual_s) > MIN_NETWORK_S else 0.0
        made_s = (visits.duration_s + visits.waited_s + self.lag_s[visits.endpoint])[
            attempts.served
        ] + travels * self.round_trip_s
        spent_s = np.where((attempts.served >= 0) & ~policies.timed_out, made_s, attempts.duration_s)
        self.censored = np.zeros(len(visits), bool)
        """Mask of the served requests whose caller gave up before the response, so that their true duration is longer
        than recorded."""
        unseen = np.array([endpoint.role == "untraced" for endpoint in endpoints])[attempts.callee] | (
            visits.instance[attempts.served] < 0
        )
        self.censored[attempts.served[policies.timed_out & unseen & (attempts.served >= 0)]] = True
        self._join_attempts(np.where(attempts.failed & ~visits.failed[attempts.served], attempts.duration_s, spent_s))
        self.analysed_share = min(MAX_CALLS / max(len(self.owner), 1), 1.0)
        self._incomplete: dict[str, None] = {}
        self._sent_s, self._failed_for_caller = outcomes_at_callers(recording)
        self.outages: dict[int, Outage] = {}
        """The fitted endpoints whose own failures were concentrated in one period."""
        self.called: dict[int, set[int]] = {}
        """The endpoints that each endpoint's steps call."""
        self.self_s, self.speed = np.ones(len(visits)), np.ones(len(visits))
        """Each served request's self time, and the fraction of that time that it did not spend waiting for a core.
        `TraceCpuModel` sets them."""
        self.work: dict[int, CpuSplit] = {}
        """The split of each endpoint's self time into CPU work and waiting. Endpoints without an entry use no CPU."""

    def _join_attempts(self, spent_s: np.ndarray) -> None:
        """Merge the traced attempts of each retried call into one call, sorted by the calling request and start time.
        Backoff counts as call time, since it is simulated too."""
        attempts, first = self.recording.attempts, self.policies.first
        end_s = attempts.end_s.copy()
        np.maximum.at(end_s, first, attempts.end_s)
        unspent_s = np.bincount(first, attempts.duration_s - spent_s, len(first))
        rows = np.flatnonzero((first == np.arange(len(first))) & (attempts.visit >= 0))
        start_s = attempts.start_s - attempts.waited_s
        rows = rows[np.lexsort((attempts.callee[rows], start_s[rows], attempts.visit[rows]))]
        self.owner, self.callee, self.start_s, self.end_s = (
            attempts.visit[rows],
            attempts.callee[rows],
            start_s[rows],
            end_s[rows],
        )
        self.spent_s = (end_s - start_s - unspent_s)[rows]
        self.call_failed = np.bincount(first, ~attempts.failed, len(first))[rows] == 0
        self.begins = np.searchsorted(self.owner, np.arange(len(self.recording.visits) + 1))

    def endpoint_steps(self, endpoint: int) -> list[Any]:
        """Return the steps of an endpoint. Failures caused by a failed call are omitted: the simulation reproduces
        them."""
        visits, rows = self.recording.visits, self.visits_of[endpoint]
        rows = rows[visits.is_whole[rows]] if visits.is_whole[rows].any() else rows
        calls = self._calls_made_by_visits(rows)
        optional = self._optional_callees(calls)
        weights, is_cut = self._request_weights(rows, calls, optional)
        self.called[endpoint] = set()
        if outage := find_outage(self._sent_s[rows], self._failed_for_caller[rows] & ~is_cut):
            self.outages[endpoint] = outage
        if is_cut.mean() >= NOTABLE_CUT_SHARE:
            self._incomplete[f"{self.recording.endpoints[endpoint]} ({is_cut.sum():,} of {len(rows):,})"] = None
        if is_cut.all():
            return self._complete_steps(endpoint, rows, weights, optional, can_fail=False)
        steps = self._complete_steps(endpoint, rows[~is_cut], weights[~is_cut], optional, can_fail=True)
        if weights[is_cut].sum() < RARE * len(rows):
            return steps
        # No complete request resembles these, so their later steps are not known.
        failing = self._main_path_steps(endpoint, rows[is_cut & (weights > 0.0)], optional)
        sizes = np.array([round(weights[~is_cut].sum()), round(weights[is_cut].sum())])
        return [counts.choose_step(sizes, [steps, failing])]

    def warnings(self) -> list[str]:
        """Return warnings for outages, and for the fitted endpoints whose later steps many requests never reached."""
        numbers = deepest_outages(self.outages, self.called)
        outages = {str(self.recording.endpoints[number]): self.outages[number] for number in numbers}
        found = [outage_warning(outages)] if outages else []
        if self._incomplete:
            found.append(
                f"Failed calls cut short many requests of {listed(truncate_names(list(self._incomplete), 3))}. Their "
                "later steps are guessed from other requests, or missing. For the capacity, record while these calls "
                "succeed."
            )
        return found

    def _request_weights(
        self, rows: np.ndarray, calls: np.ndarray, optional: set[int]
    ) -> tuple[np.ndarray, np.ndarray]:
        """Return how many requests each one stands for, and a mask of those that a failed call cut short."""
        is_fatal = self.call_failed[calls] & ~np.isin(self.callee[calls], list(optional))
        is_cut = self.recording.visits.failed[rows] & np.isin(rows, self.owner[calls[is_fatal]])
        if not is_cut.any():
            return np.ones(len(rows)), is_cut
        first_s = self.start_s[self.begins[self.owner[calls]]]
        times_s = self.start_s[calls] - first_s, self.end_s[calls] - first_s
        made = RequestCalls(self._request_of_each_call(rows), self.callee[calls], *times_s, is_fatal)
        return request_weights(made, is_cut), is_cut

    def _complete_steps(
        self, endpoint: int, rows: np.ndarray, weights: np.ndarray, optional: set[int], *, can_fail: bool
    ) -> list[Any]:
        """Return the steps of these requests, with their timeouts and, if `can_fail`, their own failures."""
        censored = self.censored[rows]
        failed = self.recording.visits.failed[rows] & ~censored & can_fail
        is_apart = self._failures_need_own_branch(rows, failed, censored)
        is_usual = ~censored & ~(failed & is_apart)
        usual, odd = rows[is_usual], self._failure_branches(rows[failed & is_apart], rows[censored])
        if not len(usual):
            return odd[0][1]
        steps = self._main_path_steps(endpoint, resampled(usual, weights[is_usual]), optional)
        if failed.any() and not is_apart:
            share = counts.percentages([failed.sum(), len(usual) - failed.sum()])[0]
            steps.append(CommentedValue({"fail": share}, f"{failed.sum():,} of {len(usual):,} failed here"))
        if not odd:
            return steps
        is_short = len(steps) == 1 or not self.called[endpoint]
        first = counts.choose_step(
            np.array([round(weights[is_usual].sum()), *(size for size, _ in odd)]),
            [steps if is_short else [], *(branch for _, branch in odd)],
        )
        return [first] if is_short else [first, *steps]

    def _failure_branches(self, failed: np.ndarray, censored: np.ndarray) -> list[tuple[int, list[Any]]]:
        """Return the number of requests and the steps for those that failed here, and for those that timed out."""
        branches: list[tuple[int, list[Any]]] = []
        if len(failed):
            failure = CommentedValue({"fail": "100%"}, "these failed here")
            branches.append((len(failed), [{"io": fit_distribution(self.length_s[failed])}, failure]))
        if len(censored):
            wait = {"io": format_duration(2.0 * self.length_s[censored].max(), 2)}
            branches.append((len(censored), [CommentedValue(wait, "no response before the timeout; estimated")]))
        return branches

    def _calls_made_by_visits(self, rows: np.ndarray) -> np.ndarray:
        sizes = self.begins[rows + 1] - self.begins[rows]
        return np.asarray(np.repeat(self.begins[rows] - np.cumsum(sizes) + sizes, sizes) + np.arange(sizes.sum()))

    def _optional_callees(self, calls: np.ndarray) -> set[int]:
        """Return the callees whose failure usually does not fail the caller."""
        failed = calls[self.call_failed[calls]]
        fatal = self.recording.visits.failed[self.owner[failed]]
        return {callee for (callee,), part in group_rows(self.callee[failed]) if fatal[part].mean() < 0.5}

    def _request_of_each_call(self, rows: np.ndarray) -> np.ndarray:
        """Return the position in `rows` for each call of `_calls_made_by_visits`."""
        return np.repeat(np.arange(len(rows)), self.begins[rows + 1] - self.begins[rows])

    def _failures_need_own_branch(self, rows: np.ndarray, failed: np.ndarray, censored: np.ndarray) -> bool:
        """Return whether failures need a separate branch: their duration differs, or they end before the usual
        calls."""
        good = ~failed & ~censored
        if not failed.any() or not good.any():
            return False
        length_s, has_calls = self.length_s[rows], self.begins[rows + 1] > self.begins[rows]
        ratio = (np.median(length_s[failed]) + 1e-6) / (np.median(length_s[good]) + 1e-6)
        if has_calls[failed].mean() > 0.5:
            return False
        return bool(has_calls[good].mean() > 0.9 or abs(np.log(ratio)) > 0.5 + 3.0 / np.sqrt(failed.sum()))

    def _main_path_steps(self, endpoint: int, rows: np.ndarray, optional: set[int]) -> list[Any]:
        about = self.recording.endpoints[endpoint]
        sample_note = (
            f"of {count_with_noun(len(np.unique(rows)), 'message' if about.role == 'consumes' else 'request')}"
        )
        work = self.work.get(endpoint, CpuSplit())
        has_calls = bool((self.begins[rows + 1] > self.begins[rows]).any())
        if has_calls and len(rows) > (most := max(MIN_ANALYSED, int(self.analysed_share * len(rows)))):
            rows = rows[_low_discrepancy_sequence(len(rows))[::-1] < most / len(rows)]
        length_s, speed = self.length_s[rows] + self.lag_s[endpoint], self.speed[rows]
        if not has_calls:
            comment = (
                f"as callers saw {count_with_noun(len(rows), 'call')}"
                if about.role == "untraced"
                else f"self time {sample_note}"
            )
            return [*work.self_time_steps(length_s * speed, comment), *work.background_work_steps()]

        def call(callee: int) -> Any:
            self.called[endpoint].add(callee)
            target = self.recording.endpoints[callee]
            step = (
                {"publish": f"{self.broker}.{self.recording.queue_name(callee)}"}
                if target.role == "consumes"
                else {"call": str(target)}
            )
            return (
                CommentedValue(step | {"optional": True}, "requests continued when it failed")
                if callee in optional
                else step
            )

        shapes = ControlFlowMiner(call, work, float(length_s.mean()), self._mean_cpu_speed(rows))
        waited_for, left_behind = self._calls_by_request(rows)
        steps = shapes.fit_block_steps(waited_for, length_s, sample_note, speed)
        if any(left_behind):
            spans_s = np.array([sum(late_call.spent_s for late_call in calls) for calls in left_behind])
            behind = {"need": 1, "of": [{"io": "1us"}, shapes.fit_block_steps(left_behind, 0.0 * spans_s, "")]}
            steps.append(CommentedValue({"parallel": behind}, "the response does not wait for these"))
        return [*steps, *work.background_work_steps()]

    def _mean_cpu_speed(self, rows: np.ndarray) -> float:
        return float(np.average(self.speed[rows], weights=self.self_s[rows] + 1e-9))

    def _calls_by_request(self, rows: np.ndarray) -> tuple[list[Calls], list[Calls]]:
        """Return, for each request that the endpoint served, the calls that it waits for, and its calls to endpoints
        that usually respond only after it has ended."""
        calls = self._calls_made_by_visits(rows)
        until_s = self.recording.visits.end_s[self.owner[calls]]
        is_late, callee = self.end_s[calls] > until_s + LATE_S, self.callee[calls]
        if self.recording.visits.failed[rows].all():  # A failure also ends the wait for parallel calls.
            is_late[:] = False
        place = self._request_of_each_call(rows)
        pairs = place * len(self.recording.endpoints) + callee
        asked, in_time = (
            Counter((np.unique(subset) % len(self.recording.endpoints)).tolist()) for subset in (pairs, pairs[~is_late])
        )
        is_behind = np.isin(callee, [target for target, count in asked.items() if in_time[target] < 0.5 * count])
        is_kept = np.isin(callee, [target for target, count in asked.items() if count >= RARE * len(rows)])
        end_s = np.where(
            is_behind, self.end_s[calls], np.maximum(np.minimum(self.end_s[calls], until_s), self.start_s[calls])
        )
        spent_s = self.spent_s[calls] - np.minimum(self.end_s[calls] - end_s, self.spent_s[calls])
        found: tuple[list[Calls], list[Calls]] = [[] for _ in rows], [[] for _ in rows]
        kinds = {target: (target,) for target in asked}
        columns = place, is_behind, self.start_s[calls], end_s, callee, spent_s, is_late
        for at, side, start, end, target, spent, late in zip(
            *(column[is_kept].tolist() for column in columns), strict=True
        ):
            found[side][at].append(RecordedCall(start, end, kinds[target], spent, late))
        return found


def _low_discrepancy_sequence(count: int) -> np.ndarray:
    """Return evenly spread numbers in [0, 1) that do not alias with any period in the requests."""
    return np.asarray(np.arange(count) * GOLDEN % 1.0)
