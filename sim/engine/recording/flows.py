"""Read what the kernel has counted for each flow, and find the items that still wait at the end of a run."""

from collections.abc import Iterator

import numpy as np

from sim.core.names import BacklogName
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import FREE, NONE, QUEUED
from sim.kernel.state.flow_tables import FLOW_COUNTERS
from sim.kernel.state.tables import annex


def work_by_flow(tables: KernelTables) -> dict[tuple[str, str], dict[str, float]]:
    """Return `Scope.work` by the kind and the name of each scope that is a flow."""
    flows = annex(tables.state)["flow"][: len(tables.edges)]
    longest_s = flows["wait_max"].copy()
    for edges, since_s in waiting_items(tables):
        np.maximum.at(longest_s, edges, tables.state["now"] - since_s)
    columns = {name: flows[name].tolist() for name in FLOW_COUNTERS} | {"wait_total_s": flows["wait_total"].tolist()}
    found = {}
    for row, edge in enumerate(tables.edges):
        if edge.is_root or edge.flow:
            counted = {name: values[row] for name, values in columns.items() if values[row]}
            key = ("flow", edge.flow) if edge.flow else ("request", edge.name)
            found[key] = {"backlog_s": float(longest_s[row]), **counted}
    return found


def waiting_items(tables: KernelTables) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield the edges of the items whose work has not begun, and the times since which they wait.

    These are the measured items, and the jobs that were handed over during the warm-up.
    """
    state = tables.state
    if state["tasks"]["used"]:
        tasks = state["task"][: state["tasks"]["length"]]
        queued = tasks[(tasks["measured"] == 1) & (tasks["state"] == QUEUED)]
        yield queued["edge"], queued["arrived"]
        rows = np.flatnonzero((tasks["state"] != FREE) & (tasks["edge"] == NONE) & (tasks["holds_worker"] > 0))
        jobs = annex(state)["job"][rows]
        is_counted = (tasks["measured"][rows] == 1) | (jobs["since"] < state["cohort_start"])
        jobs = jobs[is_counted & (jobs["flow"] != NONE) & (jobs["since"] >= 0.0)]
        yield jobs["flow"], jobs["since"]
    if state["messages"]["used"]:
        deliveries = annex(state)["delivery"][: state["messages"]["length"]]
        is_measured = state["message"]["measured"][: len(deliveries)] == 1
        is_counted = is_measured | (deliveries["entered"] < state["cohort_start"])
        waiting = deliveries[is_counted & (deliveries["stat"] != NONE) & (deliveries["has_started"] == 0)]
        yield waiting["flow"], waiting["entered"]


def delivery_counts(tables: KernelTables, queue: str) -> dict[str, int]:
    """Return the deliveries of a queue so far, and the counters of its broker."""
    number = list(tables.queue_row).index(queue)
    row = tables.state["queue"][number]
    rules, own = tables.broker_rules_and_tables(BacklogName.parse(queue).queue.service)
    return {name: int(row[name]) for name in ("deliveries", "redeliveries", "doubled")} | rules.counts(own, number)
