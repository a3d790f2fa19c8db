"""The fault `errors`: instances that fail fast."""

import json
import math

import pytest

import sim
from sim.core.errors import ScenarioErrors

pytestmark = pytest.mark.quick

REQUESTS = 3000
"""The requests of a run. The faults last for all of it."""


def load(fault: dict, web: dict | None = None, **sections):
    tree = {
        "run": {"duration": "30s", "warmup": "0s", "replications": 1},
        "nodes": {"app": {"count": 3, "zones": ["a", "b", "c"]}, "edge": {"zones": ["a"]}},
        "services": {
            "proxy": {"nodes": "edge", "steps": [{"call": "web"}], "calls": {"web": {"balance": "round_robin"}}},
            "web": {"nodes": "app", "instances": 3, "io": "100ms"} | (web or {}),
        },
        "traffic": {"users": {"to": "proxy", "arrivals": "constant(100/s)"}},
        "failures": {"broken": {"at": "0s"} | fault},
    }
    tree["services"]["proxy"]["calls"]["web"] |= sections.pop("call", {})
    tree["failures"] |= sections.pop("failures", {})
    return sim.load_text(json.dumps(tree | sections), "errors.yaml")


def failed_share(scenario) -> float:
    return 1.0 - sim.run(scenario, workers=1).summary().iloc[0].answered_share


@pytest.mark.parametrize(
    "target, share",
    [("web-3", 1 / 3), ("app-3", 1 / 3), ({"zone": "c"}, 1 / 3), (["web-1", {"zone": "b"}], 2 / 3), ("web", 1.0)],
    ids=str,
)
def test_every_kind_of_target_fails_its_requests(target, share: float) -> None:
    assert failed_share(load({"errors": target})) == pytest.approx(share, abs=1 / REQUESTS)


def test_the_errors_take_no_time_and_end_with_the_fault() -> None:
    [run] = sim.run(load({"errors": "web", "at": "10s", "for": "6s"}), workers=1).runs
    assert run.scope("endpoint", "web.main").total.outcomes["error"] == pytest.approx(600, abs=1)
    in_system = dict(run.windows.columns_of_kind("instance"))["web-1"]["in_system"]
    assert in_system[(run.windows.start_s >= 11.0) & (run.windows.start_s < 15.0)].max() == 0.0


def test_overlapping_shares_are_independent() -> None:
    other = {"other": {"at": "0s", "errors": "web", "share": "50%"}}
    expected = 1.0 - 0.7 * 0.5
    error = math.sqrt(expected * (1.0 - expected) / REQUESTS)
    assert failed_share(load({"errors": "web", "share": "30%"}, failures=other)) == pytest.approx(
        expected, abs=4 * error
    )


def test_each_attempt_draws_again() -> None:
    scenario = load({"errors": "web", "share": "50%"}, call={"retry": {"attempts": 2, "on": ["error"]}})
    assert failed_share(scenario) == pytest.approx(0.25, abs=4 * math.sqrt(0.25 * 0.75 / REQUESTS))


def test_a_server_that_fails_fast_attracts_the_requests_of_least_connections() -> None:
    """Each healthy server gets a request only when it is idle: one in 100 to 130 ms, of the 100 a second."""
    served = 1.0 - failed_share(load({"errors": "web-3"}, call={"balance": "least_conn"}))
    assert 2 / 0.13 / 100 < served <= 2 / 0.1 / 100


def test_only_a_health_check_that_calls_an_endpoint_notices() -> None:
    check = {"interval": "1s", "fall": 2}
    connects, calls = (
        failed_share(load({"errors": "web-3"}, call={"health": {"haproxy": check | more}}))
        for more in ({}, {"endpoint": "main"})
    )
    assert connects == pytest.approx(1 / 3, abs=1 / REQUESTS)
    assert 0.0 < calls <= 2.01 / 30 / 3


def test_a_readiness_probe_takes_the_instance_out_of_its_service() -> None:
    probes = {"readiness_probe": {"endpoint": "main", "period": "1s", "failures": 2}}
    assert 0.0 < failed_share(load({"errors": "web-3"}, probes, registry="kubernetes")) < 5 / 30 / 3


def test_the_failures_name_the_fault_as_their_reason() -> None:
    assert "failed on arrival by a fault in web" in " ".join(str(sim.run(load({"errors": "web-3"}), workers=1)).split())


@pytest.mark.parametrize(
    "fault, text",
    [({"errors": "wep-3"}, "web-3"), ({"errors": {"zone": "d"}}, "zone"), ({"errors": "web", "share": "120%"}, "100")],
)
def test_mistakes_are_refused(fault: dict, text: str) -> None:
    with pytest.raises(ScenarioErrors, match=text):
        load(fault)
