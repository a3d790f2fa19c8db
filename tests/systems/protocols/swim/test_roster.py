"""The SWIM member list: probe order, and the queue of updates to gossip."""

from collections import Counter
from itertools import permutations

import pytest

from sim.systems.protocols.swim import Beginning
from sim.systems.protocols.swim.messages import Alive, BroadcastQueue, Dead, Record, Suspect
from sim.systems.protocols.swim.roster import MemberList
from tests.systems.protocols.swim.group import numbers

NAMES = ("a", "b", "c", "d")


def roster_of(names: tuple[str, ...], seed: int = 1) -> MemberList:
    return MemberList("me", Beginning(names), seed, 0, numbers(seed))


def a_pass(roster: MemberList) -> tuple[str, ...]:
    found = []
    while (name := roster.order.next()) is not None:
        found.append(name)
    roster.order.start_new_round()
    return tuple(found)


def test_every_order_of_a_pass_is_equally_likely():
    roster = roster_of(NAMES)
    counts = Counter(a_pass(roster) for _ in range(24_000))
    assert set(counts) == set(permutations(NAMES))
    assert all(count == pytest.approx(1000, abs=150) for count in counts.values())


def test_a_newcomer_is_as_likely_to_be_probed_in_this_pass_as_its_place_says():
    """memberlist puts it at a random place: after two of four probes, three times in five into what is left."""
    still = 0
    for seed in range(5000):
        roster = roster_of(NAMES, seed)
        roster.order.next(), roster.order.next()
        roster.put(Record("e", 1, "alive", 0.0))
        rest = a_pass(roster)
        still += "e" in rest
        assert len(rest) == 3 and sorted(a_pass(roster)) == ["a", "b", "c", "d", "e"]
    assert still / 5000 == pytest.approx(3 / 5, abs=0.03)


def test_removed_members_are_not_probed_and_may_rejoin():
    roster = roster_of(NAMES)
    roster.put(Record("b", 1, "dead", 5.0))
    roster.forget(["b"])
    assert sorted(a_pass(roster)) == ["a", "c", "d"] and len(roster) == 3 and roster.get("b") is None
    assert {record.name for record in roster.records()} == {"a", "c", "d"}
    roster.put(Record("b", 2, "alive", 9.0))
    assert sorted(a_pass(roster)) == ["a", "b", "c", "d"] and not roster.departed


def test_rosters_that_share_a_beginning_do_not_share_changes():
    shared = Beginning(NAMES)
    one, other = MemberList("a", shared, 4, 0, numbers(4)), MemberList("b", shared, 5, 0, numbers(5))
    one.put(Record("a", 2, "suspect", 1.0))
    assert other.get("a").status == "alive" and shared.records["a"].status == "alive"


def test_the_least_often_sent_goes_first_and_a_newer_claim_replaces_an_older():
    queue = BroadcastQueue(retransmit_mult=1)
    queue.put(Suspect("a", 1, "x"))
    queue.put(Dead("a", 1, "x"))
    queue.put(Alive("b", 2))
    assert queue.take(140, 50)[0] == (Alive("b", 2),), "the longest first, and only what fits"
    assert queue.take(140, 50)[0] == (Dead("a", 1, "x"),)
    assert set(queue.take(1400, 50)[0]) == {Alive("b", 2), Dead("a", 1, "x")}
    assert not queue, "1 · ⌈log₁₀ 51⌉ = 2 times each"
