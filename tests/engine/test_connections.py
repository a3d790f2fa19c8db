"""The connection life cycle, rule by rule. `tests/validation/real/test_connections.py` has measurements of real
programs."""

import os
import subprocess
import sys
from itertools import pairwise
from typing import Any

import pandas as pd
import pytest

import sim
from sim.answer.causes.failures import summarize_failures
from sim.engine import Simulation, simulate
from sim.engine.observed.run import Run
from sim.kernel.state.codes import OPEN
from sim.kernel.state.tables import annex
from sim.scenario import Scenario, load_text
from sim.scenario.analysis import explain
from tests.answer.busiest import busiest

SYSTEM = """\
scenario: s
run: {{duration: {duration}, warmup: 0s, window: 1s, drain: 30s, replications: 1}}
network: {{same_zone: {{latency: 1ms}}}}
services:
  web: {{instances: {webs}, steps: [{{call: api}}], calls: {{api: {{{policy}}}}}}}
  api: {{{api}}}
traffic: {{users: {{to: web, arrivals: {arrivals}}}}}
{more}
"""
PINNED = "balance: round_robin, balance_by: connection, transport: "


def system(
    policy: str, api: str, duration: str = "10s", arrivals: str = "constant(10/s)", webs: int = 1, more: str = ""
) -> Scenario:
    keys = {"policy": policy, "api": api, "duration": duration, "arrivals": arrivals, "webs": webs, "more": more}
    return load_text(SYSTEM.format(**keys), "s.yaml")


def run_of(*parts: Any, **keys: Any) -> Run:
    return simulate(system(*parts, **keys).resolve("baseline"))


def served(run: Run) -> list[int]:
    return [
        scope.total.outcomes["ok"] for scope in run.scopes if scope.kind == "instance" and scope.name.startswith("api")
    ]


def failed(run: Run) -> int:
    return run.scope("source", "users").unsuccessful_count


def causes(run: Run) -> dict[str, int]:
    return run.scope("call", "web.main → api.main").causes


def turns(policy: str, api: str, duration: str) -> list[tuple[float, str]]:
    """When the requests begin to go to another server, and to which."""
    simulation = Simulation(system(policy, api, duration).resolve("baseline"))
    found: list[tuple[float, str]] = []

    def watch() -> Any:
        while True:
            yield simulation.env.timeout(0.1)
            rows = annex(simulation.tables.state)["connection"][:4]
            if (now := str(rows["server"][rows["state"] == OPEN])) not in ("[]", found[-1][1] if found else ""):
                found.append((simulation.env.now, now))

    simulation.env.process(watch())
    assert failed(simulation.run()) == 0
    return found


# One address ---------------------------------------------------------------------------------------------------------


@pytest.mark.quick
def test_one_address_has_one_connection_and_further_requests_wait() -> None:
    """Two streams, half a second each: four requests a second, of ten."""
    run = run_of(PINNED + "{grpc-go: {streams: 2}}", "instances: 4, io: 500ms", "4s")
    assert failed(run) == 0
    assert served(run)[1:] == [0, 0, 0]
    assert run.scope("source", "users").throughput_per_s == pytest.approx(14 / 4), "seven rounds of two end in 4 s"


@pytest.mark.quick
def test_a_waiting_request_takes_the_first_free_connection_to_any_server() -> None:
    scenario = system(PINNED + "{tcp: {max_connections: 2}}", "instances: 4, io: 500ms", "4s")
    run = simulate(scenario.resolve("baseline"))
    first, second, *others = served(run)
    assert abs(first - second) <= 1
    assert others == [0, 0]


@pytest.mark.quick
def test_traces_name_the_server_that_a_request_reached() -> None:
    traced = sim.trace(system(PINNED + "{tcp: {max_connections: 2}}", "instances: 4, io: 500ms", "4s"))
    counts = pd.Series(traced.spans["instance"]).value_counts()
    assert abs(counts["api-1"] - counts["api-2"]) <= 1


@pytest.mark.quick
def test_a_new_connection_goes_to_the_server_with_the_fewest_of_all_clients() -> None:
    for balance in ("fewest_connections", "haproxy_leastconn, balance_by: connection"):
        run = run_of(f"balance: {balance}, transport: grpc-go", "instances: 6, io: 1ms", "3s", webs=6)
        assert min(served(run)) >= 4


# Age -----------------------------------------------------------------------------------------------------------------


@pytest.mark.quick
def test_a_server_closes_a_connection_at_its_maximum_age_with_jitter() -> None:
    """grpc-go, `MaxConnectionAge`: "a random jitter of +/-10% will be added". No request fails."""
    times = [at_s for at_s, _ in turns(PINNED + "grpc-go", "instances: 2, io: 20ms, max_connection_age: 4s", "50s")]
    ages = [later - earlier for earlier, later in pairwise(times)]
    assert 3.5 <= min(ages) < 3.9 < 4.15 < max(ages) <= 4.6


@pytest.mark.quick
def test_a_client_closes_a_connection_at_its_maximum_age() -> None:
    run = run_of(PINNED + "{grpc-go: {max_connection_age: 1950ms}}", "instances: 5, io: 300ms")
    assert failed(run) == 0
    assert served(run)[1:] == [20] * 4


@pytest.mark.quick
def test_the_lower_bound_on_requests_holds() -> None:
    """Also for those that wait: their new connection gets a server of its own."""
    for client, server in ((7, 50), (50, 7)):
        policy = PINNED + f"{{tcp: {{max_connections: 1, max_requests_per_connection: {client}}}}}"
        run = run_of(policy, f"instances: 6, io: 300ms, max_requests_per_connection: {server}", "3s")
        assert served(run)[:4] == [7] * 4


@pytest.mark.quick
def test_a_stopping_server_disconnects_its_clients() -> None:
    """Without GOAWAY the requests that it has at the end of its drain would be reset."""
    restart = "failures: {x: {at: 2s, restart: api-1, graceful: true, for: 20s}}"
    run = run_of(PINNED + "grpc-go", "instances: 2, io: 300ms, drain: 1s", "5s", more=restart)
    assert failed(run) == 0
    assert served(run)[0] == pytest.approx(20, abs=1)


# Idle ----------------------------------------------------------------------------------------------------------------

GAP = "{closed: {users: 1, think: 999ms}}"
"""The next request reaches the server 1.001 s after it has answered."""


@pytest.mark.quick
def test_a_request_that_crosses_the_servers_close_is_reset() -> None:
    run = run_of("transport: tcp", "io: 1ms, keep_alive: 1s", arrivals=GAP)
    assert causes(run) == {"closed_idle": failed(run)}
    assert failed(run) >= 4


@pytest.mark.quick
def test_no_reset_if_the_client_closes_first_or_uses_http2() -> None:
    for transport in ("{tcp: {idle_timeout: 900ms}}", "grpc-go"):
        assert failed(run_of(f"transport: {transport}", "io: 1ms, keep_alive: 1s", arrivals=GAP)) == 0


@pytest.mark.quick
def test_a_connection_with_a_request_is_not_idle() -> None:
    assert failed(run_of("transport: tcp", "io: 3s, keep_alive: 1s", "2s")) == 0


# Counting ------------------------------------------------------------------------------------------------------------

KEEPS_FOUR = "transport: {tcp: {min_connections: 4}}"


@pytest.mark.quick
def test_idle_connections_count_towards_the_limit() -> None:
    run = run_of(KEEPS_FOUR, "io: 1ms, max_connections: 8", "3s", webs=3)
    assert causes(run) == {"too_many": failed(run)}
    assert failed(run) == 10


@pytest.mark.quick
def test_a_crashed_client_frees_its_connection_slots_unless_its_host_dies() -> None:
    def refused(whom: str) -> int:
        crash = f"failures: {{x: {{at: 3s, crash: {whom}}}}}"
        run = run_of(KEEPS_FOUR, "io: 1ms, max_connections: 4", "6s", webs=2, more=crash)
        return run.scope("call", "web.main → api.main").cohort.outcomes["refused"]

    assert refused("[web-1]") == pytest.approx(15, abs=1)
    assert refused("[web-host-1]") == pytest.approx(30, abs=1)


@pytest.mark.quick
def test_a_slot_is_freed_when_its_idle_connection_is_closed() -> None:
    run = run_of("transport: {tcp: {idle_timeout: 50ms}}", "io: 1ms, max_connections: 1", "3s", webs=3)
    assert failed(run) == 0


# Dead connections ----------------------------------------------------------------------------------------------------


def outage_s(keys: str, fault: str = "crash: api-host-1", kind: str = "grpc-go") -> float:
    """For how long the requests of a pinned client fail."""
    policy = "timeout: 200ms, " + PINNED + f"{{{kind}: {{{keys}}}}}"
    return failed(run_of(policy, "instances: 2, io: 1ms", "12s", more=f"failures: {{x: {{at: 2050ms, {fault}}}}}")) / 10


@pytest.mark.quick
def test_a_ping_ends_a_dead_connection() -> None:
    """After `ping` without anything to read, and `ping_timeout` more. TCP's probes are silent while data waits."""
    assert outage_s("streams: 100, ping: 2s, ping_timeout: 3s", kind="tcp") == pytest.approx(5.0, abs=0.15)
    assert outage_s("keep_alive: 1s, keep_alive_every: 1s, keep_alive_probes: 1") == pytest.approx(10.0, abs=0.15)


@pytest.mark.quick
def test_pings_of_grpc_also_set_the_user_timeout() -> None:
    assert outage_s("ping: 2s, ping_timeout: 3s") == pytest.approx(3.0, abs=0.15)
    assert outage_s("ping: 2s, ping_timeout: 3s, user_timeout: 4s") == pytest.approx(4.0, abs=0.15)


@pytest.mark.quick
def test_the_user_timeout_closes_a_dead_connection() -> None:
    assert outage_s("user_timeout: 4s") == pytest.approx(4.0, abs=0.15)


@pytest.mark.quick
def test_only_a_ping_detects_a_paused_process() -> None:
    assert outage_s("ping: 2s, ping_timeout: 3s", "pause: api-1") == pytest.approx(5.0, abs=0.15)
    assert outage_s("user_timeout: 4s", "pause: api-1") == pytest.approx(10.0, abs=0.15)


@pytest.mark.quick
def test_a_ping_that_is_answered_ends_nothing() -> None:
    assert failed(run_of(PINNED + "{grpc-go: {ping: 1s, ping_timeout: 1s}}", "io: 5s", "1s")) == 0


# Lookups -------------------------------------------------------------------------------------------------------------


@pytest.mark.quick
def test_a_client_that_keeps_the_answer_does_not_ask_again() -> None:
    """A lookup takes a round trip of 2 ms, and so do the dial and the request."""
    for keep, mean_s in (("ttl", 0.007), ("1s", 0.0052), ("forever", 0.005)):
        run = run_of("transport: nginx", "io: 1ms", "5s", more=f"registry: {{dns: {{keep: {keep}}}}}")
        assert run.scope("source", "users").latency.mean_s == pytest.approx(mean_s, abs=5e-5)


# Words ---------------------------------------------------------------------------------------------------------------


@pytest.mark.quick
def test_run_names_the_cause_and_explain_warns_of_it() -> None:
    scenario = system(KEEPS_FOUR, "io: 1ms, max_connections: 8", "3s", webs=3)
    assert "10 refused by api: too many connections" in summarize_failures(sim.run(scenario), "baseline").sentence
    assert any("serves 8 connections" in sentence for sentence in explain(scenario.resolve("baseline")).limits)


@pytest.mark.quick
def test_explain_knows_that_one_connection_uses_one_server() -> None:
    found = explain(system(PINNED + "grpc-go", "instances: 4, cores: 1, cpu: 50ms").resolve("baseline"))
    assert [(station.name, station.utilization) for station in found.bottleneck] == [("api-host-1", pytest.approx(0.5))]


@pytest.mark.quick
def test_run_knows_that_an_autoscaler_cannot_help_one_connection() -> None:
    api = "instances: 3, cores: 1, cpu: 50ms, autoscale: {kubernetes: {min: 3, max: 8, cpu: 60%}}"
    first = busiest(sim.run(system(PINNED + "grpc-go", api)))
    assert first.utilization == pytest.approx(0.5, rel=0.02)


@pytest.mark.slow
def test_every_mutant_is_caught() -> None:
    command = [sys.executable, "-m", "tests.engine.connection_mutants"]
    environment = {**os.environ, "NUMBA_DISABLE_JIT": "1"}
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
