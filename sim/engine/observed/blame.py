"""Find where failed or slow requests lost their time, by following a sample attempt by attempt.

A request is followed down its critical path (Chow et al., "The Mystery Machine", OSDI 2014), always into the part that
failed or took longest. A wait for a worker or a connection is followed into the request that held it.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterator
from statistics import median
from typing import Any, NamedTuple

import numpy as np

from sim.core.names import Endpoint
from sim.core.traffic import Closed
from sim.engine.observed.failure_origins import BARRED, ReasonLookup
from sim.engine.observed.run import Blame
from sim.engine.observed.traces import Traced, Tracing
from sim.model import Model
from sim.model.machines import Threads
from sim.model.reasons import Reason, Reasons, identities, is_only
from sim.model.steps.transaction import TransactionSession

SAMPLE = 1000
"""Number of requests traced per run."""
FOLLOWED = 40
"""Maximum number of a run's failed requests, and of its late ones, that are followed down their critical path."""
SLOWEST, FEWEST = 0.01, 5
"""The share of the slowest successful requests that is analysed in addition to the failed ones, and the minimum number
of them."""
KEPT, INSTANCES = 12, 4
MOSTLY = 0.6
LOST = 5.0
"""A response counts as lost in the network once it has been missing for this multiple of the server's processing
time."""
DEEPEST = 100
SHORTEST_THINK_S = 0.01
TOGETHER_S = 1e-9


def sampling_interval(model: Model, duration_s: float, wanted: int) -> int:
    """Return the sampling interval that traces about `wanted` requests."""
    requests = 0.0
    for source in model.sources:
        arrivals = source.arrivals
        if isinstance(arrivals, Closed):
            requests += duration_s * arrivals.users / max(arrivals.think.mean(), SHORTEST_THINK_S)
        else:
            requests += duration_s * arrivals.mean_rate(duration_s)
    return max(math.ceil(requests / wanted), 1)


def default_tracing(model: Model) -> Tracing:
    """Return the tracing settings for each run of an experiment."""
    return Tracing(one_in=sampling_interval(model, model.run.duration_s, SAMPLE), thins=True)


class _TimeAttribution(NamedTuple):
    """Where one request lost its time; the fields are those of `Blame`."""

    how: str
    path: tuple[str, ...]
    instance: str
    spent_s: float
    timed_out: bool = False
    turned_away: bool = False
    held_by: str = ""
    outcome: str = ""
    queued_at: str = ""
    reasons: Reasons = ()


def attribute_lost_time(
    traced: Traced, model: Model, period_weights: np.ndarray | float = 1.0, reasons: ReasonLookup | None = None
) -> list[Blame]:
    """Find where the failed or late requests, and the slowest of the others, lost their time. Return them grouped by
    that place, the largest group first. In a sampled run, `period_weights` has each traced request's weight."""
    requests, follower = traced.request_columns, _CriticalPathWalker(traced, model, reasons)
    at_s, weight = requests["intended_s"], traced.weights * period_weights
    measured = (at_s >= model.run.warmup_s) & (at_s < model.run.duration_s)
    bad, good = (np.flatnonzero(measured & (requests["good"] == is_good)) for is_good in (False, True))
    slow = good[np.argsort(-requests["latency_s"][good], kind="stable")[: max(int(SLOWEST * len(good)), FEWEST)]]
    found: list[Blame] = []
    is_late = requests["outcome"][bad] == "ok"
    for harm, rows in (("failed", bad[~is_late]), ("late", bad[is_late]), ("", np.sort(slow))):
        if len(rows):
            total = np.cumsum(weight[rows])
            chosen = sorted(set(np.searchsorted(total, np.linspace(0.0, total[-1], FOLLOWED)).tolist()))
            followed = [(float(at_s[row]), follower.attribute_request(row)) for row in rows[chosen].tolist()]
            blames = _merge_attributions(followed, harm, float(total[-1]) / len(chosen))
            found += sorted(blames, key=lambda blame: -blame.requests)[: FOLLOWED if harm else KEPT]
    return sorted(found, key=lambda blame: (not blame.is_bad, -blame.requests))


def _merge_attributions(followed: list[tuple[float, _TimeAttribution]], harm: str, each: float) -> Iterator[Blame]:
    alike: dict[tuple[str, tuple[str, ...], str, str, object], list[tuple[float, _TimeAttribution]]] = defaultdict(list)
    for at_s, found in followed:
        alike[found.how, found.path, found.outcome, found.queued_at, identities(found.reasons)].append((at_s, found))
    for (how, path, outcome, queued_at, _), group in alike.items():
        instances = Counter(found.instance for _, found in group if found.instance).most_common()
        yield Blame(
            bool(harm),
            how,
            list(path),
            len(group),
            len(group) * each,
            group[0][0],
            group[-1][0],
            float(median(found.spent_s for _, found in group)),
            sum(found.timed_out for _, found in group) / len(group),
            sum(found.turned_away for _, found in group) / len(group),
            Counter(found.held_by for _, found in group).most_common(1)[0][0],
            dict(instances[:INSTANCES]),
            harm,
            outcome,
            queued_at,
            [round(at_s, 6) for at_s, _ in group],
            group[0][1].reasons,
        )


def _scalar_view(values: np.ndarray) -> Any:
    """Return a view of an array whose items are Python numbers, which are much faster than NumPy's scalars."""
    return np.ascontiguousarray(values).data


class _RowIndex:
    """Look up rows by a column of integers from -1 to `count` - 1, preserving their order."""

    def __init__(self, numbers: np.ndarray, count: int) -> None:
        self.order = _scalar_view(numbers.argsort(kind="stable"))
        self.starts = _scalar_view(np.bincount(numbers + 1, minlength=count + 1).cumsum())

    def __getitem__(self, number: int) -> list[int]:
        return list(self.order[self.starts[number] : self.starts[number + 1]])


class _CriticalPathWalker:
    """Follows traced requests down their critical paths. Times that never occurred are infinite here."""

    def __init__(self, traced: Traced, model: Model, reasons: ReasonLookup | None = None) -> None:
        spans, self.end_s, self.reasons = traced._all_span_columns, traced.end_s, reasons
        self.spans, self.sources = spans, traced.request_columns["source"]
        times = (np.fmin(spans[key], np.inf) for key in ("sent_s", "arrived_s", "begun_s", "ended_s", "back_s"))
        self.sent_s, self.arrived_s, self.begun_s, self.ended_s, self.back_s = map(_scalar_view, times)
        called_s, over_s, self.is_ok = traced.call_columns
        self.called_s, self.over_s = _scalar_view(called_s), _scalar_view(np.fmin(over_s, np.inf))
        self.calls = _scalar_view(spans["call"])
        self.service_of = {endpoint: Endpoint.parse(endpoint).service for endpoint in set(traced.endpoints)}
        self.attempts = _RowIndex(spans["call"], len(called_s))
        self.children = _RowIndex(spans["parent"], len(spans["parent"]))
        self.roots, self.called_endpoints = traced.root_calls, traced.request_columns["endpoint"]
        self.pooled = {
            service.name for service in model.services if isinstance(service.concurrency, Threads) or service.limits
        }
        self._transactions = {
            f"{service.name}.{endpoint.name}"
            for service in model.services
            for endpoint in service.endpoints
            if any(isinstance(step, TransactionSession) for step in endpoint.steps)
        }
        self.late_s = {source.name: source.slo_latency_s or math.inf for source in model.sources}
        self._begun: dict[str, tuple[np.ndarray, np.ndarray, np.ndarray]] = {}

    def attribute_request(self, number: int) -> _TimeAttribution:
        call, path = int(self.roots[number]), (self.sources[number],)
        if not self.attempts[call]:  # the request still waits at its client when the run ends
            service = self.service_of[self.called_endpoints[number]]
            return _TimeAttribution("line", (*path, service), "", self.end_s - self.called_s[call])
        return self._attribute_call(call, self.end_s, path)

    def _service_name(self, row: int) -> str:
        return self.service_of[self.spans["endpoint"][row]]

    def _attribute_call(self, call: int, until_s: float, path: tuple[str, ...]) -> _TimeAttribution:
        """Find where a traced call spent most of its time up to `until_s`. `path` lists the callers, ending with the
        one that made this call."""
        rows, end_s = self.attempts[call], min(self.over_s[call], until_s)
        outcomes, left = self.spans["outcome"], [row for row in rows if self.spans["instance"][row]]
        path = (*path, self._service_name(rows[0]))
        if (
            self.over_s[call] <= until_s
            and not self.is_ok[call]
            and outcomes[rows[-1]] not in ("timeout", "cancelled", "")
        ):
            return self._attribute_attempt((left or rows)[-1], end_s, path)
        left = [row for row in left if self.sent_s[row] < end_s]
        ends_s = [*(self.sent_s[row] for row in left[1:]), end_s]  # an attempt is charged with the back-off after it
        lengths_s = [
            max(min(self.back_s[row], end_s), next_s) - self.sent_s[row]
            for row, next_s in zip(left, ends_s, strict=False)
        ]
        in_line_s = (self.sent_s[left[0]] if left else end_s) - self.called_s[call]
        if lengths_s and max(lengths_s) >= in_line_s:
            return self._attribute_attempt(left[lengths_s.index(max(lengths_s))], end_s, path)
        if outcomes[rows[0]] in ("unavailable", "shed"):
            return self._attribute_attempt(rows[0], end_s, path)
        return self._client_queue_wait(rows[0], _TimeAttribution("line", path, "", in_line_s))

    def _attribute_attempt(self, row: int, until_s: float, path: tuple[str, ...]) -> _TimeAttribution:
        end_s = min(self.back_s[row], until_s)
        outcome = self.spans["outcome"][row] if self.back_s[row] <= until_s else ""
        here = _TimeAttribution("", path, self.spans["instance"][row], end_s - self.sent_s[row], outcome == "timeout")
        if outcome == "unavailable":
            return here._replace(how="dead", outcome=outcome, reasons=self._possible_reasons(row, outcome))
        if outcome in ("refused", "reset") or self.spans["at_server"][row] == "killed":
            symptom = "silent" if outcome in ("timeout", "") else ""
            ended = self.reasons.ended(here.instance, self.sent_s[row], end_s) if self.reasons and not symptom else ()
            return here._replace(how="dead", outcome=symptom, reasons=() if is_only(ended, "crashed") else ended)
        if outcome == "shed" and not here.instance:
            return here._replace(how="barred", reasons=self._possible_reasons(row, BARRED))
        if outcome == "shed":
            reasons = self._possible_reasons(row, "shed")
            shed = here._replace(how="queue", turned_away=True, outcome="shed", reasons=reasons)
            # A rate limit rejects requests whatever the workers are doing.
            return shed if reasons and is_only(reasons, "rate_limit") else self._server_queue_wait(row, shed)
        if outcome == "error":
            return self._attribute_error(row, end_s, here)
        if self.arrived_s[row] > end_s:
            return self._client_queue_wait(
                row, here._replace(how="silent" if math.isinf(self.arrived_s[row]) else "way")
            )
        return self._service_time(row, end_s, here)

    def _possible_reasons(self, row: int, outcome: str) -> Reasons:
        return self.reasons.possible(int(self.spans["edge"][row]), outcome) if self.reasons else ()

    def _attribute_error(self, row: int, end_s: float, here: _TimeAttribution) -> _TimeAttribution:
        """Follow an error into the call that caused it, or else give it the reason of the handler's own step."""
        if self.reasons and not here.instance:  # it was never sent, because a cache merged it with another call
            return here._replace(how="fails", reasons=(Reason("merged"),))
        noted = self.reasons.noted(int(self.spans["mark"][row])) if self.reasons else None
        if noted and not noted.is_passed_on:
            return here._replace(how="fails", reasons=noted.reasons)
        own, failed = self._possible_reasons(row, "error"), self._fatal_calls(row)
        # A compiled handler fails at once with its call. One in Python may first release a lock or roll back.
        is_delayed = noted is not None or not own
        if failed and len(here.path) < DEEPEST and (is_delayed or self._ends_with(failed[-1], row)):
            return self._attribute_call(failed[-1], end_s, here.path)
        return here._replace(how="fails", reasons=own or (noted.reasons if noted else ()))

    def _fatal_calls(self, row: int) -> list[int]:
        """Return the failed calls of an attempt that can have failed it, the likeliest last."""
        found = []
        for call in self._calls_of_attempt(row):
            last = self.attempts[call][-1]
            is_optional = self.reasons is not None and self.reasons.is_optional(int(self.spans["edge"][last]))
            if not (self.is_ok[call] or is_optional) and self.over_s[call] <= self.ended_s[row] + TOGETHER_S:
                found.append((self.spans["outcome"][last] != "cancelled", self.over_s[call], -call))
        return [-negated for _, _, negated in sorted(found)]

    def _ends_with(self, call: int, row: int) -> bool:
        return bool(abs(self.over_s[call] - self.ended_s[row]) <= TOGETHER_S)

    def _service_time(self, row: int, end_s: float, here: _TimeAttribution) -> _TimeAttribution:
        """Find the longest part of a call attempt that reached its server: network, queueing, self time, or the calls
        to one service."""
        left_s = min(self.ended_s[row], end_s)
        stay_s = left_s - self.arrived_s[row]
        waited_s = stay_s if self.begun_s[row] > left_s else min(self.spans["waited_s"][row], stay_s)
        call, call_s, all_calls_s = self._dominant_callee_wait(row, left_s)
        parts = {"work": stay_s - waited_s - all_calls_s, "queue": waited_s, "way": here.spent_s - stay_s}
        how = max(parts, key=parts.__getitem__)
        if call_s > parts[how] and len(here.path) < DEEPEST:
            below = self._attribute_call(call, left_s, here.path)
            return below._replace(timed_out=below.timed_out or here.timed_out)
        found = here._replace(how=how, spent_s=parts[how])
        if how != "way":
            return self._server_queue_wait(row, found) if how == "queue" else found
        is_lost = (here.timed_out or self.back_s[row] > end_s) and end_s - left_s > LOST * (left_s - self.sent_s[row])
        return found._replace(how="silent") if is_lost else self._client_queue_wait(row, found)

    def _calls_of_attempt(self, row: int) -> list[int]:
        return list({self.calls[child]: None for child in self.children[row]})

    def _dominant_callee_wait(self, row: int, until_s: float) -> tuple[int, float, float]:
        """Find the downstream service that a request handler waited for most. Return the longest call to it, the total
        wait for it, and the total wait for all services. Of parallel calls the last to end counts; calls that outlive
        the handler do not."""
        calls = [call for call in self._calls_of_attempt(row) if self.over_s[call] <= self.ended_s[row] + TOGETHER_S]
        lengths: dict[str, list[tuple[float, int]]] = defaultdict(list)
        ends_s = {call: self._end_of_wait_s(call, calls) for call in calls}
        for call in sorted(calls, key=lambda call: -ends_s[call]):
            if self.called_s[call] < until_s and (not lengths or ends_s[call] <= until_s + TOGETHER_S):
                length_s = min(ends_s[call], until_s) - self.called_s[call]
                lengths[self._service_name(self.attempts[call][0])].append((length_s, call))
                until_s = self.called_s[call]
        sums_s = {service: sum(length_s for length_s, _ in waits) for service, waits in lengths.items()}
        if not sums_s:
            return -1, 0.0, 0.0
        service = max(sums_s, key=sums_s.__getitem__)
        return max(lengths[service])[1], sums_s[service], sum(sums_s.values())

    def _end_of_wait_s(self, call: int, siblings: list[int]) -> float:
        """Return when a handler stopped waiting for a call. A transaction stays open while it makes other calls."""
        end_s: float = self.over_s[call]
        if self.spans["endpoint"][self.attempts[call][0]] not in self._transactions:
            return end_s
        return min([end_s, *(self.called_s[other] for other in siblings if other > call)])

    def _blocking_attempt(self, row: int) -> int | None:
        """Return the traced attempt that made this one queue: the one that had been in service longest when this one
        arrived, or else the last to begin; None if there is none."""
        endpoint = self.spans["endpoint"][row]
        if endpoint not in self._begun:
            begun_s, ended_s = np.asarray(self.begun_s), np.asarray(self.ended_s)
            rows = np.flatnonzero((self.spans["endpoint"] == endpoint) & np.isfinite(begun_s))
            rows = rows[np.argsort(begun_s[rows], kind="stable")]
            self._begun[endpoint] = rows, begun_s[rows], np.maximum.accumulate(ended_s[rows])
        rows, begun_s, all_ended_s = self._begun[endpoint]
        if not len(rows):
            return None
        last = max(int(begun_s.searchsorted(self.sent_s[row])), 1) - 1
        first_holding = int(all_ended_s.searchsorted(self.sent_s[row], side="right"))
        return int(rows[min(first_holding, last)])

    def _server_queue_wait(self, row: int, found: _TimeAttribution) -> _TimeAttribution:
        """Assign blame for a request's wait in a server's queue. If the server's workers were mostly blocked on a
        failing or slow dependency, blame that dependency."""
        holder = self._blocking_attempt(row) if found.path[-1] in self.pooled and len(found.path) < DEEPEST else None
        if holder is None:
            return found
        end_s = min(self.ended_s[holder], self.end_s)
        call, call_s, all_calls_s = self._dominant_callee_wait(holder, end_s)
        if all_calls_s <= MOSTLY * (end_s - self.begun_s[holder]):
            return found
        below = self._attribute_call(call, end_s, found.path)
        is_usual = below.how in ("work", "way") and not below.timed_out and call_s < self.late_s[found.path[0]]
        return found._replace(held_by=below.path[-1]) if is_usual else below._replace(queued_at=found.path[-1])

    def _client_queue_wait(self, row: int, found: _TimeAttribution) -> _TimeAttribution:
        """Blame a request's wait for a pooled connection, which looks like network time, on the service whose responses
        kept the connections busy."""
        holder = self._blocking_attempt(row) if len(found.path) < DEEPEST else None
        if holder is None or holder == row or self.ended_s[holder] < self.sent_s[row] - found.spent_s:
            return found
        end_s = min(self.ended_s[holder], self.end_s)
        here = found._replace(instance=self.spans["instance"][holder], spent_s=end_s - self.arrived_s[holder])
        if here.spent_s < 0.05 * found.spent_s or self.arrived_s[holder] >= self.sent_s[row]:
            return found
        below = self._service_time(holder, end_s, here)
        return found if below.how in ("work", "way") else below
