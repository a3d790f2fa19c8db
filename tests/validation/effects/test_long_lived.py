"""Long-lived connections: the time that clients spend disconnected, against closed forms."""

import math

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.observed.clients import CONNECTED, client_counts
from sim.model.forms.clients import TRANSPORTS
from tests.validation.effects.designs import load, runs_of

CLIENTS, DURATION_S = 2000, 40
EXACT = {"initial": "1s", "jitter": "none"}


def system(fault: dict | None, held: dict, think: str = "exponential(100000h)", **api) -> dict:
    sockets = {"to": "api.open", "arrivals": {"closed": {"users": CLIENTS, "think": think}}, "long_lived": held}
    return {
        "services": {"api": {"endpoints": {"open": [], "send": []}} | api},
        "traffic": {"sockets": sockets, "chat": {"to": "api.send", "arrivals": "poisson(500/s)", "over": "sockets"}},
        "failures": {"x": {"at": "2s"} | fault} if fault else {},
    }


def measure(tree: dict):
    """Return a run, the mean seconds for which a client was disconnected, and the most clients that were."""
    (run,) = runs_of(tree, duration=f"{DURATION_S}s")
    (counts,) = client_counts(run, CONNECTED, ["sockets"])
    return run, counts["disconnected"] * DURATION_S / CLIENTS, counts["most_disconnected"]


def test_clients_back_off_until_the_server_returns_and_their_messages_fail_meanwhile() -> None:
    run, away_s, most = measure(system({"crash": "api-1", "for": "5s"}, {"backoff": EXACT}))
    assert (away_s, most) == (pytest.approx(1 + 2 + 4), CLIENTS)
    assert run.scope("source", "sockets").cohort.offered == 3 * CLIENTS
    assert run.scope("source", "chat").cohort.outcomes["unavailable"] == pytest.approx(3500, abs=4 * math.sqrt(3500))


def test_a_storm_takes_as_long_as_its_handshakes() -> None:
    api = {"endpoints": {"open": [{"cpu": "5ms"}], "send": []}, "concurrency": "event_loop"}
    _, away_s, _ = measure(system({"crash": "api-1", "for": "0.5s"}, {"backoff": EXACT}, **api))
    assert away_s == pytest.approx(1 + 0.005 * (CLIENTS + 1) / 2)


def test_a_dead_host_is_noticed_after_half_a_heartbeat() -> None:
    _, away_s, _ = measure(system({"crash": "api-host-1", "for": "0.5s"}, {"backoff": EXACT, "heartbeat": "20s"}))
    assert away_s == pytest.approx(11, abs=4 * 20 / math.sqrt(12 * CLIENTS))


def test_a_restarted_server_gets_no_messages_until_clients_connect_to_it() -> None:
    run, _, most = measure(system({"crash": "api-1", "for": "20s"}, {"backoff": EXACT | {"factor": 1}}, instances=2))
    served = run.scope("instance", "api-1").cohort.outcomes["ok"]
    assert most == CLIENTS / 2 and served == pytest.approx(500, abs=4 * math.sqrt(500))


def test_connections_are_renewed_at_the_end_of_their_lifetime() -> None:
    run, away_s, _ = measure(system(None, {}, "10s"))
    assert run.scope("source", "sockets").cohort.offered == 4 * CLIENTS and away_s == 0


def test_closing_gradually_bounds_the_clients_that_are_away() -> None:
    tree = system(None, {"backoff": EXACT, "close_over": "20s"}, drain="20s")
    _, away_s, most = measure(tree | {"registry": "kubernetes", "rollouts": {"v2": {"service": "api", "at": "2s"}}})
    assert away_s == pytest.approx(1, rel=0.1) and CLIENTS / 20 < most < CLIENTS / 10


def behind_proxies(tree: dict, count: int = 1, **policy) -> dict:
    """Put `count` tiers of two proxies each, lb0 being the innermost, between the clients and the service api."""
    callee = "api"
    for name in (f"lb{tier}" for tier in range(count)):
        endpoints = {one: [{"call": f"{callee}.{one}"} | policy] for one in ("open", "send")}
        tree["services"][callee := name] = {"instances": 2, "endpoints": endpoints}
    for source in tree["traffic"].values():
        source["to"] = source["to"].replace("api", callee)
    return tree


@pytest.mark.parametrize("tiers", [1, 3])
@pytest.mark.parametrize("crashed", ["api-1", ["lb0-1", "lb0-2"]])
def test_a_crash_at_any_hop_breaks_the_connection(tiers: int, crashed: object) -> None:
    run, away_s, most = measure(behind_proxies(system({"crash": crashed, "for": "5s"}, {"backoff": EXACT}), tiers))
    assert (away_s, most) == (pytest.approx(1 + 2 + 4), CLIENTS)
    assert run.scope("source", "chat").cohort.outcomes["unavailable"] == pytest.approx(3500, abs=4 * math.sqrt(3500))


@pytest.mark.parametrize("balance", ["round_robin", "least_outstanding"])
def test_a_proxy_does_not_balance_messages(balance: str) -> None:
    tree = system({"crash": "api-1", "for": "5s"}, {"backoff": EXACT}, instances=4)
    run, away_s, most = measure(behind_proxies(tree, 2, balance=balance, retry={"attempts": 2, "server": "untried"}))
    assert most == CLIENTS / 4 and 1 / 4 <= away_s < 1.1 / 4  # a retry has a short back-off of its own
    assert run.scope("instance", "api-1").cohort.outcomes["ok"] == pytest.approx(250, abs=4 * math.sqrt(250))
    assert run.scope("source", "chat").cohort.outcomes["error"] == 0


def test_the_connection_stays_with_the_hedge_that_wins() -> None:
    tree = system({"pause": "api-1", "at": "0s", "for": "39s"}, {"backoff": EXACT}, instances=2)
    tree["failures"]["proxies"] = {"crash": ["lb0-1", "lb0-2"], "at": "1s", "for": "0.5s"}
    tree["failures"]["loser"] = {"crash": "api-1", "at": "10s", "for": "1s"}
    _, away_s, _ = measure(behind_proxies(tree, hedge={"after": "10ms"}))
    assert 1.0 < away_s <= 1.01


@pytest.mark.parametrize("held, expected_s", [({}, 0), ({"backend": "lb0"}, 0), ({"backend": "api"}, 7)])
def test_a_service_that_does_more_than_forward_is_a_proxy_only_if_a_backend_is_named(held, expected_s) -> None:
    tree = behind_proxies(system({"crash": "api-1", "for": "5s"}, {"backoff": EXACT} | held))
    tree["services"]["tokens"] = {"io": "1us"}
    tree["services"]["lb0"]["endpoints"]["open"] = [{"parallel": [{"call": "tokens"}, {"call": "api.open"}]}]
    tree["failures"]["y"] = {"crash": "tokens-1", "at": "20s"}
    assert measure(tree)[1] == pytest.approx(expected_s, abs=1e-4)


def test_a_backend_closes_gradually_through_a_proxy() -> None:
    tree = behind_proxies(system(None, {"backoff": EXACT, "close_over": "20s"}, drain="20s"))
    _, away_s, most = measure(tree | {"registry": "kubernetes", "rollouts": {"v2": {"service": "api", "at": "2s"}}})
    assert away_s == pytest.approx(1, rel=0.1) and CLIENTS / 20 < most < CLIENTS / 10


@pytest.mark.parametrize(
    "backend, message",
    [("apj", "did you mean api"), ("api", "on one route"), ("idle", "at most 3 calls"), ("job", "a function holds no")],
)
def test_a_wrong_backend_is_named(backend: str, message: str) -> None:
    tree = behind_proxies(system(None, {"backend": backend}), 2)
    tree["services"] |= {"idle": {"io": "1ms"}, "job": {"io": "1ms", "autoscale": {"lambda": {"max": 2}}}}
    tree["services"]["lb1"]["endpoints"]["open"] += [{"call": "api.open"}, {"call": "job"}]
    with pytest.raises(DsimError, match=message):
        load(tree)


@pytest.mark.parametrize(
    "source, keys, message",
    [
        ("sockets", {"arrivals": "poisson(1/s)"}, "needs a number of clients"),
        ("chat", {"over": "socket"}, "did you mean sockets"),
        ("chat", {"key": "uniform(2)", "tenants": "uniform(2)"}, "remove key or tenants"),
        ("chat", {"tenants": "uniform(2000000)"}, "must be at most"),
    ],
)
def test_a_mistake_is_named(source: str, keys: dict, message: str) -> None:
    tree = system(None, {})
    tree["traffic"][source] |= keys
    with pytest.raises(DsimError, match=message):
        load(tree)


def renewing(fault: dict | None = None, **api) -> dict:
    """Return a system whose clients replace their connections every 2 s, which takes 100 ms."""
    endpoints = {"open": [{"io": "100ms"}], "send": [{"io": "1ms"}]}
    tree = system(fault, {"backoff": EXACT}, "exponential(2s)", endpoints=endpoints, **api)
    tree["traffic"]["sockets"]["arrivals"]["closed"]["users"] = 200
    return tree


@pytest.mark.parametrize("tiers", [0, 1, 3])
@pytest.mark.parametrize("transport", ["ideal", {"tcp": {"max_connection_age": "1s"}}])
def test_a_client_that_replaces_a_healthy_connection_loses_no_message(tiers: int, transport: object) -> None:
    tree = behind_proxies(renewing(instances=3), tiers) | {"defaults": {"calls": {"transport": transport}}}
    for tier in range(tiers):  # so that messages are inside a proxy when their route changes
        tree["services"][f"lb{tier}"]["endpoints"]["send"].insert(0, {"io": "50ms"})
    tree["traffic"]["sockets"]["long_lived"]["backend"] = "api"
    run, away_s, most = measure(tree)
    messages = run.scope("source", "chat").cohort
    assert messages.outcomes["ok"] == messages.offered and (away_s, most) == (0, 0)


def test_a_server_at_its_connection_limit_has_room_for_a_replacement() -> None:
    run, away_s, _ = measure(renewing(max_connections=200))
    assert run.scope("source", "sockets").cohort.outcomes["ok"] > 3000 and away_s == 0


def test_a_crash_also_breaks_the_connections_that_are_being_replaced() -> None:
    run, _, most = measure(renewing({"crash": "api-1"}))
    (counts,) = client_counts(run, CONNECTED, ["sockets"])
    assert most == counts["broken"] == 200
    assert run.scope("source", "chat").cohort.outcomes["ok"] == pytest.approx(1000, abs=4 * math.sqrt(1000))


def test_a_client_whose_replacement_fails_is_disconnected() -> None:
    tree = renewing()
    tree["services"]["api"]["endpoints"]["open"] = [{"fail": "100%"}]
    run, _, most = measure(tree)
    assert most == 200 and run.scope("source", "chat").cohort.outcomes["unavailable"] > 0.9 * 500 * DURATION_S


@pytest.mark.parametrize("transport", [name for name in TRANSPORTS if name != "udp"])
def test_clients_that_reconnect_to_a_dead_host_are_all_back_after_its_return(transport: str) -> None:
    """They have no timeout, and no registry tells them that the host is dead."""
    sockets = {"to": "api", "arrivals": {"closed": {"users": 40, "think": "1000h"}}, "long_lived": {}}
    tree = {
        "network": {"transport": transport},
        "nodes": {"app": {"count": 2}},
        "services": {"api": {"nodes": "app", "instances": 2, "cpu": "1ms"}},
        "traffic": {"sockets": sockets},
        "failures": {"lost": {"at": "10s", "crash": "app-1", "for": "60s"}},
    }
    scenario = load(tree, duration="300s")
    results = sim.run(scenario, replications=1)
    during, late = (
        results.select(source="sockets", after=after, before=before).table("disconnected").value.item()
        for after, before in (("20s", "60s"), ("270s", "300s"))
    )
    assert during > 0.0 and late == 0.0
    assert not scenario.notes


@pytest.mark.slow
def test_a_hanging_attempt_to_connect_is_no_queued_work() -> None:
    tree = system({"crash": "app-1"}, {"heartbeat": "1s"}, nodes="app", instances=2)
    tree["services"]["api"]["endpoints"]["send"] = [{"publish": "bus.jobs"}]
    tree["services"]["worker"] = {"consume": {"bus.jobs": {}}, "cpu": "0.1ms", "nodes": "other"}
    tree["stores"] = {"bus": {"rabbitmq": {"nodes": "other", "queues": {"jobs": {}}}}}
    tree["nodes"] = {"app": {"count": 2}, "other": {"count": 3}}
    output = " ".join(str(sim.run(load(tree, duration="20s"), replications=1)).split())
    assert "disconnected on average" in output and "work queued" not in output
