"""Detect connection pools that have no spans: a request waits for a slot before its client span begins.

A slot may be held for one call or for several, and for the calls to one service, one of its instances, or several
services. Each hypothesis is tested, and the one that explains most of the waiting is chosen.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import numpy as np

from sim.core.names import unique_name
from sim.importers.fitting.limits import limits
from sim.importers.fitting.limits.capacities import MIN_STARTS, ObservedCapacity, ObservedLimits
from sim.importers.fitting.limits.limits import DetectedLimit
from sim.importers.fitting.spans.recording import (
    SHIFT,
    Attempts,
    RecordedEndpoint,
    Recording,
    Visits,
    group_numbers,
    group_rows,
    rows_by_group,
)

MIN_IMPROVEMENT = 1.05
"""Factor by which a less likely connection pool hypothesis must explain more waiting time than a more likely one in
order to replace it."""
MAX_OTHER_CALLEES = 3
"""Maximum number of other services whose calls are tested as the point at which a pool slot is released."""
MAX_HOLD_ENDPOINTS = 2
"""Number of pool acquisitions per request that are each modelled as a separate endpoint. Later ones share one
endpoint."""
SHORT_LAG = 0.03
"""Largest share of a call's duration by which a pool slot may outlast the call, if the pool is to be modelled as a
concurrency limit on calls."""


@dataclass(frozen=True)
class PoolHypothesis:
    """A hypothesis about a connection pool, given as all the intervals (holds) during which a slot was held."""

    calls: np.ndarray
    """The traced call attempts that need a connection from this pool."""
    first: np.ndarray
    """The first call attempt of each interval during which a pool slot was held."""
    end_s: np.ndarray
    pool: np.ndarray
    """The pool index of each interval during which a slot was held. Each calling instance has one pool, or one per
    server."""
    is_per_server: bool
    is_per_call: bool
    limit: DetectedLimit


def find_pools(recording: Recording, found: ObservedLimits, slacks_s: Mapping[str, float]) -> None:
    """Add the pools to `found`, and remove their waits from the recording. `slacks_s` has each service's clock
    resolution."""
    search = _PoolSearch(recording, found, slacks_s)
    chosen = [holds for caller, calls in search.attempts_by_caller() for holds in search.best_hypotheses(caller, calls)]
    for holds in chosen:
        search.apply_pool(holds)


def gaps_before_attempts(recording: Recording) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return three arrays that describe the gap before each attempt.

    They are: the time since its visit began or since that visit's latest call ended; a group number for gaps at the
    same position in a handler; and whether that latest call failed.
    """
    visits, attempts = recording.visits, recording.attempts
    made = np.flatnonzero((attempts.visit >= 0) & (attempts.duration_s > 0.0))
    starts, ends = visits.sort_key(attempts.visit, attempts.start_s), visits.sort_key(attempts.visit, attempts.end_s)
    ended = np.append(-1, made[np.argsort(ends[made], kind="stable")])
    before = ended[np.searchsorted(ends[ended[1:]], starts + 1, "right")]
    has_before = (before >= 0) & (attempts.visit[before] == attempts.visit)
    gap_s = np.maximum(starts - np.where(has_before, ends[before], attempts.visit << SHIFT), 0) / 1e6
    after, is_again = np.where(has_before, attempts.callee[before], -1), has_before & attempts.failed[before]
    return gap_s, group_numbers(visits.endpoint[attempts.visit], attempts.callee, after, 1 * is_again), is_again


class _PoolSearch:
    def __init__(self, recording: Recording, found: ObservedLimits, slacks_s: Mapping[str, float]) -> None:
        self.recording, self.found, self.slacks_s = recording, found, slacks_s
        self.names, service_of = recording.service_names_and_indices()
        visits, attempts = recording.visits, recording.attempts
        self.caller, self.callee = service_of[visits.endpoint[attempts.visit]], service_of[attempts.callee]
        self.server = np.where(attempts.served >= 0, visits.instance[attempts.served], -1)
        self.gap_s, self.kind, self.is_again = gaps_before_attempts(recording)
        made = np.flatnonzero((attempts.visit >= 0) & (attempts.duration_s > 0.0))
        self.made = made[np.lexsort((attempts.start_s[made], attempts.visit[made]))]

    def attempts_by_caller(self) -> Iterator[tuple[int, np.ndarray]]:
        """Yield the attempts of each service, sorted by visit and start."""
        return ((caller, self.made[rows]) for (caller,), rows in group_rows(self.caller[self.made]))

    def best_hypotheses(self, caller: int, made: np.ndarray) -> Iterator[PoolHypothesis]:
        """Yield the best pool hypotheses of a service, such that no two share a call."""
        hypotheses = [
            holds for calls in self._candidate_call_groups(caller, made) for holds in self._pool_hypotheses(calls, made)
        ]
        while hypotheses:
            best = hypotheses[0]
            for holds in hypotheses:
                best = holds if holds.limit.explains > MIN_IMPROVEMENT * best.limit.explains else best
            yield best
            inside = self._attempts_while_slot_held(best)[0]
            hypotheses = [holds for holds in hypotheses if holds is not best and not np.isin(holds.calls, inside).any()]

    def _candidate_call_groups(self, caller: int, made: np.ndarray) -> Iterator[np.ndarray]:
        """Yield the groups of calls that may share a pool: to each service, to similarly named ones (shards), and to
        all."""
        callees = [
            service
            for service in np.unique(self.callee[made])
            if (self.names[caller], self.names[service]) not in self.found.pools
        ]
        alike = defaultdict(list)
        for callee in callees:
            alike[_name_stem(self.names[callee])].append(callee)
        for family in dict.fromkeys(map(tuple, [*([service] for service in callees), *alike.values(), callees])):
            if len(calls := made[np.isin(self.callee[made], family)]) >= MIN_STARTS:
                yield calls

    def _pool_hypotheses(self, calls: np.ndarray, made: np.ndarray) -> Iterator[PoolHypothesis]:
        """Yield the pool hypotheses for these calls that show a limit, the most likely first."""
        visits, attempts = self.recording.visits, self.recording.attempts
        is_first = np.append(True, np.diff(attempts.visit[calls]) != 0)
        begins_run = is_first | np.append(True, np.diff(np.flatnonzero(np.isin(made, calls))) > 1)
        first = calls[is_first][np.cumsum(is_first) - 1]
        hypotheses = [(calls, attempts.end_s[calls], self._gaps_before_calls_s(calls, first), True)]
        for begins in (begins_run, is_first)[int(begins_run.sum() == is_first.sum()) :]:  # between other calls; all
            rows, last_s = calls[begins], np.maximum.reduceat(attempts.end_s[calls], np.flatnonzero(begins))
            if len(rows) < len(calls):
                hypotheses.insert(0, (rows, last_s, self.gap_s[rows], False))
        hypotheses += [
            (rows, later_s, self.gap_s[rows], False)
            for later_s in self._alternative_release_times_s(attempts.visit[rows], last_s, made)
        ]
        has_servers = (
            not np.ptp(self.callee[calls]) and self.found.instance_count(self.names[self.callee[calls[0]]]) > 1
        )
        keeps_server = np.mean(self.server[calls] == self.server[first]) > 0.95
        slack_s = self.slacks_s[self.names[self.caller[calls[0]]]]
        for rows, end_s, gap_s, is_each in hypotheses:
            keys = visits.instance[attempts.visit[rows]], self.server[rows]
            for count in range(1, 2 + bool(has_servers and (is_each or keeps_server))):
                parts = rows_by_group(*keys[:count])
                if limit := limits.limit_from_delayed_starts(
                    attempts.start_s[rows], end_s, gap_s, self.kind[rows], parts, slack_s
                ):
                    yield PoolHypothesis(calls, rows, end_s, group_numbers(*keys[:count]), count == 2, is_each, limit)

    def _gaps_before_calls_s(self, calls: np.ndarray, first: np.ndarray) -> np.ndarray:
        """Return the idle time before each call, in seconds. In a fan-out, all calls ask for a pooled connection when
        the request's `first` call does."""
        attempts, later = self.recording.attempts, (calls != first) & ~self.is_again[calls]
        since_s = attempts.start_s[calls] - attempts.start_s[first]
        is_fan_out = later.any() and np.median(since_s[later]) < 0.3 * np.median(attempts.duration_s[first])
        return np.asarray(np.where(later & is_fan_out, since_s + self.gap_s[first], self.gap_s[calls]))

    def _alternative_release_times_s(
        self, owner: np.ndarray, last_s: np.ndarray, made: np.ndarray
    ) -> Iterator[np.ndarray]:
        """Yield other times at which a request may release its pooled connection: the end of its last call to another
        service, or the end of the request."""
        attempts = self.recording.attempts
        hold = np.minimum(np.searchsorted(owner, attempts.visit[made]), len(owner) - 1)
        is_later = (owner[hold] == attempts.visit[made]) & (attempts.end_s[made] > last_s[hold])
        later, hold = made[is_later], hold[is_later]
        for callee, _ in Counter(self.callee[later].tolist()).most_common(MAX_OTHER_CALLEES):
            mine = self.callee[later] == callee
            np.maximum.at(end_s := last_s.copy(), hold[mine], attempts.end_s[later[mine]])
            yield end_s
        yield np.maximum(self.recording.visits.end_s[owner], last_s)

    def _attempts_while_slot_held(self, holds: PoolHypothesis) -> tuple[np.ndarray, np.ndarray]:
        """Return the call attempts that a request makes while it holds a pooled connection, and the index of that
        holding interval for each."""
        if holds.is_per_call:
            return holds.calls, np.arange(len(holds.calls))
        visits, attempts = self.recording.visits, self.recording.attempts
        owner = attempts.visit[holds.first]
        rows = np.flatnonzero(np.isin(attempts.visit, owner))
        begins = visits.sort_key(owner, attempts.start_s[holds.first])
        hold = np.searchsorted(begins, visits.sort_key(attempts.visit[rows], attempts.start_s[rows]), "right") - 1
        inside = (hold >= 0) & (owner[hold] == attempts.visit[rows]) & (attempts.end_s[rows] <= holds.end_s[hold])
        for part in rows_by_group(visits.endpoint[attempts.visit[rows]], attempts.callee[rows]):
            inside[part] &= inside[part].mean() > 0.9
        inside |= np.isin(rows, holds.calls)
        return rows[inside], hold[inside]

    def apply_pool(self, holds: PoolHypothesis) -> None:
        """Record a detected connection pool, and subtract the waits for it from the traces. A pool whose slots are held
        for single calls to one service is modelled as a limit on calls, and any other as a service."""
        visits, attempts, calls, limit = self.recording.visits, self.recording.attempts, holds.calls, holds.limit
        caller, callees = (
            self.names[self.caller[calls[0]]],
            [self.names[callee] for callee in np.unique(self.callee[calls])],
        )
        is_untraced = self.recording.endpoints[attempts.callee[calls[0]]].role == "untraced"
        is_short = limit.lag_s < SHORT_LAG * attempts.duration_s[calls].mean()
        if not (holds.is_per_call and len(callees) == 1 and (is_untraced or is_short)):
            self._model_pool_as_service(holds, caller, callees)
            return
        held_s = float((attempts.duration_s[calls] + limit.lag_s).sum())
        self.found.add_pool(caller, callees[0], limit, held_s, holds.is_per_server)
        attempts.waited_s[calls] = limit.waited_s
        if (capacity := self.found.capacities.get(callees[0])) and not capacity.workers:
            known = calls[attempts.served[calls] >= 0]  # acquiring and releasing a slot counts as the callee's time
            lag_s = np.clip(self.gap_s[known] - attempts.waited_s[known], 0.0, limit.lag_s)
            attempts.start_s[known] -= lag_s
            visits.end_s[attempts.served[known]] += limit.lag_s if is_untraced else lag_s

    def _model_pool_as_service(self, holds: PoolHypothesis, caller: str, callees: list[str]) -> None:
        """Model a connection pool as a service with one worker per connection. Each interval in which a connection is
        held becomes a request to that service."""
        recording, visits, attempts, limit = self.recording, self.recording.visits, self.recording.attempts, holds.limit
        stems = {_name_stem(callee) for callee in callees}
        to = callees[0] if len(callees) == 1 else stems.pop() if len(stems) == 1 else ""
        name = unique_name(
            f"{caller}-{to}"[:55].rstrip("-") + "-pool", {existing.service for existing in recording.endpoints}
        )
        (inside, hold), owner, start_s = (
            self._attempts_while_slot_held(holds),
            attempts.visit[holds.first],
            attempts.start_s[holds.first],
        )
        asked = attempts.callee[holds.first] if holds.is_per_call else visits.endpoint[owner]
        endpoint, taken = np.zeros(len(owner), np.int64), list[str]()
        turn = (np.arange(len(owner)) - np.searchsorted(owner, owner)) * (not holds.is_per_call)
        for (number, _), rows in group_rows(asked, np.minimum(turn, MAX_HOLD_ENDPOINTS)):
            endpoint[rows], original = len(recording.endpoints), recording.endpoints[number]
            word = original.service.replace("-", "_") if holds.is_per_call and len(callees) > 1 else original.name
            taken.append(unique_name(word, taken))
            recording.endpoints.append(RecordedEndpoint(name, taken[-1], to, "pool"))
        failed = np.bincount(hold, attempts.failed[inside], len(owner)) > 0
        failed &= holds.is_per_call | visits.failed[owner]
        attempts.visit[inside], served = len(visits) + hold, len(visits) + np.arange(len(owner))
        held = Visits(start_s, holds.end_s, failed, endpoint, holds.pool, visits.is_whole[owner], limit.waited_s)
        asks = Attempts(start_s - limit.waited_s, holds.end_s, failed, owner, endpoint, served, 0.0 * start_s)
        recording.visits, recording.attempts = visits.concatenated_with(held), attempts.concatenated_with(asks)
        count = self.found.instance_count(caller) * (self.found.instance_count(to) if holds.is_per_server else 1)
        mean = float((held.duration_s + limit.lag_s).sum()) / self.found.length_s / count
        self.found.capacities[name] = ObservedCapacity(
            count, limit.size, mean, workers=limit.size, waits=limit.waits, lag_s=limit.lag_s
        )


def _name_stem(name: str) -> str:
    """Return a name without its shard suffix: `shard` for `shard-2`, `shard-b` and `shard-slow`."""
    return re.sub(r"(?<=.)([-_]?[0-9]+|[-_][a-z]|-slow)+$", "", name)
