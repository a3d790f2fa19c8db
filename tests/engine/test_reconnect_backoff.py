"""gRPC's reconnect back-off, rule by rule (grpc-go 1.60.1: clientconn.go, internal/backoff, pickfirst.go)."""

from typing import Any

import numpy as np
import pytest
from scipy.stats import ks_2samp

import sim
from sim.answer.causes.failures import summarize_failures
from sim.engine import Run, simulate
from sim.model.balancing import POLICIES
from sim.scenario import load_text
from tests.engine.test_connections import PINNED, causes, failed, run_of, served, system
from tests.validation.real.measure_grpc_reconnect import Case, simulated_delays_s

GRPC = "timeout: 1s, transport: grpc-go"
SLOW = "transport: {grpc-go: {reconnect_backoff: 10s}}"
LONG_OUTAGE = """
run: {duration: 351s, warmup: WARMUP}
services:
  front: {instances: 10, steps: [{call: history, transport: TRANSPORT, balance: pick_first, timeout: 1s}]}
  history: {io: 5ms}
traffic: {users: {to: front, arrivals: poisson(10/s)}}
failures: {down: {crash: history-1, at: 30s, for: 5min}}
"""


def after_crashes(
    policy: str, *crashes: tuple[str, float, float], servers: int = 1, more: str = "", **keys: Any
) -> Run:
    """Run with crashes, each given by its target, start and length in seconds. They start between two calls."""
    faults = (f"c{n}: {{crash: {to}, at: {at + 0.05}s, for: {length}s}}" for n, (to, at, length) in enumerate(crashes))
    return run_of(policy, f"instances: {servers}, io: 1ms", more=f"failures: {{{', '.join(faults)}}}\n{more}", **keys)


def test_clients_stay_away_after_a_long_outage_unless_the_backoff_is_capped() -> None:
    def availability(transport: str, after: str) -> float:
        text = LONG_OUTAGE.replace("TRANSPORT", transport).replace("WARMUP", after)
        requests = simulate(load_text(text, "s.yaml").resolve("baseline")).scope("source", "users").cohort
        return requests.outcomes["ok"] / requests.offered

    assert availability("grpc-go@1.60", "331s") < 0.7
    assert availability("{grpc-go: {max_reconnect_backoff: 10s}}", "342s") == 1.0
    assert availability("{grpc-go: {reconnect_backoff: none}}", "331s") == 1.0


def test_the_first_wait_is_one_second_and_success_resets_it() -> None:
    """The calls at 0, 0.1 … 1 s after the failed dial fail, and the server is back for the last eight."""
    run = after_crashes(GRPC, ("api-1", 1, 0.3), ("api-1", 5, 0.3))
    assert failed(run) == 2 * 11 and causes(run) == {"backing_off": 2 * 8}


def test_the_wait_grows() -> None:
    """The dials are 1, 1 + 1.6 and 1 + 1.6 + 2.56 s after the first one, with ±20 % on the last two waits."""
    assert failed(after_crashes(GRPC, ("api-1", 1, 3.1))) / 10 == pytest.approx(5.16, abs=0.2 * 4.16 + 0.1)


@pytest.mark.slow
@pytest.mark.parametrize("case", [Case("pick_first", 20), Case("round_robin", 100, 30)], ids=str)
def test_the_recovery_time_has_the_distribution_of_the_formula(case: Case) -> None:
    jitter = np.random.default_rng(1).uniform(0.8, 1.2, (5000, 20))
    dials_s = 1.0 + np.cumsum(np.minimum(1.6 ** np.arange(1, 21), case.cap_s or 120) * jitter, axis=1)
    expected_s = np.where(dials_s > case.outage_s, dials_s, np.inf).min(axis=1) - case.outage_s + 0.25
    assert ks_2samp(simulated_delays_s(case, 50), expected_s).pvalue > 0.001


def test_the_client_redials_without_any_call() -> None:
    assert failed(after_crashes(GRPC, ("api-1", 9, 3), duration="40s", arrivals="constant(0.1/s)")) == 1


def test_a_dial_to_a_dead_host_may_take_as_long_as_the_next_wait() -> None:
    """The first dial lasts 10 s, and so does the wait. The second is retransmitted after 1, 2 and 3 s, and succeeds."""
    policy = "transport: {grpc-go: {reconnect_backoff: 10s, connect_timeout: 500ms}}"
    run = run_of(policy, "io: 1ms", "40s", more="failures: {x: {crash: api-host-1, at: 0s, for: 22.5s}}")
    assert failed(run) / 10 == pytest.approx(23.0, abs=0.15)


@pytest.mark.parametrize("balance", sorted(name for name, one in POLICIES.items() if one.__module__.startswith("sim.")))
def test_every_balancer_skips_a_server_in_backoff(balance: str) -> None:
    balance = f"{{{balance}: {{weights: [3, 2, 1]}}}}" if "weights" in POLICIES[balance].parameters else balance
    assert failed(after_crashes(f"{GRPC}, balance: {balance}", ("api-1", 1, 20), servers=3)) <= 1


def test_round_robin_takes_a_server_back_once_it_is_connected() -> None:
    run = after_crashes(f"{SLOW}, balance: round_robin", ("api-1", 1, 1), servers=2, duration="20s")
    assert failed(run) == 0 and served(run) == pytest.approx([50, 150], abs=2)


def test_pick_first_tries_all_addresses_again_when_it_loses_its_server() -> None:
    assert failed(after_crashes(f"{SLOW}, balance: pick_first", ("api-1", 1, 1), ("api-2", 4, 9), servers=2)) == 2


def test_a_redial_of_a_shared_address_is_balanced_again() -> None:
    assert failed(after_crashes(PINNED + "grpc-go", ("api-1", 1, 9), ("api-2", 1, 9), servers=3)) <= 30
    assert failed(after_crashes(PINNED + "grpc-go", ("[api-1, api-2]", 1, 0.3), servers=2)) == 11


def test_an_idle_client_stops_redialling() -> None:
    """It is idle when its first wait ends, so the call after the server's return dials at once."""
    policy = "transport: {grpc-go: {reconnect_backoff: 8s, idle_timeout: 5s}}"
    assert failed(after_crashes(policy, ("api-1", 9, 10), duration="25s", arrivals="constant(0.1/s)")) == 1


def test_a_restarted_client_has_no_backoff() -> None:
    assert failed(after_crashes(SLOW, ("api-1", 1, 1), ("web-1", 2, 1))) == 20


def test_a_server_that_leaves_the_view_and_returns_has_no_backoff() -> None:
    policy = SLOW + ", health: {haproxy: {interval: 200ms, fall: 2, rise: 1}}"
    assert failed(after_crashes(policy, ("api-1", 1, 2))) <= 23


def test_a_user_who_never_pauses_does_not_stop_the_clock() -> None:
    run = after_crashes(GRPC, ("api-1", 1, 0.3), duration="3s", arrivals="{closed: {users: 1, think: 0s}}")
    assert run.stopped is None and failed(run) > 0


def test_the_answer_tells_the_outage_from_the_backoff_after_it() -> None:
    fault = "failures: {down: {crash: api-1, at: 1050ms, for: 300ms}}"
    text = summarize_failures(sim.run(system(GRPC, "io: 1ms", more=fault), workers=1), "baseline").sentence
    assert "8 failed during the back-off" in text and "3 refused" in text
