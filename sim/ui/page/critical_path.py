"""The critical path of one traced request, found from its end backwards, and a sentence that describes it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sim.answer.failures import WORDS
from sim.core.names import Endpoint
from sim.core.numbers import format_quantity


class AttemptSpan(NamedTuple):
    """One attempt of a call, as in `Traced.spans`. The times of events that did not happen are infinite."""

    parent: int
    call: int
    caller: str
    endpoint: str
    instance: str
    attempt: int
    sent_s: float
    arrived_s: float
    begun_s: float
    ended_s: float
    back_s: float
    outcome: str
    at_server: str
    waited_s: float


class PathSegment(NamedTuple):
    """A share of a request's latency: the activity (a key of `SEGMENT_PHRASES`) and the instance where it happened."""

    what: str
    at: str


SEGMENT_PHRASES = {
    "dead": "waiting for {}, which was dead",
    "silent": "waiting for {}, which had not received the request",
    "unheard": "waiting for a response from {}, which was lost or late",
    "line": "waiting in the queue at {}",
    "work": "being processed in {}",
    "store": "in {}, including any wait for replicas, locks or the disk",
    "network": "on the network",
    "pause": "waiting to retry",
    "shared": "waiting for the same response as another request",
}
MOST, LEAST = 0.9, 0.2
"""Shares of a request's latency: a segment with at least MOST is described as "nearly all" of it, and one below LEAST
is not mentioned."""


class CriticalPath:
    """The latency of one request, divided into the segments of its critical path.

    The path follows whatever finished last: the slowest of parallel calls, and all sequential attempts. So the segments
    add up to the request's latency.
    """

    def __init__(self, spans: Sequence[AttemptSpan], started_s: float, end_s: float) -> None:
        self.spent: dict[PathSegment, float] = {}
        self._calls: dict[int, dict[int, list[int]]] = {}
        self._spans = spans
        for number, span in enumerate(spans):
            self._calls.setdefault(span.parent, {}).setdefault(span.call, []).append(number)
        for tries in self._calls.get(-1, {}).values():
            self._follow_call(tries, end_s)
            self._add_segment("pause", "", spans[tries[0]].sent_s - started_s)

    def _add_segment(self, activity: str, at: str, seconds: float) -> None:
        if seconds > 0.0:
            part = PathSegment(activity, at)
            self.spent[part] = self.spent.get(part, 0.0) + seconds

    def _follow_call(self, tries: Sequence[int], until_s: float) -> None:
        """Follow the critical path backwards through a call's attempts: first the attempt that decided the outcome,
        then the attempt that preceded its sending, and so on."""
        spans = self._spans
        while before := [n for n in tries if spans[n].sent_s < until_s]:
            last = max(before, key=lambda n: (min(spans[n].back_s, until_s), spans[n].outcome == "ok", n))
            ended_s = min(spans[last].back_s, until_s)
            self._add_segment("pause", "", until_s - ended_s)
            self._follow_attempt(last, ended_s)
            until_s = spans[last].sent_s

    def _follow_attempt(self, number: int, until_s: float) -> None:
        span = self._spans[number]
        at = span.instance
        if not at:
            self._add_segment("shared", "", until_s - span.sent_s)
            return
        if span.ended_s < until_s:
            is_silent = span.outcome == "timeout"  # otherwise the response was in transit
            activity = "network" if not is_silent else "dead" if span.at_server == "killed" else "unheard"
            self._add_segment(activity, at if is_silent else "", until_s - span.ended_s)
            until_s = span.ended_s
        if span.arrived_s > until_s:
            activity = "dead" if span.at_server == "lost" else "silent"
            self._add_segment(activity, at, until_s - span.sent_s)
            return
        self._add_segment("network", "", span.arrived_s - span.sent_s)
        begun_s = min(span.begun_s, until_s)
        self._add_segment("line", at, begun_s - span.arrived_s)
        worked_s = self._follow_work(number, begun_s, until_s)
        waited_s = min(max(span.waited_s - (begun_s - span.arrived_s), 0.0), worked_s)
        self._add_segment("line", at, waited_s)
        self._add_segment("work", at, worked_s - waited_s)

    def _follow_work(self, number: int, begun_s: float, until_s: float) -> float:
        """Follow the calls that a task waited for, the last one first, and return the task's self time in seconds."""
        spans = self._spans
        worked_s, was_cut = 0.0, spans[number].ended_s > until_s
        calls = [
            (spans[tries[0]].sent_s, max(spans[n].back_s for n in tries), tries)
            for tries in self._calls.get(number, {}).values()
        ]
        waited_for = [call for call in calls if was_cut or call[1] <= until_s]
        while before := [call for call in waited_for if call[0] < until_s]:
            sent_s, back_s, tries = max(before, key=lambda call: (min(call[1], until_s), call[0]))
            worked_s += until_s - min(back_s, until_s)
            self._follow_call(tries, min(back_s, until_s))
            until_s = sent_s
        return worked_s + until_s - begun_s


def critical_path_sentence(
    spans: Sequence[AttemptSpan], outcome: str, took_s: float, spent: Mapping[PathSegment, float]
) -> str:
    """Return a sentence on where a request spent its time, such as `Answered after 262 ms: 200 ms of it waiting for
    gateway-2, which was dead. It was tried twice.`"""
    result = "Answered" if outcome == "ok" else "Failed"
    text = f"{result} after {format_quantity(took_s, 'time')}{_failure_reason(spans, outcome)}"
    phrases = _segments_text(_largest_segments(spent, took_s), took_s)
    return f"{text}: {phrases}.{_retries_sentence(spans)}" if phrases else f"{text}.{_retries_sentence(spans)}"


def _largest_segments(spent: Mapping[PathSegment, float], took_s: float) -> list[tuple[PathSegment, float]]:
    """Return the two largest segments. If all are small, the same activity at different instances is merged."""
    if spent and max(spent.values()) < LEAST * took_s:
        whole: dict[PathSegment, float] = {}
        for (activity, at), seconds in spent.items():
            part = PathSegment(activity, "many instances" if at else "")
            whole[part] = whole.get(part, 0.0) + seconds
        spent = whole
    return sorted(spent.items(), key=lambda part: -part[1])[:2]


def _segments_text(parts: Sequence[tuple[PathSegment, float]], took_s: float) -> str:
    phrases = [
        (SEGMENT_PHRASES[part.what].format(part.at), seconds) for part, seconds in parts if seconds >= LEAST * took_s
    ]
    if len(phrases) > 1 and parts[0][0].at == (at := parts[1][0].at) != "":
        phrases[1] = phrases[1][0].replace(f" at {at}", " there").replace(f" in {at}", " there"), phrases[1][1]
    if phrases and phrases[0][1] >= MOST * took_s:
        return f"nearly all of it {phrases[0][0]}"
    both = ", and " if phrases and "," in phrases[0][0] else " and "
    return both.join(
        f"{format_quantity(round(s, 9), 'time')}{' of it' if not n else ''} {words}"
        for n, (words, s) in enumerate(phrases)
    )


def _retries_sentence(spans: Sequence[AttemptSpan]) -> str:
    """Return a sentence about the retries of the request, or else of the calls that it made; "" without any."""
    most = max((span.attempt for span in spans if span.parent < 0), default=0)
    if most > 1:
        return f" It was tried {'twice' if most == 2 else f'{most} times'}."
    again = len({span.call for span in spans if span.attempt > 1})
    return "" if not again else " One call was tried again." if again == 1 else f" {again} calls were tried again."


def _failure_reason(spans: Sequence[AttemptSpan], outcome: str) -> str:
    """Return how the call that caused the request's failure failed, in the wording of the terminal summary."""
    failed = _last_failed(spans, -1)
    while failed >= 0 and spans[failed].outcome == "error" and (below := _last_failed(spans, failed)) >= 0:
        failed = below
    if failed < 0 or outcome == "ok":
        return ""
    span = spans[failed]
    result = "barred" if span.outcome == "shed" and not span.instance else span.outcome
    return f" ({WORDS[result].format(Endpoint.parse(span.endpoint).service)})" if result in WORDS else ""


def _last_failed(spans: Sequence[AttemptSpan], parent: int) -> int:
    """Return the index of the last attempt of a task's last failed call, or -1 if no call failed."""
    last = {span.call: number for number, span in enumerate(spans) if span.parent == parent}
    return max((number for number in last.values() if spans[number].outcome not in ("ok", "cancelled", "")), default=-1)
