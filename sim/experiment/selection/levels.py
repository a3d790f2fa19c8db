"""The queues and counts of one run in each time window, for the layers that may not read gauges.

Each array has one entry per window, including those of the warm-up. Utilizations are in `machines`.
"""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.more_windows import is_recorded, recorded_rows
from sim.engine.observed.outline import Outline
from sim.engine.observed.resources import NamedResource
from sim.engine.observed.run import Run


def queue_names(run: Run) -> list[str]:
    return [name for name, _ in run.windows.columns_of_kind("queue")]


def link_names(run: Run) -> list[str]:
    """Return the links and interfaces that have a bandwidth."""
    return [gauge.name for gauge in run.gauges if gauge.kind == "link"]


def instance_names(run: Run) -> list[str]:
    return [gauge.name for gauge in run.gauges if gauge.kind == "instance"]


def unfinished_messages(run: Run, queue: str) -> np.ndarray:
    """Return the mean number of a queue's messages that wait or are being handled."""
    return np.asarray(run.windows.column_rows("queue", [queue], "in_system")[0])


def waiting_messages(run: Run, queue: str) -> np.ndarray:
    return np.asarray(run.windows.column_rows("queue", [queue], "queue")[0])


def oldest_message_s(run: Run, queue: str) -> np.ndarray:
    return np.asarray(run.windows.column_rows("queue", [queue], "oldest_s")[0])


def requests_in_flight(run: Run, instances: Sequence[str]) -> np.ndarray:
    """Return the mean number of requests that wait or are served, with shape (instances, windows)."""
    return run.windows.column_rows("instance", instances, "in_system")


def queued_requests(run: Run, instances: Sequence[str]) -> np.ndarray:
    """Return the mean number of requests that wait for a worker, with shape (instances, windows)."""
    return run.windows.column_rows("instance", instances, "queue")


def waiting_tasks(run: Run, resource: NamedResource, instances: Sequence[str]) -> np.ndarray:
    """Return the mean number of tasks in a wait, or in the queue of a resource, that processes have named."""
    return np.asarray(
        run.windows.column_rows(resource.kind, list(map(resource.gauge_name, instances)), "queue").sum(axis=0)
    )


def busy_shares(run: Run, instances: Sequence[str], outline: Outline | None) -> np.ndarray:
    """Return the share of its cores that each instance used, with shape (instances, windows); 0 while it was down.

    With an outline, only the cores that its scheduler can use count, as in `select`.
    """
    services = outline.services if outline else ()
    usable = {name: share for service in services for name, share in service.usable_cpu.items()}
    usable_shares = np.array([usable.get(name, 1.0) for name in instances])[:, None]
    return np.asarray(run.windows.column_rows("instance", instances, "utilization") / usable_shares)


def highest_cpu_share(run: Run, kind: str) -> tuple[str, float]:
    """Return the `instance` or `node` that used most of its cores in the measured time, and that share. It suits the
    choice of a load or a control, and is no utilization to report, because it counts the time in which it was down."""
    shares = ((gauge.name, gauge.utilization) for gauge in run.gauges if gauge.kind == kind)
    return max(shares, key=lambda entry: entry[1], default=("", 0.0))


def throttled_share(run: Run, instance: str) -> float:
    """Return the share of the measured time for which an instance was throttled by its CPU limit."""
    return gauge.throttled_share if (gauge := run.gauge_of.get(("instance", instance))) else 0.0


def has_instance_outcomes(runs: Sequence[Run]) -> bool:
    """Return whether the runs count the requests of each instance, which brief runs do not."""
    return all(is_recorded(run, "instance") for run in runs)


def outcomes_at(run: Run, instances: Sequence[str]) -> np.ndarray:
    """Return the arrivals, successes, failures and total latency of successes; shape (4, instances, windows)."""
    columns = ("offered", "ok", "failed", "latency_mean_s")
    offered, ok, failed, mean_s = (recorded_rows(run, "instance", instances, column) for column in columns)
    return np.array([offered, ok, failed, mean_s * ok])
