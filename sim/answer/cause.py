"""Root-cause analysis: one sentence on why requests failed or were slow, from the requests traced in each run."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from sim.answer.cause_text import cause_sentence, problem_sentence
from sim.answer.culprits import FULL, Culprit
from sim.answer.overload_text import SHORT_S
from sim.answer.queues import BACKLOG, QueueSummary, backlog_by_window
from sim.answer.window_counts import TracedRequests
from sim.core.names import BacklogName, Endpoint
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.words import listed
from sim.engine.observed.outline import Outline
from sim.engine.observed.peaks import arrivals_per_window, find_peak, shorten_to_declared_burst
from sim.engine.observed.run import CALLS, Run
from sim.experiment.bottleneck import MeasuredStation

MIN_TRACED, MIN_TRACED_UNANIMOUS = 8, 4
"""Minimum number of traced requests for naming a root cause. The lower number applies if all of them lead to the same
service."""
DOMINANT_SHARE, DOMINANT_RATIO = 0.5, 2.0
"""A service counts as the single root cause if this share of the affected requests leads to it, and this multiple of
the next service's share."""
MIN_NAMED_SHARE = 0.15
"""If there are several causes, those with at least this share are named."""
MIN_DELAY_S = 0.1
"""Without a latency objective, the slowest requests are explained only if they spend this long in one place."""


@dataclass(frozen=True, slots=True)
class RootCause:
    """The root cause of failed or slow requests.

    `culprits` holds one service, or several if one fault affects them all or there is no single cause.
    """

    sentence: str
    culprits: tuple[str, ...]
    chain: tuple[str, ...]
    """The request path: the traffic class, then each service up to the culprit. Empty if there is no single cause."""
    share: float
    """Fraction of the failed or late requests that this cause explains; of the slowest requests if there are none."""
    is_trouble: bool
    """False if no request failed or was late; the sentence then only says where the slowest requests spend their
    time."""


def find_root_cause(
    outline: Outline, runs: Sequence[Run], queues: Sequence[QueueSummary] = (), stations: Sequence[MeasuredStation] = ()
) -> RootCause | None:
    """Return the root cause, or None if nothing stands out or the results are from an older version."""
    bad = [TracedRequests(run, blame) for run in runs for blame in run.blame if blame.is_bad]
    followed = sum(traced.blame.followed for traced in bad)
    if followed >= MIN_TRACED:
        return _cause_of_failures(_rank_culprits(outline, bad, stations))
    if backlog := max((queue for queue in queues if queue.has_backlog), key=lambda queue: queue.oldest_s, default=None):
        return _cause_of_backlog(outline, runs, backlog, stations)
    if followed >= MIN_TRACED_UNANIMOUS and len(culprits := _rank_culprits(outline, bad, stations)) == 1:
        return _cause_of_failures(culprits)
    slow = [TracedRequests(run, blame) for run in runs for blame in run.blame if not blame.is_bad]
    if sum(traced.blame.followed for traced in slow) < MIN_TRACED or all(
        source.slo_latency_s for source in outline.sources
    ):
        return None
    share, first = _rank_culprits(outline, slow, stations)[0]
    if share < DOMINANT_SHARE or first.first.spent_s < MIN_DELAY_S:
        return None
    return RootCause(problem_sentence(first), first.service_names, first.chain, share, False)


def _rank_culprits(
    outline: Outline, followed: Sequence[TracedRequests], stations: Sequence[MeasuredStation]
) -> list[tuple[float, Culprit]]:
    """Return the causes of failed or slow requests as (share of requests, culprit) pairs, the largest share first.
    Services that one fault takes down count as one culprit."""
    by_service: dict[str, list[TracedRequests]] = defaultdict(list)
    for traced in followed:
        by_service[traced.blame.path[-1]].append(traced)
    alike: dict[str, list[TracedRequests]] = defaultdict(list)
    for parts in by_service.values():
        alike[Culprit(outline, parts).cause_key] += parts
    total = sum(traced.blame.requests for traced in followed)
    found = [
        (sum(traced.blame.requests for traced in parts) / total, Culprit(outline, parts, stations))
        for parts in alike.values()
    ]
    return sorted(found, key=lambda item: -item[0])


def _cause_of_failures(culprits: list[tuple[float, Culprit]]) -> RootCause:
    share, first = culprits[0]
    if share >= DOMINANT_SHARE and all(share >= DOMINANT_RATIO * other for other, _ in culprits[1:2]):
        return RootCause(cause_sentence(first), first.service_names, first.chain, share, True)
    named = [(part, culprit) for part, culprit in culprits[:3] if part >= MIN_NAMED_SHARE]
    parts = [
        f"{format_quantity(part, 'share', 2)} {'go back ' if culprit is first else ''}to {culprit.display_name}"
        for part, culprit in named
    ]
    detail = f"of the requests that fail or are late, {listed(parts)}" if named else "requests lose time in many places"
    services = tuple(service for _, culprit in named for service in culprit.service_names)
    return RootCause(f"There is no single cause: {detail}", services, (), share, True)


def _cause_of_backlog(
    outline: Outline, runs: Sequence[Run], queue: QueueSummary, stations: Sequence[MeasuredStation]
) -> RootCause | None:
    source, group = BacklogName.parse(queue.name)
    calls = [scope for scope in runs[0].scopes if scope.kind == "call" and str(scope.call.caller) == str(source)]
    taken = Counter({scope.call.to.service: scope.total.offered for scope in calls})
    if not taken:
        return None
    others = {BacklogName.parse(scope.name).group for scope in runs[0].scopes if scope.kind == "queue"} - {group}
    consumer = max(taken, key=lambda name: (name == group, name not in others, taken[name]))
    backlog = backlog_by_window(runs[0], outline, queue.name)
    least = BACKLOG if group else 0.0  # a backlog of one poll is normal
    grows = [later > max(now, least) for now, later in pairwise(backlog)]
    handled = dict(runs[0].windows.columns_of_scopes("service", [consumer]))[consumer]["ok"][1:][grows].sum()
    if not (length_s := sum(grows) * outline.run.window_s):
        return None
    more = (backlog[1:] - backlog[:-1])[grows].sum()
    # A consumer group may process the same messages repeatedly.
    done = max(_published_count(runs[0], source, grows) - more, 0.0) if group else handled
    rates = (format_quantity(count / length_s, digits=2) for count in (done, done + more))
    text = "While {} grows, {} finishes {} messages a second; {} arrive".format(queue.name, consumer, *rates)
    text = _burst_sentence(outline, runs, queue.name, consumer) or text
    hot = next((station for station in stations if station.members == (queue.name,) and station.skew), None)
    if hot and hot.busy >= FULL:
        text += f". Its busiest consumer is saturated: {hot.skew}"
    elif handled > DOMINANT_RATIO * done:
        text += ". Most of its work is on messages that it has already processed"
    elif link := _saturated_link(runs[0], grows) if group else "":
        text += f". The link {link} is saturated"
    text += _fault_suffix(outline, runs[0], consumer, runs[0].windows.start_s[1:][grows])
    return RootCause(text, (consumer,), (source.service, consumer), 1.0, True)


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
        finished += list(dict(run.windows.columns_of_scopes("service", [consumer]))[consumer]["ok"][backlog >= BACKLOG])
    if not finished or messages < DOMINANT_SHARE * max(backlog.max() for backlog in backlogs):
        return ""
    rate = format_quantity(float(np.mean(finished)) / outline.run.window_s, digits=2)
    burst = f"{messages:,.0f} messages arrive at {queue} within {format_configured_duration(peak.length_s)}"
    return f"{burst}, and {consumer} finishes {rate} a second"


def _published_count(run: Run, queue: Endpoint, grows: Sequence[bool]) -> float:
    """Return the number of messages published during the windows in which the queue grew."""
    into = (scope for scope in run.scopes if scope.kind in CALLS and scope.call.to == queue)
    counts = [
        columns["ok"][1:][grows].sum()
        for scope in into
        for _, columns in run.windows.columns_of_scopes(scope.kind, [scope.name])
    ]
    return float(sum(counts))


def _saturated_link(run: Run, grows: Sequence[bool]) -> str:
    """Return the name of a link that was saturated while the queue grew, or ""."""
    return next(
        (
            name
            for name, columns in run.windows.columns_of_kind("link")
            if columns["utilization"][1:][grows].mean() >= FULL
        ),
        "",
    )


def _fault_suffix(outline: Outline, run: Run, service: str, times_s: np.ndarray) -> str:
    """Return `, during “…”` for a fault that was active at the service at most of the given times, or ""."""
    active = {name for name, from_s, to_s in run.faults if np.mean((from_s <= times_s) & (times_s < to_s)) > 0.5}
    places = next(candidate.instances for candidate in outline.services if candidate.name == service)
    targets = {service, *(place.name for place in places), *(place.node for place in places)}
    for fault in outline.faults:
        if fault.name in active and any(name in targets for _, name in (fault.target, *fault.takes_down)):
            return f", during “{fault.cause}”"
    return ""
