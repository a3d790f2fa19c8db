"""The mean wait for a resource, from its queue and its arrivals.

Little's law holds for a period only if its queue belongs to its own arrivals. While a backlog drains, the few new
arrivals would be charged with the waits of all earlier ones. So each wait counts in the window in which it began.
"""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.more_windows import is_recorded, recorded_rows
from sim.engine.observed.outline import ServiceOutline
from sim.experiment.selection.activity import Activity, proportions, ratio
from sim.experiment.selection.lifetimes import running_count, running_shares
from sim.experiment.selection.windowed import Windowed

FEW_CARRIED = 0.1
"""A queue that never carries more than this share of a window's arrivals into it needs no correction."""


def mean_wait(noun: str, waiting: np.ndarray, arrivals: np.ndarray, lengths_s: np.ndarray) -> Windowed:
    """Return the measure `wait`, given the mean queue and the arrivals. Both may have a row for each member."""
    queues, arrived = np.atleast_2d(waiting), np.atleast_2d(arrivals)
    waited_s = queues * lengths_s
    before = np.zeros_like(queues)
    before[:, 1:] = queues[:, :-1]
    carried = np.minimum(before, (before + queues) / 2.0)  # about the queue at the start of each window
    for row in np.flatnonzero(((carried > FEW_CARRIED * arrived) & (queues > 0.0)).any(axis=1)):
        present = np.maximum(carried[row] + arrived[row], queues[row])
        waited_s[row] = _by_arrival(waited_s[row], present, arrived[row])
    return Windowed(f"mean wait per {noun}", "time", "less", waited_s.reshape(waiting.shape), arrivals, "ratio")


def _by_arrival(waited_s: np.ndarray, present: np.ndarray, arrivals: np.ndarray) -> np.ndarray:
    """Return the total wait of each window's arrivals, given the waiting time within each window.

    That time is spread evenly over those who were `present`, which are the latest arrivals, as in a FIFO queue.
    Arrivals are numbered consecutively, so each window has a range of these numbers.
    """
    arrived = np.cumsum(arrivals)
    sharing = np.minimum(present, arrived)
    each_s = ratio(waited_s, sharing)
    numbers, changes_s = np.append(arrived - sharing, arrived), np.append(each_s, -each_s)
    order = np.argsort(numbers, kind="stable")
    waits_s = np.maximum(np.cumsum(changes_s[order])[:-1], 0.0)
    total_s = np.append(0.0, np.cumsum(waits_s * np.diff(numbers[order])))
    return np.asarray(np.diff(np.interp(arrived, numbers[order], total_s), prepend=0.0))


def requests_at(activity: Activity, service: ServiceOutline, instances: Sequence[str]) -> np.ndarray:
    """Return the requests that arrived at some instances, with shape (instances, windows).

    Brief runs count only those of the service. They are divided by the requests in flight.
    """
    if is_recorded(activity.run, "instance"):
        return recorded_rows(activity.run, "instance", instances, "offered")
    present, everywhere = (activity.gauge("instance", own, "in_system") for own in (instances, service.all_instances))
    return np.asarray(ratio(present, everywhere.sum(axis=0)) * activity.gauge("service", [service.name], "offered"))


def attempts_to(activity: Activity, service: ServiceOutline, instances: Sequence[str]) -> np.ndarray:
    """Return an even share of the callers' attempts for each instance. They include those that never reached it."""
    attempts = sum(one.attempts_per_call * one.started for one in activity.calls_to(service.name))
    all_running = running_count(activity, service, service.all_instances)
    return np.asarray(ratio(running_shares(activity, service, instances), all_running) * attempts)


def arrivals_from_work(count: float, busy: np.ndarray, waiting: np.ndarray, lengths_s: np.ndarray) -> np.ndarray:
    """Estimate when `count` items arrived, if they leave in proportion to the busy time. Windows are the last axis."""
    busy_s = busy * lengths_s
    departed = np.cumsum(count * proportions(busy_s.ravel()).reshape(busy.shape), axis=-1)
    return np.diff(np.maximum.accumulate(departed + waiting, axis=-1), prepend=0.0)
