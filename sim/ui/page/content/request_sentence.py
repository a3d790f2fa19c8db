"""A sentence on where one request spent its time, with the activities of the breakdown."""

from collections.abc import Mapping, Sequence

from sim.answer.causes.failures import WORDS
from sim.core.names import Endpoint
from sim.core.numbers import format_quantity
from sim.experiment.selection.breakdown.traced_request import AttemptSpan
from sim.model.reporting import waits as waits_module
from sim.model.reporting.waits import Wait

MOST, LEAST = 0.9, 0.2
"""Shares of a request's latency: a part with at least MOST is described as "nearly all" of it, and one below LEAST is
not mentioned."""
PHRASES = {
    waits_module.COMPUTING: "computing in {}",
    waits_module.IO: "on I/O in {}",
    waits_module.NETWORK: "on the network to and from {}",
    waits_module.NO_RESPONSE: "waiting for a response that never came from {}",
    waits_module.BACKOFF: "in the back-off before a retry to {}",
    waits_module.LIMIT: "waiting at a limit on calls to {}",
    waits_module.CONNECTION: "waiting for a connection to {}",
    waits_module.BACKGROUND: "waiting for earlier background work in {}",
    waits_module.OTHER: "in {}",
}
"""The activities that do not read as `ACTIVITY at PLACE`."""
BEFORE_BALANCING = (waits_module.BACKOFF, waits_module.LIMIT, waits_module.SHARED_RESULT)
"""The activities that may take place in the caller, before it has picked an instance."""
MANY_PLACES = "several places"


def request_sentence(spans: Sequence[AttemptSpan], outcome: str, took_s: float, parts_s: Mapping[Wait, float]) -> str:
    """Return a sentence such as `Answered after 262 ms: 200 ms of it waiting for gateway-2, which was dead. It was
    tried twice.`"""
    phrases = [(_phrase(wait, spans), seconds) for wait, seconds in _largest_parts(parts_s, took_s)]
    return sentence_with_phrases(spans, outcome, took_s, phrases)


def sentence_with_phrases(
    spans: Sequence[AttemptSpan], outcome: str, took_s: float, phrases: Sequence[tuple[str, float]]
) -> str:
    """Return the sentence, given the words and the seconds of the largest parts, the largest first."""
    result = "Answered" if outcome == "ok" else "Failed"
    text = f"{result} after {format_quantity(took_s, 'time')}{_failure_reason(spans, outcome)}"
    parts = _parts_text([(words, seconds) for words, seconds in phrases[:2] if seconds >= LEAST * took_s], took_s)
    return f"{text}: {parts}.{_retries_sentence(spans)}" if parts else f"{text}.{_retries_sentence(spans)}"


def _largest_parts(parts_s: Mapping[Wait, float], took_s: float) -> list[tuple[Wait, float]]:
    """Return the parts, the largest first. If all are small, the same activity at different places is merged."""
    if parts_s and max(parts_s.values()) < LEAST * took_s:
        by_activity: dict[str, list[Wait]] = {}
        for wait in parts_s:
            by_activity.setdefault(wait.activity, []).append(wait)
        parts_s = {_merged(waits): sum(parts_s[wait] for wait in waits) for waits in by_activity.values()}
    return sorted(parts_s.items(), key=lambda part: -part[1])


def _merged(waits: Sequence[Wait]) -> Wait:
    places = {wait.place for wait in waits}
    return Wait(waits[0].activity, place=places.pop() if len(places) == 1 else MANY_PLACES)


def _phrase(wait: Wait, spans: Sequence[AttemptSpan]) -> str:
    """Describe a part. Its place is a service, or the instance if the request has called only one of them."""
    there = [span for span in spans if span.instance and Endpoint.parse(span.endpoint).service == wait.place]
    if wait.activity == waits_module.NO_RESPONSE:
        there = [span for span in there if span.outcome != "ok"]
    is_one_instance = len({span.instance for span in there}) == 1 and wait.activity not in BEFORE_BALANCING
    place = there[0].instance if is_one_instance else wait.place
    if (
        wait.activity == waits_module.NO_RESPONSE
        and there
        and all(span.at_server in ("lost", "killed") for span in there)
    ):
        return (
            f"waiting for {place}, which was dead" if place != wait.place else f"waiting for dead instances of {place}"
        )
    phrase = PHRASES.get(wait.activity, f"{wait.activity} at {{}}").format(place) if place else wait.activity
    return f"{phrase} ({wait.detail})" if wait.detail else phrase


def _parts_text(phrases: Sequence[tuple[str, float]], took_s: float) -> str:
    if phrases and phrases[0][1] >= MOST * took_s:
        return f"nearly all of it {phrases[0][0]}"
    conjunction = ", and " if phrases and "," in phrases[0][0] else " and "
    return conjunction.join(
        f"{format_quantity(float(f'{seconds:.6g}'), 'time')}{'' if position else ' of it'} {words}"
        for position, (words, seconds) in enumerate(phrases)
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
