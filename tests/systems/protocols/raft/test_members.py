"""Quorum computations match a brute-force reference, and batched ticks match single ticks."""

from itertools import combinations

import numpy as np
import pytest

from sim.systems.protocols.raft import RaftConfig
from tests.validation.papers.raft_group import member, settle, wait

VOTERS = "abcdefg"


def majorities(voters: str) -> list[tuple[str, ...]]:
    """All sets of voters that are more than half."""
    sizes = (size for size in range(len(voters) + 1) if 2 * size > len(voters))
    return [group for size in sizes for group in combinations(voters, size)]


@pytest.mark.parametrize("size", range(1, 8))
def test_the_index_that_a_quorum_has_reached(size: int) -> None:
    random = np.random.default_rng(size)
    config = RaftConfig("a", VOTERS[:size])
    for _ in range(100):
        held = {voter: int(random.integers(0, 6)) for voter in random.choice(list(VOTERS), 5, replace=False)}
        best = max(min(held.get(voter, 0) for voter in group) for group in majorities(VOTERS[:size]))
        assert config.reached_by_quorum(held) == best, held


@pytest.mark.parametrize("size", range(1, 8))
def test_a_quorum_is_more_than_half_of_the_voters(size: int) -> None:
    """Every set of voters, with a stranger who does not count."""
    config = RaftConfig("a", VOTERS[:size])
    quorums = set(majorities(VOTERS[:size]))
    for count in range(size + 1):
        for group in combinations(VOTERS[:size], count):
            assert config.has_quorum({*group, "z"}) is (group in quorums)


@pytest.mark.parametrize("count", [1, 7, 10, 33])
def test_batched_ticks_equal_single_ticks(count: int) -> None:
    """A host that sleeps and then lets many ticks pass sees the same as one that ticks."""
    seen = []
    for steps in ([count], [1] * count):
        one = member(pre_vote=True)
        messages = []
        for step in steps:
            wait(one, step)
            messages += settle(one)
        seen.append((messages, one.due_tick - one.now, one.role, one.term))
    assert seen[0] == seen[1]
