"""The measures of service discovery and coordination for each variant, and the tables of their events."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.statistics import Averages, Estimate
from sim.engine.measures import discovery as discovery_module
from sim.engine.measures import measures_of
from sim.engine.measures.discovery import Durations, EventTime
from sim.engine.observed import coordination, discovery
from sim.engine.observed.control_plane import Journal, read_journal
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.metrics.estimates import stop_caveat, with_caveats
from sim.experiment.metrics.replications import Replications
from sim.experiment.storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class MeanDuration:
    """A mean duration in seconds, with the numbers of events that completed (`seen`) and that did not (`unseen`)."""

    mean_s: Estimate
    seen: int
    unseen: int


@dataclass(frozen=True, slots=True)
class DiscoveryMetrics:
    """The service-discovery and coordination metrics of one variant."""

    variant: str
    deaths: int
    by_fault: Mapping[str, MeanDuration]
    """The time until all clients had dropped a dead instance from their server lists, by the entry of `failures` that
    killed it."""
    times: Mapping[str, MeanDuration]
    """Mean durations by name: detect, converge (per view), converge_all, registered, back_all and handoff."""
    sums: Mapping[str, Estimate]
    """Mean totals per replication, by name: stale_view_s, missing_s, requests_to_dead, false_ejections, false_removals,
    unwritable_s, unwritable, elections, leader_changes, acquired, accepted, stale, fenced and lost_writes."""


def has_discovery(results: Replications) -> bool:
    """Return whether any variant has a registry or health checks that tell clients which instances to call."""
    return any(model.tells_clients for model in results.models.values())


def has_control_plane_events(results: Replications) -> bool:
    """Return whether the results have control-plane events to report, from registries, stores or locks."""
    return any(
        discovery_module.has_control_plane_events(results.of(name), model) for name, model in results.models.items()
    )


def discovery_metrics(results: Replications) -> list[DiscoveryMetrics]:
    """Return the discovery metrics of each variant."""
    return [_variant_metrics(results, variant) for variant in results.variants]


def journals_of(results: Replications, variant: str) -> list[Journal]:
    """Return the timelines of control-plane events (the journal) of each replication of a variant."""
    outline = results.models[variant]
    instances = outline.instances
    return [read_journal(run, instances, outline.sources) for run in results.of(variant)]


def journal_of(results: Replications, variant: str, replication: int) -> Journal:
    """Return the timelines of control-plane events (the journal) of one replication. Raises: DsimError if it was not
    run."""
    run = results.run_of(variant, replication)
    return read_journal(run, results.models[variant].instances, results.models[variant].sources)


def termination_cause(run: Run, model: Outline, end: discovery.Termination) -> str:
    """Return the entry of `failures` that took an instance down, or "" if no fault started at that moment."""
    node = next(i.node for service in model.services for i in service.instances if i.name == end.instance)
    places = {("instance", end.instance), ("node", node)}
    struck = {name for name, start_s, _ in run.faults if start_s == end.at_s}
    return next((f.cause for f in model.faults if f.name in struck and places & set(f.takes_down)), "")


def registry_table(found: Sequence[DiscoveryMetrics]) -> pd.DataFrame:
    """Return one row per variant and measure, with value, low, high (95 %), seen, unseen and note. Times are in
    seconds."""
    rows: list[tuple[Any, ...]] = []
    for metrics in found:
        times = [(f"{name}_s", time.mean_s, time.seen, time.unseen) for name, time in metrics.times.items()]
        for name, estimate, *events in (*times, *((name, sum_, None, None) for name, sum_ in metrics.sums.items())):
            rows.append((metrics.variant, name, estimate.value, estimate.low, estimate.high, *events, estimate.reason))
    table = make_data_frame(rows, ["variant", "measure", "value", "low", "high", "seen", "unseen", "note"])
    return table.astype({"seen": "Int64", "unseen": "Int64"}).set_index(["variant", "measure"])


EVENTS: dict[str, tuple[Callable[[Journal], Iterable[Any]], Sequence[str]]] = {
    "death": (
        discovery.terminations,
        ("service", "instance", "kind", "at_s", "until_s", "detect_s", "converge_all_s", "views"),
    ),
    "view": (discovery.convergences, ("service", "instance", "kind", "at_s", "client", "converge_s")),
    "return": (discovery.restarts, ("service", "instance", "at_s", "until_s", "registered_s", "back_all_s", "views")),
    "outage": (coordination.write_outages, ("component", "start_s", "end_s", "lasts")),
    "handoff": (
        coordination.handoffs,
        ("component", "key", "holder", "next_holder", "how", "free_s", "taken_s", "takes_s"),
    ),
}
"""For each kind of event, the function that finds such events in a journal, and the columns of its table."""


def events_table(results: Replications, each: str) -> pd.DataFrame:
    """Return one row per event of a kind in `EVENTS`; deaths also have a `fault` column. Raises: DsimError."""
    if each not in EVENTS:
        raise DsimError(f"each: got {each!r}; must be one of {', '.join(EVENTS)}, or None")
    events_of, columns = EVENTS[each]
    found = [
        (run, event)
        for variant in results.variants
        for run, journal in zip(results.of(variant), journals_of(results, variant), strict=True)
        for event in events_of(journal)
    ]
    rows = [(run.variant, run.replication, *(getattr(event, name) for name in columns)) for run, event in found]
    table = make_data_frame(rows, ["variant", "replication", *columns])
    if each != "death":
        return table
    return table.assign(fault=[termination_cause(run, results.models[run.variant], end) for run, end in found])


def _variant_metrics(results: Replications, variant: str) -> DiscoveryMetrics:
    runs, model, measured = results.of(variant), results.models[variant], results._measured(variant)
    stopped, measures = stop_caveat(runs), measures_of("claims")
    by_fault: dict[str, list[list[float]]] = {}
    for position, (run, journal) in enumerate(zip(runs, journals_of(results, variant), strict=True)):
        for end in (end for end in discovery.terminations(journal) if end.kind == "death"):
            times_s = by_fault.setdefault(termination_cause(run, model, end), [[] for _ in runs])
            times_s[position].append(end.converge_all_s)
    times = {one.claim.removesuffix("_s"): one.samples(measured.seen) for one in measures if isinstance(one, EventTime)}
    totals = [discovery_module.run_totals(run, model) for run in runs]
    return DiscoveryMetrics(
        variant,
        sum(len(own) for times_s in by_fault.values() for own in times_s),
        {cause: _mean_duration(Durations.of(times_s), stopped) for cause, times_s in by_fault.items()},
        {name: _mean_duration(samples, stopped) for name, samples in times.items()},
        {name: with_caveats(Averages([own[name] for own in totals]).estimate(), "", stopped) for name in totals[0]},
    )


def _mean_duration(samples: Durations, stopped: str) -> MeanDuration:
    return MeanDuration(with_caveats(samples.estimate(), "", stopped), samples.finished, samples.unfinished)
