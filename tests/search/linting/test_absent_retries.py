"""Lint rules and analyses count only the attempts that the model makes."""

import pytest

import sim
from sim.engine.simulation import Simulation
from sim.search.linting.suspects import collect_suspicions
from sim.search.system import LintedSystem

SYSTEM = """
run: {duration: 4s, warmup: 0s, drain: 30s, replications: 1}
services:
  proxy: {steps: [{call: app}]}
  app: {concurrency: {threads: 2}, io: 50ms}
traffic: {users: {to: proxy, arrivals: constant(30/s)}}
"""
CALL = "services.proxy.calls.app"
RETRY = f"{CALL}={{timeout: 1s, retry: {{attempts: 4, backoff: none}}}}"
NGINX = "services.proxy.profile=nginx", f"{CALL}.read_timeout=1s"
CASES = {
    "plain": ((RETRY,), 4),
    "nginx with one server": (NGINX, 1),
    "nginx with three servers": ((*NGINX, "services.app.instances=3", f"{CALL}.balance=round_robin"), 3),
    "each server once": ((RETRY, f"{CALL}.retry.server=once"), 1),
    "the balancer tries each once": ((RETRY, f"{CALL}.balance=nginx_round_robin"), 1),
    "no time left": ((RETRY, f"{CALL}.total_timeout=1s"), 1),
    "time for two": ((RETRY, f"{CALL}.deadline=1.5s"), 2),
    "an inherited deadline": ((RETRY, "traffic.users.deadline=800ms"), 1),
    "the caller leaves": ((RETRY, "traffic.users.timeout=800ms", "services.proxy.when_caller_leaves=stop"), 1),
    "the caller leaves unnoticed": ((RETRY, "traffic.users.timeout=800ms"), 4),
    "other failures": ((RETRY, f"{CALL}.retry.on=[refused]"), 1),
}


def linted(*overrides: str) -> LintedSystem:
    return LintedSystem(sim.load_text(SYSTEM, "my.yaml", overrides), "baseline", "my.yaml")


@pytest.mark.parametrize("overrides, attempts", CASES.values(), ids=CASES)
def test_lint_counts_the_attempts_at_a_frozen_server_as_a_run_does(overrides: tuple[str, ...], attempts: int) -> None:
    system = linted(*overrides)
    assert system.attempts_after_timeouts(system.calls_to["app"][0]) == attempts
    assert any("The retry of proxy" in str(one) for one in collect_suspicions(system)) == (attempts > 1)
    frozen = linted(
        *overrides, "failures.x={at: 0s, pause: app}", "traffic.users.arrivals=constant(1/s)", "run.duration=60s"
    )
    [calls] = Simulation(frozen.model).run()._calls_to["app"]
    assert calls.attempts["started"] / calls.total.offered == pytest.approx(attempts, rel=0.1)


@pytest.mark.parametrize(
    "outer, is_layered",
    [("{attempts: 3}", True), ("{attempts: 3, server: once}", False), ("{attempts: 3, on: [refused]}", False)],
)
def test_a_layer_multiplies_only_if_it_repeats_the_failures_below_it(outer: str, is_layered: bool) -> None:
    suspicions = collect_suspicions(linted(RETRY, f"traffic.users.retry={outer}"))
    assert any("layers multiply" in str(one) for one in suspicions) == is_layered


def test_the_analysis_adds_no_load_for_a_retry_without_a_server() -> None:
    failing = RETRY, "services.app.fail=50%"
    assert linted(*failing).rates_per_s["app"] == pytest.approx(30 * 1.875)
    assert linted(*failing, f"{CALL}.retry.server=once").rates_per_s["app"] == pytest.approx(30)
