"""The work of the relays of outboxes. A relay handles one row at a time."""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from sim.core.names import Endpoint
from sim.engine.observed.backlog_growth import outbox_backlogs
from sim.experiment.selection.activity import Activity, between_ends


class RelayLoad(NamedTuple):
    """The work of one relay in one run. Arrays have shape (windows,)."""

    flow: str
    endpoint: Endpoint
    backlog: np.ndarray
    """The committed rows that have not been handled at the end of each window."""
    row_s: float
    """The mean time for which the relay's steps ran for a row."""
    utilization: np.ndarray
    handled: np.ndarray


def relay_loads(activity: Activity) -> Iterator[RelayLoad]:
    """Yield each relay that has handled rows."""
    for flow, backlog in outbox_backlogs(activity.run).items():
        (endpoint,), run = flow.handlers, activity.run
        rows = [one for one in activity.calls_to(endpoint.service) if one.name.to == endpoint]
        handled = sum((one.ended for one in rows), np.zeros(len(backlog)))
        if not handled.any():
            continue
        if (latency := run.scope("endpoint", str(endpoint)).latency).count:
            row_s = latency.mean_s
        else:  # it never reached the first measured row, so it was busy whenever there were rows
            row_s = float(np.minimum(between_ends(backlog), 1.0) @ activity.lengths_s / handled.sum())
        utilization = np.minimum(handled * row_s / activity.lengths_s, 1.0)
        yield RelayLoad(str(flow), endpoint, backlog, row_s, utilization, handled)
