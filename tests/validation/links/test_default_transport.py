"""The default transport follows TCP's rules, with or without a bandwidth."""

import itertools

import pytest

import sim
from sim.engine import simulate

REBOOT = """
run: {duration: 20s, warmup: 0s, drain: 20min, replications: 1}
nodes: {app: {}}
services: {api: {nodes: app, io: 5ms}}
traffic: {users: {to: api, arrivals: {once: 2s}}}
failures: {reboot: {at: 1s, crash: app-1, for: 5s}}
"""
WITH_PACKETS = {"nodes.app.bandwidth": "1Gbps"}
GIVE_UP_S = 924.6
"""tcp(7): 15 retransmissions, from 200 ms up to 120 s."""


def load(text, changes=None):
    return sim.load_text(text, "transport.yaml", changes or {})


def users_of(text, changes=None):
    return simulate(load(text, changes).resolve("baseline")).scope("source", "users")


def mean_s(text, changes=None):
    return users_of(text, changes).latency.mean_s


def only_request(changes):
    return sim.run(load(REBOOT, changes | {"run.record": "all"}), workers=1).requests().iloc[0]


@pytest.mark.quick
@pytest.mark.parametrize("changes", [{}, WITH_PACKETS], ids=["latencies", "packets"])
@pytest.mark.parametrize("outage, answered_after_s", [("1.1s", 0.2), ("5s", 6.2), ("5min", 324.6)])
def test_a_request_is_sent_again_until_its_host_returns(outage, answered_after_s, changes):
    assert mean_s(REBOOT, changes | {"failures.reboot.for": outage}) == pytest.approx(
        answered_after_s + 0.005, abs=1e-3
    )


@pytest.mark.parametrize("changes", [{}, WITH_PACKETS], ids=["latencies", "packets"])
@pytest.mark.parametrize("fault", [{"crash": "app-1"}, {"loss": "100%"}], ids=["dead host", "lost packets"])
def test_a_request_is_given_up_when_tcp_would(fault, changes):
    placed = {"traffic.users.from": {"zone": "default"}, "failures": None}
    request = only_request(changes | placed | {"failures.outage": {"at": "1s", **fault}})
    assert request.outcome == "reset"
    assert request.latency_s == pytest.approx(GIVE_UP_S, abs=0.01)


def test_a_request_counts_as_lost_once_and_its_span_shows_the_try_that_was_served():
    run = simulate(load(REBOOT).resolve("baseline"))
    outcomes = run.scope("service", "api").total.outcomes
    assert (outcomes["lost"], outcomes["ok"]) == (1, 1)
    spans = sim.trace(load(REBOOT)).spans
    assert list(spans.arrived_s) == pytest.approx([8.2])


def test_a_request_is_not_sent_again_after_its_caller_has_left():
    run = simulate(load(REBOOT, {"traffic.users.timeout": "4.5s"}).resolve("baseline"))
    assert run.scope("source", "users").total.outcomes["timeout"] == 1
    assert run.scope("service", "api").total.outcomes["ok"] == 0


@pytest.mark.parametrize(
    "changes",
    [{"traffic.users.transport": "udp"}, {"services.api.io": "1s", "traffic.users.arrivals": {"once": "0.5s"}}],
    ids=["a datagram", "an accepted request"],
)
def test_what_tcp_would_not_send_again_is_not(changes):
    assert users_of(REBOOT, changes | {"traffic.users.timeout": "1min"}).total.outcomes["timeout"] == 1


THREADS = """
run: {duration: 3min, warmup: 2min, replications: 1}
nodes: {app: {count: 2}}
services:
  web: {concurrency: {threads: 20}, steps: [{call: api}]}
  api: {nodes: app, instances: 2, io: 5ms}
traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 2s}}
failures: {reboot: {at: 10s, crash: app-1, for: 5s}}
"""


@pytest.mark.quick
@pytest.mark.parametrize("outage", ["5s", "40s"])
def test_threads_without_a_timeout_are_free_again_after_a_reboot(outage):
    results = sim.run(load(THREADS, {"failures.reboot.for": outage}), workers=1)
    assert results.select().table("errors").value.item() == 0.0


FETCH = """
run: {duration: 2min, warmup: 0s, drain: 2min, replications: 1}
network: {across_zones: {latency: 50ms}}
nodes: {office: {zones: [a]}}
services: {api: {zone: b, io: 1ms, response: 1MB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: constant(0.5/s)}}
"""
LINK = "network.across_zones"


@pytest.mark.parametrize("direction", ["request", "response"])
def test_an_ample_bandwidth_changes_nothing(direction):
    sizes = ["10kB", "100kB", "5MB", {"lognormal": {"mean": "50kB", "cv": 1}}]
    arrivals = ["constant(0.5/s)", {"closed": {"users": 3, "think": "100ms"}}]
    cases = list(itertools.product(sizes, ["1ms", "25ms"], ["0%", "1%"], arrivals))
    for size, latency, loss, users in cases:
        changes = {"services.api.response": "1kB", "run.duration": "20s", "traffic.users.arrivals": users}
        changes |= {f"services.api.{direction}": size, LINK: {"latency": latency, "loss": loss}}
        ample = mean_s(FETCH, changes | {f"{LINK}.bandwidth": "10000Gbps"})
        assert mean_s(FETCH, changes) == pytest.approx(ample, rel=0.02), changes
    assert len(cases) == 32


@pytest.mark.quick
def test_loss_limits_a_transfer_by_the_formula_of_mathis():
    changes = {"services.api.response": "5MB", LINK: {"latency": "25ms", "loss": "1%"}}
    expected_s = 5e6 / (1460 * (1.5 / 0.01) ** 0.5) * 0.05
    assert mean_s(FETCH, changes | {"traffic.users.arrivals": "constant(0.05/s)"}) == pytest.approx(expected_s, rel=0.1)


def test_a_fault_of_loss_limits_a_transfer_as_a_lossy_link_does():
    large = {"services.api.response": "2MB", "traffic.users.arrivals": "constant(0.05/s)"}
    of_link = mean_s(FETCH, large | {f"{LINK}.loss": "1%"})
    assert mean_s(FETCH, large | {"failures.lossy": {"at": "0s", "loss": "1%"}}) == pytest.approx(of_link, rel=0.05)


@pytest.mark.quick
@pytest.mark.parametrize("bandwidth", [{}, {f"{LINK}.bandwidth": "10Gbps"}], ids=["unlimited", "10Gbps"])
def test_one_connection_cannot_fill_a_long_and_fast_link(bandwidth):
    changes = bandwidth | {"services.api.response": "1GB", "traffic.users.arrivals": {"once": "1s"}}
    assert mean_s(FETCH, changes) == pytest.approx(1e9 / (6 << 20) * 0.1, rel=0.1)


@pytest.mark.parametrize("sharing", ["fair", "first_come"])
def test_a_bandwidth_does_not_save_the_slow_start(sharing):
    assert mean_s(FETCH, {f"{LINK}.bandwidth": "10Gbps", f"{LINK}.sharing": sharing}) >= mean_s(FETCH) > 0.6


@pytest.mark.quick
@pytest.mark.parametrize("bandwidth", [{}, {f"{LINK}.bandwidth": "10Gbps"}], ids=["unlimited", "10Gbps"])
def test_each_user_of_a_closed_loop_has_a_window_of_their_own(bandwidth):
    def with_users(users):
        arrivals = {"closed": {"users": users, "think": "10s"}}
        return mean_s(FETCH, bandwidth | {"run.duration": "30s", "traffic.users.arrivals": arrivals})

    assert with_users(500) == pytest.approx(with_users(2), rel=0.02)
    assert with_users(2) == pytest.approx(0.7, abs=0.05)


def test_small_messages_need_no_packets():
    small = sim.start(load(FETCH, {"services.api.response": "14600B"}))
    large = sim.start(load(FETCH, {"services.api.response": "14601B"}))
    assert [bool(one.env.tables.state["transport_unit"]) for one in (small, large)] == [False, True]
