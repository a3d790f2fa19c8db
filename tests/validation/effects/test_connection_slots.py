"""Long-lived connections count towards connection limits and the load that balancers see."""

import pytest

import sim
from sim.engine.observed.clients import CONNECTED, client_counts
from tests.validation.effects.designs import load, runs_of
from tests.validation.effects.test_long_lived import CLIENTS, system


@pytest.mark.parametrize("transport", ["ideal", "grpc-go"])
def test_the_survivor_of_a_crash_takes_connections_up_to_its_limit(transport: str) -> None:
    endpoints = {"open": [{"io": "200ms"}], "send": []}
    tree = system(
        {"crash": "api-1"}, {"backoff": {"max": "1s"}}, instances=2, max_connections=1500, endpoints=endpoints
    )
    (run,) = runs_of(tree | {"network": {"transport": transport}})
    sockets = run.scope("source", "sockets")
    assert sockets.cohort.outcomes["ok"] == 1500 - CLIENTS // 2 and sockets.causes["too_many"] > 0
    assert "too_many" not in run.scope("source", "chat").causes


def test_clients_beyond_the_limit_start_disconnected_and_other_tcp_clients_are_refused() -> None:
    tree = system(None, {}, max_connections=1200)
    tree["traffic"]["other"] = {"to": "api.send", "arrivals": "poisson(5/s)", "transport": "tcp"}
    (run,) = runs_of(tree)
    assert client_counts(run, CONNECTED, ["sockets"])[0]["disconnected"] == pytest.approx(CLIENTS - 1200)
    other = run.scope("source", "other")
    assert other.causes["too_many"] == other.cohort.offered > 0


@pytest.mark.parametrize("policy", ["least_outstanding", "haproxy_leastconn", "nginx_least_conn", "fewest_connections"])
@pytest.mark.parametrize("has_proxy", [False, True])
def test_a_restarted_server_gets_all_its_clients_back(policy: str, has_proxy: bool) -> None:
    tree = system({"crash": "api-1", "for": "100ms"}, {"backoff": {"initial": "2s", "jitter": "equal"}}, instances=2)
    sockets = tree["traffic"]["sockets"] | {"balance": policy}
    if has_proxy:
        tree["services"]["lb"] = {"steps": [{"call": "api.open", "balance": policy}]}
        tree["failures"] = {
            "x": tree["failures"]["x"] | {"at": "6s"},
            "y": {"crash": "lb-1", "at": "1s", "for": "100ms"},
        }
        sockets["to"] = "lb"
    (run,) = runs_of(tree | {"traffic": {"sockets": sockets}})
    restarted, other = (run.scope("instance", name).cohort.outcomes["ok"] for name in ("api-1", "api-2"))
    assert restarted - other == CLIENTS // 2


@pytest.mark.parametrize("transport", ["ideal", "tcp", "grpc-go"])
def test_the_breakdown_tells_a_full_server_from_a_crashed_one(transport: str) -> None:
    tree = system({"crash": "api-1"}, {"backoff": {"max": "1s"}}, instances=2, max_connections=1500)
    results = sim.run(load(tree | {"network": {"transport": transport}}), replications=1)
    sockets = results.runs[0].scope("source", "sockets")
    failures = results.select(source="sockets").breakdown().failures()
    refused = failures[failures.reason.str.contains("too many connections")]
    assert refused.value.sum() == pytest.approx(sockets.causes["too_many"] / sockets.cohort.offered, rel=0.1)
