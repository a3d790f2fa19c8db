"""Tell a service that is overloaded from one whose requests pile up because they wait for its calls."""

from collections.abc import Mapping, Sequence

import numpy as np

from sim.core.names import CallName
from sim.engine.observed.collapse import split_windows
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Run

MOST_OF_GROWTH = 0.5
"""A service waits if its open calls grow by at least this share of the growth of its requests in flight."""
MOST_WORKERS = 0.9
"""It also waits if it has an open call for at least this share of its workers, so that the other requests queue."""


def awaited_callees(runs: Sequence[Run], outline: Outline, growing: Mapping[str, np.ndarray]) -> dict[str, str]:
    """Return the callee with the most open calls, for each service whose growing backlog waits for its calls.

    `growing` has the mean size of each backlog in each quarter of the runs.
    """
    found = {}
    for service in (service for service in outline.services if service.name in growing):
        calls = _open_calls(runs, service.name)
        if calls and _is_waiting(service, growing[service.name], np.sum(list(calls.values()), axis=0)):
            found[service.name] = max(calls.items(), key=lambda item: float(item[1][-1]))[0]
    return found


def _is_waiting(service: ServiceOutline, requests: np.ndarray, calls: np.ndarray) -> bool:
    if service.workers and calls[-1] >= MOST_WORKERS * service.workers * service.max_running_instances:
        return True
    return bool(calls[-1] - calls[0] >= MOST_OF_GROWTH * (requests[-1] - requests[0]))


def _open_calls(runs: Sequence[Run], caller: str) -> dict[str, np.ndarray]:
    """Return the mean number of a service's open calls in each quarter of the runs, by callee."""
    found: dict[str, np.ndarray] = {}
    for run in runs:
        quarters = split_windows(run, run.warmup_s)
        for name, columns in run.windows.columns_of_kind("call"):
            call = CallName.parse(name)
            if call.caller.client == caller and call.caller.handler:
                counts = np.cumsum(columns["offered"] - columns["ok"] - columns["failed"] - columns["cancelled"])
                means = np.array([counts[quarter].mean() for quarter in quarters])
                found[call.to.service] = found.get(call.to.service, 0.0) + means / len(runs)
    return found
