"""The settings of a member, and what a quorum of its group is."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import TypeVar

Number = TypeVar("Number", int, float)


@dataclass(frozen=True, slots=True, kw_only=True)
class Rules:
    """How a group elects. Times are ticks of the member's own clock.

    A member stands for election when it has waited for a leader, or for votes, for `election_ticks` plus a random
    0 … `election_spread_ticks` − 1 (as many as `election_ticks` by default: etcd's [E, 2E)). The spread must be well
    above the time that one round of messages takes, and `heartbeat_ticks` well below `election_ticks` (section 5.6).

    `pre_vote`: a member first asks whether it would be elected (thesis, section 9.6). `check_quorum`: a leader steps
    down when it has not heard from a quorum for `quorum_ticks` (`election_ticks` by default), and members that hear a
    leader do not vote (thesis, 6.2 and 4.2.3).
    """

    election_ticks: int = 10
    election_spread_ticks: int = 0
    heartbeat_ticks: int = 1
    quorum_ticks: int = 0
    pre_vote: bool = False
    check_quorum: bool = False


@dataclass(frozen=True, slots=True)
class Config(Rules):
    """`members` are all who vote, the member `id` among them."""

    id: str
    members: Sequence[str]

    def __post_init__(self) -> None:
        for name in ("election_spread_ticks", "quorum_ticks"):
            object.__setattr__(self, name, getattr(self, name) or self.election_ticks)
        if self.election_ticks <= self.heartbeat_ticks:
            raise ValueError(
                f"election_ticks: got {self.election_ticks}; must be above heartbeat_ticks, {self.heartbeat_ticks}"
            )

    def has_quorum(self, members: Collection[str]) -> bool:
        return 2 * len(set(self.members).intersection(members)) > len(self.members)

    def reached_by_quorum(self, numbers: Mapping[str, Number]) -> Number:
        """The highest number (an index, or a time) that a quorum has reached. Who is not in `numbers` is at 0."""
        ascending = sorted(numbers.get(member, 0) for member in self.members)
        return ascending[(len(ascending) - 1) // 2]
