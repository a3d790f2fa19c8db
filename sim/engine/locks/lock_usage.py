"""Measure how long locks are held and waited for, and log the most contended ones when the measured interval ends."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from heapq import nlargest
from typing import Any

from sim.engine.clock import Environment
from sim.engine.locks.lock_meters import LockMeter, LockMeters
from sim.engine.observed.locks import LOCK_CONTENTION, LockContention, wait_rank

LOGGED_LOCKS = 3
"""Number of locks that each database server or process logs."""
MAX_TRACKED_LOCKS = 100_000
"""Number of locks above which the less used half is forgotten, so that memory does not grow with the number of rows."""
PARTS = 50
"""Number of equal parts of the measured interval that are logged separately, so that faults can be left out."""


@dataclass(slots=True)
class _Totals:
    held_s: float = 0.0
    waited_s: float = 0.0
    counts: Counter[str] = field(default_factory=Counter)
    longest: tuple[float, str, str, bool] = (0.0, "", "", False)
    """The wait with the highest `wait_rank`: its seconds, the endpoint that waited, the
    one that held the lock, and whether it was exclusive."""
    holds: dict[str, int] = field(default_factory=dict)
    """The number of exclusive holds by endpoint."""
    by_part_s: dict[tuple[str, int], float] = field(default_factory=dict)
    """The seconds `held` and `waited` in each part of the measured interval."""
    by_endpoint: dict[str, list[float]] = field(default_factory=dict)
    """The seconds for which each endpoint held the lock exclusively, and waited for it."""
    unheld: dict[str, int] = field(default_factory=dict)
    """The waits of each endpoint that led to no exclusive hold."""


class LockUsage:
    """The totals of the locks at one `place`: a database server, or a process with mutexes."""

    def __init__(
        self,
        env: Environment,
        record: Callable[[str, str, str, str], None],
        owner: str,
        place: str,
        meters: LockMeters | None = None,
    ) -> None:
        self._meters = meters or LockMeters(env)
        self._env, self._record, self._owner, self._place = env, record, owner, place
        self._start_s, self._end_s = env.tables.model.run.warmup_s, env.tables.model.run.duration_s
        self._totals: defaultdict[Hashable, _Totals] = defaultdict(_Totals)
        self._waiting: dict[Any, None] = {}
        self._parts = PARTS if env.tables.model.faults else 0
        self._part_s = (self._end_s - self._start_s) / PARTS
        if env.now < self._end_s:
            env.call_at(self._end_s, 0, self._log_most_contended)

    @property
    def now(self) -> float:
        return self._env.now

    def meter(self, key: str, row: Hashable) -> LockMeter:
        """Return what measures a lock by time window."""
        return self._meters.meter(key, self._owner, self._place, "" if row is None else "rows")

    def add_exclusive_hold(self, name: Hashable, since_s: float, endpoint: str = "") -> None:
        totals = self._totals[name]
        if held_s := self._measured_s(since_s):
            totals.held_s += held_s
            totals.holds[endpoint] = totals.holds.get(endpoint, 0) + 1
            totals.by_endpoint.setdefault(endpoint, [0.0, 0.0])[0] += held_s
            self._add_to_parts(totals, "held", held_s)
        if len(self._totals) > MAX_TRACKED_LOCKS:
            self._totals = defaultdict(_Totals, self._most_contended(MAX_TRACKED_LOCKS // 2))

    def begin_wait(self, request: Any) -> None:
        self._waiting[request] = None
        self.meter(*request.name).change_waiting(1, request.owner.endpoint)
        if request.is_exclusive:
            self.count(request.name, "queued")

    def end_wait(self, request: Any, reason: str) -> None:
        del self._waiting[request]
        self.meter(*request.name).change_waiting(-1, request.owner.endpoint)
        self._add_wait(request, is_given_up=bool(reason))
        if reason:
            self.count(request.name, reason)

    def count_grant_after_wait(self, request: Any) -> None:
        if request.is_exclusive:
            self.count(request.name, "granted")

    def count(self, name: Hashable, what: str) -> None:
        """Count one of the `waits`, `timeouts`, `deadlocks` or `conflicts` of a lock."""
        if self.now >= self._start_s:
            self._totals[name].counts[what] += 1

    def _add_wait(self, request: Any, *, is_given_up: bool = True) -> None:
        self.count(request.name, "waits")
        if waited_s := self._measured_s(request.since_s):
            totals = self._totals[request.name]
            totals.waited_s += waited_s
            if is_given_up or not request.is_exclusive:
                totals.unheld[request.owner.endpoint] = totals.unheld.get(request.owner.endpoint, 0) + 1
            totals.by_endpoint.setdefault(request.owner.endpoint, [0.0, 0.0])[1] += waited_s
            self._add_to_parts(totals, "waited", waited_s)
            wait = self.now - request.since_s, request.owner.endpoint, request.blocker, request.is_exclusive
            totals.longest = max(totals.longest, wait, key=lambda wait: wait_rank(wait[0], is_exclusive=wait[3]))

    def _add_to_parts(self, totals: _Totals, activity: str, length_s: float) -> None:
        """Divide the `length_s` seconds up to now among the parts of the measured interval."""
        if self._parts:
            to_s = self.now - self._start_s
            for part in range(int((to_s - length_s) / self._part_s), min(int(to_s / self._part_s) + 1, PARTS)):
                overlap_s = min(to_s, (part + 1) * self._part_s) - max(to_s - length_s, part * self._part_s)
                totals.by_part_s[activity, part] = totals.by_part_s.get((activity, part), 0.0) + overlap_s

    def _measured_s(self, since_s: float) -> float:
        return max(self.now - max(since_s, self._start_s), 0.0)

    def _most_contended(self, count: int) -> list[tuple[Hashable, _Totals]]:
        def contention(item: tuple[Hashable, _Totals]) -> tuple[float, ...]:
            return item[1].counts["conflicts"], item[1].waited_s + item[1].held_s

        return nlargest(count, self._totals.items(), key=contention)

    def _log_most_contended(self) -> None:
        for request in self._waiting:
            self._add_wait(request)
        for name, totals in self._most_contended(LOGGED_LOCKS):
            counted = totals.counts
            counts = counted["waits"], counted["timeouts"], counted["deadlocks"], counted["conflicts"]
            share = totals.held_s / (self._end_s - self._start_s)
            holds = sum(totals.holds.values())
            granted = holds / max(holds + counted["queued"] - counted["granted"], holds, 1)
            held, waiting = (
                [round(totals.by_part_s.get((activity, part), 0.0) / self._part_s, 5) for part in range(self._parts)]
                for activity in ("held", "waited")
            )
            found = LockContention(str(name), share, totals.waited_s, *counts, *totals.longest)
            if totals.holds and found.blocker and not found.waited_for_exclusive and found.blocker not in totals.holds:
                found = found._replace(
                    blocker=max(totals.holds, key=totals.holds.__getitem__)
                )  # only writers block readers
            found = found._replace(
                holders=sorted(totals.holds), granted_share=granted, held_shares=held, waiting=waiting
            )
            by_endpoint = [
                (endpoint, held_s, waited_s, totals.holds.get(endpoint, 0) + totals.unheld.get(endpoint, 0))
                for endpoint, (held_s, waited_s) in totals.by_endpoint.items()
            ]
            found = found._replace(by_endpoint=by_endpoint, key=getattr(name, "key", str(name)))
            self._record(self._owner, LOCK_CONTENTION, self._place, found.to_json())
