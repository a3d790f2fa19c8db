"""Subsets of servers: gRPC's random ones, and the deterministic ones of the SRE book."""

from collections import Counter
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest

from sim.model.filters.subset import DeterministicSubset, RandomSubset
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


@pytest.fixture(autouse=True)
def _whole_numbers_may_overflow() -> Iterator[None]:
    with np.errstate(over="ignore"):
        yield


def check_random() -> None:
    """Of 100 clients, each uses 5 of 20 servers; and when one goes, at most one other comes."""
    asked: Counter[int] = Counter()
    for number in range(100):
        client = ByHand(RandomSubset, 20, size=5)
        client.client.salt = number + 1
        before = client.left(0.0)
        assert len(before) == 5
        asked.update(before)
        gone = before[0] if number % 2 else next(server for server in range(20) if server not in before)
        client.listed, client.version = [server for server in range(20) if server != gone], 2
        after = client.left(0.0)
        assert len(after) == 5 and len({*before} - {*after}) == number % 2
    assert len(asked) == 20
    spread = sum((count - 25) ** 2 / (25 * 0.75) for count in asked.values())
    assert spread < 45  # chi-square with 19 degrees of freedom: 0.1 % lie above 44


def check_dead_ones() -> None:
    """A server that fails its health checks is not replaced; one that is no longer listed is."""
    client = ByHand(RandomSubset, 9, size=3)
    part = client.left(0.0)
    assert client.left(0.0, view=[server for server in range(9) if server != part[1]]) == [part[0], part[2]]


def check_few() -> None:
    for kind in (RandomSubset, DeterministicSubset):
        client = ByHand(kind, 3, size=5)
        client.client_number = 4  # type: ignore[attr-defined]
        assert client.left(0.0) == [0, 1, 2]


def check_deterministic() -> None:
    """The book's code: 12 servers and parts of 3 make rounds of 4 clients; in each, every server has one client."""
    rounds = []
    for start in range(0, 20, 4):
        parts = []
        for number in range(start, start + 4):
            client = ByHand(DeterministicSubset, 12, size=3)
            client.client_number = number  # type: ignore[attr-defined]
            parts.append(tuple(client.left(0.0)))
        assert sorted(server for part in parts for server in part) == [*range(12)]
        assert {len(part) for part in parts} == {3}
        rounds.append(frozenset(parts))
    assert len(set(rounds)) == 5


CHECKS = check_random, check_dead_ones, check_few, check_deterministic


def check_all() -> None:
    for check in CHECKS:
        check()


@pytest.mark.parametrize("check", CHECKS)
def test_subsets(check: Any) -> None:
    check()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("choose_subset", "first + client.size)", "first + client.size - 1)"),
        ("DeterministicSubset.candidates", "client_number // parts", "client_number"),
        ("DeterministicSubset.candidates", "client_number % parts * client.size", "0"),
        ("filter_to_subset", "client.least <= ", "0 <= "),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    with planted(Mutant("sim.model.filters.subset", function, right, wrong)), pytest.raises(AssertionError):
        check_all()
