"""Control-plane writes to and reads from a replicated log, and its notifications about members, in worked examples.

There are three members; a message takes 1 ms, a flush 10 ms; member 0 leads.
"""

from collections.abc import Callable, Sequence
from typing import Any

import pytest

from sim.core.distributions import Constant
from sim.engine import Simulation
from sim.engine.control.commands import LogCommand
from sim.engine.control.groups import ReplicationGroups
from sim.model import Once
from sim.systems.failures.slow_disk import SlowDisk
from tests.engine.groups import FIRST_LEADS, Act, group_of, name, requests, told
from tests.validation.reference.build import crash, pause, story

TEN = Constant(0.01)
THREE = (*group_of(3, TEN), requests("get0", [0.02], "get"))


class Hearer:
    """Notes all that a member hears, with the time in ms."""

    def __init__(self, simulation: Simulation, member: int, heard: list[Any]) -> None:
        self.env, self.member, self.heard = simulation.env, member, heard
        self.log, self.taken = simulation.cluster.groups.subscribe_to_log(name(member), self), 0

    def note(self, *what: Any) -> None:
        self.heard.append((round(1000.0 * self.env.now, 6), self.member, *what))

    def applied(self, index: int) -> None:
        for command in self.log.commands_between(self.taken, index):
            self.taken += 1
            self.note(command.data)

    def answered(self, number: int, outcome: str) -> None:
        self.note(outcome)

    def heard_term(self, term: int, leader: str | None) -> None:
        self.note("term", term, leader)

    def hangs(self, does: bool) -> None:
        self.note("hangs" if does else "goes on")

    def caught_up(self, follower: str) -> None:
        self.note("caught up", follower)


def heard(
    acts: dict[float, Callable[[ReplicationGroups], Any]], *faults: Any, leaders: Sequence[Act] = FIRST_LEADS
) -> list[Any]:
    """All that members hear once these have happened, but for the first leader's entry."""
    found: list[Any] = []

    def watch(simulation: Simulation) -> None:
        for member in range(3):
            Hearer(simulation, member, found)
        for at_s, act in acts.items():
            simulation.env.call_later(at_s, act, simulation.cluster.groups)

    run, _, simulation = told(story(*THREE, *faults, until_s=20.0), leaders, watch)
    assert run.stopped is None
    assert int(simulation.tables.state["proposals"]["used"]) == 0
    assert not simulation.cluster.groups._proposed, "what became of it is known"
    return [line for line in found if line[0] > 50.0]


def write(member: int, data: str) -> Callable[[ReplicationGroups], None]:
    return lambda groups: groups.propose(name(member), groups.next_request_id(), data, 100.0)


def test_a_command_is_applied_by_all_in_one_order() -> None:
    """Made at a follower: with the leader after 1 ms, on followers' disks 11 ms later, committed after 13; then
    the others are told."""
    assert heard({1.0: write(1, "x")}) == [(1013.0, 0, "x"), (1014.0, 2, "x"), (1014.0, 1, "x")]
    both = [data for _, member, data in heard({1.0: write(1, "x"), 1.001: write(0, "y")}) if member == 2]
    assert both == ["y", "x"]


def test_the_control_plane_is_notified_once_of_all_members_that_apply_together() -> None:
    found: list[Any] = []

    def watch(simulation: Simulation) -> None:
        env, read = simulation.env, simulation.env.on_signals
        for member in range(3):
            Hearer(simulation, member, found)

        def on_signals() -> None:
            found.append(round(1000.0 * env.now, 6))
            read()

        env.on_signals = on_signals
        env.call_later(1.0, write(0, "x"), simulation.cluster.groups)

    told(story(*THREE, until_s=2.0), FIRST_LEADS, watch)
    assert found[-3:] == [1013.0, (1013.0, 2, "x"), (1013.0, 1, "x")]


def test_a_read_ends_where_it_was_made() -> None:
    assert heard({1.0: lambda groups: groups.start_linearizable_read(name(2), groups.next_request_id())}) == [
        (1004.0, 2, "ok")
    ]


def test_a_command_that_cannot_commit_times_out() -> None:
    """The leader is dead: what was forwarded is lost. Without one it waits, and is not proposed to a later one. What is
    takes two flushes of that leader, who probes first, and one of a follower."""
    assert heard({2.0: write(1, "x")}, crash(name(0), 1.0)) == [(9000.0, 1, "timeout")]
    late = (Act(10.0, 0, 1, 0), Act(10.0, 1, 1, 0))
    lines = heard({2.0: write(1, "x"), 5.0: write(1, "y")}, leaders=late)
    assert [line for line in lines if line[2] != "term"][:2] == [(9000.0, 1, "timeout"), (10032.0, 0, "y")]


def test_a_command_of_a_deposed_leader_is_dropped() -> None:
    """The others are in a later term when member 0 appends it."""
    acts = (*FIRST_LEADS, Act(1.0, 1, 2, None), Act(1.0, 2, 2, None), Act(2.0, 1, 2, 1))
    lines = heard({1.5: write(0, "x"), 3.0: write(1, "y")}, leaders=acts)
    assert sorted(line[1:] for line in lines if line[2] in ("x", "y")) == [(0, "y"), (1, "y"), (2, "y")]
    assert (8500.0, 0, "timeout") in lines


def test_a_member_learns_the_terms_that_its_log_has_seen() -> None:
    acts = (*FIRST_LEADS, Act(2.0, 1, 2, 1))
    assert heard({}, leaders=acts)[:2] == [(2001.0, 2, "term", 2, name(1)), (2001.0, 0, "term", 2, name(1))]


def test_a_stalled_flush_hangs_its_member() -> None:
    """300 ms on a slow disk, of which it is told after a heartbeat."""
    slow = SlowDisk("slow", "s", "node", "m2", Once(0.5, 5.0), 10.0 / 300.0)
    lines = heard({1.0: write(0, "x")}, slow)
    assert [line for line in lines if line[1] == 2] == [(1101.0, 2, "hangs"), (1301.0, 2, "goes on"), (1301.0, 2, "x")]


def test_a_paused_member_receives_nothing() -> None:
    """It takes in what is committed while it writes it."""
    lines = heard({1.0: write(0, "x")}, pause(name(2), 0.9, 1.1))
    assert [line for line in lines if line[1] == 2] == [(2000.0, 2, "x")]


def test_a_leader_that_hands_over_takes_no_writes() -> None:
    """It drops what comes, and says so where it can; it hears who has all of its log."""

    def hand_over(groups: ReplicationGroups) -> None:
        groups.set_leadership_transfer(name(0), True)
        write(0, "y")(groups)
        write(1, "z")(groups)

    lines = heard({1.0: write(0, "x"), 1.005: hand_over})
    assert (1005.0, 0, "refused") in lines and (8005.0, 1, "timeout") in lines
    assert {line[3] for line in lines if line[2] == "caught up"} == {name(1), name(2)}


def test_commands_are_stored_once_and_eventually_freed() -> None:
    from sim.engine.control.commands import Checkpoint, CommandLog

    commands = CommandLog(None)
    for index in range(1, 11):
        commands.append(-1, LogCommand(index, index, None))
    commands.commit(-1, 8)
    assert [command.index for command in commands.commands_between(5, 7)] == [6, 7]
    commands.compact(Checkpoint(8, 8, "state"), 2)
    assert [command.index for command in commands.commands_between(6, 100)] == [7, 8]


@pytest.mark.parametrize("member", [0, 1])
def test_the_control_plane_can_create_an_already_established_group(member: int) -> None:
    found: list[Any] = []

    def watch(simulation: Simulation) -> None:
        hearers = [Hearer(simulation, number, found) for number in range(3)]
        simulation.cluster.groups.bootstrap_group(name(member), ["a", "b"])
        for hearer in hearers:
            hearer.applied(3)
        simulation.env.call_later(1.0, write(member, "c"), simulation.cluster.groups)

    _, _, simulation = told(story(*THREE, until_s=2.0), (), watch)
    assert [line[1:] for line in found[:6]] == [(number, data) for number in range(3) for data in "ab"]
    assert found[6] == (1012.0, member, "c") and len(found) == 9
    assert simulation.cluster.groups.last_entry(name(2)) == (1, 4)
