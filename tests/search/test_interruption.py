"""After Ctrl-C a search reports the runs that finished, and does not ask for a larger budget."""

from __future__ import annotations

from functools import partial

import pytest

import sim
from sim.experiment._running import jobs

SHOP = """
run: {duration: 20s, warmup: 2s}
services:
  web: {instances: 6, cores: 1, steps: [{cpu: exponential(15ms)}, {call: db}]}
  db: {instances: 6, cores: 1, cpu: exponential(25ms)}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
"""
SEARCHES = {
    "rank": partial(sim.rank, metric="mean"),
    "advise": partial(sim.advise, claim="p95 < 1s", vary="services.*.instances"),
    "break": sim.breaking_points,
}


@pytest.mark.parametrize("name", SEARCHES)
def test_only_finished_runs_are_reported(name, monkeypatch):
    finished, simulate = [], jobs.simulate_job

    def interrupt_the_eighth(job, report):
        if len(finished) == 7:
            raise KeyboardInterrupt
        finished.append(job)
        return simulate(job, report)

    monkeypatch.setattr(jobs, "simulate_job", interrupt_the_eighth)
    found = SEARCHES[name](sim.load_text(SHOP, "shop.yaml"), workers=1)
    assert found.is_interrupted and found.runs == 7 and "--budget" not in " ".join(found.sentences)
    if name == "break":
        assert found.screened and not {fault.text for fault in found.screened} & set(found.not_tried)
