"""The mean wait for a resource is that of the work which arrived in the period, so it cannot exceed every latency."""

import numpy as np
import pytest

import sim
from sim.answer.tables import Tables
from sim.experiment.selection.waits import mean_wait
from tests.answer.limit_cases import CASES

RELOADS = """
run: {duration: 30s, warmup: 5s, replications: 1}
services:
  router:
    endpoints:
      route: [{mutex: {key: table, mode: shared, steps: [{cpu: 1ms}]}}]
      reload: [{mutex: {key: table, steps: [{io: 500ms}]}}]
traffic:
  users: {to: router.route, arrivals: poisson(100/s)}
  timer: {to: router.reload, arrivals: {every: {period: 5s}}}
"""
WITHOUT_QUEUE = ("rate limit", "ports", "partition", "batch")
RESOLUTION_S = 0.1
"""Queues are recorded as means over windows of 1 s, so the moment at which one ends is known only roughly."""


def test_the_readers_of_a_lock_count_as_its_users() -> None:
    """A tenth of the readers meet a reload, and wait for half of it: 25 ms on average, with an error of 7 %."""
    results = sim.run(sim.load_text(RELOADS, "reloads.yaml"), workers=1)
    wait_s = results.select(resource="lock on table at router").table("wait").value.item()
    (row,) = (row for row in Tables(results, ["baseline"]).resource_rows if row.resource.startswith("lock"))
    assert wait_s == pytest.approx(0.025, rel=0.2) and row.wait_s == pytest.approx(wait_s)
    by_flow = results.resources().loc["baseline", "lock on table at router"].wait_mean_s
    assert by_flow["users → router.route"] == pytest.approx(wait_s, rel=0.01)


@pytest.mark.parametrize("name", [name for name in CASES if CASES[name].kind not in WITHOUT_QUEUE])
def test_no_wait_exceeds_the_slowest_work_while_a_backlog_builds_and_drains(name: str) -> None:
    """Twice the limit arrives for 4 s, and then almost nothing."""
    case = CASES[name]
    spike = f"{{spike: {{base: {case.users_per_s / 20}/s, peak: {2 * case.users_per_s}/s, at: 6s, for: 4s}}}}"
    changes = {"traffic.users.arrivals": spike, "traffic.browsers": None, "run.duration": "20s", "run.record": "all"}
    results = sim.run(case.scenario(1.0).changed(changes), workers=1)
    (run,) = results.runs
    slowest_s = np.nanmax([results.requests().latency_s.max(), *(scope.latency.max_s for scope in run.scopes)])
    waits_s = results.select(resource="*").table("wait", every="1s").dropna(subset="value")
    worst = waits_s.loc[waits_s.value.idxmax()]
    assert len(waits_s) > 5 and worst.value <= slowest_s + RESOLUTION_S, f"{worst.subject} from {worst.from_s} s"


def test_a_wait_counts_in_the_window_in_which_it_began() -> None:
    """100 arrive at once and leave at 25 a second; one more arrives in the middle of each later second."""
    waiting, arrivals = np.array([87.5, 63.0, 39.0, 15.0, 0.0]), np.array([100.0, 1.0, 1.0, 1.0, 1.0])
    found = mean_wait("request", waiting, arrivals, np.ones(5))
    assert found.amount.sum() == pytest.approx(waiting.sum())
    assert (found.amount / found.base)[1:] == pytest.approx([2.5, 1.5, 0.6, 0.0], abs=0.4)
