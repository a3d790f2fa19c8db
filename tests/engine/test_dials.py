"""Dials and retransmissions against Linux 7.3, Go 1.26 and grpc-go (see tests/validation/real/failures)."""

import numpy as np
import pytest

import sim
from sim.model import Tcp
from sim.model.balancing import POLICIES
from sim.scenario.diagnostics import scenario_notes
from tests.validation.real.failures.questions import MEASURED

CUT = {"partition": [{"source": "users"}, {"nodes": "app"}]}
GRPC_WITH_PINGS = {"grpc-go": {"ping": "10s", "ping_timeout": "5s"}}


def system(users, fault, duration_s, servers=1, replications=1, **more):
    return {
        "scenario": "dials",
        "run": {"duration": f"{duration_s}s", "warmup": "0s", "drain": "200s", "replications": replications},
        "nodes": {"app": {"count": servers, "zones": ["a"]}},
        "services": {"api": {"nodes": "app", "instances": servers, "io": "0s"}},
        "traffic": {"users": {"to": "api", "from": {"zone": "a"}} | users},
        "failures": {"fault": fault},
    } | more


def requests(*parts, **keys):
    return sim.run(sim.load(system(*parts, **keys), {"run.record": "all"}), workers=1).requests()


def first_try_after(silent_s, transport, is_connected):
    """Return when a SYN, or a request on an open connection, gets through a partition of this length."""
    users = {"transport": transport, "arrivals": "constant(1/s)" if is_connected else {"once": "2s"}}
    rows = requests(users, CUT | {"at": "1.5s", "for": f"{0.5 + silent_s}s"}, 2.5)
    assert (rows.outcome == "ok").all()
    return rows.latency_s[rows.intended_s == 2].item()


@pytest.mark.parametrize("packet", ["syn", "request"])
def test_a_packet_is_repeated_when_linux_repeats_it(packet):
    measured_s = np.mean(MEASURED["timers"][packet], axis=0)
    halfway_s = (measured_s + np.append(0.0, measured_s[:-1])) / 2
    simulated_s = [first_try_after(silent_s, "tcp", packet == "request") for silent_s in halfway_s]
    assert simulated_s == pytest.approx(measured_s, rel=0.03)  # Linux's timers fire up to this much late


def test_the_older_schedules_can_be_selected():
    older = {"tcp": {"syn_linear_timeouts": 0, "tail_loss_probe": False}}
    assert [first_try_after(silent_s, older, False) for silent_s in (0.5, 2, 5, 10)] == [1, 3, 7, 15]
    repeated_s = [first_try_after(silent_s, older, True) for silent_s in (0.1, 0.5, 1, 2)]
    assert repeated_s == pytest.approx(0.208 * np.array([1, 3, 7, 15]))


@pytest.mark.parametrize("keys, ends_s", [({}, 131), ({"syn_linear_timeouts": 0}, 127), ({"dial_retries": 2}, 7)])
def test_a_dial_is_given_up_when_it_would_be_without_linear_timeouts(keys, ends_s):
    rows = requests({"transport": {"tcp": keys}, "arrivals": {"once": "2s"}}, CUT | {"at": "1s"}, 3)
    assert (rows.outcome.item(), rows.latency_s.item()) == ("timeout", ends_s)


@pytest.mark.parametrize("balance_by", ["request", "connection"])
@pytest.mark.parametrize("transport", [name for name, keys in Tcp.versions.items() if "streams" not in keys])
def test_a_new_request_does_not_wait_for_an_abandoned_dial(transport, balance_by):
    users = {"transport": transport, "balance_by": balance_by, "arrivals": "poisson(20/s)", "deadline": "1s"}
    rows = requests(users, CUT | {"at": "10s", "for": "20s"}, 35, replications=3).query("intended_s > 30")
    assert len(rows) > 200 and (rows.outcome == "ok").all() and rows.latency_s.max() < 0.01


SPREADING = [
    name
    for name, policy in POLICIES.items()
    if policy.__module__.startswith("sim.") and not policy.takes_first and not policy.goes_by_key()
]


@pytest.mark.parametrize("balance", SPREADING)
def test_grpc_sends_no_call_to_a_server_that_is_connecting(balance):
    """The user timeout closes the connection 5 s after the first lost call. The new dial then takes 20 s."""
    weights = {"weights": [1, 1, 1]} if "weights" in POLICIES[balance].parameters else {}
    users = {"transport": GRPC_WITH_PINGS, "balance": {balance: weights}, "arrivals": "poisson(30/s)", "timeout": "1s"}
    rows = requests(users, {"at": "5s", "crash": "app-1"}, 40, servers=3)
    failed_s = rows.intended_s[rows.outcome != "ok"]
    assert failed_s.empty or failed_s.max() - failed_s.min() <= 5.0


def test_grpc_connects_only_to_its_subset():
    users = {"transport": "grpc-go", "subset": {"deterministic": {"size": 2}}, "arrivals": "poisson(30/s)"}
    results = sim.run(system(users, {"at": "4s", "latency": "1ms"}, 5, servers=8), workers=1)
    [run] = results.runs
    assert sum(scope.connections.get("opened", 0) for scope in run.scopes if scope.kind == "source") == 2


def test_grpc_spreads_rare_calls_evenly_from_the_start():
    users = {"transport": "grpc-go", "balance": "round_robin", "arrivals": "constant(1/s)"}
    [run] = sim.run(system(users, {"at": "7s", "latency": "1ms"}, 8, servers=4), workers=1).runs
    assert [scope.total.outcomes["ok"] for scope in run.scopes if scope.kind == "instance"] == [2, 2, 2, 2]


def dials_to_a_dead_host(network, zone="a", for_s=100, replications=1):
    users = {"transport": "nginx", "arrivals": "constant(2/s)", "timeout": "4s", "from": {"zone": zone}}
    nodes = {"app": {"zones": ["a"]}, "other": {"zones": ["b"]}}
    fault = {"at": "5s", "crash": "app-1", "for": f"{for_s}s"}
    return requests(users, fault, 80, replications=replications, network=network, nodes=nodes)


def test_a_dead_neighbour_has_no_route_after_its_reachable_time_and_the_probes():
    """That is 15 to 45 s, a delay of 5 s, three probes and three broadcasts."""
    refused = dials_to_a_dead_host({"subnet": "zone"}, replications=40).query("outcome == 'refused'")
    first_s = (refused.intended_s + refused.latency_s).groupby(refused.replication).min() - 5
    assert len(first_s) == 40 and 26 <= first_s.min() < 31 and 51 < first_s.max() <= 56.5
    assert refused.query("intended_s > 60").latency_s.max() == pytest.approx(3.0)


@pytest.mark.parametrize(
    "network, zone, is_refused",
    [
        ({}, "a", False),
        ({"subnet": "zone"}, "a", True),
        ({"subnet": "zone"}, "b", False),
        ({"subnet": "all"}, "b", True),
    ],
)
def test_only_neighbours_learn_that_there_is_no_route(network, zone, is_refused):
    late = dials_to_a_dead_host(network, zone).query("intended_s > 65")
    assert set(late.outcome) == {"refused" if is_refused else "timeout"}


def test_a_neighbour_that_is_back_is_reached():
    assert set(dials_to_a_dead_host({"subnet": "zone"}, for_s=65).query("intended_s >= 70").outcome) == {"ok"}


def test_a_subnet_without_dials_gets_a_note():
    scenario = sim.load(
        system({"arrivals": "poisson(1/s)"}, {"at": "1s", "crash": "app-1"}, 3, network={"subnet": "zone"})
    )
    assert any("no call opens a connection" in str(note) for note in scenario_notes(scenario))


@pytest.mark.parametrize("streams", [100, 2], ids=["free streams", "no free stream"])
@pytest.mark.parametrize("balance", ["round_robin", "pick_first"])
@pytest.mark.parametrize("registry", ["consul", "etcd", "kubernetes"])
def test_grpc_dials_a_server_anew_when_it_returns_to_the_view(registry, balance, streams):
    transport = {"grpc-go": {"streams": streams}}
    users = {"transport": transport, "balance": balance, "arrivals": "poisson(20/s)", "deadline": "20s"}
    rows = requests(users, {"at": "10s", "for": "110s", "crash": "app-1"}, 190, servers=3, registry=registry)
    assert (rows.query("intended_s < 20").outcome != "ok").any()
    after = rows.query("intended_s > 120")
    assert len(after) > 1000 and (after.outcome == "ok").all() and after.latency_s.max() < 0.01


@pytest.mark.parametrize("message", ["request", "response"])
@pytest.mark.parametrize("transport", ["tcp", *Tcp.versions])
def test_a_connection_with_a_transfer_is_not_idle(transport, message):
    api = {"zone": "b", "io": "1ms", "keep_alive": "2s", message: "10MB"}
    users = {"transport": transport, "arrivals": {"once": "2s"}}
    network = {"across_zones": {"latency": "1ms", "bandwidth": "10Mbps"}}
    rows = requests(users, CUT | {"at": "1s", "for": "1ms"}, 20, services={"api": api}, network=network)
    assert (rows.outcome.item(), rows.latency_s.item()) == ("ok", pytest.approx(8.0, rel=0.02))


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_the_error_of_a_proxy_is_not_as_large_as_the_response(transport):
    services = {
        "api": {"profile": "envoy", "zone": "b", "steps": [{"call": "files"}]},
        "files": {"zone": "b", "io": "70s", "response": "50MB"},
    }
    users = {"transport": transport, "arrivals": {"once": "2s"}}
    network = {"across_zones": {"latency": "1ms", "bandwidth": "10Mbps"}}
    rows = requests(users, CUT | {"at": "1s", "for": "1ms"}, 20, services=services, network=network)
    assert (rows.outcome.item(), rows.latency_s.item()) == ("error", pytest.approx(15.0, abs=0.02))


@pytest.mark.parametrize("servers", [1, 3])
def test_nginx_ends_with_the_failure_of_its_last_server(servers):
    users = {"profile": "nginx", "arrivals": {"once": "2s"}}
    services = {"api": {"nodes": "app", "instances": servers, "io": "70s"}}
    rows = requests(users, CUT | {"at": "1s", "for": "1ms"}, 20, services=services)
    assert (rows.outcome.item(), rows.latency_s.item()) == ("timeout", pytest.approx(60.0 * servers, abs=0.02))
