"""The protections of a shared cache against stampedes: the lock, stale responses, and jitter of the TTL."""

import numpy as np
import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.engine.observed.run import Run

ORIGIN_DOWN = "failures: {down: {at: 2s, crash: origin-1}}"


def scenario(
    keys: str, origin: str = "io: 950ms", *, seconds: int = 2, more: str = "", store: str = "redis", key_count: int = 1
) -> sim.Scenario:
    """Return a cache in front of an origin, with a request every 100 ms."""
    return sim.load_text(
        f"""
scenario: stampede
run: {{duration: {seconds}s, warmup: 0s, drain: 30s, replications: 1}}
stores: {{hot: {store}}}
services:
  api: {{instances: 2, steps: [{{call: origin}}], calls: {{origin: {{cache: {{shared: {{in: hot, {keys}}}}}}}}}}}
  origin: {{{origin}}}
traffic: {{users: {{to: api, arrivals: constant(10/s), key: uniform({key_count})}}}}
{more}
""",
        "stampede.yaml",
    )


def run_of(*arguments: str, **keywords: int | str) -> Run:
    return Simulation(scenario(*arguments, **keywords).resolve("baseline")).run()  # type: ignore[arg-type]


def offered(run: Run, endpoint: str = "origin.main") -> int:
    return run.scope("endpoint", endpoint).total.offered


def successes(run: Run) -> int:
    return run.scope("source", "users").total.outcomes["ok"]


def total_latency_s(run: Run) -> float:
    return run.scope("source", "users").latency.mean_s * successes(run)


def test_the_lock_leaves_one_call_per_key_and_wakes_the_waiters_at_once() -> None:
    assert offered(run_of("ttl: 1min")) == 10
    run = run_of("single_flight: true")
    assert offered(run) == 1
    assert total_latency_s(run) == pytest.approx(sum(0.95 - 0.1 * n for n in range(10)), abs=0.01)
    assert offered(run_of("single_flight: true", key_count=3, seconds=4)) == 3


def test_nginx_checks_its_lock_every_500_ms() -> None:
    assert total_latency_s(run_of("single_flight: nginx")) == pytest.approx(0.95 + 4 * 1.0 + 5 * 0.5, abs=0.01)


@pytest.mark.parametrize("mode", ["true", "nginx"])
def test_a_waiter_that_times_out_calls_the_origin_and_stores_nothing(mode: str) -> None:
    run = run_of(f"single_flight: {mode}, lock_timeout: 400ms")
    assert (offered(run), offered(run, "hot.set")) == (1 + 5, 1)


@pytest.mark.parametrize("mode", ["true", "nginx"])
def test_an_old_lock_is_taken_over(mode: str) -> None:
    run = run_of(f"single_flight: {mode}, lock_age: 380ms")
    assert offered(run) == offered(run, "hot.set") == 3


def test_by_default_each_request_waits_for_5_s() -> None:
    """Those that arrive in the first 3 s give up; one of them takes the lock over."""
    run = run_of("single_flight: nginx", "io: 8.05s", seconds=10)
    assert (offered(run), offered(run, "hot.set")) == (1 + 30, 2)


@pytest.mark.parametrize("mode, calls", [("true", 1 + 1), ("nginx", 1 + 10)])
def test_nginx_does_not_lock_an_expired_entry(mode: str, calls: int) -> None:
    assert offered(run_of(f"ttl: 2s, single_flight: {mode}", seconds=5)) == calls


def test_after_a_failure_the_next_waiter_takes_the_lock() -> None:
    run = run_of("single_flight: true, lock_timeout: none", "io: 250ms, fail: 100%", seconds=1)
    assert offered(run) == run.scope("source", "users").total.outcomes["error"]
    assert max(gauge.in_system_mean for gauge in run.gauges if "origin" in gauge.name) <= 1.0


def test_the_lock_of_a_crashed_process_stays_until_it_is_too_old() -> None:
    crash = "failures: {x: {at: 300ms, crash: api-1}, y: {at: 300ms, crash: api-2, for: 10ms}}"
    run = run_of("single_flight: true, lock_age: 2s", more=crash)
    assert offered(run) == 2
    assert run.scope("source", "users").latency.max_s > 2.3


def test_without_the_store_there_is_no_lock() -> None:
    run = run_of("single_flight: true", more="failures: {x: {at: 0s, crash: hot-1}}")
    assert run.scope("endpoint", "origin.main").cohort.offered == run.scope("source", "users").cohort.offered
    assert run.scope("source", "users").latency.max_s < 1.0


@pytest.mark.parametrize("store", ["redis", "memcached"])
def test_nobody_waits_for_a_background_refresh(store: str) -> None:
    run = run_of("ttl: 2s, single_flight: true, stale_while_revalidate: 5s", seconds=11, store=store)
    assert offered(run) == 4
    assert total_latency_s(run) == pytest.approx(total_latency_s(run_of("single_flight: true")), abs=0.02)


def test_requests_wait_again_after_the_stale_window() -> None:
    run = run_of("ttl: 2s, single_flight: true, stale_while_revalidate: 500ms", seconds=5)
    assert offered(run) == 2
    assert total_latency_s(run) == pytest.approx(5.0 + 0.45 + 0.35 + 0.25 + 0.15 + 0.05, abs=0.02)


@pytest.mark.parametrize("keys", ["stale_if_error", "single_flight: true, stale_if_error", "stale_while_revalidate"])
def test_a_stale_entry_hides_an_outage_until_its_window_ends(keys: str) -> None:
    plain = run_of("ttl: 3s", "io: 50ms", seconds=8, more=ORIGIN_DOWN)
    assert successes(run_of(f"ttl: 3s, {keys}: 2s", "io: 50ms", seconds=8, more=ORIGIN_DOWN)) == successes(plain) + 20


def test_stale_if_error_does_not_prolong_the_ttl() -> None:
    runs = [run_of(keys, "io: 50ms", seconds=8) for keys in ("ttl: 1s", "ttl: 1s, stale_if_error: 1min")]
    assert offered(runs[0]) == offered(runs[1]) == 8


def test_jitter_spreads_the_ttl_evenly_in_both_directions() -> None:
    simulation = Simulation(scenario("ttl: 1000000s, jitter: 20%", seconds=40, key_count=10**6).resolve("baseline"))
    simulation.run()
    expires_s = simulation.tables.kept[0]["expires"][:1000]
    shares = np.sort(expires_s[expires_s > 0.0] / 1e6 - 1.0)
    assert len(shares) > 390
    kolmogorov_limit = 1.95 / np.sqrt(len(shares))  # at the level 0.001
    assert shares == pytest.approx(np.linspace(-0.2, 0.2, len(shares)), abs=0.4 * kolmogorov_limit)


@pytest.mark.parametrize(
    "keys, message",
    [
        ("ttl: none, stale_if_error: 1s", "no effect while ttl is switched off"),
        ("single_flight: false, lock_age: 1s", "no effect while single_flight is switched off"),
        ("single_flight: varnish", "must be true or false, or nginx"),
    ],
)
def test_useless_settings_are_reported(keys: str, message: str) -> None:
    with pytest.raises(ScenarioErrors, match=message):
        scenario(keys)


def test_jitter_without_a_ttl_gives_a_warning() -> None:
    assert "there is no ttl" in str(scenario("jitter: 10%").notes)


def test_explain_says_what_it_leaves_out() -> None:
    assert "stale responses and jitter of hot are not counted" in str(sim.explain(scenario("single_flight: true")))
