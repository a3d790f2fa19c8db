"""Describe how the backlog of a queue grew."""

from collections.abc import Sequence

import numpy as np

from sim.accounting.overload_text import SHORT_S
from sim.answer.findings.queues import BACKLOG
from sim.core.names import BacklogName, Endpoint
from sim.core.numbers import format_configured_duration, format_quantity
from sim.engine.observed.backlog_growth import backlog_by_window
from sim.engine.observed.outline import Outline
from sim.engine.observed.peaks import arrivals_per_window, find_peak, shorten_to_declared_burst
from sim.engine.observed.run import CALLS, Run
from sim.experiment.selection.levels import unfinished_messages


def backlog_sentence(outline: Outline, runs: Sequence[Run], queue: str, consumer: str) -> str:
    """Return the rates at which messages arrived and were finished while a backlog grew."""
    source = BacklogName.parse(queue).queue
    backlog = backlog_by_window(runs[0], outline, queue)
    peak = int(np.argmax(backlog))
    start = max(np.flatnonzero(backlog[:peak] <= 0.05 * backlog[peak]).tolist(), default=0)
    # The first and the last window of the growth also cover some time before and after it.
    margin = int(peak - start > 2)
    grows = [start + margin <= window < peak - margin for window in range(len(backlog) - 1)]
    handled = _finished_by_window(runs[0], source, consumer)[1:][grows].sum()
    if not (length_s := sum(grows) * outline.run.window_s):
        return f"Messages wait in {queue}"
    more = (backlog[1:] - backlog[:-1])[grows].sum()
    # Consumers may process the same messages repeatedly.
    published = _published_count(runs[0], source, grows)
    done = max(published - more, 0.0) if published and handled else handled
    rates = (format_quantity(count / length_s, digits=2) for count in (done, done + more))
    text = "While {} grows, {} finishes {} messages a second; {} arrive".format(queue, consumer, *rates)
    unfinished = unfinished_messages(runs[0], queue)
    if (started := unfinished[peak] - backlog[peak]) > max(done / 2, BACKLOG) and done:
        text += f"; it has also started {started:,.0f} more, which it works on at the same time"
    return _burst_sentence(outline, runs, queue, consumer) or text


def _burst_sentence(outline: Outline, runs: Sequence[Run], queue: str, consumer: str) -> str:
    """Return the sentence for a backlog that one short burst of messages made, or "" for any other backlog."""
    if not any(source.varies for source in outline.sources):
        return ""
    topic = BacklogName.parse(queue).queue
    into = [scope for scope in runs[0].scopes if scope.kind in CALLS and scope.call.to == topic]
    counts = [np.sum([arrivals_per_window(run, scope.kind, [scope.name]) for scope in into], axis=0) for run in runs]
    if not into or (peak := find_peak(runs, counts)) is None or peak.length_s > SHORT_S:
        return ""
    peak, backlogs = shorten_to_declared_burst(outline, peak), [backlog_by_window(run, outline, queue) for run in runs]
    messages, finished = peak.rate_per_s * peak.length_s, list[float]()
    for run, backlog in zip(runs, backlogs, strict=True):
        finished += list(_finished_by_window(run, topic, consumer)[backlog >= BACKLOG])
    if not finished or messages < 0.5 * max(backlog.max() for backlog in backlogs):
        return ""
    rate = format_quantity(float(np.mean(finished)) / outline.run.window_s, digits=2)
    burst = f"{messages:,.0f} messages arrive at {queue} within {format_configured_duration(peak.length_s)}"
    return f"{burst}, and {consumer} finishes {rate} a second"


def _finished_by_window(run: Run, queue: Endpoint, consumer: str) -> np.ndarray:
    """Return the messages of one queue that a consumer finished in each window; without deliveries, all its work."""
    deliveries = [one.name for one in run._calls_to.get(consumer, ()) if str(one.call.caller) == str(queue)]
    series = list(run.windows.columns_of_scopes("call", deliveries))
    series = series or list(run.windows.columns_of_scopes("service", [consumer]))
    return np.asarray(np.sum([columns["ok"] for _, columns in series], axis=0))


def _published_count(run: Run, queue: Endpoint, grows: Sequence[bool]) -> float:
    """Return the number of messages published during the windows in which the queue grew."""
    into = (scope for scope in run.scopes if scope.kind in CALLS and scope.call.to == queue)
    counts = [
        columns["ok"][1:][grows].sum()
        for scope in into
        for _, columns in run.windows.columns_of_scopes(scope.kind, [scope.name])
    ]
    return float(sum(counts))
