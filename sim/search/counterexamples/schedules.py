"""The fault schedule of one run: the rules by which the nemesis injects faults and sends operations."""

from collections.abc import Hashable
from typing import NamedTuple

from sim.search.counterexamples.weights import MACHINE_FAULTS, MESSAGE_FAULTS

FATES = {"duplicate": "repeat", "reorder": "hold", "drop": "drop"}
"""What the fault `intercept` does for each kind of message fault."""
FAULT_KINDS = (*MACHINE_FAULTS, *MESSAGE_FAULTS, "rollout")

# Triggers. The others are the number of a block, and a kind of message: its endpoint, and whether it is a reply.
ROUND = "round"  # a fixed period
NEW_BLOCK = "new block"  # a block that an instance runs for the first time
UNSYNCED = "unsynced"  # a write to a disk
RESPONSE = "response"  # a successful operation
ANY_MESSAGE = "any message"
BROADCAST = "broadcast"  # the message to one random recipient of a broadcast

WALL_CLOCK = "wall clock"
"""Counted beside the triggers if a process has read that clock."""
FEW_OPERATIONS = 10
Call = tuple[str, str]
"""A traffic class and an endpoint."""


class Visit(NamedTuple):
    """Operations that accompany a fault, each sent when the previous one has ended."""

    phase: float
    """The start, as a share of the fault's duration."""
    calls: tuple[tuple[Call, bool], ...]
    """Each with whether it goes to the fault's victim, or else to another instance."""
    shift: float = 0.0
    """Moves the start by a multiple of an operation's usual time."""


class Rule(NamedTuple):
    """What follows a trigger. Times are multiples of the schedule's time scale."""

    trigger: Hashable
    kinds: tuple[str, ...]
    length: float
    most_firings: int
    chance: float = 1.0
    victim: str = "actor"
    """`actor`, its `peer` in a message, the `busiest` sender, or a `random` instance."""
    delay: float = 0.0
    visits: tuple[Visit, ...] = ()
    lead: Call | None = None
    """An operation that the actor gets at once, and whose end the fault awaits. It sees the state that is at risk."""
    is_stall: bool = False
    """Whether it stops only its victim, in the middle of an operation."""


class FaultSchedule(NamedTuple):
    """With the defaults, the nemesis only observes."""

    seed: int = 0
    scale_s: float = 1.0
    latency_s: float = 0.0
    """The usual time of an operation."""
    ready_s: float = 0.0
    """When the clients begin."""
    faults_from_s: float = 0.0
    rules: tuple[Rule, ...] = ()
    bursts: int = 0
    """The number of groups of operations at random times."""
    call_weights: tuple[tuple[Call, float], ...] = ()
    most_operations: int = FEW_OPERATIONS
    has_one_key: bool = True
    first_call: Call | None = None
    """An operation before the faults, so that there is something to lose."""
    outage_limits_s: tuple[tuple[str, float], ...] = ()
    """The stores that fail at most once, each with the longest time."""

    @property
    def touches_network(self) -> bool:
        return any(kind in ("partition", "loss", "latency", "failover") for rule in self.rules for kind in rule.kinds)
