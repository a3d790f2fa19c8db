"""Skipping periodic timer ticks and quiescent exchanges gives the same result as simulating them."""

from collections.abc import Callable
from math import inf
from typing import Any

import pytest

from sim.engine.cluster import Cluster
from sim.engine.control import quiescence
from sim.engine.daemons import RpcResult
from tests.engine.small import FILE, Ears, run_with

Faults = Callable[[Cluster], Any]


def nothing(cluster: Cluster) -> Any:
    yield cluster.env.timeout(0.0)


def pauses(cluster: Cluster) -> Any:
    """From between two looks to between two others; over one look; from one look to another."""
    for from_s, to_s in ((3.1, 5.6), (7.9, 8.1), (10.0, 12.0)):
        yield cluster.env.at(from_s)
        resume = cluster.pause("instance", "web-1")
        yield cluster.env.at(to_s)
        resume()


def crash(cluster: Cluster) -> Any:
    yield cluster.env.at(6.25)
    restore = cluster.crash("instance", "api-1")
    yield cluster.env.at(9.5)
    restore()


def partition(cluster: Cluster) -> Any:
    """While an answer is under way."""
    yield cluster.env.at(12.007)
    mend = cluster.impair(frozenset({"b-1"}), frozenset({"a-1"}), loss=1.0)
    yield cluster.env.at(15.2)
    mend()


class Alarm(Ears):
    """Looks every second whether one of its deadlines has passed."""

    def started(self) -> None:
        self.looks = 0
        self.deadlines = [5.2, 8.05, 11.3, 20.0]
        self.beat = self.every(1.0, self.look, due=lambda: min(self.deadlines, default=inf))
        self.after(13.4, self.add, 15.5)
        self.after(16.4, self.add, 17.5, True)

    def add(self, deadline_s: float, says_when: bool = False) -> None:
        self.deadlines.append(deadline_s)
        self.beat.reschedule(*[deadline_s] * says_when)

    def look(self) -> None:
        self.looks += 1
        over = [deadline_s for deadline_s in self.deadlines if deadline_s <= self.clock_s]
        if over:
            self.note(over)
            self.deadlines = [deadline_s for deadline_s in self.deadlines if deadline_s not in over]


class Pinger(Ears):
    """Asks another every second, and notes when it was answered last, and who did not."""

    def started(self) -> None:
        self.asked_turns = 0
        self.answered_s = 0.0
        self.beat = self.exchange(1.0, self.ping, 0.3, self.until, self.resume)

    def ping(self) -> None:
        self.asked_turns += 1
        asked_s = self.now

        def then(answer: Any) -> None:
            if answer.outcome == "ok":
                self.answered_s = self.now
            else:
                self.note((answer.outcome, asked_s, self.answered_s))

        self.ask("api-1/ears", "?", then, 0.5)

    def until(self, turn: int) -> float:
        is_fine = self.cluster.hosts.find_host("api-1").up and not self.cluster.env.tables.wires
        return inf if turn > 1 and is_fine else turn

    def resume(self, first: int, turn: int) -> int:
        return max(turn - 1, first)


def told(kind: type[Ears], faults: Faults, monkeypatch: pytest.MonkeyPatch, enabled: bool, drift: float) -> Any:
    monkeypatch.setattr(quiescence, "ENABLED", enabled)

    def begin(cluster: Cluster) -> Ears:
        Ears(cluster, "api-1")
        cluster.env.process(faults(cluster))
        return kind(cluster, "web-1")

    text = FILE.replace("a: {zones: [a]}", f"a: {{zones: [a], clock: {{drift: {drift}ppm}}}}")
    return run_with(begin, text)[0]


@pytest.mark.parametrize("drift", [1, 80, -35])
@pytest.mark.parametrize("faults", [nothing, pauses])
def test_a_periodic_timer_skips_ticks_at_which_nothing_is_due(
    faults: Faults, drift: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    all_of_it, skipping = (told(Alarm, faults, monkeypatch, enabled, drift) for enabled in (False, True))
    assert skipping.heard == all_of_it.heard
    assert len(skipping.heard) == 6
    assert skipping.looks < 12 < 24 < all_of_it.looks


@pytest.mark.parametrize("drift", [1, 80, -35])
@pytest.mark.parametrize("faults", [nothing, pauses, crash, partition])
def test_a_quiescent_exchange_resumes_as_if_it_had_not_been_skipped(
    faults: Faults, drift: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    all_of_it, resting = (told(Pinger, faults, monkeypatch, enabled, drift) for enabled in (False, True))
    assert resting.heard == all_of_it.heard
    assert resting.asked_turns < all_of_it.asked_turns
    if faults is nothing:
        assert resting.asked_turns == 2


def test_a_timer_started_in_a_pause_fires_when_the_pause_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its first turn, at 4 s, fell into the pause. A deadline passed after the last turn of the pause."""

    def begins_paused(cluster: Cluster) -> Any:
        yield cluster.env.at(1.5)
        restore = cluster.crash("instance", "web-1")
        resume = cluster.pause("instance", "web-1")
        yield cluster.env.at(3.0)
        restore()
        yield cluster.env.at(5.5)
        resume()

    all_of_it, skipping = (told(Alarm, begins_paused, monkeypatch, enabled, 1.0) for enabled in (False, True))
    assert skipping.heard == all_of_it.heard
    assert (5.5, [5.2]) in skipping.heard


def test_cancelled_timers_do_not_fire() -> None:
    def begin(cluster: Cluster) -> list[str]:
        happened: list[str] = []
        events = [cluster.env.call_at(2.0, 0, happened.append, name) for name in "abc"]
        cluster.env.cancel_call(events[1])
        return happened

    assert run_with(begin)[0] == ["a", "c"]


def test_an_answered_request_leaves_no_pending_timeout() -> None:
    class Asker(Ears):
        def started(self) -> None:
            self.after(1.0, self.ask, "api-1/ears", "?", self.note, 5.0)

        def _complete_request(self, number: int, answer: Any) -> None:
            self.note(answer.outcome)
            super()._complete_request(number, answer)

    def begin(cluster: Cluster) -> Asker:
        Ears(cluster, "api-1")
        return Asker(cluster, "web-1")

    assert [what for _, what in run_with(begin)[0].heard] == ["ok", RpcResult("ok", "yes")]


def test_a_host_crash_stops_its_periodic_timers() -> None:
    def begin(cluster: Cluster) -> Alarm:
        def die() -> Any:
            yield cluster.env.at(5.5)
            cluster.crash("instance", "web-1")

        cluster.env.process(die())
        return Alarm(cluster, "web-1")

    assert [what for _, what in run_with(begin)[0].heard] == ["crashed"]


def test_messages_that_take_no_time_are_not_taken_for_the_past() -> None:
    """A daemon sends one to a host of a lower rank, and disturbs the system in the same event."""

    class Boss(Ears):
        def started(self) -> None:
            self.after(3.0, self.act)

        def act(self) -> None:
            self.send("web-1/ears", "api-2 ends")
            self.cluster.crash("instance", "api-2")

    class Caller(Ears):
        def received(self, sender: str, message: Any) -> None:
            super().received(sender, message)
            self.cluster.publish("web-1", "api", ["api-1"])

    def begin(cluster: Cluster) -> Caller:
        Boss(cluster, "api-1")
        return Caller(cluster, "web-1")

    text = FILE.replace("latency: 1ms", "latency: 0s").replace("latency: 5ms", "latency: 0s")
    assert run_with(begin, text)[0].heard[-1] == (3.0, "api-2 ends")
