"""Transactions of `postgres`: row and table locks, deadlocks, optimistic conflicts, and the connections they hold."""

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.engine.locks import lock_table
from sim.engine.observed.locks import LOCK_CONTENTION, LockContention
from sim.engine.observed.run import Run
from tests.answer.busiest import busiest


def scenario(endpoints: str, traffic: str, *, store: str = "", duration: str = "4s", more: str = "") -> sim.Scenario:
    return sim.load_text(
        f"""
scenario: locks
run: {{duration: {duration}, warmup: 0s, drain: 30s, replications: 1}}
stores: {{db: {{postgres: {{replicas: 0, write_cpu: 1us, read_cpu: 1us{store}}}}}}}
services: {{app: {{endpoints: {{{endpoints}}}}}}}
traffic: {{{traffic}}}
{more}
""",
        "locks.yaml",
    )


def run_of(*arguments: str, **keywords: str) -> Run:
    return Simulation(scenario(*arguments, **keywords).resolve("baseline")).run()


def lock(key: str, steps: str, keys: str = "") -> str:
    return f"{{lock: {{store: db, key: {key}{keys}, steps: [{steps}]}}}}"


def once(name: str, at_s: float, requests: int = 1) -> str:
    """Return traffic that sends its requests `at_s` after the first 10 ms."""
    every = f"{{period: 1d, at: {at_s + 0.01}s, requests: {requests}}}"
    return f"{name}: {{to: app.{name}, arrivals: {{every: {every}}}}}"


def closed(users: int, more: str = "") -> str:
    return f"users: {{to: app.buy, arrivals: {{closed: {{users: {users}, think: 0s}}}}{more}}}"


def latency_s(run: Run, source: str) -> float:
    return run.scope("source", source).latency.max_s


def outcomes(run: Run, source: str) -> dict[str, int]:
    return {outcome: count for outcome, count in run.scope("source", source).cohort.outcomes.items() if count}


def contention(run: Run) -> list[LockContention]:
    return [LockContention.from_json(line.detail) for line in run.logged(LOCK_CONTENTION)]


BUY = f"buy: [{lock('seats', '{io: 20ms}, {call: db.write}')}]"


def test_a_hot_row_serves_one_transaction_at_a_time() -> None:
    run = run_of(BUY, closed(8))
    assert run.scope("source", "users").throughput_per_s == pytest.approx(50, rel=0.02)
    assert contention(run)[0].held_share == pytest.approx(1.0, abs=0.01)


def test_different_keys_lock_different_rows() -> None:
    run = run_of(BUY, closed(8, ", key: uniform(1000000000)"), duration="1s")
    assert run.scope("source", "users").throughput_per_s == pytest.approx(8 * 50, rel=0.03)


def test_the_answer_names_the_hot_row_and_its_limit() -> None:
    results = sim.run(scenario(BUY, "users: {to: app.buy, arrivals: poisson(30/s)}", duration="10s"), workers=1)
    found = busiest(results)
    assert "lock on" in found.name and "seats" in found.name
    assert found.utilization == pytest.approx(30 / 50, rel=0.15)


def migration(keys: str = "") -> tuple[str, str]:
    endpoints = (
        f"dump: [{lock('users', '{io: 10s}', ', mode: shared')}], "
        f"alter: [{lock('users', '{io: 1s}', ', mode: exclusive' + keys)}], "
        f"read: [{lock('users', '{io: 1ms}', ', mode: shared')}], "
        f"early: [{lock('users', '{io: 1ms}', ', mode: shared')}]"
    )
    return endpoints, ", ".join([once("dump", 0.0), once("early", 0.5), once("alter", 1.0), once("read", 2.0)])


def test_a_waiting_migration_blocks_later_reads() -> None:
    results = sim.run(scenario(*migration(), duration="12s"), workers=1)
    waits_s = [latency_s(results.runs[0], name) for name in ("early", "alter", "read")]
    assert waits_s == pytest.approx([0.001, 10.0, 9.001], abs=1e-6)


def test_a_mutant_that_lets_reads_pass_the_queue_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    acquire = lock_table.LockTable.acquire

    def acquire_past_the_queue(table, request):
        waiting = table._locks.get(request.name)
        if waiting and not any(waiting.conflicting_holders(request)):
            table._grant(waiting, request)
            return True
        return acquire(table, request)

    monkeypatch.setattr(lock_table.LockTable, "acquire", acquire_past_the_queue)
    assert latency_s(run_of(*migration()), "read") == pytest.approx(0.001, abs=1e-6)


def test_a_lock_timeout_fails_the_migration_and_frees_the_reads() -> None:
    run = run_of(*migration(", wait: 2s"))
    assert outcomes(run, "alter") == {"error": 1}
    assert latency_s(run, "read") == pytest.approx(1.001, abs=1e-6)
    assert contention(run)[0].timeouts == 1


def crossing(keys: str = "", modes: tuple[str, str] = ("", "")) -> tuple[str, str]:
    """Two transactions that lock `a` and `b` in opposite orders. `one` waits from 0.1 s, `two` from 0.15 s."""
    one = lock("a", "{io: 100ms}, " + lock("b", "{io: 10ms}", modes[1]), modes[0] + keys)
    two = lock("b", "{io: 100ms}, " + lock("a", "{io: 10ms}", modes[1]), modes[0] + keys)
    return f"one: [{one}], two: [{two}]", f"{once('one', 0.0)}, {once('two', 0.05)}"


@pytest.mark.parametrize("timeout_s", [1.0, 0.3])
def test_the_first_waiter_is_the_victim_of_a_deadlock(timeout_s: float) -> None:
    run = run_of(*crossing(), store=f", deadlock_timeout: {timeout_s}s")
    assert (outcomes(run, "one"), outcomes(run, "two")) == ({"error": 1}, {"ok": 1})
    assert latency_s(run, "two") == pytest.approx(0.1 + timeout_s + 0.01 - 0.05, abs=1e-6)
    assert sum(use.deadlocks for use in contention(run)) == 1


def test_the_victim_of_a_deadlock_tries_again() -> None:
    run = run_of(*crossing(", attempts: 2"))
    assert outcomes(run, "one") == outcomes(run, "two") == {"ok": 1}


def test_a_cycle_through_a_queue_is_resolved_without_a_victim() -> None:
    """`one` waits for `a` only behind the migration, which waits for `two`, which waits for `one`."""
    one = lock("b", "{io: 300ms}, " + lock("a", "{io: 10ms}", ", mode: shared"))
    two = lock("a", "{io: 100ms}, " + lock("b", "{io: 10ms}"), ", mode: shared")
    endpoints = f"one: [{one}], two: [{two}], alter: [{lock('a', '{io: 10ms}', ', mode: exclusive')}]"
    run = run_of(endpoints, f"{once('one', 0.0)}, {once('two', 0.0)}, {once('alter', 0.2)}")
    assert [outcomes(run, name) for name in ("one", "two", "alter")] == [{"ok": 1}] * 3


@pytest.mark.parametrize("attempts, succeeded", [(1, 1), (3, 3), (9, 5)])
def test_one_optimistic_transaction_wins_each_round(attempts: int, succeeded: int) -> None:
    endpoints = f"buy: [{lock('seats', '{io: 10ms}', f', mode: optimistic, attempts: {attempts}')}]"
    run = run_of(endpoints, once("buy", 0.0, 5), more="network: {same_zone: {latency: 1us}}")
    assert outcomes(run, "buy")["ok"] == succeeded


def test_optimistic_conflicts_follow_the_loss_formula() -> None:
    """A transaction fails if another commits during its D seconds, so commits are D + 1/λ apart: X = λ / (1 + λD)."""
    endpoints = f"buy: [{lock('seats', '{io: 20ms}', ', mode: optimistic, attempts: 1')}]"
    run = run_of(endpoints, "buy: {to: app.buy, arrivals: poisson(50/s)}", duration="30s")
    # The renewal count has a relative error of 0.5 / sqrt(750) = 1.8 %.
    assert run.scope("source", "buy").throughput_per_s == pytest.approx(25, rel=0.06)


POOLED = ", pgbouncer: {pool_mode: transaction, default_pool_size: 2}"


def test_a_transaction_holds_one_pooled_connection_for_all_its_calls() -> None:
    endpoints = f"buy: [{lock('seats', '{call: db.read}, {io: 1s}, {call: db.write}', ', rows: 1000000000')}], "
    run = run_of(endpoints + "read: [{call: db.read}]", f"{once('buy', 0.0, 4)}, {once('read', 0.5)}", store=POOLED)
    assert outcomes(run, "buy") == {"ok": 4}
    assert (latency_s(run, "buy"), latency_s(run, "read")) == pytest.approx((2.0, 1.5), abs=1e-3)


def test_waiting_transactions_use_up_the_connections() -> None:
    assert outcomes(run_of(BUY, once("buy", 0.0, 5), store=", max_connections: 3"), "buy") == {"ok": 3, "error": 2}


@pytest.mark.parametrize("victim", ["db-1", "app-1"])
def test_a_crash_releases_the_locks(victim: str) -> None:
    endpoints = f"hold: [{lock('seats', '{io: 20s}')}], {BUY}"
    fault = f"failures: {{dies: {{crash: {victim}, at: 1s, for: 1s}}}}"
    run = run_of(endpoints, f"{once('hold', 0.0, 2)}, {once('buy', 3.0)}", more=fault)
    assert "ok" not in outcomes(run, "hold")
    assert latency_s(run, "buy") == pytest.approx(0.02, abs=1e-3)


def test_the_callers_timeout_limits_the_wait_but_not_the_transaction() -> None:
    endpoints = f"hold: [{lock('seats', '{io: 2s}')}]"
    run = run_of(endpoints, once("hold", 0.0, 2), more="defaults: {calls: {timeout: 1s}}")
    assert run.scope("service", "app").total.outcomes["ok"] == run.scope("service", "app").total.outcomes["error"] == 1


@pytest.mark.parametrize(
    "step, message",
    [
        (lock("a", "{io: 1ms}", ", lease: 5s"), "without a lease"),
        (lock("a", "{io: 1ms}", ", mode: shared, rows: 5"), "locks the whole table"),
        (lock("a", lock("b", "{io: 1ms}", ", attempts: 2")), "the outermost lock repeats"),
        ("{mutex: {key: a, steps: [{mutex: {key: a, steps: [{call: db.read}]}}]}}", "has the same key"),
    ],
)
def test_keys_without_a_meaning_are_refused(step: str, message: str) -> None:
    with pytest.raises(ScenarioErrors, match=message):
        scenario(f"buy: [{step}]", closed(1))


@pytest.mark.parametrize("mode, instances, per_s", [("exclusive", 1, 50), ("exclusive", 2, 100), ("shared", 1, 400)])
def test_each_process_has_its_own_mutex(mode: str, instances: int, per_s: float) -> None:
    text = f"""
scenario: mutex
run: {{duration: 2s, warmup: 0s}}
services: {{app: {{instances: {instances}, steps: [{{mutex: {{key: index, mode: {mode}, steps: [{{io: 20ms}}]}}}}]}}}}
traffic: {{users: {{to: app, balance: least_outstanding, arrivals: {{closed: {{users: 8, think: 0s}}}}}}}}
"""
    run = Simulation(sim.load_text(text, "mutex.yaml").resolve("baseline")).run()
    assert run.scope("source", "users").throughput_per_s == pytest.approx(per_s, rel=0.03)
