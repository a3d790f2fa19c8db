"""Data for the page from traced requests: the path of a single request, and the animated messages."""

import math
from typing import Any

import numpy as np

from sim.engine.observed import blame
from sim.engine.observed.traces import AttemptSample, Tracing
from sim.model import Model
from sim.ui.page.content.structure import SystemLayout

CANDIDATE_REQUESTS = 10_000
"""Number of requests to trace when the user clicks the latency curve. The page shows the one among them whose latency
matches the plotted value."""
NOT_FAILED = ("ok", "cancelled", "")
"""Outcomes of messages that did not fail: succeeded, cancelled, or still in flight."""


def sampling_ratio(model: Model, wanted: int) -> int:
    """Return the sampling ratio (one in N) that traces about `wanted` requests."""
    return blame.sampling_interval(model, model.run.duration_s, wanted)


def tracing_for_window(model: Model, at_s: float, window_s: float) -> Tracing:
    """Return the tracing settings for a request that finished in a window. It may have started long before, and
    its jobs may end long after."""
    end_s = at_s + window_s
    has_jobs = any(directory.keeps == "messages" for directory in model.directories)
    one_in = blame.sampling_interval(model, end_s, CANDIDATE_REQUESTS)
    return Tracing(to_s=end_s, one_in=one_in, until_s=math.inf if has_jobs else end_s + window_s)


# One request --------------------------------------------------------------------------------------------------------


# All messages -------------------------------------------------------------------------------------------------------


def animated_messages(sample: AttemptSample | None, system: SystemLayout) -> dict[str, Any]:
    """Return the `messages` and `sampling_interval` fields of a point: each message's send time, route and outcome.

    The outcome is 3 if it was cancelled or never answered, 2 if it failed, 1 (late) if the request that caused it
    missed its latency objective, and 0 otherwise.
    """
    if sample is None:
        return {"messages": {"routes": [], "at_s": [], "route": [], "fate": []}, "one_in": 1}
    cell_of = {name: number for number, cell in enumerate(system.cells) for name in cell.instances}
    shown = np.flatnonzero([name in cell_of for name in sample.instance])
    is_failed = [outcome not in NOT_FAILED for outcome in sample.outcome[shown]]
    routes: dict[tuple[str | int, int], int] = {}
    route = [
        routes.setdefault((cell_of.get(caller, caller), cell_of[instance]), len(routes))
        for caller, instance in zip(sample.caller[shown], sample.instance[shown], strict=True)
    ]
    messages = {
        "routes": [list(ends) for ends in routes],
        "at_s": np.round(sample.sent_s[shown], 3).tolist(),
        "route": route,
        "fate": np.where(is_failed, 2, np.where(sample.outcome[shown] == "ok", sample.is_late[shown], 3)).tolist(),
    }
    return {"messages": messages, "one_in": sample.one_in}
