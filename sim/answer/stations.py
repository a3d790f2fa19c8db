"""How busy everything was, and which of it is full first: the bottleneck.

The utilization law says at what load a station is full: the requests that are answered a second, divided by its
utilization (Denning & Buzen, ACM Computing Surveys 10(3), 1978). Both are measured, with retries and wasted work.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import fmean

import numpy as np

from sim.experiment import Results
from sim.experiment.coordination import handoffs
from sim.experiment.registry import journals_of
from sim.measures.instance_hours import running_instances
from sim.names import Backlog, Endpoint, Numbered
from sim.numbers import write
from sim.observed.outline import Outline, ServiceOutline
from sim.observed.run import Gauge, Run, ScopeKind

FULL = 0.98
"""Utilization from which on a station is called full."""
ALONE = 1.1
"""A member that is so many times as busy as its group on average, in every run, is a bottleneck by itself."""
UNEVEN = 1.25
"""The same for a member that was full for some time while its group was not, and for one of few runs."""
FEW = 3
"""Runs."""
SMALL = 8
"""Members. Of more, one may be well ahead in few runs by chance."""
TOGETHER = ""
"""Stands for all members of a group."""
MOSTLY = 0.95
"""Share of answered requests from which on the work of a machine is taken to be theirs."""


@dataclass(frozen=True, slots=True)
class Station:
    """Something that can be full. `busy` is its mean utilization in the measured time, all runs together."""

    what: str
    """`CPU of db`, `4 workers of db`, `disk of node-1`, `2 resizers of image` (workers of a channel)."""
    busy: float
    finished_per_s: float
    """Requests of all traffic that it takes part in, or holds of a lock; nan where that is not known."""
    full_s: float = 0.0
    """How long it was full, a run."""
    in_calls: bool = False
    """`finished_per_s` are calls to the service: many requests failed, so a request has no typical number of calls."""
    only_flushes: bool = False
    """Of a disk: handlers do not use it, only logs do. One flush commits all that wait for it."""
    reserve: float = 1.0
    """How many times as many instances as ran on average may run."""

    @property
    def full_at_per_s(self) -> float:
        return self.finished_per_s / self.busy * self.reserve if self.busy > 0.0 else math.inf

    @property
    def pressure(self) -> float:
        """How near it is to its end: the first station to be full has the most. What is full now has reached it,
        whatever may still be started."""
        if self.only_flushes:
            return self.busy - 1.0  # after all others: it is busy long before it limits anything
        return self.busy if self.busy >= FULL else self.busy / self.reserve

    @property
    def sentence(self) -> str:
        """`CPU of db: 41 % busy, full at 400/s`"""
        return f"{self.what}: {self.state}"

    @property
    def utilization_text(self) -> str:
        """Return the utilization in words: `41 % busy`."""
        busy = "always busy" if self.busy >= FULL else f"{write(self.busy, 'share', 2)} busy"
        if self.busy < FULL and self.full_s > 0.0:
            busy += f" (full for {write(self.full_s, 'time', 2)})"
        return busy

    @property
    def state(self) -> str:
        """`41 % busy, full at 400/s`"""
        busy = self.utilization_text
        if not self.full_at_per_s > 0.0:  # not known, or nothing was finished
            return busy
        return f"{busy}, full at {write(self.full_at_per_s, digits=2)}{' calls' if self.in_calls else ''}/s"


Use = Callable[[Gauge], float]
Uses = Mapping[str, Sequence[float]]
"""By name, of each run."""


def stations(results: Results, variant: str) -> list[Station]:
    """The first to be full as the load grows comes first."""
    found = [*_services(results, variant), *_machines(results, variant), *_queues(results, variant)]
    found += [*_pools(results, variant), *_locks(results, variant)]
    return sorted((s for s in found if s.busy > 0.0), key=lambda station: -round(station.pressure, 3))


def finished_per_s(runs: Sequence[Run], service: str) -> float:
    """By a service, whether or not somebody still waited for it; nan of one that serves no requests."""
    of = [run.scope_of["service", service].throughput_per_s for run in runs if ("service", service) in run.scope_of]
    return float(np.mean(of)) if of else math.nan


def _answered_per_s(runs: Sequence[Run], kind: ScopeKind = "source") -> float:
    """Of all traffic: requests that were answered, or of which all work was `done`; nan where much of the work was for
    requests that failed."""
    sources = [[scope for scope in run.scopes if scope.kind == kind] for run in runs]
    offered = sum(scope.cohort.offered for of in sources for scope in of)
    answered = sum(scope.cohort.outcomes.get("ok", 0) for of in sources for scope in of)
    rate = sum(scope.throughput_per_s for of in sources for scope in of) / len(runs)
    return rate if answered >= MOSTLY * offered else math.nan


def _behind_queues(run: Run) -> set[str]:
    """Services that do what messages ask for, and those that they call: while a queue grows, requests are answered
    faster than these work."""
    calls = [
        (s.call.caller.client, s.call.to.service) for s in run.scopes if s.kind == "call" and s.call.caller.handler
    ]
    brokers = {Endpoint.read(scope.name).service for scope in run.scopes if scope.kind == "queue"}
    found, before = {called for caller, called in calls if caller in brokers}, set[str]()
    while found != before:
        before = found
        found = found | {called for caller, called in calls if caller in found} - brokers
    return found


def workers_busy(workers: int) -> Use:
    return lambda gauge: (gauge.in_system_mean - gauge.queue_mean) / workers


def cores_busy(gauge: Gauge) -> float:
    return gauge.utilization


def mean_use(runs: Sequence[Run], kind: str, names: Sequence[str], use: Use = cores_busy) -> dict[str, float]:
    """Of each of these that was measured."""
    return {name: float(np.mean(uses)) for name, uses in uses_of(runs, kind, names, use).items()}


def uses_of(runs: Sequence[Run], kind: str, names: Sequence[str], use: Use = cores_busy) -> Uses:
    """Of each of these that was measured, run by run."""
    found: dict[str, list[float]] = {}
    for run in runs:
        for name in names:
            if (kind, name) in run.gauge_of:
                found.setdefault(name, []).append(use(run.gauge_of[kind, name]))
    return found


def _services(results: Results, variant: str) -> Iterator[Station]:
    """Pools of workers, workers of channels, and the cores that instances may use."""
    runs = results.of(variant)
    behind = _behind_queues(runs[0])
    of_all = {kind: _answered_per_s(runs, kind) for kind in (("done", "source") if behind else ("source",))}
    for service in results.models[variant].services:
        answered = of_all["done" if service.name in behind else "source"]
        in_calls = math.isnan(answered)
        rate = finished_per_s(runs, service.name) if in_calls else answered
        if service.changes:
            yield from _changing(runs, service, rate, in_calls)
            continue
        names = [instance.name for instance in service.instances]
        if service.workers is not None:
            uses = uses_of(runs, "instance", names, workers_busy(service.workers))
            full_s = _full_s(runs, names, service.workers)
            yield _busiest(uses, _so_many(service.workers, "workers"), service.name, rate, full_s, in_calls)
        for kind, count in service.channel_workers:
            uses = uses_of(runs, "workers", [f"{name} {kind}" for name in names])
            yield _busiest(uses, _so_many(count, kind), service.name, rate, {}, in_calls)
        yield _busiest(uses_of(runs, "instance", names), "CPU of ", service.name, rate, _full_s(runs, names), in_calls)
        if service.rate_limit_per_s is not None:
            taken = finished_per_s(runs, service.name) / (service.rate_limit_per_s * len(names))
            yield Station(f"rate limit of {service.name}", taken, rate, 0.0, in_calls)


def _changing(runs: Sequence[Run], service: ServiceOutline, rate: float, in_calls: bool) -> Iterator[Station]:
    """Of a service whose instances start and stop: what they used, as a share of what those that ran have."""
    names, running = service.all_instances, min(running_instances(runs, service), service.reached)
    if not running:
        return
    uses = {"CPU": mean_use(runs, "instance", names)}
    if service.workers is not None:
        uses["workers"] = mean_use(runs, "instance", names, workers_busy(service.workers))
    for kind, _ in service.channel_workers:
        uses[kind] = mean_use(runs, "workers", [f"{name} {kind}" for name in names])
    most = service.most
    reserve = min(most, service.reached) / running
    who = service.name
    if service.reached < most:
        who += f" ({service.reached:.0f} in use)"
    for what, use in uses.items():
        yield Station(f"{what} of {who}", sum(use.values()) / running, rate, 0.0, in_calls, reserve=reserve)


def _machines(results: Results, variant: str) -> Iterator[Station]:
    """Nodes that several instances share, disks and links. Nodes with the same instances are taken together."""
    runs, outline = results.of(variant), results.models[variant]
    on: dict[str, list[str]] = {node.name: [] for node in outline.nodes}
    for service in outline.services:
        for instance in (service.instances + service.spare)[: service.most]:
            on[instance.node].append(service.name)
    alike: dict[tuple[str, ...], list[str]] = {}
    for node, services in on.items():
        alike.setdefault(tuple(services), []).append(node)
    changing = {service.name for service in outline.services if service.changes}
    serving = {scope.name for scope in runs[0].scopes if scope.kind == "service"}
    worked = {service.name for service in outline.services if service.uses_disk}
    answered, waited_for = _answered_per_s(runs), _is_mostly_closed(runs, outline)
    cores, moved = mean_use(runs, "node", list(on), _busy_cores), _moved(runs, outline.services)
    for sharing, nodes in alike.items():
        served = [name for name in sharing if name in serving]
        is_told = len(served) == 1 and served[0] in changing  # as the cores of this service
        if len(sharing) > 1 and not is_told:
            full_s = _full_s(runs, nodes, kind="node")
            is_odd = len(nodes) == 1 and any(other != sharing and set(other) == set(sharing) for other in alike)
            who = together(nodes) + " alone" * is_odd
            found = _busiest(uses_of(runs, "node", nodes), "CPU of ", who, answered, full_s)
            now = sum(cores.get(node, 0.0) for node in nodes)
            later = now + sum(moved.get(node, 0.0) for node in nodes)
            yield replace(found, reserve=now / later) if now > 0.0 and later > 0.0 else found
        if disks := uses_of(runs, "disk", nodes):
            only_flushes = worked.isdisjoint(sharing)
            found = _busiest(disks, "disk of ", together(nodes), math.nan if only_flushes else answered, {})
            yield replace(found, only_flushes=only_flushes and not waited_for)
    for link, busy in mean_use(runs, "link", [gauge.name for gauge in runs[0].gauges if gauge.kind == "link"]).items():
        yield Station(f"link {link}", busy, math.nan)


def _is_mostly_closed(runs: Sequence[Run], outline: Outline) -> bool:
    """Do most requests come from users who wait for each answer? Then a wait for a flush limits their throughput."""
    offered = [0, 0]
    for source in outline.sources:
        offered[source.is_closed] += runs[0].scope("source", source.name).cohort.offered
    return offered[True] > offered[False]


def _busy_cores(gauge: Gauge) -> float:
    return gauge.busy_cores_mean


def _moved(runs: Sequence[Run], services: Sequence[ServiceOutline]) -> dict[str, float]:
    """By node, how many more cores are busy once autoscalers have spread the same work over all their instances."""
    found: dict[str, float] = {}
    for service in (service for service in services if service.is_elastic and not service.new):
        busy = mean_use(runs, "instance", service.all_instances, _busy_cores)
        each = sum(busy.values()) / service.most
        for number, place in enumerate(service.instances + service.spare):
            found[place.node] = found.get(place.node, 0.0) + each * (number < service.most) - busy.get(place.name, 0.0)
    return found


def _queues(results: Results, variant: str) -> Iterator[Station]:
    """The messages that consumers may have at once: a low prefetch leaves them idle."""
    runs = results.of(variant)
    names = [gauge.name for gauge in runs[0].gauges if gauge.kind == "queue"]
    for queue, busy in mean_use(runs, "queue", names).items():
        yield Station(
            f"{'consumers' if Backlog.read(queue).group else 'prefetch'} of {queue}",
            busy,
            _answered_per_s(runs, "done"),
        )


def _pools(results: Results, variant: str) -> Iterator[Station]:
    """What callers may ask for: bulkheads, pools of connections and rate limiters."""
    runs, outline = results.of(variant), results.models[variant]
    changing = {service.name: service for service in outline.services if service.changes}
    for pool in outline.pools:
        running = most = float(pool.clients)
        if pool.scopes == "call" and (client := changing.get(pool.client)):
            running, most = running_instances(runs, client), most - len(client.new)
        if not running:
            continue
        busy = float(np.mean([pool.used(run, running) for run in runs]))
        in_calls = math.isnan(rate := _answered_per_s(runs))
        rate = sum(per_s for run in runs for _, per_s in pool.calls(run)) / len(runs) if in_calls else rate
        yield Station(f"{pool.kind} of {pool.name}", busy, rate, 0.0, in_calls, reserve=most / running)


def _locks(results: Results, variant: str) -> Iterator[Station]:
    """The share of the time in which somebody held each."""
    held: dict[str, list[tuple[float, float]]] = {}
    has_locks = any(run.logged("acquired") for run in results.of(variant))
    journals = journals_of(results, variant) if has_locks else []
    for journal in journals:
        by_key: dict[str, list[tuple[float, float]]] = {}
        for handoff in handoffs(journal):
            by_key.setdefault(handoff.key, []).append((handoff.free_s, min(handoff.taken_s, journal.end_s)))
        for key, free in by_key.items():
            begin_s, end_s = free[0][1], free[-1][0]
            idle_s = sum(taken_s - free_s for free_s, taken_s in free[1:-1])
            if end_s > begin_s:
                held.setdefault(key, []).append((1.0 - idle_s / (end_s - begin_s), (len(free) - 1) / (end_s - begin_s)))
    for key, of in held.items():
        busy, rate = np.mean(of, axis=0)
        answered = _answered_per_s(results.of(variant))
        yield Station(f"lock {key}", float(busy), float(rate) if math.isnan(answered) else answered)


def _so_many(each: int, kind: str) -> Callable[[int], str]:
    """The words for the workers of so many instances."""
    return lambda members: "the only worker of " if each * members == 1 else f"{each * members:,} {kind} of "


def _busiest(
    uses: Uses,
    what: str | Callable[[int], str],
    of: str,
    rate: float,
    full_s: Mapping[str, float],
    in_calls: bool = False,
) -> Station:
    """A group, or that one of its members which is busier than the others: it is full first."""
    words = (lambda members: what) if isinstance(what, str) else what
    means = {name: fmean(each) for name, each in uses.items()}
    mean = fmean(means.values()) if means else 0.0
    name, most = max(means.items(), key=lambda item: item[1], default=("", 0.0))
    together_s, alone_s = full_s.get(TOGETHER, 0.0), full_s.get(name, 0.0)
    if len(uses) > 1 and (
        _is_ahead(uses, name, mean) or (alone_s > 0.0 and together_s == 0.0 and most > UNEVEN * mean)
    ):
        first = [other for other, use in means.items() if use * ALONE > most]
        who = f"{words(1)}{name} alone" if len(first) == 1 else f"{words(len(first))}{together(first)}"
        return Station(who, most, rate, alone_s, in_calls)
    return Station(words(len(uses)) + of, mean, rate, together_s, in_calls)


def _is_ahead(uses: Uses, name: str, mean: float) -> bool:
    """Is a member busier than the others, or than most of them, in every run, and by enough that this is no chance?"""
    runs = len(uses[name])
    leads = all(max(uses, key=lambda other: uses[other][run]) == name for run in range(runs))
    is_among_first = (runs >= FEW or len(uses) <= SMALL) and min(uses[name]) > UNEVEN * mean
    return (leads or is_among_first) and fmean(uses[name]) > (ALONE if runs >= FEW else UNEVEN) * mean


def _full_s(
    runs: Sequence[Run], names: Sequence[str], workers: int | None = None, kind: str = "instance"
) -> dict[str, float]:
    """For how long each of them was full, and all `TOGETHER`, a run on average."""
    total_s = dict.fromkeys([*names, TOGETHER], 0.0)
    for run in runs:
        uses = {
            name: of["utilization"] if workers is None else (of["in_system"] - of["queue"]) / workers
            for name, of in run.windows.some(kind, names)
        }
        if any((use >= FULL).any() for use in uses.values()):
            uses[TOGETHER] = np.mean(list(uses.values()), axis=0)
            ends_s = np.append(run.windows.start_s[1:], run.end_s)
            counted_s = np.where(run.windows.start_s >= run.warmup_s - 1e-9, ends_s - run.windows.start_s, 0.0)
            for name, use in uses.items():
                total_s[name] += float(counted_s[use >= FULL].sum()) / len(runs)
    return total_s


def together(names: Sequence[str]) -> str:
    """`app-1…4`, or each name, or the first and how many more."""
    read = [Numbered.read(name) for name in names]
    numbers = sorted(of.number for of in read if of.number is not None)
    is_one_group = len({of.group for of in read}) == 1 and len(numbers) == len(names)
    if len(names) > 2 and is_one_group and numbers[-1] - numbers[0] == len(numbers) - 1:
        return f"{read[0].group}-{numbers[0]}…{numbers[-1]}"
    return ", ".join(names) if len(names) < 4 else f"{names[0]} and {len(names) - 1} more"
