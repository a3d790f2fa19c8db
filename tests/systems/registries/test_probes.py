"""Liveness and startup probes, and the end of a pod, by the kubelet's rules. Times are worked out by hand."""

from collections.abc import Callable

import numpy as np
import pytest

from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.scenario import load_text
from sim.scenario.analysis.operational import explain
from tests.validation.reference.kernel_mutants import Mutant, planted

SYSTEM = """
run: {duration: 100s, warmup: 0s, drain: 1s, window: 100s}
services: {api: {io: 10ms}}
traffic: {users: {to: api, arrivals: {every: {period: 1h, at: 1s}}}}
"""
LIVE, HANGS = "services.api.liveness_probe={}", "failures.x={at: 10s, pause: api-1}"
SLOW_BOOT = "services.api.start={boot: 45s}", "failures.x={at: 10s, restart: api-1}"
STOPS = "failures.x={at: 10s, restart: api-1, graceful: true, for: 20s}"


def run_of(*settings: str) -> Run:
    return Simulation(load_text(SYSTEM, "s.yaml", settings).resolve("baseline")).run()


def times(run: Run, event: str) -> list[float]:
    return [line.time_s for line in run.logged(event) if line.subject == "api-1"]


def check_a_process_that_hangs() -> None:
    """The first probe comes within 10 s, and the third fails 21 s later. The process does not hear SIGTERM, so it is
    killed after 30 s. The next one is well."""
    run = run_of(LIVE, HANGS)
    [failed_s] = times(run, "restarted")
    assert 31.0 <= failed_s <= 41.0
    for event in ("killed", "down", "up", "resumed"):
        assert times(run, event) == pytest.approx([failed_s + 30.0])
    assert not times(run_of("services.api.liveness_probe={endpoint: none}", HANGS), "restarted")


def check_failures_in_a_row() -> None:
    """Two pauses that cost two probes each, with a good one between them."""
    pauses = "failures={a: {at: 10s, pause: api-1, for: 21s}, b: {at: 41s, pause: api-1, for: 21s}}"
    assert not times(run_of(LIVE, pauses), "restarted")


def check_the_back_off() -> None:
    """Every probe fails. The first restart is at once, then after 10 s, 20 s, 40 s."""
    run = run_of("services.api.fail=100%", "services.api.liveness_probe={period: 1s, endpoint: main}")
    assert np.subtract(times(run, "up")[:4], times(run, "down")[:4]) == pytest.approx([0.0, 10.0, 20.0, 40.0])


def check_a_slow_boot() -> None:
    """Three probes in 30 s never let it boot for 45 s. A delay or a startup probe does."""
    assert not times(run_of(LIVE, *SLOW_BOOT), "up")
    for cure in ("liveness_probe.initial_delay=25s", "startup_probe={failures: 6}"):
        run = run_of(LIVE, *SLOW_BOOT, f"services.api.{cure}")
        assert (times(run, "up"), times(run, "restarted")) == ([55.0], [])
    failed = run_of(*SLOW_BOOT, "services.api.startup_probe={failures: 2}").logged("restarted")[0]
    assert failed.detail == "startup"
    assert 20.0 <= failed.time_s <= 30.0


def check_readiness_waits() -> None:
    """It is up at 15 s, but ready only with its first startup probe, after 43 s."""
    probe = "services.api.startup_probe={initial_delay: 33s, period: 1s}"
    run = run_of("registry={kubernetes: {servers: 1}}", "services.api.start={boot: 5s}", SLOW_BOOT[1], probe)
    [ready_s] = times(run, "healthy")
    assert 43.0 < ready_s < 44.1


def ending(stop: str, io: str = "8s", *more: str) -> tuple[float, dict[str, int], list[int]]:
    """Told to stop at 10 s, with requests every 4 s from 9 s: when it ends, their outcomes, and those of kills."""
    arrivals = "traffic.users.arrivals={every: {period: 4s, at: 9s}}", "run.duration=18s", "run.drain=1min"
    run = run_of(STOPS, f"services.api={{io: {io}, stop: {stop}}}", *arrivals, *more)
    outcomes = {name: count for name, count in run.scope("source", "users").cohort.outcomes.items() if count}
    return min(times(run, "down"), default=np.inf), outcomes, [line.number for line in run.logged("killed")]


def check_sigterm() -> None:
    """After the hook the process ends at once, or refuses new requests and finishes the others."""
    assert ending("{pre_stop: 5s, on_sigterm: exit}") == (pytest.approx(15.0), {"reset": 2, "refused": 1}, [])
    end_s, outcomes, killed = ending("{pre_stop: 5s}", "8s", "run.duration=24s")
    assert (outcomes, killed) == ({"ok": 2, "refused": 2}, [])
    assert 21.0 <= end_s <= 21.5


def check_sigkill() -> None:
    """The grace period includes the hook. After a hook that takes all of it, the process has 2 s."""
    assert ending("{pre_stop: 5s}", "40s") == (pytest.approx(40.0), {"reset": 2, "refused": 1}, [2])
    assert ending("{pre_stop: 9s, grace: 4s}") == (pytest.approx(16.0), {"reset": 2, "refused": 1}, [2])
    assert ending("{on_sigterm: ignore, grace: 8s}")[:2] == (pytest.approx(18.0), {"ok": 1, "reset": 2})


def check_side_by_side() -> None:
    """Kubernetes hears of it at once. Consul hears of it from the process, after the hook."""
    for registry, at_s in (("{kubernetes: {servers: 1}}", 10.0), ("consul", 15.0)):
        run = run_of(STOPS, f"registry={registry}", "services.api={io: 10ms, drain: 1s, stop: {pre_stop: 5s}}")
        assert times(run, "deregistered")[0] == pytest.approx(at_s, abs=0.5)
        assert [*times(run, "down"), *times(run, "up")] == pytest.approx([16.0, 36.0])


PROBES, STOP = "sim.systems.registries.kubernetes.probes", "sim.engine.lifecycle.stops"
MUTANTS = [
    (check_a_process_that_hangs, Mutant(PROBES, "ProbedContainer._record_result", "failures >=", "failures >")),
    (check_failures_in_a_row, Mutant(PROBES, "ProbedContainer._record_result", "0 if passed", "before if passed")),
    (check_the_back_off, Mutant("sim.engine.lifecycle.memory", "OomKiller.restart", "self._backoff_s(name)", "0.0")),
    (check_a_slow_boot, Mutant(PROBES, "ProbedContainer._is_probed", "self.has_started == (kind == LIVENESS)", "True")),
    (check_readiness_waits, Mutant(PROBES, "ProbedContainer._record_result", "self.on_started()", "pass")),
    (check_sigterm, Mutant(STOP, "PodTerminator._run_termination", 'row["closed"] = 1', "pass")),
    (check_sigkill, Mutant(STOP, "PodTerminator._run_termination", "hook_s + LEAST_GRACE_S", "hook_s")),
    (check_side_by_side, Mutant(STOP, "PodTerminator.delete_pod", "daemon.is_of_pod", "True")),
]


@pytest.mark.parametrize("check", [check for check, _ in MUTANTS])
def test_the_kubelet_follows_its_source(check: Callable[[], None]) -> None:
    check()


@pytest.mark.parametrize("check, mutant", MUTANTS)
def test_kubelet_mutants_are_caught(check: Callable[[], None], mutant: Mutant) -> None:
    with planted(mutant), pytest.raises(AssertionError):
        check()


def test_a_new_version_that_never_starts_replaces_nothing() -> None:
    rollout = "rollouts.new={at: 5s, service: api, change: {start: {boot: 45s}}}"
    run = run_of(LIVE, rollout)
    assert {line.subject for line in run.logged("restarted")} == {"api-new-1"}
    assert not times(run, "stopping")
    told = explain(load_text(SYSTEM, "s.yaml", [LIVE, rollout]).resolve("baseline")).limits
    assert any("gives up after 20 s to 30 s: it may never start" in sentence for sentence in told)
