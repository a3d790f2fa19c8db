"""The time from the last repair of each incident until all traffic classes and queues were normal again.

`impacts` defines what is normal.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.engine.observed.impacts import SLACK_S, backlog_impacts, consumed_backlogs, flow_impacts
from sim.engine.observed.incidents import Incident, incidents_of
from sim.engine.observed.outcomes import traffic_outcomes
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

FEWEST_WINDOWS = 5
"""The fewest windows that show the normal level before an incident, or the recovery after it."""

NO_INCIDENT = "there is no fault or load spike after the warm-up"
NO_END = "the fault or spike does not end within the run"
NO_TIME_BEFORE = f"fewer than {FEWEST_WINDOWS} windows lie between the warm-up and the first fault or spike"
NO_TIME_AFTER = f"the run ends less than {FEWEST_WINDOWS} windows after the fault or spike"
CUT_SHORT = "the end of the run or the next fault leaves less time than a recovery takes"


class Recovery(NamedTuple):
    """The recovery from one incident."""

    time_s: float
    """Seconds from its last repair until all was normal; inf if that did not happen in the run, nan if not measured."""
    detail: str = ""
    """The signal that was abnormal longest, such as `the latency of users`, or the reason why nothing was measured."""


def find_recoveries(run: Run, outline: Outline, fault_free: Run | None = None) -> list[Recovery]:
    """Return the recovery from each incident of a run, or a single entry that says why none is measured."""
    incidents = incidents_of(run, outline)
    shortest_s = FEWEST_WINDOWS * outline.run.window_s
    if not incidents:
        return [Recovery(math.nan, NO_INCIDENT)]
    if not outline.sources:
        return [Recovery(math.nan, "there is no traffic")]
    if run.stopped is not None:
        return [Recovery(math.inf)]
    if incidents[0].from_s + SLACK_S < run.warmup_s + shortest_s:
        return [Recovery(math.nan, NO_TIME_BEFORE)]
    signals = dict(_normal_from_s(run, outline, incidents, fault_free))
    found: list[Recovery] = []
    unrecovered_repairs_s: list[float] = []
    observed_until_s, label = run.end_s, ""
    for number, incident in enumerate(incidents):
        repair_s = incident.last_change_s
        if not incident.ends_with_repair or repair_s + shortest_s > run.end_s + SLACK_S:
            found.append(Recovery(math.nan, NO_TIME_AFTER if incident.ends_with_repair else NO_END))
            observed_until_s = incident.from_s
            break
        normal_from_s, label = max(((own[number], name) for name, own in signals.items()), key=lambda one: one[0])
        label = label if normal_from_s > repair_s else ""
        unrecovered_repairs_s.append(repair_s)
        if normal_from_s < math.inf:  # otherwise the clock keeps running through the next incident
            found += [Recovery(max(normal_from_s, repair_s) - earlier_s, label) for earlier_s in unrecovered_repairs_s]
            unrecovered_repairs_s.clear()
    if unrecovered_repairs_s:
        needed_s = max([shortest_s, *(one.time_s for one in found if not math.isnan(one.time_s))])
        had_time = observed_until_s - unrecovered_repairs_s[0] + SLACK_S >= needed_s
        found.append(Recovery(math.inf, label) if had_time else Recovery(math.nan, CUT_SHORT))
    return found


def _normal_from_s(
    run: Run, outline: Outline, incidents: Sequence[Incident], fault_free: Run | None
) -> Iterator[tuple[str, list[float]]]:
    """Yield the name of each signal, with the time from which it was normal after each incident."""
    for queue in consumed_backlogs(run):
        yield (
            f"the backlog of {queue}",
            [one.normal_from_s for one in backlog_impacts(run, queue, incidents, fault_free)],
        )
    for source in outline.sources:
        usual = traffic_outcomes(fault_free, [source.name]) if fault_free else None
        impacts = flow_impacts(traffic_outcomes(run, [source.name]), incidents, usual)
        yield f"the error rate of {source.name}", [one.harm.to_s if one.harm else -math.inf for one in impacts]
        yield f"the latency of {source.name}", [one.slow.to_s if one.slow else -math.inf for one in impacts]
