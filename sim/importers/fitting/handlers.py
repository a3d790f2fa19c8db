"""The steps of each endpoint, from its visits: their calls, their own time, their failures."""

from __future__ import annotations

from collections import Counter
from typing import Any

import numpy as np

from sim.importers.fitting import counts
from sim.importers.fitting.capacities import ObservedLimits
from sim.importers.fitting.distributions import law_of, time_text
from sim.importers.fitting.policies import Policies
from sim.importers.fitting.recording import Recording, groups
from sim.importers.fitting.self_time import Work
from sim.importers.fitting.shapes import Call, Calls, Shapes
from sim.importers.fitting.waiting import outside_s
from sim.importers.fitting.yaml_text import Said, so_many

MOST_CALLS = 150_000
"""Of more, only so many are looked at, of evenly spread requests."""
LEAST_LOOKED_AT = 300
RARE = 0.001
"""Share of an endpoint's requests. Calls that fewer make are left out, and their time counts as its own."""
GOLDEN = 0.6180339887498949
LATE_S = 0.001
LEAST_NETWORK_S = 5e-5


class Handlers:
    """`round_trip_s` is what the quickest kind of call spends outside its server. What others spend there beyond it
    counts as their callers' own time."""

    def __init__(self, recording: Recording, waiting: ObservedLimits, policies: Policies, broker: str) -> None:
        self.recording, self.waiting, self.policies, self.broker = recording, waiting, policies, broker
        visits, attempts, endpoints = recording.visits, recording.attempts, recording.endpoints
        self.visits_of = {endpoint: rows for (endpoint,), rows in groups(visits.endpoint)}
        self.length_s = visits.length_s
        self.lag_s = np.array([of.lag_s if (of := waiting.capacities.get(e.service)) else 0.0 for e in endpoints])
        is_wired = np.array([of.role not in ("untraced", "pool") for of in endpoints])
        travels = is_wired[attempts.callee] & is_wired[visits.endpoint[attempts.visit]] & (attempts.visit >= 0)
        away_s = outside_s(recording) - visits.waited_s[attempts.served] - np.maximum(self.lag_s, 0.0)[attempts.callee]
        usual_s = [np.median(away_s[rows]) for _, rows in groups(attempts.callee, among=travels & ~np.isnan(away_s))]
        self.round_trip_s = float(min(usual_s)) if usual_s and min(usual_s) > LEAST_NETWORK_S else 0.0
        made_s = (visits.length_s + visits.waited_s + self.lag_s[visits.endpoint])[
            attempts.served
        ] + travels * self.round_trip_s
        spent_s = np.where((attempts.served >= 0) & ~policies.timed_out, made_s, attempts.length_s)
        self.censored = np.zeros(len(visits), bool)
        """Visits that stand for attempts which were given up: they would have taken longer."""
        unseen = np.array([of.role == "untraced" for of in endpoints])[attempts.callee] | (
            visits.instance[attempts.served] < 0
        )
        self.censored[attempts.served[policies.timed_out & unseen & (attempts.served >= 0)]] = True
        self._join_attempts(np.where(attempts.failed & ~visits.failed[attempts.served], attempts.length_s, spent_s))
        self.looked_at = min(MOST_CALLS / max(len(self.owner), 1), 1.0)
        self.called: dict[int, set[int]] = {}
        """By endpoint, those that its steps call."""
        self.self_s, self.speed = np.ones(len(visits)), np.ones(len(visits))
        """Each visit's self time, and the share of it that was not waiting for a core. `TraceCpu` sets them."""
        self.work: dict[int, Work] = {}
        """By endpoint; the others only wait."""

    def _join_attempts(self, spent_s: np.ndarray) -> None:
        """Calls, in the order of their visits and starts. The waits between attempts are the simulation's too."""
        attempts, first = self.recording.attempts, self.policies.first
        end_s = attempts.end_s.copy()
        np.maximum.at(end_s, first, attempts.end_s)
        unspent_s = np.bincount(first, attempts.length_s - spent_s, len(first))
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

    def steps(self, endpoint: int) -> list[Any]:
        """Requests that failed because a call did are left out: the simulation makes that happen by itself."""
        visits, rows = self.recording.visits, self.visits_of[endpoint]
        rows = rows[visits.is_whole[rows]] if visits.is_whole[rows].any() else rows
        calls = self._calls_of(rows)
        optional = self._optional(calls)
        broke = self.owner[calls[self.call_failed[calls] & ~np.isin(self.callee[calls], list(optional))]]
        others = rows[~(visits.failed[rows] & np.isin(rows, broke))]
        rows, length_s = others if len(others) else rows, self.length_s
        censored, failed = self.censored[rows], visits.failed[rows] & ~self.censored[rows] & bool(len(others))
        is_apart = self._fail_apart(rows, failed, censored)
        usual = rows[~censored & ~(failed & is_apart)]
        steps = self._usual(endpoint, self._unbiased(usual, calls, optional), optional) if len(usual) else []
        if failed.any() and not is_apart:
            share = counts.percentages([failed.sum(), len(usual) - failed.sum()])[0]
            steps.append(Said({"fail": share}, f"{failed.sum():,} of {len(usual):,} failed here"))
        odd: list[tuple[int, list[Any]]] = []
        if is_apart:
            odd.append(
                (failed.sum(), [{"io": law_of(length_s[rows[failed]])}, Said({"fail": "100%"}, "these failed here")])
            )
        if censored.any():
            never = Said({"io": time_text(2.0 * length_s[rows[censored]].max(), 2)}, "no answer in time; a guess")
            odd.append((censored.sum(), [never]))
        if odd and len(usual):
            is_short = len(steps) == 1 or not self.called[endpoint]
            first = counts.choose_step(
                np.array([len(usual), *(size for size, _ in odd)]), [steps * is_short, *(of for _, of in odd)]
            )
            return [first, *steps * (not is_short)]
        return steps or odd[0][1]

    def _calls_of(self, rows: np.ndarray) -> np.ndarray:
        sizes = self.begins[rows + 1] - self.begins[rows]
        return np.asarray(np.repeat(self.begins[rows] - np.cumsum(sizes) + sizes, sizes) + np.arange(sizes.sum()))

    def _optional(self, calls: np.ndarray) -> set[int]:
        """Endpoints whose failure most requests outlived."""
        failed = calls[self.call_failed[calls]]
        fatal = self.recording.visits.failed[self.owner[failed]]
        return {callee for (callee,), part in groups(self.callee[failed]) if fatal[part].mean() < 0.5}

    def _unbiased(self, rows: np.ndarray, calls: np.ndarray, optional: set[int]) -> np.ndarray:
        """Requests with many calls fail more often, so those that are left have too few. Fewer of the others make up
        for that."""
        callee, mine = self.callee[calls], self._calls_of(rows)
        failing = (
            np.bincount(callee, self.call_failed[calls]) / np.maximum(np.bincount(callee), 1) if len(calls) else None
        )
        if failing is None or len(rows) < LEAST_LOOKED_AT:
            return rows
        failing[list(optional)] = 0.0
        risks = -np.log1p(-np.minimum(failing[self.callee[mine]], 0.5))
        risk = np.bincount(np.searchsorted(rows, self.owner[mine]), risks, len(rows))
        kept = np.exp(np.maximum(risk - np.quantile(risk, 0.95), -1.5))
        return rows if kept.min() > 0.97 else rows[_spread(len(rows)) < kept]

    def _fail_apart(self, rows: np.ndarray, failed: np.ndarray, censored: np.ndarray) -> bool:
        """Do failures end much sooner or later than answers, or before the calls that these make?"""
        good = ~failed & ~censored
        if not failed.any() or not good.any():
            return False
        length_s, has_calls = self.length_s[rows], self.begins[rows + 1] > self.begins[rows]
        ratio = (np.median(length_s[failed]) + 1e-6) / (np.median(length_s[good]) + 1e-6)
        if has_calls[failed].mean() > 0.5:
            return False
        return bool(has_calls[good].mean() > 0.9 or abs(np.log(ratio)) > 0.5 + 3.0 / np.sqrt(failed.sum()))

    def _usual(self, endpoint: int, rows: np.ndarray, optional: set[int]) -> list[Any]:
        about = self.recording.endpoints[endpoint]
        seen = f"of {so_many(len(rows), 'message' if about.role == 'consumes' else 'request')}"
        work = self.work.get(endpoint, Work())
        has_calls = bool((self.begins[rows + 1] > self.begins[rows]).any())
        if has_calls and len(rows) > (most := max(LEAST_LOOKED_AT, int(self.looked_at * len(rows)))):
            rows = rows[_spread(len(rows))[::-1] < most / len(rows)]
        length_s, speed = self.length_s[rows] + self.lag_s[endpoint], self.speed[rows]
        self.called[endpoint] = set()
        if not has_calls:
            told = f"as callers saw {so_many(len(rows), 'call')}" if about.role == "untraced" else f"self time {seen}"
            return [*work.steps(length_s * speed, told), *work.background()]

        def call(callee: int) -> Any:
            self.called[endpoint].add(callee)
            of = self.recording.endpoints[callee]
            step = {"publish": f"{self.broker}.{of.service}"} if of.role == "consumes" else {"call": str(of)}
            return Said(step | {"optional": True}, "requests went on when it failed") if callee in optional else step

        shapes = Shapes(call, work, float(length_s.mean()), self._mean_speed(rows))
        waited_for, left_behind = self._requests(rows)
        steps = shapes.block(waited_for, length_s, seen, speed)
        if any(left_behind):
            spans_s = np.array([sum(of.spent_s for of in calls) for calls in left_behind])
            behind = {"need": 1, "of": [{"io": "1us"}, shapes.block(left_behind, 0.0 * spans_s, "")]}
            steps.append(Said({"parallel": behind}, "the answer does not wait for these"))
        return [*steps, *work.background()]

    def _mean_speed(self, rows: np.ndarray) -> float:
        return float(np.average(self.speed[rows], weights=self.self_s[rows] + 1e-9))

    def _requests(self, rows: np.ndarray) -> tuple[list[Calls], list[Calls]]:
        """Of each visit the calls that it waits for, and those of endpoints that usually answer after its end."""
        calls = self._calls_of(rows)
        until_s = self.recording.visits.end_s[self.owner[calls]]
        is_late, callee = self.end_s[calls] > until_s + LATE_S, self.callee[calls]
        pairs = self.owner[calls] * len(self.recording.endpoints) + callee
        asked, in_time = (
            Counter((np.unique(of) % len(self.recording.endpoints)).tolist()) for of in (pairs, pairs[~is_late])
        )
        is_behind = np.isin(callee, [of for of, count in asked.items() if in_time[of] < 0.5 * count])
        is_kept = np.isin(callee, [of for of, count in asked.items() if count >= RARE * len(rows)])
        end_s = np.where(
            is_behind, self.end_s[calls], np.maximum(np.minimum(self.end_s[calls], until_s), self.start_s[calls])
        )
        spent_s = self.spent_s[calls] - np.minimum(self.end_s[calls] - end_s, self.spent_s[calls])
        place = np.searchsorted(rows, self.owner[calls])
        found: tuple[list[Calls], list[Calls]] = [[] for _ in rows], [[] for _ in rows]
        kinds = {of: (of,) for of in asked}
        columns = place, is_behind, self.start_s[calls], end_s, callee, spent_s, is_late
        for at, side, start, end, of, spent, late in zip(
            *(column[is_kept].tolist() for column in columns), strict=True
        ):
            found[side][at].append(Call(start, end, kinds[of], spent, late))
        return found


def _spread(count: int) -> np.ndarray:
    """Numbers from 0 to 1 that are spread evenly, and follow no rhythm of the requests."""
    return np.asarray(np.arange(count) * GOLDEN % 1.0)
