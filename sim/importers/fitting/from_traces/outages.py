"""Find a period that has most of an endpoint's failures. A fitted scenario would spread them over the whole run."""

from typing import NamedTuple

import numpy as np
from scipy import special

from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.importers.fitting.limits.limits import MAX_P_VALUE
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.traffic import format_rough_duration

MIN_FAILURES = 20
MIN_RATE_RATIO = 5.0
"""How many times higher the error rate must be during an outage than at other times."""


class Outage(NamedTuple):
    failures: int
    duration_s: float
    error_rate: float
    usual_error_rate: float


def outcomes_at_callers(recording: Recording) -> tuple[np.ndarray, np.ndarray]:
    """Return when each served request was sent, and whether it failed. A stalled server's own spans show neither."""
    attempts, sent_s, failed = recording.attempts, recording.visits.start_s.copy(), recording.visits.failed.copy()
    rows = np.flatnonzero(attempts.served >= 0)
    sent_s[attempts.served[rows]] = attempts.start_s[rows]
    failed[attempts.served[rows]] |= attempts.failed[rows]
    return sent_s, failed


def find_outage(start_s: np.ndarray, failed: np.ndarray) -> Outage | None:
    """Return the run of requests with the largest excess of failures, if it has most of them and is not chance."""
    total = int(failed.sum())
    if total < MIN_FAILURES or failed.all():
        return None
    order = np.argsort(start_s, kind="stable")
    excess = np.append(0.0, np.cumsum(failed[order] - failed.mean()))
    end = int(np.argmax(excess - np.minimum.accumulate(excess)))
    inside = order[int(np.argmin(excess[:end])) : end]
    count = int(failed[inside].sum())
    rate, usual = count / len(inside), (total - count) / (len(failed) - len(inside))
    # A period may begin and end at any two failures, so the p-value has a Bonferroni correction.
    p_value = special.bdtrc(count - 1, total, len(inside) / len(failed)) * total**2 / 2.0
    if 2 * count < total or rate < MIN_RATE_RATIO * usual or p_value > MAX_P_VALUE:
        return None
    return Outage(count, float(np.ptp(start_s[inside])), rate, usual)


def deepest_outages(outages: dict[int, Outage], called: dict[int, set[int]], below: int | None = None) -> list[int]:
    """Return the endpoints with an outage, callees before their callers. `below` limits them to one call tree."""
    if not outages:
        return []
    import networkx as nx

    graph = nx.from_dict_of_lists({caller: sorted(callees) for caller, callees in called.items()}, nx.DiGraph)
    return [number for number in nx.dfs_postorder_nodes(graph, below) if number in outages]


def outage_warning(outages: dict[str, Outage]) -> str:
    """Describe the first of the outages, which are keyed by endpoint."""
    name, *others = outages
    outage = outages[name]
    rate, usual = (format_quantity(share, "share", 2) for share in (outage.error_rate, outage.usual_error_rate))
    more = f" Failures were also concentrated in {listed(truncate_names(others, 2))}." if others else ""
    return (
        f"{name} failed {rate} of its requests for {format_rough_duration(outage.duration_s)}, and {usual} otherwise."
        f"{more} The scenario has no such period. If this was an outage rather than overload, fit a recording without "
        "it, and add it under `failures`."
    )
