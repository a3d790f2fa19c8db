"""Fit the steps of each endpoint's handler (calls, self time and failures) from the traced requests that it served."""

from __future__ import annotations

from collections import Counter
from typing import Any

import numpy as np

from sim.importers.fitting._cpu.self_time import CpuSplit
from sim.importers.fitting._from_traces.shapes import Calls, ControlFlowMiner, RecordedCall
from sim.importers.fitting._limits.capacities import ObservedLimits
from sim.importers.fitting._limits.policies import InferredPolicies
from sim.importers.fitting._limits.waiting import time_outside_server_s
from sim.importers.fitting._spans.recording import Recording, group_rows
from sim.importers.fitting._writing import counts
from sim.importers.fitting._writing.distributions import fit_distribution, format_duration
from sim.importers.fitting._writing.yaml_text import CommentedValue, count_with_noun

MAX_CALLS = 150_000
"""Maximum number of calls to analyse. Beyond it, an evenly spread subset of the requests is used."""
MIN_ANALYSED = 300
RARE = 0.001
"""Calls made by less than this share of an endpoint's requests are omitted, and count as its self time."""
NEGLIGIBLE_RISK = 0.03
"""Requests whose risks of a failed call differ by less than this need no weights."""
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
        recorded = len(rows)
        rows, is_broken = self._representative_requests(rows, calls, optional)
        length_s, censored = self.length_s, self.censored[rows]
        failed = visits.failed[rows] & ~censored & ~is_broken
        is_apart = self._failures_need_own_branch(rows, failed, censored)
        usual = rows[~censored & ~(failed & is_apart)]
        sample = self._correct_survivorship_bias(usual, calls, optional, recorded - len(rows))
        steps = self._main_path_steps(endpoint, sample, optional) if len(usual) else []
        if failed.any() and not is_apart:
            share = counts.percentages([failed.sum(), len(usual) - failed.sum()])[0]
            steps.append(CommentedValue({"fail": share}, f"{failed.sum():,} of {len(usual):,} failed here"))
        odd: list[tuple[int, list[Any]]] = []
        if is_apart:
            odd.append(
                (
                    failed.sum(),
                    [
                        {"io": fit_distribution(length_s[rows[failed]])},
                        CommentedValue({"fail": "100%"}, "these failed here"),
                    ],
                )
            )
        if censored.any():
            never = CommentedValue(
                {"io": format_duration(2.0 * length_s[rows[censored]].max(), 2)},
                "no response before the timeout; estimated",
            )
            odd.append((censored.sum(), [never]))
        if odd and len(usual):
            is_short = len(steps) == 1 or not self.called[endpoint]
            first = counts.choose_step(
                np.array([len(usual), *(size for size, _ in odd)]),
                [steps if is_short else [], *(branch for _, branch in odd)],
            )
            return [first] if is_short else [first, *steps]
        return steps or odd[0][1]

    def _representative_requests(
        self, rows: np.ndarray, calls: np.ndarray, optional: set[int]
    ) -> tuple[np.ndarray, np.ndarray]:
        """Return the requests that show an endpoint's calls, and a mask of those that a failed call cut short.

        Such requests are kept only if that call never succeeded, since no others show it.
        """
        fatal = calls[self.call_failed[calls] & ~np.isin(self.callee[calls], list(optional))]
        is_broken = self.recording.visits.failed[rows] & np.isin(rows, self.owner[fatal])
        is_down = ~np.isin(self.callee[fatal], self.callee[calls[~self.call_failed[calls]]])
        is_kept = ~is_broken | np.isin(rows, self.owner[fatal[is_down]]) | is_broken.all()
        return rows[is_kept], is_broken[is_kept]

    def _calls_made_by_visits(self, rows: np.ndarray) -> np.ndarray:
        sizes = self.begins[rows + 1] - self.begins[rows]
        return np.asarray(np.repeat(self.begins[rows] - np.cumsum(sizes) + sizes, sizes) + np.arange(sizes.sum()))

    def _optional_callees(self, calls: np.ndarray) -> set[int]:
        """Return the callees whose failure usually does not fail the caller."""
        failed = calls[self.call_failed[calls]]
        fatal = self.recording.visits.failed[self.owner[failed]]
        return {callee for (callee,), part in group_rows(self.callee[failed]) if fatal[part].mean() < 0.5}

    def _correct_survivorship_bias(
        self, rows: np.ndarray, calls: np.ndarray, optional: set[int], lost: int
    ) -> np.ndarray:
        """Repeat some of the requests in place of the `lost` ones that a failed call cut short.

        This is inverse probability weighting: each is repeated in proportion to the odds that its calls fail.
        """
        if not lost or not len(rows):
            return rows
        callee = self.callee[calls]
        failing = np.bincount(callee, self.call_failed[calls]) / np.maximum(np.bincount(callee), 1)
        failing[list(optional)] = 0.0
        failing[failing == 1.0] = 0.0  # All requests with such a call were kept.
        risks = -np.log1p(-failing[self.callee[self._calls_made_by_visits(rows)]])
        risk = np.bincount(self._request_of_each_call(rows), risks, len(rows))
        if np.ptp(risk) < NEGLIGIBLE_RISK:
            return rows
        # Failures may be correlated, so one long request must not stand for all lost ones.
        odds = np.expm1(np.minimum(risk, min(np.quantile(risk[risk > 0.0], 0.95), np.log1p(lost))))
        copies = np.diff(np.round(np.cumsum(odds) * lost / odds.sum()), prepend=0.0)
        return np.repeat(rows, 1 + copies.astype(int))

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
        self.called[endpoint] = set()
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
