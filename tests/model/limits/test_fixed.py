"""`fixed` limits concurrent and queued requests under any concurrency model; `envoy_admission` under overload."""

import math

import pytest

from sim.engine import simulate
from sim.model.limits import LIMITS
from sim.scenario import load_text

pytestmark = pytest.mark.quick

STATION = """
scenario: s
run: {duration: 20s, warmup: 2s, replications: 1, seed: 3}
services:
  api: {cores: 4, cpu: exponential(10ms), SERVING}
traffic:
  users: {to: api, arrivals: poisson(500/s)}
"""
LIMIT = "limit: {fixed: {concurrent: 4, queue: 6}}"


def outcome_of(serving: str) -> tuple[dict[str, int], float]:
    users = simulate(load_text(STATION.replace("SERVING", serving), "s.yaml").resolve("baseline")).scope(
        "source", "users"
    )
    return dict(users.cohort.outcomes), users.latency.mean_s


def test_fixed_means_the_same_for_threads_and_for_goroutines() -> None:
    """All have the same requests. Erlang's formulas for such a pool, with a queue and without:
    `tests/validation/theory`."""
    pool = outcome_of("concurrency: {threads: {workers: 4, queue: 6}}")
    assert outcome_of(LIMIT) == pool
    assert outcome_of(f"concurrency: {{threads: {{workers: 9, queue: 20}}}}, {LIMIT}") == pool
    assert outcome_of(f"concurrency: {{threads: {{workers: 4, queue: 6}}}}, {LIMIT.replace('4', '9')}") == pool


def test_an_event_loop_serves_at_most_the_limit_at_once() -> None:
    """Without a limit, an event loop under overload takes all requests, and all of them wait. With one, those that it
    takes are answered in at most 10 × 10 ms, and 4 requests are answered in the time that 5 more need to arrive."""
    unlimited = outcome_of("concurrency: event_loop")
    limited = outcome_of("concurrency: event_loop, limit: {fixed: {concurrent: 4, queue: 6}}")
    assert unlimited[0].get("shed", 0) == 0
    assert unlimited[1] > 1.0
    assert limited[1] < 0.11
    assert limited[0]["shed"] / sum(limited[0].values()) == pytest.approx(0.8, abs=0.02)


@pytest.mark.parametrize("limit", sorted(set(LIMITS) - {"fixed"}))
def test_event_loops_may_have_every_limit(limit: str) -> None:
    """Those that decide about waiting requests stand beside `fixed`, which lets some wait."""
    given = {name: f"{{{name}: {{rate: 90/s}}}}" for name in ("token_bucket", "leaky_bucket", "limit_req")}
    given["fixed_window"] = "{fixed_window: {requests: 90, per: 1s}}"
    if LIMITS[limit].__module__.startswith("sim."):
        both = f"[{{fixed: {{concurrent: 4, queue: 6}}}}, {given.get(limit, limit)}]"
        outcomes, _ = outcome_of(f"concurrency: event_loop, limit: {both}")
        assert outcomes["ok"] > 1000 * (limit not in given)


ADMISSION = """
scenario: s
run: {duration: 130s, warmup: 40s, replications: 1, seed: 3}
services:
  api: {steps: [{call: db}], limit: envoy_admission}
  db: {io: 1ms, limit: {token_bucket: {rate: CAPACITY/s, burst: 100}}}
traffic:
  users: {to: api, arrivals: poisson(1000/s)}
"""


@pytest.mark.parametrize("capacity, arrive", [(200, math.sqrt(1000 * 200 / 0.95)), (20, 200.0)])
def test_admission_lets_through_the_root_of_load_and_capacity(capacity: int, arrive: float) -> None:
    """Of x requests, C go well; x = λ(1 − (x − C/0.95)/x) has the root √(λC/0.95). At least a fifth passes."""
    run = simulate(load_text(ADMISSION.replace("CAPACITY", str(capacity)), "s.yaml").resolve("baseline"))
    came = run.scope("service", "db").cohort.offered
    assert came / 90.0 == pytest.approx(arrive, rel=4.0 / math.sqrt(came))
