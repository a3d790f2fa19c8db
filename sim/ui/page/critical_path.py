"""Where the time of one request went: its critical path, from the end backwards, and a sentence about it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sim.answer.failures import WORDS
from sim.core.names import Endpoint
from sim.core.numbers import write


class Span(NamedTuple):
    """An attempt, as in `Traced.spans`; its times are infinite for what did not happen."""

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


class Part(NamedTuple):
    """What a part of the time was spent on, and where."""

    what: str
    at: str


PARTS = {
    "dead": "waiting for {}, which was dead",
    "silent": "waiting for {}, which had not got the message",
    "unheard": "waiting for an answer from {}, which got lost or was late",
    "line": "waiting in line at {}",
    "work": "at work in {}",
    "network": "on the network",
    "pause": "waiting to try again",
    "shared": "waiting for the same answer as another request",
}
MOST, LEAST = 0.9, 0.2
"""Parts of the time: from the first on it is nearly all; what takes less than the other is not worth a word."""


class Way:
    """The time from a request's start to its end, divided among what had to be waited for.

    It follows what ended last: of parallel calls the slowest, of tries all, one after the other. So the parts add up to
    the request's latency.
    """

    def __init__(self, spans: Sequence[Span], started_s: float, end_s: float) -> None:
        self.spent: dict[Part, float] = {}
        self._calls: dict[int, dict[int, list[int]]] = {}
        self._spans = spans
        for number, span in enumerate(spans):
            self._calls.setdefault(span.parent, {}).setdefault(span.call, []).append(number)
        for tries in self._calls.get(-1, {}).values():
            self._follow_call(tries, end_s)
            self._spend("pause", "", spans[tries[0]].sent_s - started_s)

    def _spend(self, what: str, at: str, seconds: float) -> None:
        if seconds > 0.0:
            part = Part(what, at)
            self.spent[part] = self.spent.get(part, 0.0) + seconds

    def _follow_call(self, tries: Sequence[int], until_s: float) -> None:
        """Of tries under way at the same time, the one that decided; before it was sent, the one before."""
        spans = self._spans
        while before := [n for n in tries if spans[n].sent_s < until_s]:
            last = max(before, key=lambda n: (min(spans[n].back_s, until_s), spans[n].outcome == "ok", n))
            ended_s = min(spans[last].back_s, until_s)
            self._spend("pause", "", until_s - ended_s)
            self._follow(last, ended_s)
            until_s = spans[last].sent_s

    def _follow(self, number: int, until_s: float) -> None:
        span = self._spans[number]
        at = span.instance
        if not at:
            self._spend("shared", "", until_s - span.sent_s)
            return
        if span.ended_s < until_s:
            is_silent = span.outcome == "timeout"  # else the answer was on its way
            what = "network" if not is_silent else "dead" if span.at_server == "killed" else "unheard"
            self._spend(what, at if is_silent else "", until_s - span.ended_s)
            until_s = span.ended_s
        if span.arrived_s > until_s:
            what = "dead" if span.at_server == "lost" else "silent"
            self._spend(what, at, until_s - span.sent_s)
            return
        self._spend("network", "", span.arrived_s - span.sent_s)
        begun_s = min(span.begun_s, until_s)
        self._spend("line", at, begun_s - span.arrived_s)
        worked_s = self._follow_work(number, begun_s, until_s)
        waited_s = min(max(span.waited_s - (begun_s - span.arrived_s), 0.0), worked_s)
        self._spend("line", at, waited_s)
        self._spend("work", at, worked_s - waited_s)

    def _follow_work(self, number: int, begun_s: float, until_s: float) -> float:
        """Follow the calls that a task waited for, the last one first. Returns how long it worked itself."""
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


def sentence(spans: Sequence[Span], outcome: str, took_s: float, spent: Mapping[Part, float]) -> str:
    """`Answered after 262 ms: 200 ms of it waiting for gateway-2, which was dead. It was tried twice.`"""
    how = "Answered" if outcome == "ok" else "Failed"
    text = f"{how} after {write(took_s, 'time')}{_reason(spans, outcome)}"
    told = _told(_largest(spent, took_s), took_s)
    return f"{text}: {told}.{_tries(spans)}" if told else f"{text}.{_tries(spans)}"


def _largest(spent: Mapping[Part, float], took_s: float) -> list[tuple[Part, float]]:
    """The two largest parts; where all are small, those at different instances are one."""
    if spent and max(spent.values()) < LEAST * took_s:
        whole: dict[Part, float] = {}
        for (what, at), seconds in spent.items():
            part = Part(what, "many instances" if at else "")
            whole[part] = whole.get(part, 0.0) + seconds
        spent = whole
    return sorted(spent.items(), key=lambda part: -part[1])[:2]


def _told(parts: Sequence[tuple[Part, float]], took_s: float) -> str:
    told = [(PARTS[part.what].format(part.at), seconds) for part, seconds in parts if seconds >= LEAST * took_s]
    if len(told) > 1 and parts[0][0].at == (at := parts[1][0].at) != "":
        told[1] = told[1][0].replace(f" at {at}", " there").replace(f" in {at}", " there"), told[1][1]
    if told and told[0][1] >= MOST * took_s:
        return f"nearly all of it {told[0][0]}"
    both = ", and " if told and "," in told[0][0] else " and "
    return both.join(
        f"{write(round(s, 9), 'time')}{' of it' if not n else ''} {words}" for n, (words, s) in enumerate(told)
    )


def _tries(spans: Sequence[Span]) -> str:
    """Of the request itself, or else of the calls that it made."""
    most = max((span.attempt for span in spans if span.parent < 0), default=0)
    if most > 1:
        return f" It was tried {'twice' if most == 2 else f'{most} times'}."
    again = len({span.call for span in spans if span.attempt > 1})
    return "" if not again else " One call was tried again." if again == 1 else f" {again} calls were tried again."


def _reason(spans: Sequence[Span], outcome: str) -> str:
    """How the call failed that made a request fail, in the terminal's words."""
    failed = _last_failed(spans, -1)
    while failed >= 0 and spans[failed].outcome == "error" and (below := _last_failed(spans, failed)) >= 0:
        failed = below
    if failed < 0 or outcome == "ok":
        return ""
    span = spans[failed]
    how = "barred" if span.outcome == "shed" and not span.instance else span.outcome
    return f" ({WORDS[how].format(Endpoint.read(span.endpoint).service)})" if how in WORDS else ""


def _last_failed(spans: Sequence[Span], parent: int) -> int:
    """The last try of the last call of a task's that failed; -1: none did."""
    last = {span.call: number for number, span in enumerate(spans) if span.parent == parent}
    return max((number for number in last.values() if spans[number].outcome not in ("ok", "cancelled", "")), default=-1)
