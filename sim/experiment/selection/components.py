"""The measures of calls, services, instances, queues and resources in each time window of a run."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

import numpy as np

from sim.core.names import BacklogName
from sim.engine.observed.more_windows import Columns, recorded
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import CALLS, Run
from sim.engine.observed.subjects import Call, Component, Instance, Queue, Service
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.activity import Activity, activities, window_lengths_s
from sim.experiment.selection.caller_failures import caller_measures
from sim.experiment.selection.consumer_use import consumer_use
from sim.experiment.selection.fleet import desired_instances, open_connections
from sim.experiment.selection.lifetimes import running_shares
from sim.experiment.selection.resource_use import cpu_use
from sim.experiment.selection.resources import computed_resources, limited_resources
from sim.experiment.selection.use import merged
from sim.experiment.selection.windowed import Measures, Windowed, summed, time_average

__all__ = ["components_of", "whole_run_values", "windowed_by_subject"]

Reader = Callable[[Activity], Measures]
Entries = Iterator[tuple[Component, Reader]]


def components_of(results: Replications, variant: str, keyword: str) -> list[Component]:
    """Return a variant's components of one kind: `call`, `service`, `instance`, `queue` or `resource`."""
    return list(_readers(results, variant, keyword))


def windowed_by_subject(
    results: Replications, variant: str, subjects: Sequence[Component]
) -> dict[Component, list[Measures]]:
    """Return `windowed` for many components, which share the work of finding them."""
    readers: dict[Component, Reader] = {}
    for keyword in {subject.keyword for subject in subjects}:
        readers |= _readers(results, variant, keyword)
    runs = [Activity(run, results.models[variant], window_lengths_s(run) / run.end_s) for run in results.of(variant)]
    return {
        subject: [readers[subject](one) if subject in readers and len(one.run.windows) else {} for one in runs]
        for subject in subjects
    }


def whole_run_values(
    results: Replications, variant: str, subjects: Sequence[Component]
) -> dict[Component, dict[str, float]]:
    """Return the ratios and sums of some components in the whole measured time, as `select` does, without intervals."""
    runs = results.of(variant)
    measured, found = activities(runs, results.models[variant]), {}
    for subject, by_run in windowed_by_subject(results, variant, subjects).items():
        timed = [measures for measures, run in zip(by_run, runs, strict=True) if len(run.windows)]
        names = {name for measures in timed for name, one in measures.items() if one.how != "max"}
        found[subject] = {name: float(merged([own.get(name) for own in timed], measured)) for name in names}
    return found


def _readers(results: Replications, variant: str, keyword: str) -> dict[Component, Reader]:
    readers = dict(_ENTRIES[keyword](results.of(variant), results.models[variant]))
    for resource, read in computed_resources(results, variant) if keyword == "resource" else ():
        readers.setdefault(resource, read)
    return readers


def _calls(runs: Sequence[Run], outline: Outline) -> Entries:
    for scope in (scope for run in runs for scope in run.scopes if scope.kind in CALLS):
        yield Call(scope.call), partial(_call_measures, scope.kind, scope.name)


def _services(runs: Sequence[Run], outline: Outline) -> Entries:
    for service in outline.services:
        yield Service(service.name), partial(_service_measures, service)


def _instances(runs: Sequence[Run], outline: Outline) -> Entries:
    for service in outline.services:
        for name in service.all_instances:
            yield Instance(name, service.name), partial(_instance_measures, service, name)


def _queues(runs: Sequence[Run], outline: Outline) -> Entries:
    for gauge in (gauge for run in runs[:1] for gauge in run.gauges if gauge.kind == "queue"):
        yield Queue(BacklogName.parse(gauge.name)), partial(_queue_measures, gauge.name)


_ENTRIES: dict[str, Callable[[Sequence[Run], Outline], Entries]] = {
    "call": _calls,
    "service": _services,
    "instance": _instances,
    "queue": _queues,
    "resource": limited_resources,
}


def _released(run: Run, kind: str, name: str) -> list[Columns]:
    return [columns for _, columns in run.windows.columns_of_scopes(kind, [name])]


def _call_measures(kind: str, name: str, activity: Activity) -> Measures:
    measures = _request_measures(_released(activity.run, kind, name), activity.lengths_s, "calls")
    for columns in recorded(activity.run, kind, [name]) if measures else ():
        attempts, hits = columns["attempts"].astype(float), columns["hits"].astype(float)
        started, ended = measures["requests"].amount, measures["errors"].base
        measures["attempts"] = Windowed("attempts", "count", "neither", attempts, activity.lengths_s, "sum")
        measures["attempts_per_call"] = Windowed("attempts per call", "count", "less", attempts, started, "ratio")
        if activity.run.scope_of[kind, name].cached:
            measures["hit_ratio"] = Windowed("cache hit ratio", "share", "more", hits, ended, "ratio")
    return measures


def _service_measures(service: ServiceOutline, activity: Activity) -> Measures:
    requests = _request_measures(_released(activity.run, "service", service.name), activity.lengths_s, "requests")
    return requests | _load_measures(service, service.all_instances, activity) | desired_instances(service, activity)


def _instance_measures(service: ServiceOutline, name: str, activity: Activity) -> Measures:
    requests = _request_measures(recorded(activity.run, "instance", [name]), activity.lengths_s, "requests")
    return requests | _load_measures(service, [name], activity)


def _request_measures(series: Sequence[Columns], lengths_s: np.ndarray, noun: str) -> Measures:
    """Return the measures of requests, each of which counts in the window in which it arrived or ended."""
    if not series:
        return {}
    (columns,) = series
    offered, ok, failed = (np.asarray(columns[name], float) for name in ("offered", "ok", "failed"))
    latency_sum_s = ok * np.nan_to_num(columns["latency_mean_s"])
    # A lower throughput is no loss by itself: a cache or another instance may have taken over the work.
    return {
        "throughput": Windowed(f"successful {noun}", "rate", "neither", ok, lengths_s, "ratio"),
        "mean": Windowed("mean latency of successes", "time", "less", latency_sum_s, ok, "ratio"),
        "errors": Windowed("errors", "share", "less", failed, ok + failed, "share"),
        "offered": Windowed(f"arriving {noun}", "rate", "neither", offered, lengths_s, "ratio"),
        "requests": Windowed(f"arriving {noun}", "count", "neither", offered, lengths_s, "sum"),
        "ok": Windowed(f"successful {noun}", "count", "more", ok, lengths_s, "sum"),
        "failed": Windowed(f"failed {noun}", "count", "less", failed, lengths_s, "sum"),
    }


def _load_measures(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    present, queued = (activity.gauge("instance", instances, column).sum(axis=0) for column in ("in_system", "queue"))
    running, lengths_s = running_shares(activity, service, instances).sum(axis=0), activity.lengths_s
    return {
        "utilization": summed(cpu_use(service, instances, activity))["utilization"]._replace(label="CPU utilization"),
        "waiting": time_average("queued requests", "less", queued, lengths_s),
        "held": time_average("requests in service", "neither", np.maximum(present - queued, 0.0), lengths_s),
        "instances": time_average("running instances", "neither", running, lengths_s),
        **open_connections(service, instances, activity),
        **caller_measures(activity.run, instances),
    }


def _queue_measures(name: str, activity: Activity) -> Measures:
    oldest_s, lengths_s = activity.gauge("queue", [name], "oldest_s").sum(axis=0), activity.lengths_s
    waiting = activity.gauge("queue", [name], "queue").sum(axis=0)
    of_consumers = {measure: one for measure, one in consumer_use(name, activity).items() if measure != "waiting"}
    return {
        "backlog": Windowed("age of the oldest message", "time", "less", oldest_s, lengths_s, "max"),
        "waiting": time_average("waiting messages", "less", waiting, lengths_s),
        **_request_measures(recorded(activity.run, "queue", [name]), lengths_s, "messages"),
        **of_consumers,
    }
