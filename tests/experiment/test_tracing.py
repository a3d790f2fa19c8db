"""`sim.trace`: requests of a scenario with all that they caused."""

import pytest

import sim
from sim.core.errors import DsimError

TEXT = """
scenario: traced
run: {duration: 10s, warmup: 0s, replications: 2}
services: {web: {steps: [{call: api}]}, api: {cpu: exponential(2ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
variants: {slow: {services: {api: {cpu: exponential(4ms)}}}}
"""


def test_requests_of_a_run() -> None:
    scenario = sim.load_text(TEXT, "traced.yaml")
    [run] = [run for run in sim.run(scenario, variants=["slow"]).runs if run.replication == 1]
    traced = sim.trace(scenario, "slow", 1)
    assert len(traced.requests) == run.scope("source", "users").total.offered
    ok = traced.requests[traced.requests["outcome"] == "ok"]
    assert ok["latency_s"].mean() == pytest.approx(run.scope("source", "users").latency.mean_s)
    part = sim.trace(scenario, "slow", 1, from_s=2.0, to_s=3.0, one_in=2)
    assert 10 < len(part.requests) < 50 and part.requests["intended_s"].between(2.0, 3.0).all()
    assert len(part.spans) == 2 * len(part.requests)


@pytest.mark.parametrize(
    "wrong", [{"from_s": 10.0}, {"from_s": 3.0, "to_s": 2.0}, {"from_s": -1.0}, {"one_in": 0}, {"replication": -1}]
)
def test_what_cannot_be_traced(wrong: dict[str, int]) -> None:
    with pytest.raises(DsimError, match=rf"trace: got .*{next(iter(wrong))}"):
        sim.trace(sim.load_text(TEXT, "traced.yaml"), **wrong)
