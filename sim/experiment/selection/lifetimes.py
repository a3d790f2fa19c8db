"""When the instances of a run were running."""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.journal import TRUTH
from sim.engine.observed.outline import ServiceOutline
from sim.experiment.selection.activity import Activity

IS_RUNNING_AFTER = {"starting": True, "up": True, "down": False, "off": False}


def running_shares(activity: Activity, service: ServiceOutline, instances: Sequence[str]) -> np.ndarray:
    """Return the share of each window in which each instance ran, with shape (instances, windows). An instance runs
    while it boots, serves or drains, but not after a crash."""
    run, rows = activity.run, {name: row for row, name in enumerate(instances)}
    initial = {place.name for place in service.instances}
    is_running = {name: name in initial for name in instances}
    shares = np.outer(list(is_running.values()), np.ones(len(run.windows)))
    ends_s = run.windows.start_s + activity.lengths_s
    for line in (line for name in rows for line in run._journal_by_subject.get(name, ())):
        if line.component == TRUTH and line.event in IS_RUNNING_AFTER:
            change = IS_RUNNING_AFTER[line.event] - is_running[line.subject]
            is_running[line.subject] = IS_RUNNING_AFTER[line.event]
            shares[rows[line.subject]] += change * np.clip((ends_s - line.time_s) / activity.lengths_s, 0.0, 1.0)
    return np.maximum(shares, 0.0)


def running_count(activity: Activity, service: ServiceOutline, instances: Sequence[str]) -> np.ndarray:
    return np.asarray(running_shares(activity, service, instances).sum(axis=0))


def occupied_shares(activity: Activity, services: Sequence[str], nodes: Sequence[str]) -> np.ndarray:
    """Return the share of each window in which an instance of these services ran on each node; (nodes, windows)."""
    shares = {node: np.zeros(len(activity.run.windows)) for node in nodes}
    for service in map(activity.outline.service, services):
        places = [place for place in service.all_placed_instances if place.node in shares]
        for place, own in zip(places, running_shares(activity, service, [one.name for one in places]), strict=True):
            shares[place.node] = np.maximum(shares[place.node], own)
    return np.array(list(shares.values()))
