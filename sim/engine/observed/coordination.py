"""Analyze the logged events of registries, leaders and locks: write outages, elections, lock hand-offs and fencing.

unwritable
    A period from `unwritable` to `writable`, in which a registry could not commit. With a single primary, as in
    Redis, it lasts from the end of one primary to the start of the next. An open period ends with the run.
elections
    Leaders that were `elected` after time 0. A leader change is an election won by a different member.
hand-off
    The time from a lock becoming free (`released`, `lost`, `expired`, or its holder died) until it is next
    `acquired`. This includes any time in which no client wanted it.
lost writes
    Writes that a primary had acknowledged and that its successor did not have.
stale writes
    Writes by a former lock holder: `stale` if the protected resource accepted them, `fenced` if it rejected them.
"""

import math
from dataclasses import dataclass, replace

from sim.engine.observed.control_plane import Journal
from sim.engine.observed.journal import TRUTH, JournalEntry

FREES = ("released", "lost", "expired")


@dataclass(frozen=True, slots=True)
class WriteOutage:
    """A period in which a registry could not commit writes."""

    component: str
    start_s: float
    end_s: float
    lasts: bool
    """True if the outage was not over when the run ended."""


@dataclass(frozen=True, slots=True)
class Handoff:
    """The passing of a lock from one holder to the next."""

    component: str
    key: str
    holder: str
    """The previous holder."""
    next_holder: str
    """The next holder, or "" if the lock was not acquired again."""
    how: str
    """How the lock became free: released, lost, expired or death."""
    free_s: float
    taken_s: float
    """Time at which the lock was next acquired, in seconds; inf if it never was."""

    @property
    def takes_s(self) -> float:
        return self.taken_s - self.free_s


@dataclass(frozen=True, slots=True)
class CoordinationCounts:
    """The numbers of elections, lock acquisitions and protected writes in one replication."""

    elections: int
    leader_changes: int
    lost_writes: int
    acquired: int
    accepted: int
    stale: int
    fenced: int


def write_outages(journal: Journal) -> list[WriteOutage]:
    """Return the periods in which no group or primary of a component accepted writes, by component and time."""
    found: list[WriteOutage] = []
    writable: dict[str, set[str]] = {}
    since: dict[str, float] = {}
    for line in journal.registry_entries():
        if line.event not in ("unwritable", "writable"):
            continue
        able = writable.setdefault(line.component, {line.subject})
        if line.event == "writable":
            able.add(line.subject)
        elif line.subject in able:
            able.remove(line.subject)
            if not able:
                since[line.component] = line.time_s
        if able and line.component in since:
            found.append(WriteOutage(line.component, since.pop(line.component), line.time_s, lasts=False))
    found += [WriteOutage(component, start_s, journal.end_s, lasts=True) for component, start_s in since.items()]
    return sorted(found, key=lambda outage: (outage.component, outage.start_s))


def coordination_counts(journal: Journal) -> CoordinationCounts:
    events = [line.event for line in journal.registry_entries()]
    elected = [line for line in journal.registry_entries() if line.event == "elected"]
    words = ("acquired", "accepted", "stale", "fenced")
    lost_writes = sum(line.number for line in journal.registry_entries() if line.event == "lost_writes")
    return CoordinationCounts(
        sum(line.time_s > 0.0 for line in elected),
        _leader_changes(elected),
        lost_writes,
        *(events.count(word) for word in words),
    )


def handoffs(journal: Journal) -> list[Handoff]:
    """Return all lock hand-offs, ordered by the time at which the lock became free."""
    found: dict[tuple[str, str], list[Handoff]] = {}
    holders: dict[tuple[str, str], str] = {}
    for line in journal.lines:
        if line.component == TRUTH:
            freed = [lock for lock, holder in holders.items() if holder == line.subject] if line.event == "down" else []
        elif line.event == "acquired":
            before = found.setdefault(lock := (line.component, line.key), [])
            if before and lock not in holders:
                before[-1] = replace(before[-1], next_holder=line.subject, taken_s=line.time_s)
            holders[lock], freed = line.subject, []
        else:
            lock = line.component, line.key
            freed = [lock] if line.event in FREES and holders.get(lock) == line.subject else []
        for lock in freed:
            how = "death" if line.component == TRUTH else line.event
            found[lock].append(Handoff(*lock, holders.pop(lock), "", how, line.time_s, math.inf))
    return sorted((handoff for each in found.values() for handoff in each), key=lambda handoff: handoff.free_s)


def _leader_changes(elected: list[JournalEntry]) -> int:
    """Return the number of elections won by a different member than the component's previous election."""
    last: dict[str, str] = {}
    changes = 0
    for line in elected:
        changes += last.get(line.component, line.subject) != line.subject
        last[line.component] = line.subject
    return changes
