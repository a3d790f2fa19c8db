"""Pools that no span shows: a request waits for a place before its client's span begins.

A place may be held for each call, or over several; for the calls to one service, to one of its instances, or to several
services. Each way is tried, and the one that explains most of the waiting is taken.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import numpy as np

from sim.importers.fitting import limits
from sim.importers.fitting.capacities import MIN_STARTS, ObservedCapacity, ObservedLimits
from sim.importers.fitting.limits import Limit
from sim.importers.fitting.names import unique
from sim.importers.fitting.recording import SHIFT, Attempts, Endpoint, Recording, Visits, groups, numbered, parts_of

BETTER = 1.05
"""A way is taken instead of a likelier one if it explains so many times as much."""
MOST_OTHERS = 3
"""Services whose calls may end a hold that began with another one's."""
MOST_TURNS = 2
"""Holds of a request that have an endpoint each. Later ones share one."""
SHORT_LAG = 0.03
"""Share of a call for which its place may be taken beyond it, and the pool is still a limit of calls."""


@dataclass(frozen=True)
class Holds:
    """Each time that a place was held."""

    calls: np.ndarray
    """The attempts that need a place."""
    first: np.ndarray
    """Of each hold: the attempt that it begins with."""
    end_s: np.ndarray
    place: np.ndarray
    """Of each hold: a number for the pool, of which each instance has one, or one for each server."""
    is_per_server: bool
    is_per_call: bool
    limit: Limit


def find_pools(recording: Recording, found: ObservedLimits, slacks_s: Mapping[str, float]) -> None:
    """Adds them to `found`, and takes their waits out of the recording. `slacks_s`: of each service's clocks."""
    search = _Search(recording, found, slacks_s)
    chosen = [holds for caller, calls in search.by_caller() for holds in search.best(caller, calls)]
    for holds in chosen:
        search.take_out(holds)


def gaps_of(recording: Recording) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Of each attempt: the time since its visit began, or since the last of its calls that had ended; a number for
    gaps at the same place of a handler; and whether that last call had failed."""
    visits, attempts = recording.visits, recording.attempts
    made = np.flatnonzero((attempts.visit >= 0) & (attempts.length_s > 0.0))
    starts, ends = visits.key(attempts.visit, attempts.start_s), visits.key(attempts.visit, attempts.end_s)
    ended = np.append(-1, made[np.argsort(ends[made], kind="stable")])
    before = ended[np.searchsorted(ends[ended[1:]], starts + 1, "right")]
    has_before = (before >= 0) & (attempts.visit[before] == attempts.visit)
    gap_s = np.maximum(starts - np.where(has_before, ends[before], attempts.visit << SHIFT), 0) / 1e6
    after, is_again = np.where(has_before, attempts.callee[before], -1), has_before & attempts.failed[before]
    return gap_s, numbered(visits.endpoint[attempts.visit], attempts.callee, after, 1 * is_again), is_again


class _Search:
    def __init__(self, recording: Recording, found: ObservedLimits, slacks_s: Mapping[str, float]) -> None:
        self.recording, self.found, self.slacks_s = recording, found, slacks_s
        self.names, service_of = recording.services()
        visits, attempts = recording.visits, recording.attempts
        self.caller, self.callee = service_of[visits.endpoint[attempts.visit]], service_of[attempts.callee]
        self.server = np.where(attempts.served >= 0, visits.instance[attempts.served], -1)
        self.gap_s, self.kind, self.is_again = gaps_of(recording)
        made = np.flatnonzero((attempts.visit >= 0) & (attempts.length_s > 0.0))
        self.made = made[np.lexsort((attempts.start_s[made], attempts.visit[made]))]

    def by_caller(self) -> Iterator[tuple[int, np.ndarray]]:
        """The attempts of each service, in the order of their visits and starts."""
        return ((caller, self.made[rows]) for (caller,), rows in groups(self.caller[self.made]))

    def best(self, caller: int, made: np.ndarray) -> Iterator[Holds]:
        """Pools of a service that share no call."""
        ways = [holds for calls in self._families(caller, made) for holds in self._ways(calls, made)]
        while ways:
            best = ways[0]
            for holds in ways:
                best = holds if holds.limit.explains > BETTER * best.limit.explains else best
            yield best
            inside = self._inside(best)[0]
            ways = [holds for holds in ways if holds is not best and not np.isin(holds.calls, inside).any()]

    def _families(self, caller: int, made: np.ndarray) -> Iterator[np.ndarray]:
        """The calls to each service; to those with like names, as shards have; and to all."""
        callees = [
            of for of in np.unique(self.callee[made]) if (self.names[caller], self.names[of]) not in self.found.pools
        ]
        alike = defaultdict(list)
        for callee in callees:
            alike[_stem(self.names[callee])].append(callee)
        for family in dict.fromkeys(map(tuple, [*([of] for of in callees), *alike.values(), callees])):
            if len(calls := made[np.isin(self.callee[made], family)]) >= MIN_STARTS:
                yield calls

    def _ways(self, calls: np.ndarray, made: np.ndarray) -> Iterator[Holds]:
        """Those that show a limit; the likeliest first."""
        visits, attempts = self.recording.visits, self.recording.attempts
        is_first = np.append(True, np.diff(attempts.visit[calls]) != 0)
        begins_run = is_first | np.append(True, np.diff(np.flatnonzero(np.isin(made, calls))) > 1)
        first = calls[is_first][np.cumsum(is_first) - 1]
        ways = [(calls, attempts.end_s[calls], self._gaps_s(calls, first), True)]
        for begins in (begins_run, is_first)[int(begins_run.sum() == is_first.sum()) :]:  # between other calls; all
            rows, last_s = calls[begins], np.maximum.reduceat(attempts.end_s[calls], np.flatnonzero(begins))
            ways[:0] = [(rows, last_s, self.gap_s[rows], False)] * (len(rows) < len(calls))
        ways += [(rows, of, self.gap_s[rows], False) for of in self._later_ends_s(attempts.visit[rows], last_s, made)]
        has_servers = not np.ptp(self.callee[calls]) and self.found.instances(self.names[self.callee[calls[0]]]) > 1
        keeps_server = np.mean(self.server[calls] == self.server[first]) > 0.95
        slack_s = self.slacks_s[self.names[self.caller[calls[0]]]]
        for rows, end_s, gap_s, is_each in ways:
            keys = visits.instance[attempts.visit[rows]], self.server[rows]
            for count in range(1, 2 + bool(has_servers and (is_each or keeps_server))):
                parts = parts_of(*keys[:count])
                if limit := limits.held_back(attempts.start_s[rows], end_s, gap_s, self.kind[rows], parts, slack_s):
                    yield Holds(calls, rows, end_s, numbered(*keys[:count]), count == 2, is_each, limit)

    def _gaps_s(self, calls: np.ndarray, first: np.ndarray) -> np.ndarray:
        """`first`: of each call the first one of its visit. The calls of a fan-out all ask when that one does."""
        attempts, later = self.recording.attempts, (calls != first) & ~self.is_again[calls]
        since_s = attempts.start_s[calls] - attempts.start_s[first]
        is_fan_out = later.any() and np.median(since_s[later]) < 0.3 * np.median(attempts.length_s[first])
        return np.asarray(np.where(later & is_fan_out, since_s + self.gap_s[first], self.gap_s[calls]))

    def _later_ends_s(self, owner: np.ndarray, last_s: np.ndarray, made: np.ndarray) -> Iterator[np.ndarray]:
        """Holds may last until the last call to another service has ended, or the request."""
        attempts = self.recording.attempts
        hold = np.minimum(np.searchsorted(owner, attempts.visit[made]), len(owner) - 1)
        is_later = (owner[hold] == attempts.visit[made]) & (attempts.end_s[made] > last_s[hold])
        later, hold = made[is_later], hold[is_later]
        for callee, _ in Counter(self.callee[later].tolist()).most_common(MOST_OTHERS):
            mine = self.callee[later] == callee
            np.maximum.at(end_s := last_s.copy(), hold[mine], attempts.end_s[later[mine]])
            yield end_s
        yield np.maximum(self.recording.visits.end_s[owner], last_s)

    def _inside(self, holds: Holds) -> tuple[np.ndarray, np.ndarray]:
        """The attempts that are made with a place, and the hold of each."""
        if holds.is_per_call:
            return holds.calls, np.arange(len(holds.calls))
        visits, attempts = self.recording.visits, self.recording.attempts
        owner = attempts.visit[holds.first]
        rows = np.flatnonzero(np.isin(attempts.visit, owner))
        begins = visits.key(owner, attempts.start_s[holds.first])
        of = np.searchsorted(begins, visits.key(attempts.visit[rows], attempts.start_s[rows]), "right") - 1
        inside = (of >= 0) & (owner[of] == attempts.visit[rows]) & (attempts.end_s[rows] <= holds.end_s[of])
        for part in parts_of(visits.endpoint[attempts.visit[rows]], attempts.callee[rows]):
            inside[part] &= inside[part].mean() > 0.9
        inside |= np.isin(rows, holds.calls)
        return rows[inside], of[inside]

    def take_out(self, holds: Holds) -> None:
        """A pool for single calls to one service is their caller's limit, and any other a service of its own."""
        visits, attempts, calls, limit = self.recording.visits, self.recording.attempts, holds.calls, holds.limit
        caller, callees = self.names[self.caller[calls[0]]], [self.names[of] for of in np.unique(self.callee[calls])]
        is_untraced = self.recording.endpoints[attempts.callee[calls[0]]].role == "untraced"
        is_short = limit.lag_s < SHORT_LAG * attempts.length_s[calls].mean()
        if not (holds.is_per_call and len(callees) == 1 and (is_untraced or is_short)):
            self._as_service(holds, caller, callees)
            return
        held_s = float((attempts.length_s[calls] + limit.lag_s).sum())
        self.found.add_pool(caller, callees[0], limit, held_s, holds.is_per_server)
        attempts.waited_s[calls] = limit.waited_s
        if (capacity := self.found.capacities.get(callees[0])) and not capacity.workers:
            known = calls[attempts.served[calls] >= 0]  # taking and giving back a place counts as the callee's time
            lag_s = np.clip(self.gap_s[known] - attempts.waited_s[known], 0.0, limit.lag_s)
            attempts.start_s[known] -= lag_s
            visits.end_s[attempts.served[known]] += limit.lag_s if is_untraced else lag_s

    def _as_service(self, holds: Holds, caller: str, callees: list[str]) -> None:
        """What is done with a place becomes a visit of a service with so many workers."""
        recording, visits, attempts, limit = self.recording, self.recording.visits, self.recording.attempts, holds.limit
        stems = {_stem(of) for of in callees}
        to = callees[0] if len(callees) == 1 else stems.pop() if len(stems) == 1 else ""
        name = unique(f"{caller}-{to}"[:55].rstrip("-") + "-pool", {of.service for of in recording.endpoints})
        (inside, hold), owner, start_s = self._inside(holds), attempts.visit[holds.first], attempts.start_s[holds.first]
        asked = attempts.callee[holds.first] if holds.is_per_call else visits.endpoint[owner]
        endpoint, taken = np.zeros(len(owner), np.int64), list[str]()
        turn = (np.arange(len(owner)) - np.searchsorted(owner, owner)) * (not holds.is_per_call)
        for (number, _), rows in groups(asked, np.minimum(turn, MOST_TURNS)):
            endpoint[rows], of = len(recording.endpoints), recording.endpoints[number]
            word = of.service.replace("-", "_") if holds.is_per_call and len(callees) > 1 else of.name
            taken.append(unique(word, taken))
            recording.endpoints.append(Endpoint(name, taken[-1], to, "pool"))
        failed = np.bincount(hold, attempts.failed[inside], len(owner)) > 0
        failed &= holds.is_per_call | visits.failed[owner]
        attempts.visit[inside], served = len(visits) + hold, len(visits) + np.arange(len(owner))
        held = Visits(start_s, holds.end_s, failed, endpoint, holds.place, visits.is_whole[owner], limit.waited_s)
        asks = Attempts(start_s - limit.waited_s, holds.end_s, failed, owner, endpoint, served, 0.0 * start_s)
        recording.visits, recording.attempts = visits.joined(held), attempts.joined(asks)
        count = self.found.instances(caller) * (self.found.instances(to) if holds.is_per_server else 1)
        mean = float((held.length_s + limit.lag_s).sum()) / self.found.length_s / count
        self.found.capacities[name] = ObservedCapacity(
            count, limit.size, mean, workers=limit.size, waits=limit.waits, lag_s=limit.lag_s
        )


def _stem(name: str) -> str:
    """`shard` of `shard-2`, `shard-b` and `shard-slow`."""
    return re.sub(r"(?<=.)([-_]?[0-9]+|[-_][a-z]|-slow)+$", "", name)
