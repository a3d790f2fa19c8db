"""Run a row, and measure when the harm to each flow begins and ends.

To print every row's times in many replications: `python -m tests.validation.roles.harm REPLICATIONS [PART OF A NAME]`.
"""

import sys
import tempfile
from collections.abc import Iterator
from itertools import count, islice
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow.parquet as pq

from sim.engine import Simulation
from sim.engine.observed.run import Run
from tests.validation.roles.holders import healthy_model, holders_of
from tests.validation.roles.scenarios import CONSUME, CONSUMER, REMOVAL, REMOVED_INSTANCE, WINDOW_S, model_of
from tests.validation.roles.table import ROWS, Deployment, Row

LOSS_AT_S = 10.01
SECOND_FAULT_AFTER_S = 1.0
SLOW_S = 0.05
"""A request is harmed if it fails or takes longer than this. Without faults, every flow takes less than 10 ms."""
RESOLUTION_S = 0.5
"""The error of a measured time. In this time a flow sends 20 requests, which all miss one of three servers with the
probability (2/3)^20 = 0.03 %."""
SHORTEST_WATCH_S, WATCH_AFTER_BOUND_S = 50.0, 15.0


class Harm(NamedTuple):
    """The send times of the first and the last harmed request, in seconds after the loss; 0 if there is none."""

    begins_s: float
    ends_s: float


def replications_of(deployment: Deployment) -> Iterator[int]:
    """Yield the replications in which no server wins two elections, so that a row loses only its own role."""
    for replication in count():
        holders = holders_of(deployment, replication)
        if "controller manager" not in holders or holders["controller manager"] != holders["leader"]:
            yield replication


def _failures(row: Row, replication: int) -> dict[str, Any]:
    holders = holders_of(row.deployment, replication)
    lost = list(row.instances or holders[row.role])
    if row.loss == "host":
        node_of = {
            one.name: one.node for service in healthy_model(row.deployment).services for one in service.instances
        }
        lost = [node_of[instance] for instance in lost]
    failures = {"loss": {"at": f"{LOSS_AT_S}s", "crash": lost} | ({"for": f"{row.outage_s}s"} if row.outage_s else {})}
    if row.then or REMOVAL in row.ends:
        victim = holders[row.then][0] if row.then else REMOVED_INSTANCE
        failures["second fault"] = {"at": f"{LOSS_AT_S + SECOND_FAULT_AFTER_S}s", "crash": victim}
    return failures


def _harmed_times_s(run: Run) -> dict[str, np.ndarray]:
    """Return the send times of each flow's harmed requests, and the times at which a consumer completes nothing."""
    requests = pq.read_table(run.requests).to_pandas()
    harmed = requests[(requests.outcome != "ok") | (requests.latency_s > SLOW_S)]
    times_s = {flow: harmed.intended_s[harmed.source == flow].to_numpy() for flow in requests.source.unique()}
    for _, columns in run.windows.columns_of_scopes("service", [CONSUMER]):
        is_idle = (np.nan_to_num(columns["ok"]) == 0) & (run.windows.start_s + WINDOW_S <= run.duration_s)
        times_s[CONSUME] = run.windows.start_s[is_idle] + WINDOW_S / 2
    return times_s


def measure(row: Row, replication: int, folder: Path) -> dict[str, Harm]:
    watch_s = max(SHORTEST_WATCH_S, *(bound.upper_s + WATCH_AFTER_BOUND_S for bound in row.ends.values()))
    model = model_of(row.deployment, round(LOSS_AT_S + watch_s), _failures(row, replication))
    run = Simulation(model, replication, requests_path=folder / "requests.parquet").run()
    assert run.stopped is None
    return {
        flow: Harm(times_s.min() - LOSS_AT_S, times_s.max() - LOSS_AT_S) if len(times_s) else Harm(0.0, 0.0)
        for flow, times_s in _harmed_times_s(run).items()
    }


def violations(row: Row, harms: dict[str, Harm]) -> list[str]:
    times = [(flow, "ends", harms[flow].ends_s, bound) for flow, bound in row.ends.items()]
    times += [(flow, "begins", harms[flow].begins_s, bound) for flow, bound in row.begins.items()]
    found = [
        f"the harm to {flow} {event} after {time_s:.1f} s; must be {bound.lower_s:g} to {bound.upper_s:g} s"
        for flow, event, time_s, bound in times
        if not bound.lower_s - RESOLUTION_S <= time_s <= bound.upper_s + RESOLUTION_S
    ]
    early = [flow for flow, harm in harms.items() if harm.begins_s < -RESOLUTION_S]
    return found + [f"{flow} is harmed before the loss" for flow in early]


def _survey(replications: int, part_of_name: str = "") -> None:
    with tempfile.TemporaryDirectory() as folder:
        for row in (row for row in ROWS if part_of_name in row.name):
            runs = [measure(row, one, Path(folder)) for one in islice(replications_of(row.deployment), replications)]
            ends_s = {flow: [harms[flow].ends_s for harms in runs] for flow in row.ends}
            print(row.name, *(f"| {flow} {min(times):.1f} to {max(times):.1f} s" for flow, times in ends_s.items()))
            for number, harms in enumerate(runs, 1):
                for violation in violations(row, harms):
                    print(f"    FAILS in run {number}: {violation}")


if __name__ == "__main__":
    _survey(int(sys.argv[1]), *sys.argv[2:])
