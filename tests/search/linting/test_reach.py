"""Lint follows only the calls that a request can make, and spends its budget on trials that fit."""

from pathlib import Path

import sim
from sim.search.linting.rule import RULES, LintSuspicion, LintTrial, Urgency
from sim.search.linting.suspects import collect_suspicions
from sim.search.system import LintedSystem

PATHS = Path(__file__).parents[1] / "cases" / "lint-impossible-retry-path.yaml"


def suspicions(rule, changes=()):
    system = LintedSystem(sim.load(PATHS).changed(changes), "baseline", "paths.yaml")
    return [suspicion for suspicion in collect_suspicions(system) if suspicion.rule == rule]


def test_retries_multiply_only_along_a_possible_path():
    assert [one.title for one in suspicions("layered_retries")] == ["Retries in 2 layers multiply to 6 attempts at db"]


def test_a_retry_cannot_overload_a_service_that_it_never_reaches():
    (found,) = suspicions("retry_collapse", {"services.api.steps": "[{cpu: 150ms}]"})
    assert found.subject == "gateway → api" and "drivers" not in found.why


def test_a_cycle_of_services_is_no_cycle_of_endpoints():
    changes = {
        "services.gateway.concurrency": "{threads: {workers: 4}}",
        "services.api": "{endpoints: {main: [{call: db}], back: [{call: gateway.ping}]}}",
        "traffic.hooks": "{to: api.back, arrivals: poisson(1/s)}",
    }
    for endpoint, count in (("main", 0), ("back", 1)):
        book = {"services.gateway.endpoints.book": f"[{{call: api.{endpoint}}}]"}
        assert len(suspicions("nested_calls", changes | book)) == count


def test_calls_of_an_unused_endpoint_are_not_suspected():
    for endpoint, count in (("unused", 0), ("book", 1)):
        changes = {f"services.gateway.endpoints.{endpoint}": "[{call: db, timeout: 1ms}]"}
        assert len(suspicions("short_timeout", changes)) == count


def test_trials_that_are_too_large_leave_the_budget_to_the_others(monkeypatch):
    large = tuple(LintTrial("it is busy", {"run.load": f"{n}00000%"}, Urgency.NOW) for n in (1, 2, 3))
    monkeypatch.setitem(RULES, "large", lambda _: [LintSuspicion("db", "Large", "", "", large, (), 1.0)])
    found = sim.lint(PATHS, rules=["large", "layered_retries"], work=0.03, workers=1)
    assert [one.suspicion.rule for one in (*found.findings, *found.not_tried)] == ["layered_retries", "large"]


def test_a_tolerated_failure_is_repeated_only_after_a_timeout():
    for timeout, count in (("50ms", 0), ("3s", 1)):
        changes = {"services.gateway.endpoints.ping": f"[{{call: db, optional: true, timeout: {timeout}}}]"}
        assert len(suspicions("layered_retries", changes)) == count
