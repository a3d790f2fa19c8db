"""The windows of paths and connections: an ample bandwidth changes nothing, and a full buffer delays every size."""

import numpy as np
import pytest

from tests.validation.links.runs import FIRST_WINDOW_BYTES, LINK, mean_s, results, run

ROUND_TRIP_S = 0.05
TIMEOUT_S = ROUND_TRIP_S + 0.2
FETCH = """
run: {duration: 8s, warmup: 3s, replications: 3}
network: {between: [{zones: [a, b], latency: 25ms}]}
services: {api: {zone: b, io: 0s, response: 1MB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: constant(20/s)}}
"""
AMPLE = {f"{LINK}.bandwidth": "1000Gbps"}
TRANSPORTS = ["ideal", "tcp", "grpc-go", "nginx", "go-net-http"]


def fetch_s(changes):
    return mean_s(run(FETCH, changes), "users")


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("size", ["20kB", "120kB", "1MB", "4MB"])
def test_with_steady_traffic_an_ample_bandwidth_gives_the_result_of_none(size, transport):
    changes = {
        "services.api.response": size,
        "network.transport": transport,
        "traffic.users.arrivals": "constant(18/s)",
    }
    assert fetch_s(changes | AMPLE) == pytest.approx(fetch_s(changes), rel=0.01)


@pytest.mark.quick
def test_a_busy_path_sends_one_receive_window_per_round_trip():
    three_windows = {"services.api.response": "18MiB", **AMPLE}
    assert fetch_s(three_windows) == pytest.approx(3 * ROUND_TRIP_S, rel=0.01)


def test_tcp_recovers_from_losses_alike_with_and_without_an_ample_bandwidth():
    lossy = {"network.transport": "tcp", f"{LINK}.loss": "0.1%", "services.api.response": "200kB"}
    lossy |= {"run.duration": "40s", "traffic.users.arrivals": "constant(18/s)"}
    without, ample = ([mean_s(run(FETCH, one, n), "users") for n in range(12)] for one in (lossy, lossy | AMPLE))
    error_s = np.std(np.subtract(ample, without), ddof=1) / np.sqrt(len(ample))
    assert error_s < 0.02 * np.mean(without)
    assert np.mean(ample) == pytest.approx(np.mean(without), abs=4.0 * error_s)


@pytest.mark.quick
@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_the_rate_of_a_call_holds_for_a_message_that_fits_into_the_window(transport):
    changes = {"network.transport": transport, "services.api.response": "100kB", "traffic.users.bandwidth": "80Mbps"}
    assert fetch_s(changes) == pytest.approx(ROUND_TRIP_S + 100e3 / 10e6, rel=0.01)


EIGHT_WINDOWS = {"services.api.response": f"{8 * FIRST_WINDOW_BYTES}B", **AMPLE}


@pytest.mark.quick
@pytest.mark.parametrize("pause_s, round_trips", [(0.95 * TIMEOUT_S, 1), (1.05 * TIMEOUT_S, 4)])
def test_a_path_keeps_its_window_for_a_retransmission_timeout(pause_s, round_trips):
    """The server is also silent while its response and the next request travel."""
    one_user = {"closed": {"users": 1, "think": f"{pause_s - ROUND_TRIP_S}s"}}
    latency_s = fetch_s(EIGHT_WINDOWS | {"traffic.users.arrivals": one_user})
    assert latency_s == pytest.approx(round_trips * ROUND_TRIP_S, rel=0.01)


@pytest.mark.quick
def test_each_server_has_a_window_of_its_own():
    in_turn = {"services.api.instances": 20, "traffic.users.balance": "round_robin"}
    assert fetch_s(EIGHT_WINDOWS | in_turn) == pytest.approx(4 * ROUND_TRIP_S, rel=0.01)


@pytest.mark.quick
def test_small_messages_keep_a_path_from_being_idle():
    endpoints = {"small": [{"io": "0s"}], "large": {"response": "100kB", "steps": [{"io": "0s"}]}}
    web = {"zone": "a", "endpoints": {name: [{"call": f"api.{name}"}] for name in endpoints}}
    changes = {"services.api": {"zone": "b", "endpoints": endpoints}, "services.web": web, **AMPLE}
    changes |= {"traffic.users": {"to": "web.large", "arrivals": "constant(1/s)"}}
    assert fetch_s(changes) > 3 * ROUND_TRIP_S
    chatter = {"traffic.chatter": {"to": "web.small", "arrivals": "constant(20/s)"}}
    assert fetch_s(changes | chatter) == pytest.approx(ROUND_TRIP_S, rel=0.01)


NIGHTLY = """
run: {duration: 30s, warmup: 0s, drain: 60s}
network: {between: [{zones: [a, b], latency: 35ms, bandwidth: 200Mbps}]}
services: {api: {zone: a, io: 1ms}, archive: {zone: a, io: 1ms, response: 800MB}}
traffic:
  users: {to: api, from: {zone: b}, arrivals: constant(1/s)}
  nightly: {to: archive, from: {zone: b}, arrivals: {once: 10s}}
"""


@pytest.mark.parametrize("transport", ["ideal", "tcp", "nginx"])
@pytest.mark.parametrize("rate", ["1/s", "50/s"])
def test_a_full_buffer_delays_a_large_reply_at_least_as_much_as_a_small_one(rate, transport):
    def added_s(size):
        changes = {"services.api.response": size, "traffic.users.arrivals": f"constant({rate})"}
        requests = results(NIGHTLY, changes | {"traffic.users.transport": transport}).requests()
        users = requests[requests.source == "users"]
        before, during = (users[users.intended_s.between(*span)].latency_s.mean() for span in ((3, 8), (15, 30)))
        return during - before

    small_s = added_s("1kB")
    assert small_s > 0.015  # the buffer holds 20 ms, and the copy fills three quarters of it
    # The backlog of small messages varies within the last quarter.
    assert min(map(added_s, ("15kB", "20kB", "100kB", "300kB"))) > small_s - 0.0025
