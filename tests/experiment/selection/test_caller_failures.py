"""An instance has the failures that its callers see, and a call counts only the attempts that were sent."""

import pytest

import sim

SYSTEM = """
run: {duration: 12s, warmup: 0s, replications: 1, window: 1s}
nodes: {app: {count: 2, zones: [a, b]}}
network: {across_zones: {latency: 1ms}}
services:
  front: {zone: a, steps: [{call: api}], calls: {api: {timeout: 100ms, balance: round_robin}}}
  api: {nodes: app, instances: 2, io: 10ms}
traffic: {users: {to: front, arrivals: constant(100/s)}}
"""
CALL = "services.front.calls.api"


def simulate(keys: dict[str, str]) -> sim.Results:
    return sim.run(sim.load_text(SYSTEM, "callers.yaml", keys), workers=1)


def value(results: sim.Results, measure: str, **selection: object) -> float:
    return results.select(**selection).table(measure).value.item()


@pytest.mark.parametrize("transport", ["ideal", "tcp", "udp"])
@pytest.mark.parametrize(
    "fault, timeouts",
    [("crash: api-2", 0.0), ("crash: app-2", 1.0), ("pause: api-2", 1.0), ("partition: [{zone: a}, {zone: b}]", 1.0)],
)
def test_all_attempts_at_a_lost_instance_fail(fault: str, timeouts: float, transport: str) -> None:
    results = simulate({"failures": f"{{lost: {{{fault}, at: 4s}}}}", f"{CALL}.transport": transport})
    before, during = ("0s", "4s"), ("5s", "12s")
    assert value(results, "caller_errors", instance="api-2", time=before) == 0.0
    assert value(results, "caller_errors", instance="api-2", time=during) == 1.0
    assert value(results, "caller_timeouts", instance="api-2", time=during) == timeouts
    assert value(results, "caller_errors", instance="api-1") == 0.0
    of_call = value(results, "errors", call="front -> api", time=during)
    assert value(results, "caller_errors", service="api", time=during) == pytest.approx(of_call, abs=0.01)


def test_probes_are_not_callers() -> None:
    """Only the failing probes of the dead instance can have taken it out of the balancer, and they go on."""
    results = simulate(
        {"failures": "{lost: {crash: api-2, at: 1s}}", f"{CALL}.health": "haproxy", "run.duration": "30s"}
    )
    assert value(results, "caller_errors", service="api", time=("1s", "3s")) > 0.4
    assert value(results, "caller_errors", service="api", time=("15s", "30s")) == 0.0


def test_errors_count_and_the_losers_of_hedges_do_not() -> None:
    results = simulate({"services.api.fail": "20%", f"{CALL}.hedge": "{after: 5ms}"})
    # Each of about 1,200 attempts that end fails with the probability 0.2, so the standard error is 0.012.
    assert value(results, "caller_errors", service="api") == pytest.approx(0.2, abs=0.04)


@pytest.mark.parametrize(
    "keys",
    [
        {"services.api.fail": "100%", f"{CALL}.breaker": "resilience4j"},
        {f"{CALL}.limit": "{fixed: {concurrent: 1}}", "services.api.io": "50ms"},
        {f"{CALL}.transport": "{tcp: {max_connections: 1}}", "services.api.accept_cpu": "300ms"},
    ],
    ids=["breaker", "bulkhead", "pool"],
)
def test_attempts_that_never_leave_their_client_are_not_counted(keys: dict[str, str]) -> None:
    results = simulate(keys | {"traffic.users.arrivals": "constant(1000/s)"})
    arrived, calls = value(results, "requests", service="api"), value(results, "requests", call="front -> api")
    assert arrived < 0.9 * calls
    assert value(results, "attempts", call="front -> api") == pytest.approx(arrived, abs=4)  # some are in flight


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_a_refused_attempt_was_sent(transport: str) -> None:
    results = simulate({"failures": "{lost: {crash: api-2, at: 4s}}", f"{CALL}.transport": transport})
    assert value(results, "attempts_per_call", call="front -> api") == pytest.approx(1.0, abs=0.002)
