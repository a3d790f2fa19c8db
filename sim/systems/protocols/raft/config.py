"""Configuration of a Raft member, and quorum arithmetic."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class ElectionRules:
    """Election settings of a Raft group. Times are in ticks of the member's own clock.

    A member starts an election after waiting for a leader, or for votes, for `election_ticks` plus a random 0 …
    `election_spread_ticks` − 1 (by default equal to `election_ticks`: etcd's [E, 2E)). The spread must be well above
    one message round trip, and `heartbeat_ticks` well below `election_ticks` (section 5.6).

    With `pre_vote`, a member first asks whether it would be elected (thesis, section 9.6). With `check_quorum`, a
    leader steps down after no contact with a quorum for `quorum_ticks` (by default `election_ticks`), and members in
    contact with a leader do not vote (thesis, 6.2 and 4.2.3).
    """

    election_ticks: int = 10
    election_spread_ticks: int = 0
    heartbeat_ticks: int = 1
    quorum_ticks: int = 0
    pre_vote: bool = False
    check_quorum: bool = False


@dataclass(frozen=True, slots=True)
class RaftConfig(ElectionRules):
    """Configuration of the Raft member `id`. `members` lists all voters, including this member."""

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

    def reached_by_quorum[Number: (int, float)](self, numbers: Mapping[str, Number]) -> Number:
        """Return the highest value (an index or a time) that a quorum has reached. Missing members count as 0."""
        ascending = sorted(numbers.get(member, 0) for member in self.members)
        return ascending[(len(ascending) - 1) // 2]
