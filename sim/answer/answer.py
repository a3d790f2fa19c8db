"""What a run answers, as plain data and sentences: the terminal, the page, notebooks and reports all show this."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from heapq import nlargest
from typing import TYPE_CHECKING

from sim.answer.bimodal import fates_sentence
from sim.answer.cause import Cause, cause_of
from sim.answer.claims import spaced
from sim.answer.connections import connections
from sim.answer.effects import Effect, effects
from sim.answer.failures import Failures, failures_of
from sim.answer.idle_faults import idle_faults
from sim.answer.outlier_groups import WORST_HIT, minorities_sentence
from sim.answer.queues import Queue, queues
from sim.answer.releases import Release, releases
from sim.answer.saturation import bottleneck_sentence, corrected_outlook
from sim.answer.simplifications import simplifications
from sim.answer.traffic import PERCENTILES, Traffic, all_work_sentence, classes, complete, in_order, total
from sim.answer.trends import Growth, Stuck, deadlock_of, growth, hanging, stuck
from sim.core.names import Stop
from sim.core.statistics import Estimate
from sim.core.units import format_duration
from sim.engine.measures import MEASURES
from sim.engine.measures.instance_hours import mean_instances, running_instances
from sim.engine.measures.nodes import blocked_drain
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.bimodal import Fates
from sim.experiment.bottleneck import Station, cores_busy, mean_use, stations, workers_busy
from sim.experiment.estimates import Estimates, scope_estimates
from sim.experiment.groups import Minority, minorities

if TYPE_CHECKING:
    from sim.scenario.analysis.outlook import Outlook

STUCK = "did not recover"


@dataclass(frozen=True, slots=True)
class Service:
    """A service as its own instances saw it; shares and sums of means over the runs."""

    name: str
    instances: float
    """On average, where their number changes."""
    finished_per_s: float
    p99_s: Estimate
    """From a request's arrival there to its answer, of those that were answered."""
    cores_busy: float
    workers_busy: float | None
    """None where it has no pool of threads."""
    waiting: float
    """Requests, all instances together."""


@dataclass(frozen=True, slots=True)
class ChannelWorkers:
    """Those of one kind in all instances of a service; means over the runs."""

    name: str
    count: float
    """On average, where the number of instances changes."""
    working: float
    """The share of them that does its steps."""
    blocked: float
    """The share that waits until a channel takes what it sends."""
    waiting: float
    """Work in their channels, with that of senders that wait."""


@dataclass(frozen=True, slots=True)
class Extra:
    """A measure with a line of its own; no sentence where the variant has nothing to measure."""

    estimate: Estimate
    sentence: str


@dataclass(frozen=True, slots=True)
class Answer:
    """Of one variant."""

    variant: str
    all_traffic: Traffic
    classes: tuple[Traffic, ...]
    bottleneck: Station | None
    failures: Failures
    stuck: Stuck | None
    growth: Growth | None
    alerts: tuple[str, ...]
    """What has to be known first: it never recovered, it gets worse, it stopped at a limit, it broke a rule."""
    services: tuple[Service, ...]
    done: Mapping[str, Estimate]
    """Of all traffic, until all that it caused is done; empty where no variant has queues."""
    queues: tuple[Queue, ...]
    extras: Mapping[str, Extra]
    """By name, the measures that are told only where they matter in some variant."""
    instances_mean: float
    releases: tuple[Release, ...]
    workers: tuple[ChannelWorkers, ...]
    fates: tuple[Fates, ...]
    """Classes of traffic whose runs fall into two groups."""
    effects: tuple[Effect, ...] = ()
    """What faults did to services that they do not strike."""
    services_left_out: int = 0
    """So many less busy ones are not among `services`."""
    hazards: tuple[str, ...] = ()
    """What may go wrong with connections, though no request failed by it. What did strike is among `alerts`."""
    cause: Cause | None = None
    judged: str = ""
    """The value of what the scenario's question is about, if it says so: `time of a job 7.3 s`."""
    outlook: Outlook | None = None
    """None where it changes no line, and for results from a folder of an older version."""
    minorities: tuple[Minority, ...] = ()
    """Traffic classes and endpoints that fare much worse than the total, the worst first."""
    simplifications: tuple[str, ...] = ()
    """At most two sentences about simplifications of the model that matter in these runs."""

    @property
    def first_lines(self) -> dict[str, str]:
        """Return the lines about unknowns and extrapolation by label; they come before all others."""
        return self.outlook.lines(self.all_traffic.estimates["offered_per_s"].value) if self.outlook else {}

    @property
    def instance_hours(self) -> Estimate | None:
        """None where no variant starts or stops instances."""
        return self.extras["instance_hours"].estimate if "instance_hours" in self.extras else None

    @property
    def lost_writes(self) -> Estimate | None:
        """Acknowledged writes that a database lost; None where no variant lost any."""
        return self.extras["lost_writes"].estimate if "lost_writes" in self.extras else None

    @property
    def why(self) -> str:
        """The cause of what went wrong; nothing where all was well."""
        return self.cause.sentence if self.cause and self.cause.is_trouble else ""

    @property
    def lines(self) -> dict[str, str]:
        """The answer in short: a label and a sentence each. What there is nothing to say about is left out. What a
        fault or a release did comes first: a scenario that has one asks about it."""
        of = self.all_traffic
        found = {
            **self.first_lines,
            "Answer": self.judged,
            WORST_HIT: minorities_sentence(self.minorities),
            "Why": self.why,
            "Effects": ". ".join(effect.sentence for effect in self.effects),
            "Released": ". ".join(release.sentence for release in self.releases),
            **({"Queues": ""} if any(queue.has_backlog for queue in self.queues) else {}),
            "Load": of.load,
            "Latency": of.latency,
            "Availability": of.availability,
        }
        if self.done:
            found["All work done"] = all_work_sentence(self.done)
        found["Queues"] = "; ".join(queue.sentence for queue in self.queues)
        for name, extra in self.extras.items():
            found[MEASURES[name].heading or MEASURES[name].label.capitalize()] = extra.sentence
        found["Bottleneck"] = bottleneck_sentence(self.outlook, self.bottleneck)
        found["Slowest"] = self.cause.sentence if self.cause and not self.cause.is_trouble else ""
        found["Failed" if self.failures.failed else "Late"] = self.failures.sentence
        found["Connections"] = ". ".join(self.hazards)
        return {label: text for label, text in found.items() if text}


def answers(results: Results, most_services: int | None = None) -> tuple[Answer, ...]:
    """Variant by variant; of many, the best first."""
    return tuple(answer(results, variant, most_services) for variant in in_order(results))


def answer(results: Results, variant: str, most_services: int | None = None) -> Answer:
    """With all services, or with so many of the busiest."""
    found, runs = in_short(results, variant), results.of(variant)
    serving = [of for of in results.models[variant].services if ("service", of.name) in runs[0].scope_of]
    shown = serving if most_services is None else _busiest(runs, serving, most_services)
    return replace(
        found,
        all_traffic=complete(found.all_traffic),
        classes=classes(results, variant),
        services=tuple(_service(results, runs, service) for service in shown),
        services_left_out=len(serving) - len(shown),
        workers=tuple(_workers(results, variant)),
        instances_mean=mean_instances(runs, results.models[variant].services),
    )


def in_short(results: Results, variant: str) -> Answer:
    """What `lines` and `alerts` need: without classes, services and workers. It takes a third of the time."""
    ranked = stations(results, variant)
    never, growing, fates = stuck(results, variant), growth(results, variant), results.only([variant]).fates()
    seen = list(connections(results.models[variant], results.of(variant)))
    waiting, is_deadlocked = queues(results, variant), any(map(deadlock_of, results.of(variant)))
    return Answer(
        variant,
        total(results, variant),
        (),
        next(iter(ranked), None),
        failures_of(results, variant),
        never,
        None if never else growing,
        (*_alerts(results, variant, never, growing, fates), *(of.sentence for of in seen if of.has_struck)),
        (),
        _done(results, variant),
        waiting,
        dict(_extras(results, variant)),
        math.nan,
        tuple(releases(results, variant)),
        (),
        fates,
        effects(results.models[variant], results.of(variant)),
        hazards=tuple(of.sentence for of in seen if not of.has_struck),
        cause=None if is_deadlocked else cause_of(results.models[variant], results.of(variant), waiting, ranked),
        judged=judged_text(results, variant),
        outlook=corrected_outlook(results.outlook(variant, only_if_shown=True), next(iter(ranked), None)),
        minorities=minorities(results, variant),
        simplifications=simplifications(results.models[variant], results.of(variant)),
    )


def _done(results: Results, variant: str) -> dict[str, Estimate]:
    """Return the measures of requests with all their work; `done_p99_ok_s` leaves out work that was never done."""
    if not results.has_queues:
        return {}
    found = results.measured(variant)
    finished = Estimates(found.seen.all_work, results.caveat)
    return found.of("done") | {f"done_{p}_ok_s": finished[f"latency_{p}_ok_s"] for p in PERCENTILES}


def judged_text(results: Results, variant: str, *, spread: bool = True) -> str:
    if (judged := results.judged) is None:
        return ""
    return f"{judged.label} {judged.measure.text(results.measured(variant)[judged.measure.name], spread=spread)}"


def _extras(results: Results, variant: str) -> Iterator[tuple[str, Extra]]:
    found = results.measured(variant)
    for measure in results.extra_measures():
        estimate = found[measure.name]
        yield (
            measure.name,
            Extra(estimate, "" if math.isnan(estimate.value) else measure.sentence(estimate, found.seen)),
        )


def runs_sentence(results: Results) -> str:
    """`12 runs of 4 min`"""
    runs = len(results.of(results.variants[0]))
    lengths = {model.run.duration_s for model in results.models.values()}
    length = f" of {spaced(format_duration(lengths.pop(), 3))}" if len(lengths) == 1 else ""
    return f"{runs} run{'s' if runs != 1 else ''}{length}"


def _alerts(
    results: Results, variant: str, never: Stuck | None, growing: Growth | None, fates: Sequence[Fates]
) -> Iterator[str]:
    runs = results.of(variant)
    stopped = [run.stopped for run in runs if run.stopped is not None]
    if stopped:
        first = ": ".join(filter(None, Stop.read(stopped[0])))
        yield f"Stopped in {len(stopped)} of {len(runs)} runs, {first.rstrip('.')}"
    if results.caveat:
        yield f"{results.caveat[:1].upper()}{results.caveat[1:]}"
    deadlocks = [deadlock for run in runs if (deadlock := deadlock_of(run))]
    if deadlocks:
        yield f"Deadlock in {len(deadlocks)} of {len(runs)} runs: {deadlocks[0]}"
    elif waiting := hanging(results, variant):
        yield waiting
    elif never is not None:
        yield never.sentence
    elif growing is not None:
        yield growing.sentence
    for found in fates:
        if found.happened != STUCK or never is None:
            yield fates_sentence(found, several=len(results.sources) > 1)
    yield from idle_faults(results.models[variant], runs)
    if blocked := next(filter(None, map(blocked_drain, runs)), ""):
        yield blocked
    violations = [text for run in runs for text in run.violations]
    if violations:
        times = f"{len(violations)} times, first" if len(violations) > 1 else "once"
        yield f"Rule broken {times}: {violations[0].rstrip('.')}"


def _workers(results: Results, variant: str) -> Iterator[ChannelWorkers]:
    runs = results.of(variant)
    for service in results.models[variant].services:
        for kind, count in service.channel_workers:
            names = [f"{instance} {kind}" for instance in service.all_instances]
            uses = (
                lambda gauge: gauge.busy_cores_mean,
                lambda gauge: gauge.in_system_mean - gauge.queue_mean,
                lambda gauge: gauge.queue_mean,
            )
            working, busy, waiting = (sum(mean_use(runs, "workers", names, use).values()) for use in uses)
            total = count * running_instances(runs, service)
            shares = (working / total, (busy - working) / total) if total else (0.0, 0.0)
            yield ChannelWorkers(f"{service.name}.{kind}", total, *shares, waiting)


def _busiest(runs: Sequence[Run], services: Sequence[ServiceOutline], most: int) -> Sequence[ServiceOutline]:
    """The busiest first, where some have to be left out. Half are those whose fullest instance is fullest; the others
    hold the most requests, which is where the time of requests goes."""
    if len(services) <= most or not most:
        return services[:most]

    def fullest(service: ServiceOutline) -> float:
        uses = [cores_busy, *([] if service.workers is None else [workers_busy(service.workers)])]
        return max(max(mean_use(runs, "instance", service.all_instances, use).values(), default=0.0) for use in uses)

    def present(service: ServiceOutline) -> float:
        return sum(mean_use(runs, "instance", service.all_instances, lambda gauge: gauge.in_system_mean).values())

    ranked = [*nlargest(most // 2, services, key=fullest), *nlargest(most, services, key=present)]
    return list({service.name: service for service in ranked}.values())[:most]


def _service(results: Results, runs: Sequence[Run], service: ServiceOutline) -> Service:
    names, running = service.all_instances, running_instances(runs, service)
    cores = mean_use(runs, "instance", names)
    waiting = mean_use(runs, "instance", names, lambda gauge: gauge.queue_mean)
    estimates = scope_estimates(runs, "service", service.name, caveat=results.caveat)
    busy = None
    if service.workers is not None:
        busy = sum(mean_use(runs, "instance", names, workers_busy(service.workers)).values()) / (running or 1.0)
    return Service(
        service.name,
        running,
        estimates["throughput_per_s"].value,
        estimates["latency_p99_ok_s"],
        sum(cores.values()) / (running or 1.0) if cores else math.nan,
        busy,
        sum(waiting.values()),
    )
