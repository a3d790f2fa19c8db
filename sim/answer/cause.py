"""Why users fared as they did, in one sentence: who is to blame, by the requests that were followed in each run."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from sim.answer.cause_text import matter, whole
from sim.answer.culprits import FULL, Culprit
from sim.answer.overload_text import SHORT_S
from sim.answer.queues import BACKLOG, Queue, waiting
from sim.answer.window_counts import Followed
from sim.core.names import Backlog, Endpoint
from sim.core.numbers import declared_time, write
from sim.core.words import listed
from sim.engine.observed.outline import Outline
from sim.engine.observed.peaks import arrivals, as_declared, find_peak
from sim.engine.observed.run import CALLS, Run
from sim.experiment.bottleneck import Station

ENOUGH, AGREEING = 8, 4
"""Followed requests, below which nothing is said; fewer do if all lead to one culprit."""
ALONE, AHEAD = 0.5, 2.0
"""One culprit is the cause if it has this share of them, and so many times that of the next."""
NAMED = 0.15
"""Of several causes, those with this share are named."""
FELT_S = 0.1
"""Where no objective says what is late, the slowest requests are told if they lose so much in one place."""


@dataclass(frozen=True, slots=True)
class Cause:
    """`culprits` are services: one; several where one fault strikes them, or where there is no single cause."""

    sentence: str
    culprits: tuple[str, ...]
    chain: tuple[str, ...]
    """The way of the requests: their class of traffic, then each service up to the culprit. Empty without one cause."""
    share: float
    """Of the requests that failed or were late, or else of the slowest."""
    is_trouble: bool
    """False where none failed or was late, and it only tells where the slowest requests spend their time."""


def cause_of(
    outline: Outline, runs: Sequence[Run], queues: Sequence[Queue] = (), stations: Sequence[Station] = ()
) -> Cause | None:
    """None where nothing stands out, and of results of older versions."""
    bad = [Followed(run, of) for run in runs for of in run.blame if of.is_bad]
    followed = sum(of.blame.followed for of in bad)
    if followed >= ENOUGH:
        return _of_trouble(_culprits(outline, bad, stations))
    if backlog := max((of for of in queues if of.has_backlog), key=lambda of: of.oldest_s, default=None):
        return _of_backlog(outline, runs, backlog, stations)
    if followed >= AGREEING and len(culprits := _culprits(outline, bad, stations)) == 1:
        return _of_trouble(culprits)
    slow = [Followed(run, of) for run in runs for of in run.blame if not of.is_bad]
    if sum(of.blame.followed for of in slow) < ENOUGH or all(of.slo_latency_s for of in outline.sources):
        return None
    share, first = _culprits(outline, slow, stations)[0]
    if share < ALONE or first.first.spent_s < FELT_S:
        return None
    return Cause(matter(first), first.services, first.chain, share, False)


def _culprits(
    outline: Outline, followed: Sequence[Followed], stations: Sequence[Station]
) -> list[tuple[float, Culprit]]:
    """Each with its share, the largest first. Services that a fault takes down together are one culprit."""
    by_service: dict[str, list[Followed]] = defaultdict(list)
    for of in followed:
        by_service[of.blame.path[-1]].append(of)
    alike: dict[str, list[Followed]] = defaultdict(list)
    for parts in by_service.values():
        alike[Culprit(outline, parts).key] += parts
    total = sum(of.blame.requests for of in followed)
    found = [
        (sum(of.blame.requests for of in parts) / total, Culprit(outline, parts, stations)) for parts in alike.values()
    ]
    return sorted(found, key=lambda item: -item[0])


def _of_trouble(culprits: list[tuple[float, Culprit]]) -> Cause:
    share, first = culprits[0]
    if share >= ALONE and all(share >= AHEAD * other for other, _ in culprits[1:2]):
        return Cause(whole(first), first.services, first.chain, share, True)
    named = [(part, of) for part, of in culprits[:3] if part >= NAMED]
    parts = [f"{write(part, 'share', 2)} {'go back ' * (of is first)}to {of.name}" for part, of in named]
    told = f"of the requests that fail or are late, {listed(parts)}" if named else "requests lose time in many places"
    services = tuple(service for _, of in named for service in of.services)
    return Cause(f"There is no single cause: {told}", services, (), share, True)


def _of_backlog(outline: Outline, runs: Sequence[Run], queue: Queue, stations: Sequence[Station]) -> Cause | None:
    source, group = Backlog.read(queue.name)
    calls = [scope for scope in runs[0].scopes if scope.kind == "call" and str(scope.call.caller) == str(source)]
    taken = Counter({scope.call.to.service: scope.total.offered for scope in calls})
    if not taken:
        return None
    others = {Backlog.read(scope.name).group for scope in runs[0].scopes if scope.kind == "queue"} - {group}
    consumer = max(taken, key=lambda name: (name == group, name not in others, taken[name]))
    backlog = waiting(runs[0], outline, queue.name)
    least = BACKLOG if group else 0.0  # a poll's worth comes and goes all the time
    grows = [later > max(now, least) for now, later in pairwise(backlog)]
    handled = dict(runs[0].windows.some("service", [consumer]))[consumer]["ok"][1:][grows].sum()
    if not (length_s := sum(grows) * outline.run.window_s):
        return None
    more = (backlog[1:] - backlog[:-1])[grows].sum()
    # a group may do the same messages again and again
    done = max(_published(runs[0], source, grows) - more, 0.0) if group else handled
    rates = (write(count / length_s, digits=2) for count in (done, done + more))
    text = "While {} grows, {} finishes {} messages a second; {} arrive".format(queue.name, consumer, *rates)
    text = _burst(outline, runs, queue.name, consumer) or text
    hot = next((station for station in stations if station.members == (queue.name,) and station.skew), None)
    if hot and hot.busy >= FULL:
        text += f". Its busiest consumer is saturated: {hot.skew}"
    elif handled > AHEAD * done:
        text += ". Most of its work is on messages that it has done before"
    elif link := _full_link(runs[0], grows) if group else "":
        text += f". The link {link} is always busy"
    text += _during(outline, runs[0], consumer, runs[0].windows.start_s[1:][grows])
    return Cause(text, (consumer,), (source.service, consumer), 1.0, True)


def _burst(outline: Outline, runs: Sequence[Run], queue: str, consumer: str) -> str:
    """Return the sentence for a backlog that one short burst of messages made, or "" for any other backlog."""
    if not any(source.varies for source in outline.sources):
        return ""
    topic = Backlog.read(queue).queue
    into = [scope for scope in runs[0].scopes if scope.kind in CALLS and scope.call.to == topic]
    counts = [np.sum([arrivals(run, scope.kind, [scope.name]) for scope in into], axis=0) for run in runs]
    if not into or (peak := find_peak(runs, counts)) is None or peak.length_s > SHORT_S:
        return ""
    peak, backlogs = as_declared(outline, peak), [waiting(run, outline, queue) for run in runs]
    messages, finished = peak.rate_per_s * peak.length_s, list[float]()
    for run, backlog in zip(runs, backlogs, strict=True):
        finished += list(dict(run.windows.some("service", [consumer]))[consumer]["ok"][backlog >= BACKLOG])
    if not finished or messages < ALONE * max(backlog.max() for backlog in backlogs):
        return ""
    rate = write(float(np.mean(finished)) / outline.run.window_s, digits=2)
    burst = f"{messages:,.0f} messages arrive at {queue} within {declared_time(peak.length_s)}"
    return f"{burst}, and {consumer} finishes {rate} a second"


def _published(run: Run, queue: Endpoint, grows: Sequence[bool]) -> float:
    """Messages, in the windows in which the queue grew."""
    into = (scope for scope in run.scopes if scope.kind in CALLS and scope.call.to == queue)
    return float(
        sum(of["ok"][1:][grows].sum() for scope in into for _, of in run.windows.some(scope.kind, [scope.name]))
    )


def _full_link(run: Run, grows: Sequence[bool]) -> str:
    """One that was full in the windows in which a queue grew."""
    return next((name for name, of in run.windows.of("link") if of["utilization"][1:][grows].mean() >= FULL), "")


def _during(outline: Outline, run: Run, service: str, times_s: np.ndarray) -> str:
    """A fault that was in force at a service at most of some times."""
    struck = {name for name, from_s, to_s in run.faults if np.mean((from_s <= times_s) & (times_s < to_s)) > 0.5}
    places = next(of.instances for of in outline.services if of.name == service)
    there = {service, *(place.name for place in places), *(place.node for place in places)}
    for fault in outline.faults:
        if fault.name in struck and any(name in there for _, name in (fault.target, *fault.takes_down)):
            return f", during “{fault.cause}”"
    return ""
