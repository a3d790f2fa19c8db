"""One traced request as JSON for the page: a sentence, and a bar for each attempt."""

import math
from collections.abc import Iterable, Sequence
from typing import Any

from sim.core.names import Endpoint
from sim.core.numbers import format_quantity
from sim.experiment.selection.breakdown.traced_request import AttemptSpan, RequestTraces, TracedRequest
from sim.model import Model
from sim.model.reporting import waits
from sim.ui.page.content.request_sentence import request_sentence

QUANTILES = {True: 0.99, False: 0.5}
"""The latency quantile of a slow request, and of a typical one."""
_NOTABLE_WAIT_S = 0.001


def request_json(
    traces: RequestTraces, at_s: float, window_s: float, slow: bool, model: Model | None
) -> dict[str, Any]:
    """Return the request at the p99 if `slow`, else at the median, of those that ended in a window."""
    request = traces.at_quantile(at_s, at_s + window_s, QUANTILES[slow])
    if request is None:
        return {"error": f"no request ended between {at_s:.6g} s and {at_s + window_s:.6g} s; choose another time"}
    spans, started_s = request.attempts, request.started_s
    stores = {member for directory in (model.directories if model else ()) for member in directory.members}
    jobs = _queue_waits_s(request, model)
    about_jobs = _jobs_sentence([spans[row] for row in jobs], jobs.values(), started_s)
    return {
        "source": request.source,
        "started_s": round(started_s, 6),
        "took_s": _round_time(request.latency_s),
        "outcome": request.outcome,
        "sentence": request_sentence(spans, request.outcome, request.latency_s, request.parts_s) + about_jobs,
        "faults": request.faults,
        "spans": [
            _span_json(span, started_s)
            | ({"in_store": True} if span.instance in stores else {})
            | ({"is_job": True, "queued_s": _round_time(jobs[row])} if row in jobs else {})
            for row, span in enumerate(_with_connection_waits(request))
        ],
    }


def _with_connection_waits(request: TracedRequest) -> list[AttemptSpan]:
    """Return the attempts with their waits for a connection after `arrived_s`, where the page draws them as queueing.

    The critical path has one sum for all calls to a service. If there are several, each gets the part of its time
    before the arrival that exceeds their time on the network.
    """
    spans = list(request.attempts)
    for place in {wait.place for wait in request.parts_s if wait.activity == waits.CONNECTION}:
        parts = [(wait.activity, seconds) for wait, seconds in request.parts_s.items() if wait.place == place]
        waited_s = sum(seconds for activity, seconds in parts if activity == waits.CONNECTION)
        network_s = sum(seconds for activity, seconds in parts if activity == waits.NETWORK)
        rows = [row for row, span in enumerate(spans) if Endpoint.parse(span.endpoint).service == place]
        for row in (row for row in rows if math.isfinite(spans[row].arrived_s)):
            span = spans[row]
            # A database's workers count as connections, and the wait for those already follows the arrival.
            exact_s = waited_s - span.waited_s if len(rows) == 1 else 0.0
            moved_s = max(exact_s, span.arrived_s - span.sent_s - network_s, 0.0)
            spans[row] = span._replace(arrived_s=max(span.arrived_s - moved_s, span.sent_s))
    return spans


def _queue_waits_s(request: TracedRequest, model: Model | None) -> dict[int, float]:
    """Return how long each job of a request was queued, by the position of its span. A job is a call that a broker
    makes to a consumer, or that is sent after its caller has finished."""
    spans, queued_s = request.attempts, request.queued_s
    brokers = {name for one in (model.directories if model else ()) if one.keeps == "messages" for name in one.members}

    def is_job(span: AttemptSpan) -> bool:
        is_delivery = span.caller in brokers and span.instance not in brokers
        return span.parent >= 0 and (is_delivery or span.sent_s > spans[span.parent].ended_s)

    return {row: queued_s[row] for row, span in enumerate(spans) if queued_s[row] > 0.0 or is_job(span)}


def _jobs_sentence(jobs: Sequence[AttemptSpan], waits_s: Iterable[float], started_s: float) -> str:
    """Return a sentence about the jobs of a request, with a leading space; "" without any."""
    if not jobs:
        return ""
    subject, done_s = "Its job" if len(jobs) == 1 else "Its last job", max(job.back_s for job in jobs) - started_s
    ending = f"ended after {format_quantity(done_s, 'time')}" if math.isfinite(done_s) else "did not end in the run"
    longest_s = max(waits_s)
    wait = (
        f"; the longest wait in a queue was {format_quantity(longest_s, 'time')}"
        if longest_s >= _NOTABLE_WAIT_S
        else ""
    )
    return f" {subject} {ending}{wait}."


def _span_json(span: AttemptSpan, started_s: float) -> dict[str, Any]:
    times = {name: getattr(span, name) for name in ("sent_s", "arrived_s", "begun_s", "ended_s", "back_s")}
    return {
        "parent": span.parent,
        "who": span.instance or (Endpoint.parse(span.endpoint).service if span.attempt else f"cache of {span.caller}"),
        "what": span.endpoint,
        "attempt": int(span.attempt) or 1,
        "outcome": span.outcome,
        **{name: _round_time(time_s - started_s) for name, time_s in times.items()},
    }


def _round_time(seconds: float) -> float | None:
    """Round a time to microseconds; None if it is not finite."""
    return round(seconds, 6) if math.isfinite(seconds) else None
