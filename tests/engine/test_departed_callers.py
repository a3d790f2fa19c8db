"""`when_caller_leaves`: each server decides what happens to a request whose caller has left."""

import pytest

import sim
from sim.engine import Simulation

WORKER = {"concurrency": {"threads": 1}, "cpu": "1s"}
TWO_REQUESTS = {"every": {"period": "1h", "at": "1s", "requests": 2}}


def busy_s(services, users=(), **sections):
    """Send two requests at once to the first service, and return the CPU time of the last."""
    first, *_, last = [*services, *services]
    traffic = {"users": {"to": first, "arrivals": TWO_REQUESTS, **dict(users)}}
    run = {"duration": "10s", "warmup": "0s"}
    model = sim.load({"run": run, "services": services, "traffic": traffic, **sections}).resolve("baseline")
    result = Simulation(model).run()
    gauge = next(gauge for gauge in result.gauges if gauge.name == f"{last}-1")
    return round(gauge.busy_cores_mean * result.duration_s, 3)


@pytest.mark.parametrize("transport", ["ideal", "tcp", "grpc-go"])
@pytest.mark.parametrize("patience", ["timeout", "deadline"])
@pytest.mark.parametrize("reaction, expected_s", [("continue", 2.0), ("skip_queued", 1.0), ("stop", 0.2)])
def test_the_server_decides_whether_or_not_the_caller_sends_a_cancellation(reaction, expected_s, patience, transport):
    web, users = {"web": WORKER | {"when_caller_leaves": reaction}}, {patience: "200ms", "transport": transport}
    assert busy_s(web, users) == busy_s(web, users | {"on_timeout": "cancel"}) == expected_s


@pytest.mark.parametrize("users", [{"on_timeout": "abandon"}, {"transport": "udp"}])
def test_a_server_cannot_notice_a_caller_that_closes_no_connection(users):
    assert busy_s({"web": WORKER | {"when_caller_leaves": "stop"}}, {"timeout": "200ms", **users}) == 2.0


@pytest.mark.parametrize(
    "proxy, call, backend, expected_s",
    [
        ("stop", {}, None, 2.0),  # nginx closes its connection, and an ordinary back end carries on
        ("stop", {}, "stop", 0.2),
        ("stop", {}, "skip_queued", 1.0),
        ("stop", {"on_timeout": "cancel"}, None, 0.2),
        ("continue", {}, "stop", 2.0),  # HAProxy keeps waiting
    ],
)
@pytest.mark.parametrize("is_parallel", [False, True])
def test_a_departure_travels_as_far_as_each_server_passes_it_on(proxy, call, backend, expected_s, is_parallel):
    step = {"call": "web", **call}
    services = {
        "proxy": {"when_caller_leaves": proxy, "steps": [{"parallel": [step, {"io": "1ms"}]} if is_parallel else step]},
        "web": WORKER | ({"when_caller_leaves": backend} if backend else {}),
    }
    assert busy_s(services, {"timeout": "200ms"}) == expected_s


@pytest.mark.parametrize("target, expected_s", [("proxy-1", 0.2), ("edge-1", 2.0)])
def test_a_dead_process_closes_its_connections_but_a_dead_host_does_not(target, expected_s):
    services = {"proxy": {"nodes": "edge", "steps": [{"call": "web"}]}, "web": WORKER | {"when_caller_leaves": "stop"}}
    failures = {"crash": {"crash": target, "at": "1.2s"}}
    assert busy_s(services, {"timeout": "5s"}, nodes={"edge": {}}, failures=failures) == expected_s


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_a_paused_server_finds_that_its_callers_have_left(transport):
    failures = {"freeze": {"pause": "web-1", "at": "0.5s", "for": "2s"}}
    web = {"web": WORKER | {"when_caller_leaves": "stop"}}
    assert busy_s(web, {"timeout": "200ms", "transport": transport}, failures=failures) == 0.0


def test_settings_without_an_effect_get_notes():
    services = {
        "a": {"cpu": "1ms", "when_caller_leaves": "continue"},
        "b": {"cpu": "1ms", "when_caller_leaves": "skip_queued"},
    }
    users = {"arrivals": "poisson(1/s)", "timeout": "1s", "on_timeout": "cancel"}
    notes = sim.load({"services": services, "traffic": {name: users | {"to": name} for name in services}}).notes
    assert {note.what for note in notes} == {"on_timeout of a", "when_caller_leaves of b"}
