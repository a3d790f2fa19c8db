"""Check Raft's safety properties (Ongaro & Ousterhout 2014, figure 3) against the states that members report.

Each observation takes time proportional to its new entries. The checker keeps one map for all members, from `(index,
term)` to `(previous term, data)`. As long as that map has no conflict, two logs that share an entry also share all
earlier ones, which is the Log Matching property.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from sim.model.checks.base import Check
from sim.model.checks.events import Event, LogEntry, MemberRestarted, MemberState

ENTRIES_KEPT = 100_000
"""Number of entries before the newest commit that are still compared. Older ones are dropped to bound memory."""


@dataclass(slots=True)
class _ObservedMember:
    name: str
    role: str = ""
    term: int = 0
    commit_index: int = 0
    applied: int = 0
    start: int = 0
    """Log index just before the first entry of `terms`."""
    start_term: int | None = 0
    """Term of the entry at `start`, or None if it has been dropped."""
    terms: list[int] = field(default_factory=list)

    @property
    def last_index(self) -> int:
        return self.start + len(self.terms)

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at `index`, or None if it is beyond the log or compacted."""
        if index == self.start:
            return self.start_term
        return self.terms[index - self.start - 1] if self.start < index <= self.last_index else None


@dataclass(frozen=True, slots=True)
class _CommittedEntry:
    term: int
    data: Any
    in_term: int
    """Term of the first member that was observed to commit the entry, which is the leader that committed it."""


@dataclass(frozen=True, slots=True)
class _ObservedElection:
    member: str
    time_s: float
    last_index: int
    last_term: int


class _GroupChecker:
    """Checker of one Raft group. It observes every step and restart, and calls `report` for each violation."""

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._members: dict[str, _ObservedMember] = {}
        self.leaders: dict[int, _ObservedElection] = {}
        """Every observed leader, by term."""
        self._before: dict[tuple[int, int], tuple[int | None, Any]] = {}
        self._committed: dict[int, _CommittedEntry] = {}
        self._floor = 0
        self.commit_index = 0

    def observe(self, event: MemberState) -> None:
        """Check a member's state after a step."""
        m = self._members.setdefault(event.member, _ObservedMember(event.member))
        stays_leader = m.role == event.role == "leader" and m.term == event.term
        if event.appended:
            self._check_appended_entries(m, event.appended, stays_leader)
        if event.term < m.term:
            self._report(f"{m.name} went back from term {m.term} to {event.term}")
        m.role, m.term = event.role, event.term
        if event.role == "leader" and not stays_leader:
            self._check_election(m, event.time_s)
        if event.commit_index != m.commit_index:
            self._check_commit_index(m, event.commit_index)
        for entry in event.applied:
            self._check_applied_entry(m, entry)

    def check_restart(self, event: MemberRestarted) -> None:
        """Check that a restarted member has recovered at least what its disk had confirmed."""
        old, name = self._members.get(event.member, _ObservedMember(event.member)), event.member
        m = self._members[name] = _ObservedMember(name, term=event.term)
        if event.term < event.durable_term:
            self._report(
                f"{name} restarts in term {event.term}, although it had already persisted term {event.durable_term}"
            )
        m.start, m.start_term = event.committed
        m.commit_index = m.applied = m.start
        self.commit_index = max(self.commit_index, m.start)
        known = self._committed.get(m.start)
        if known is not None and known.term != m.start_term:
            self._report(
                f"{name} restarts with an entry of term {m.start_term} at index {m.start}, "
                f"but the committed entry there has term {known.term}"
            )
        self._extend_log(m, event.log)
        lost = min(event.durable_index, old.last_index)
        if m.last_index < lost:
            self._report(
                f"{name} lost log entries in a restart: its log ends at index {m.last_index}, "
                f"but it had persisted up to index {lost}"
            )

    # Logs -----------------------------------------------------------------------------------------------------------

    def _check_appended_entries(self, m: _ObservedMember, entries: Sequence[LogEntry], stays_leader: bool) -> None:
        first = entries[0].index
        if first > m.last_index + 1:
            self._report(f"{m.name} appends index {first} after index {m.last_index}, which leaves a gap in its log")
            return
        if first <= m.last_index and stays_leader:
            self._report(
                f"Leader Append-Only: {m.name}, leader of term {m.term}, overwrites its log from index {first} on, "
                f"although that log already reached index {m.last_index}"
            )
        overwritten = [e for e in entries if e.index <= m.commit_index and m.term_at(e.index) not in (None, e.term)]
        if overwritten or entries[-1].index < m.commit_index:
            self._report(
                f"{m.name} overwrites its log from index {first} on, although it had committed up to index "
                f"{m.commit_index}"
            )
        del m.terms[max(first - m.start - 1, 0) :]
        self._extend_log(m, entries)

    def _extend_log(self, m: _ObservedMember, entries: Sequence[LogEntry]) -> None:
        for entry in entries:
            if entry.index <= m.start:
                continue
            before = m.term_at(m.last_index)
            m.terms.append(entry.term)
            key = entry.index, entry.term
            known = self._before.setdefault(key, (before, entry.data))
            if before is not None and known[0] is not None and known[0] != before:
                self._report(
                    f"Log Matching: {m.name} has index {entry.index} of term {entry.term} after an entry of term "
                    f"{before}; in another log, that entry follows one of term {known[0]}"
                )
            elif known[1] != entry.data:
                self._report(
                    f"Log Matching: index {entry.index} of term {entry.term} is {entry.data!r} in the log of {m.name}, "
                    f"and {known[1]!r} in another"
                )
            elif before is not None and before > entry.term:
                self._report(
                    f"{m.name} has a log entry of term {entry.term} at index {entry.index} after an entry of "
                    f"the later term {before}"
                )

    # Leaders --------------------------------------------------------------------------------------------------------

    def _check_election(self, m: _ObservedMember, time_s: float) -> None:
        first = self.leaders.get(m.term)
        if first is not None:
            if first.member != m.name:
                self._report(
                    f"Election Safety: {m.name} is a second leader in term {m.term}; "
                    f"{first.member} has been its leader since {first.time_s:.6g} s"
                )
            return
        self.leaders[m.term] = _ObservedElection(m.name, time_s, m.last_index, m.term_at(m.last_index) or 0)
        for index in range(self.commit_index, self._floor, -1):
            known = self._committed.get(index)
            if known is None or known.in_term >= m.term:
                continue
            here = m.term_at(index)
            if index > m.last_index or (here is not None and here != known.term):
                self._report_incomplete_leader(m.name, m.term, index, known)
            return

    def _report_incomplete_leader(self, leader: str, term: int, index: int, known: _CommittedEntry) -> None:
        self._report(
            f"Leader Completeness: {leader}, leader of term {term}, lacks index {index} of term {known.term}, "
            f"which was committed in term {known.in_term}"
        )

    # Commits --------------------------------------------------------------------------------------------------------

    def _check_commit_index(self, m: _ObservedMember, commit_index: int) -> None:
        if commit_index < m.commit_index:
            self._report(f"{m.name} decreases its commit index from {m.commit_index} to {commit_index}")
        if commit_index > m.last_index:
            self._report(f"{m.name} commits index {commit_index}, but its log ends at index {m.last_index}")
        for index in range(max(m.commit_index, self._floor) + 1, min(commit_index, m.last_index) + 1):
            self._check_committed_entry(m, index)
        m.commit_index = commit_index
        self._forget_old_entries(m)

    def _check_committed_entry(self, m: _ObservedMember, index: int) -> None:
        term = m.term_at(index)
        if term is None:
            return
        known = self._committed.get(index)
        if known is not None:
            if known.term != term:
                self._report(
                    f"State Machine Safety: {m.name} in term {m.term} commits index {index} of term {term}, but "
                    f"an entry of term {known.term} was already committed at that index in term {known.in_term}"
                )
            return
        known = self._committed[index] = _CommittedEntry(term, self._before[index, term][1], m.term)
        self.commit_index = max(self.commit_index, index)
        for later, elected in self.leaders.items():
            if later > m.term and not self._leader_had_entry(elected, index, term):
                self._report_incomplete_leader(elected.member, later, index, known)

    def _leader_had_entry(self, elected: _ObservedElection, index: int, term: int) -> bool:
        """Return whether a leader's log contained this entry at its election, by following the chain of previous
        terms."""
        at, entry_term = elected.last_index, elected.last_term
        while at > index:
            before = self._before.get((at, entry_term), (None, None))[0]
            if before is None:
                return True  # compacted before it was observed: not known
            at, entry_term = at - 1, before
        return at == index and entry_term == term

    def _check_applied_entry(self, m: _ObservedMember, entry: LogEntry) -> None:
        if entry.index != m.applied + 1:
            self._report(f"{m.name} applies index {entry.index} after {m.applied}")
        if entry.index > m.commit_index:
            self._report(
                f"{m.name} in term {m.term} applies index {entry.index} beyond its commit index {m.commit_index}"
            )
        known = self._committed.get(entry.index)
        if known is not None and (known.term, known.data) != (entry.term, entry.data):
            self._report(
                f"State Machine Safety: {m.name} applies {entry.data!r} of term {entry.term} at index {entry.index}; "
                f"the committed entry at that index is {known.data!r} of term {known.term}"
            )
        m.applied = entry.index

    # Housekeeping ---------------------------------------------------------------------------------------------------

    def _forget_old_entries(self, m: _ObservedMember) -> None:
        floor = self.commit_index - ENTRIES_KEPT
        if floor - self._floor > ENTRIES_KEPT:
            for index in range(self._floor + 1, floor + 1):
                self._committed.pop(index, None)
            self._before = {key: value for key, value in self._before.items() if key[0] > floor}
            self._floor = floor
        if m.start < self._floor - ENTRIES_KEPT:
            keep = m.commit_index - ENTRIES_KEPT
            if keep > m.start:
                m.start_term = m.term_at(keep)
                del m.terms[: keep - m.start]
                m.start = keep


class RaftCheck(Check):
    """Safety check of all Raft groups in a run."""

    name: ClassVar[str] = "raft"

    def __init__(self) -> None:
        super().__init__()
        self._now: MemberState | MemberRestarted
        self.groups: dict[str, _GroupChecker] = defaultdict(
            lambda: _GroupChecker(lambda message: self._report(self._now, message))
        )

    def observe(self, event: Event) -> None:
        """Check a `MemberState` or `MemberRestarted` event."""
        if isinstance(event, MemberState | MemberRestarted):
            self._now, group = event, self.groups[event.group]
            if isinstance(event, MemberState):
                group.observe(event)
            else:
                group.check_restart(event)
