"""Redlock, sentence by sentence of redis.io's "Distributed Locks with Redis", and what is wrong with it."""

from collections.abc import Callable
from itertools import pairwise

import pytest

from sim.engine import Simulation
from sim.systems.stores.redlock import Redlock
from sim.systems.stores.redlock.locks import Redlocks, SetIfAbsent
from tests.systems.coordination.system import REDLOCK, Turns, model_of

GC = "{at: 2.1s, pause: worker-1, for: 10s}"


def turns_of(*failures: str, **settings: str) -> Turns:
    return Turns(model_of(*failures, store=REDLOCK, **settings))


def test_one_worker_holds_the_lock_at_a_time() -> None:
    turns = turns_of(arrivals="constant(3/s)", duration="3s", lease="10s")
    held = list(zip(turns.times("acquired"), turns.times("released"), strict=False))
    assert len(held) >= 9
    assert all(until_s <= next_s for (_, until_s), (next_s, _) in pairwise(held))
    assert turns.run.violations == []


@pytest.mark.parametrize("dead, acquired", [(2, 20), (3, 0)])
def test_acquiring_needs_a_majority_of_the_servers(dead: int, acquired: int) -> None:
    names = ", ".join(f"locks-{number}" for number in range(1, dead + 1))
    turns = turns_of(f"{{at: 100ms, crash: [{names}]}}", wait="1s")
    assert len(turns.times("acquired")) == acquired


def test_silent_servers_cost_a_short_timeout_each() -> None:
    """Two of five hosts are dead: 100 ms each (DEFAULT_REDIS_TIMEOUT), and the lock is had all the same."""
    turns = turns_of("{at: 100ms, crash: [control-1, control-2]}", duration="3s")
    assert turns.times("acquired")[0] == pytest.approx(2.0 + 2 * 0.1 + 3 * 0.001, abs=0.001)


def test_the_validity_is_what_is_left_of_the_lease_less_the_drift() -> None:
    settings = Redlock()
    assert settings.validity_s(10.0, 1.0) == pytest.approx(10.0 - 1.0 - 0.1 - 0.002)


def test_an_acquisition_that_takes_the_whole_lease_fails() -> None:
    turns = turns_of("{at: 100ms, crash: [control-1, control-2]}", lease="80ms", wait="1s", duration="3s")
    assert turns.times("acquired") == []


def test_a_failed_acquisition_releases_its_partial_locks_and_retries() -> None:
    """After 200 ms and up to 50 ms more."""
    turns = turns_of("{at: 100ms, crash: [locks-1, locks-2, locks-3], for: 2500ms}", duration="3s")
    [taken_s] = turns.times("acquired")
    assert 2.6 < taken_s < 2.6 + 0.3


def tries_s(keys: str = "", wait: str = "") -> list[float]:
    """When the client of one job asked the first server for the lock. Most servers are dead, so no try succeeds."""
    lock = f"[{{lock: {{store: locks, key: orders, lease: 5s{wait}, steps: [{{io: 1s}}]}}}}]"
    store = f"{{redlock: {{nodes: control{keys}}}}}"
    dead = "{at: 100ms, crash: [locks-1, locks-2, locks-3]}"
    simulation = Simulation(model_of(dead, store=store, handler=lock, duration="3s"))
    letters = simulation.cluster.messages.trace = []
    simulation.run()
    return [letter.sent_s for letter in letters if letter.receiver == "locks-5/locks" and is_request(letter.message)]


def is_request(message: object) -> bool:
    return isinstance(message, SetIfAbsent)


def test_a_client_gives_up_after_four_attempts() -> None:
    """redlock-rb 1.3: `retry_count` 3, `retry_delay` 200 ms, `retry_jitter` 50 ms. With a `wait` it goes on for so
    long."""
    for keys, tries in (("", 4), (", retry_limit: 0", 1), (", retry_limit: 6", 7)):
        begun_s = tries_s(keys)
        assert len(begun_s) == tries
        assert all(0.2 < later_s - before_s < 0.26 for before_s, later_s in pairwise(begun_s))
    assert 9 <= len(tries_s(wait=", wait: 2s")) <= 10
    assert len(tries_s(", retry_limit: 2", ", wait: 2s")) == 3
    assert len(tries_s(", retry_limit: none")) > 100, "until the end of the run"


def test_the_lock_is_never_renewed() -> None:
    """A job longer than the lease is overtaken, without any fault."""
    turns = turns_of(lease="1500ms", steps="[{io: 3s}, {call: ledger.write}]", arrivals="constant(1/s)", duration="9s")
    assert turns.times("expired")
    acquired, released = turns.times("acquired"), turns.times("released")
    assert any(next_s < taken_s + 3.0 for taken_s, next_s in pairwise(acquired))
    assert len(released) < len(acquired)


def test_a_paused_holder_writes_after_the_next_holder_and_no_token_exposes_it() -> None:
    for fencing in ("false", "true"):
        turns = turns_of(GC, fencing=fencing)
        assert len(turns.times("stale")) == 1
        assert turns.times("fenced") == []
        assert len(turns.run.violations) == 1


@pytest.mark.parametrize("leap, holders", [("5.5s", 2), ("1500ms", 1), ("-10s", 1)])
def test_clocks_that_jump_forward_by_the_lease_hand_the_lock_over(leap: str, holders: int) -> None:
    """Three of the five servers: a majority for somebody else, while the first still has its lock."""
    jump = f"{{at: 1.5s, clock_jump: [control-1, control-2, control-3], by: {leap}}}"
    turns = turns_of(jump, arrivals="constant(1/s)", steps="[{io: 2500ms}]", duration="2s")
    first_s = turns.times("acquired")[0]
    assert sum(at_s < first_s + 2.5 for at_s in turns.times("acquired")) == holders


def test_clock_jumps_on_two_servers_do_not_hand_the_lock_over() -> None:
    jump = "{at: 1.5s, clock_jump: [control-1, control-2], by: 6s}"
    turns = turns_of(jump, arrivals="constant(1/s)", steps="[{io: 2500ms}]", duration="2s")
    first_s = turns.times("acquired")[0]
    assert sum(at_s < first_s + 2.5 for at_s in turns.times("acquired")) == 1


def test_servers_that_restart_empty_hand_the_lock_over() -> None:
    """Without persistence and without a delayed restart, a crash of one voter is enough, where two others said no."""
    crashes = "{at: 1.5s, crash: [locks-1, locks-2, locks-3], for: 100ms}"
    turns = turns_of(crashes, arrivals="constant(1/s)", steps="[{io: 2500ms}]", duration="2s")
    first_s = turns.times("acquired")[0]
    assert sum(at_s < first_s + 2.5 for at_s in turns.times("acquired")) == 2


MUTANTS: dict[str, tuple[Callable[[pytest.MonkeyPatch], object], Callable[[], object]]] = {
    "one server is enough": (
        lambda patch: patch.setattr(Redlocks, "majority", 1),
        lambda: test_acquiring_needs_a_majority_of_the_servers(3, 0),
    ),
    "the time that it took does not count": (
        lambda patch: patch.setattr(Redlock, "validity_s", lambda self, lease_s, elapsed_s: lease_s),
        test_an_acquisition_that_takes_the_whole_lease_fails,
    ),
    "nothing is given back": (
        lambda patch: (
            patch.setattr(Redlocks, "release_without_waiting", lambda *_: None)
            or patch.setattr("sim.systems.stores.redlock.locks.DeleteIfEqual", lambda key, value: _nothing(key))
        ),
        test_one_worker_holds_the_lock_at_a_time,
    ),
}


def _nothing(key: str) -> object:
    from sim.systems.stores.redlock.locks import SetIfAbsent

    return SetIfAbsent(key, "nobody", 0.0)


@pytest.mark.parametrize("mutant", MUTANTS)
def test_redlock_mutants_are_caught(mutant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    break_it, law = MUTANTS[mutant]
    break_it(monkeypatch)
    with pytest.raises((AssertionError, ValueError)):
        law()
