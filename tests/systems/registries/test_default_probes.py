"""A probe that names no endpoint needs a worker, but runs none of the service's steps."""

from typing import Any

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.model import HealthCheck
from sim.systems.registries import REGISTRIES

NIGHTLY = """
scenario: nightly
run: {duration: 65s, warmup: 0s, replications: 1}
services:
  web: {steps: [{cpu: 1ms}, {call: report}]}
  report: {endpoints: {build: [{io: 1ms}, {call: db}]}}
  db: {cpu: 1ms}
traffic: {users: {to: web, arrivals: constant(1/s)}}
"""
CHECKS = {f"registry {kind}": {"registry": kind} for kind in REGISTRIES}
CHECKS |= {f"{kind} probe": {f"services.report.{kind}_probe": "{}"} for kind in ("liveness", "startup")}
CHECKS |= {"own readiness probe": {"registry": "kubernetes", "services.report.readiness_probe": "{period: 1s}"}}
CHECKS |= {f"caller's {name}": {"services.web.calls.report.health": name} for name in HealthCheck.versions}
CHECKS |= {
    f"dns with {name}": {"registry": f"{{dns: {{health: {name}}}}}"} for name in HealthCheck.versions if name != "envoy"
}
CHECKS["startup probe"]["failures.x"] = "{at: 10500ms, restart: report-1, for: 1s}"
PROBING = ["registry kubernetes", "registry consul", "liveness probe"]


def run_of(text: str, changes: dict[str, Any]) -> Run:
    return sim.run(sim.load_text(text, "s.yaml", changes), workers=1).runs[0]


def probes_sent(run: Run, service: str) -> int:
    calls = (scope for scope in run.scopes if scope.kind == "call")
    return sum(one.total.offered for one in calls if one.call.caller.probe and one.call.to.service == service)


@pytest.mark.parametrize("check", CHECKS)
def test_no_default_check_runs_steps(check: str) -> None:
    run = run_of(NIGHTLY, CHECKS[check])
    assert run.scope("call", "report.build → db.main").total.offered <= run.scope("source", "users").total.offered
    assert probes_sent(run, "report") or check not in (*PROBING, "startup probe", "own readiness probe")
    assert not [scope.name for scope in run.scopes if scope.kind == "endpoint" and scope.name.endswith(".health")]


@pytest.mark.parametrize("check", PROBING)
def test_an_endpoint_called_health_runs(check: str) -> None:
    endpoints = {"services.report.endpoints": "{main: [], health: [{call: db}]}"}
    run = run_of(NIGHTLY, {**endpoints, "services.report.endpoints.build": "null", **CHECKS[check]})
    assert run.scope("call", "report.health → db.main").total.offered == probes_sent(run, "report") > 0


@pytest.mark.parametrize(
    "changes",
    [
        {"registry": "kubernetes", "services.report.readiness_probe": "{endpoint: build}"},
        {"services.report.liveness_probe": "{endpoint: build}"},
        {"services.web.calls.report.health": "{haproxy: {endpoint: build}}"},
    ],
)
def test_an_endpoint_that_the_probe_names_runs(changes: dict[str, str]) -> None:
    run = run_of(NIGHTLY, changes)
    expected = run.scope("source", "users").total.offered + probes_sent(run, "report")
    assert run.scope("endpoint", "report.build").total.offered == expected


@pytest.mark.parametrize("check", PROBING)
@pytest.mark.parametrize("concurrency", ["{threads: {workers: 1}}", "event_loop"])
def test_overload_fails_a_default_probe(check: str, concurrency: str) -> None:
    overloaded = {"services.report.concurrency": concurrency, "services.report.endpoints.build": "[{cpu: 3s}]"}
    run = run_of(NIGHTLY, CHECKS[check] | overloaded)
    assert "report-1" in {line.subject for event in ("unhealthy", "restarted") for line in run.logged(event)}


def test_a_registry_cannot_probe_an_endpoint_that_a_service_lacks() -> None:
    with pytest.raises(DsimError, match="probes the endpoint build, which web does not have"):
        run_of(NIGHTLY, {"registry": "{dns: {health: {route53@2024: {endpoint: build}}}}"})


def test_a_new_version_runs_no_steps_either() -> None:
    rollout = "{at: 5s, service: report, change: {cores: 2}}"
    run = run_of(NIGHTLY, {"registry": "kubernetes", "rollouts.v2": rollout})
    assert run.scope("instance", "report-new-1").total.offered
    assert run.scope("call", "report.build → db.main").total.offered <= run.scope("source", "users").total.offered


def test_a_standby_passes_its_default_probes() -> None:
    elected = {"stores.locks": "etcd", "services.report.leader_elected": "{store: locks}"}
    run = run_of(NIGHTLY, elected | {"services.report.instances": "2", "services.report.liveness_probe": "{}"})
    assert not run.logged("restarted")


def test_a_report_that_nobody_calls_loads_nothing() -> None:
    report = "[{parallel: {times: 4, of: [[{repeat: {times: 3000, steps: [{call: db}]}}]]}}]"
    changes = {"registry": "kubernetes", "services.web.steps": "[{call: db}]"}
    run = run_of(NIGHTLY, changes | {"services.report.endpoints.build": report})
    assert run.scope("endpoint", "db.main").total.offered == run.scope("source", "users").total.offered
