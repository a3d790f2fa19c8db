"""The instances that an autoscaler wanted, and the connections that instances had open, in each time window."""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.journal import AUTOSCALER, DESIRED
from sim.engine.observed.more_windows import CONNECTION_LIMIT, CONNECTIONS, recorded
from sim.engine.observed.outline import ServiceOutline
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.resource_use import worker_use
from sim.experiment.selection.windowed import Measures, time_average


def desired_instances(service: ServiceOutline, activity: Activity) -> Measures:
    """Return what the service's autoscaler asked for, if it has one that decides on a number."""
    run = activity.run
    if not (lines := [line for line in run.logged(DESIRED, AUTOSCALER) if line.subject == service.name]):
        return {}
    times_s = np.minimum([0.0, *(line.time_s for line in lines), run.end_s], run.end_s)
    counts = np.array([len(service.instances), *(line.number for line in lines)])
    integral = np.append(0.0, np.cumsum(counts * np.diff(times_s)))
    means = np.diff(np.interp(np.append(run.windows.start_s, run.end_s), times_s, integral)) / activity.lengths_s
    return {"desired_instances": time_average("desired instances", "neither", means, activity.lengths_s)}


def open_connections(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    """Return the connections of some instances, idle or not, if any client's connections are simulated.

    A database also has a connection for each statement or transaction of its other clients.
    """
    series = [one for kind in (CONNECTION_LIMIT, CONNECTIONS) for one in recorded(activity.run, kind, instances)]
    is_database = service.worker_noun == "connection"
    if not series and not is_database:
        return {}
    simulated = sum((columns["held"] for columns in series), np.zeros_like(activity.lengths_s))
    busy = worker_use(service, instances, activity)["held"].amount.sum(axis=0) if is_database else 0.0
    means = np.maximum(simulated, busy / activity.lengths_s)
    return {"connections": time_average("open connections", "neither", means, activity.lengths_s)}
