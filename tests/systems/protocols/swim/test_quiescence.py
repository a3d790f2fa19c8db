"""Fast-forwarding a quiescent SWIM member gives the same state as running each of its ticks."""

from dataclasses import replace

import pytest

from sim.systems.protocols.swim import SERF, Member
from sim.systems.protocols.swim.messages import Ack, Ping
from tests.systems.protocols.swim.group import Group

FORGETFUL = replace(SERF, gossip_to_the_dead_s=100.0)


def after_a_death(size: int, seed: int) -> Group:
    """All agree again, and still remember the dead."""
    group = Group(size, FORGETFUL, seed)
    group.run(3)
    group.crash("m1")
    group.run(60)
    assert all(member.is_quiet and member.roster.departed for member in group.members.values())
    assert len({member.roster.view for member in group.members.values()}) == 1
    return group


def rest(member: Member, until_s: float) -> set[str]:
    """Returns to whom it spoke in the turns that it had to take. A little later it was pinged, before it went on."""
    spoken_to = set()
    while (odd_s := member.next_change_s) < until_s:
        member.fast_forward(odd_s)
        member.wake(odd_s)
        for to, (first, *_), *_ in member.outbox[:]:
            spoken_to.add(to)
            if isinstance(first, Ping):
                member.receive(to, (Ack(first.sequence),), odd_s)
        member.outbox.clear()
    member.receive("m2", (Ping(1, member.name),), until_s + 0.5)
    member.outbox.clear()
    member.fast_forward(until_s)
    return spoken_to


def messages(group: Group, until_s: float) -> list[tuple[float, str, str, type]]:
    found = []
    carry = group.carry

    def watch(name: str) -> None:
        found.extend((group.now_s, name, to, type(packet[0])) for to, packet, *_ in group.members[name].outbox)
        carry(name)

    group.carry = watch  # type: ignore[method-assign]
    group.run(until_s)
    return sorted(found, key=str)


@pytest.mark.parametrize("seed", range(4))
def test_skipped_ticks_change_nothing(seed: int):
    awake, asleep = after_a_death(9, seed), after_a_death(9, seed)
    awake.run(1000)
    asleep.run(60.01)
    spoken_to = set().union(*[rest(member, 1000.0) for member in asleep.members.values()])
    assert "m1" in spoken_to, "Serf tries the failed again"
    asleep.resume(1000.0)
    for one, other in zip(awake.members.values(), asleep.members.values(), strict=True):
        assert one.roster.records() == other.roster.records() and len(one.roster) == 8
    assert messages(awake, 1100.0) == messages(asleep, 1100.0)
