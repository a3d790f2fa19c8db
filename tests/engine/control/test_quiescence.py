"""Mutants of quiescence. Each makes a fast-forwarded daemon receive different messages, or at different times, than a
simulated one.

Each was a real bug in a prototype. `tests/validation/swarm/rest.py` searches whole systems for others.
"""

from collections.abc import Callable, Iterator
from math import inf
from typing import Any

import pytest

from sim.engine.clock import Environment
from sim.engine.cluster import Cluster
from sim.engine.control import quiescence
from sim.engine.control.control_messages import ControlNetwork
from sim.engine.control.timers import PeriodicTimer
from tests.engine.small import Ears, run_with

ODD_TIMES = 1 / 3
"""Of which rounding shows."""


class Speaker(Ears):
    """Asks another for as long as it takes, which may rest; tells it something; and looks at its deadlines."""

    broken_after_s = 3.0

    def started(self) -> None:
        self.asked_s = self.asked_before_s = self.answered_s = 0.0
        self.deadlines = [4.2, 13.2, 20.5, 24.9]
        self.every(1.0, lambda: self.note("turn"), ODD_TIMES)
        self.every(1.0, self.look, ODD_TIMES, due=lambda: min(self.deadlines, default=inf))
        self.every(1.1, lambda: self.tell("api-1/ears", self.now))
        self.calls = self.exchange(1.0, self.call, ODD_TIMES, self.until, lambda first, turn: max(first, turn - 2))

    def note(self, what: Any) -> None:
        self.heard.append((self.now, what))

    def look(self) -> None:
        if over := [deadline_s for deadline_s in self.deadlines if deadline_s <= self.clock_s]:
            self.note(over)
            self.deadlines = self.deadlines[len(over) :]

    def call(self) -> None:
        asked_s = self.now
        self.asked_before_s, self.asked_s = self.asked_s, asked_s

        def then(answer: Any) -> None:
            if asked_s < self.answered_s:
                self.note((answer.outcome, asked_s, self.answered_s))
            else:
                self.answered_s = asked_s

        self.ask("api-1/ears", "?", then, 60.0)

    def until(self, turn: int) -> float:
        ends = [self.cluster.hosts.find_host(name) for name in ("web-1", "api-1")]
        odd = self.cluster.messages.next_failed_tick(turn, self.calls.tick_time_s, ends, 200.0, 0.9)
        return odd if self.answered_s == self.asked_before_s else turn


def faults(cluster: Cluster) -> Iterator[Any]:
    """A partition, and a pause over a look at which something was due."""
    yield cluster.env.at(5.007)
    mend = cluster.impair(frozenset({"a-1"}), frozenset({"b-1"}), loss=1.0)
    yield cluster.env.at(13.5)
    mend()
    yield cluster.env.at(20.1)
    resume = cluster.pause("instance", "web-1")
    yield cluster.env.at(20.9)
    resume()


def heard(rests: bool) -> Any:
    """By both."""

    def begin(cluster: Cluster) -> list[Ears]:
        cluster.env.process(faults(cluster))
        return [Ears(cluster, "api-1"), Speaker(cluster, "web-1")]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(quiescence, "ENABLED", rests)
        listener, speaker = run_with(begin)[0]
    return [entry for entry in listener.heard if entry[1] != "?"], speaker.heard


def order_by_planning(patch: pytest.MonkeyPatch) -> None:
    """At equal times first what was planned first: that depends on who rested."""

    def plan(self: Any, time_s: float, rank: int, number: int, function: Any, arguments: Any) -> Any:
        return self.call_at(time_s, rank, function, *arguments)

    patch.setattr(Environment, "schedule_call", plan)


def time_from_now(patch: pytest.MonkeyPatch) -> None:
    """now + (t - now) is not always t."""
    plan = Environment.schedule_call
    patch.setattr(
        Environment, "schedule_call", lambda self, time_s, *rest: plan(self, self.now + (time_s - self.now), *rest)
    )


def forget_late_messages(patch: pytest.MonkeyPatch) -> None:
    """A message that was lost in a partition is sent again long after it, to somebody who rests."""
    next_failed_tick = ControlNetwork.next_failed_tick

    def forgetful(self: Any, *arguments: Any) -> float:
        late, self.late = self.late, set()
        try:
            return next_failed_tick(self, *arguments)
        finally:
            self.late = late

    patch.setattr(ControlNetwork, "next_failed_tick", forgetful)


def ask_late_messages(patch: pytest.MonkeyPatch) -> None:
    """A question that changes something: a stream that is asked whether its message is wanted may give up."""
    next_failed_tick = ControlNetwork.next_failed_tick

    def curious(self: Any, *arguments: Any) -> float:
        for parcel in self.late:
            if parcel.is_wanted is not None:
                parcel.is_wanted(parcel.since_s)
        return next_failed_tick(self, *arguments)

    patch.setattr(ControlNetwork, "next_failed_tick", curious)


def forget_looks_in_a_pause(patch: pytest.MonkeyPatch) -> None:
    """A look that was left out would have rung when the host went on."""
    patch.setattr(PeriodicTimer, "stop_skipping_ticks", lambda self: None)


def test_a_quiescent_daemon_receives_the_same_messages() -> None:
    assert heard(True) == heard(False)


@pytest.mark.parametrize(
    "plant", [order_by_planning, time_from_now, forget_late_messages, ask_late_messages, forget_looks_in_a_pause]
)
def test_a_mutant_is_caught(plant: Callable[[pytest.MonkeyPatch], None], monkeypatch: pytest.MonkeyPatch) -> None:
    plant(monkeypatch)
    assert heard(True) != heard(False)
