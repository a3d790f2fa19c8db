"""Rules that a detailed event log must obey. They read only the log, and yield each check with its result."""

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

from sim.engine.control.log_entries import Countdown, Event

HANDLING_S = 0.002
"""The most CPU time between a message and its effect. The network's latency is at least ten times as long."""
OBSERVED = "status", "expired lease", "out of date"
"""The fields that tell the viewer what the instance does not know."""
LOG, COMMIT, PREPARED = "log (index:term)", "committed up to", "prepared, awaiting a decision"
Checks = Iterator[tuple[Any, bool]]


class Change(NamedTuple):
    time_s: float
    place: str
    field: str
    old: Any
    new: Any

    @property
    def added(self) -> set[str]:
        return set(self.new or ()) - set(self.old or ())

    @property
    def removed(self) -> set[str]:
        return set(self.old or ()) - set(self.new or ())


class History:
    def __init__(self, events: list[Event], from_s: float) -> None:
        self.from_s, self.messages = from_s, [event for event in events if event.kind == "message"]
        self.has_health_checks = any(message.text == "member status" for message in self.messages)
        self._inboxes, self._fields = defaultdict(list), defaultdict(list)
        for message in self.messages:
            if message.end_s is not None:
                self._inboxes[message.to].append(message)
        for event in events:
            for field, value in (event.state or {}).items():
                changes = self._fields[event.place, field]
                changes.append(Change(event.time_s, event.place, field, changes[-1].new if changes else None, value))

    def changes(self, pattern: str = ".*") -> list[Change]:
        matching = (changes for (_, field), changes in self._fields.items() if re.fullmatch(pattern, field))
        return sorted((one for changes in matching for one in changes if one.time_s > self.from_s), key=lambda c: c[0])

    def value(self, place: str, field: str, time_s: float) -> Any:
        return next((one.new for one in reversed(self._fields.get((place, field), ())) if one.time_s <= time_s), None)

    def received(self, change: Change | Event, pattern: str = "", within_s: float = float("inf")) -> list[Event]:
        """Return the matching messages that have reached the place of a change before it."""
        recent = (one for one in self._inboxes[change.place] if -1e-9 <= change.time_s - one.end_s <= within_s)
        return [one for one in recent if re.search(pattern, one.text)]

    def appends(self, leader: str, follower: str) -> list[Event]:
        sent = (one for one in self.messages if (one.place, one.to) == (leader, follower))
        return [one for one in sent if one.text.startswith(("append", "commit up to"))]

    def follows_fault(self, change: Change) -> bool:
        """Return whether the instance has just crashed, started or resumed."""
        statuses = self._fields.get((change.place, "status"), ())
        return any(0 <= change.time_s - one.time_s <= HANDLING_S for one in statuses)


def follows_timer(log: History, change: Change) -> bool:
    """Return whether a change is one that the instance's own timers make, and its precondition holds."""
    time_s, place, field, old, new = change
    if field in ("role", "term", "follows", "voted for", "election timer"):
        timer = log.value(place, "election timer", time_s - 1e-9)
        return timer.ends_s <= time_s + 1e-6 if timer else field != "term"  # a leader checks its quorum
    if field in ("suspects", "believes dead") and change.added:
        if field == "believes dead":
            return change.added <= set(log.value(place, "suspects", time_s - 1e-9) or ())
        return change.added <= {one.to for one in log.messages if one.place == place and 0 < time_s - one.time_s < 10}
    if field == "suspects":
        return change.removed <= set(log.value(place, "believes dead", time_s) or ())
    if field == "believes alive":
        return int(new.split()[0]) < int(old.split()[0])
    if field == LOG:  # a leader revokes a lease, or declares a node dead
        return log.value(place, "role", time_s) == "leader"
    if field.startswith("holds lock"):  # it releases the lock; or it has a majority, and stops waiting for the rest
        return new is None or len({one.place for one in log.received(change, "^(ok|True)$", 0.5)}) >= 3
    if field.startswith(("lease of", "lock ")) and old and new and old.text == new.text:  # it retries a renewal
        return bool(log.received(change, "^lease keep alive$", 7))
    if field.startswith("servers of") and log.received(change, "^eureka response", 1):  # its balancer refreshes
        return True
    if field.startswith("servers of") and not change.added:  # a health check or a lookup times out
        checks = [one for one in log.messages if one.place == place and 0 < time_s - one.time_s < 10.1]
        if not new and any(one.to.startswith("dns") for one in checks):
            return True
        return log.has_health_checks and change.removed <= {one.to for one in checks}
    if field in ("transaction", "votes", "decision", "confirmed by"):  # a timeout or a recovery
        return any(one.place == place and one.time_s == time_s for one in log.messages)
    has_stepped_down = log.value(place, "role", time_s - 1e-9) == "leader" != log.value(place, "role", time_s)
    return (has_stepped_down and new is None) or (isinstance(old, Countdown) and old.ends_s <= time_s)


def every_change_has_a_cause(log: History) -> Checks:
    for change in log.changes():
        if change.field not in OBSERVED:
            is_told = bool(log.received(change, within_s=HANDLING_S))
            yield change, is_told or log.follows_fault(change) or follows_timer(log, change)


def a_term_has_one_leader_with_a_majority(log: History) -> Checks:
    leaders: dict[int, str] = {}
    for change in log.changes("role"):
        if change.new == "leader":
            term = log.value(change.place, "term", change.time_s)
            has_vote = bool(log.received(change, f"^vote granted, term {term}$"))
            yield change, has_vote and leaders.setdefault(term, change.place) == change.place


def a_role_changes_only_when_told(log: History) -> Checks:
    """Redis has no timer that makes a server a primary or a replica: that takes a command, votes or a restart."""
    for change in log.changes("role|follows"):
        yield change, bool(log.received(change, within_s=HANDLING_S)) or log.follows_fault(change)


def number_after(pattern: str, message: Event) -> int:
    match = re.search(rf"{pattern} (\d+)", message.text)
    return int(match[1]) if match else 0


def commits_are_told_and_never_differ(log: History) -> Checks:
    terms: dict[int, int] = {}
    for change in log.changes(COMMIT):
        leads = log.value(change.place, "role", change.time_s) == "leader"
        pattern = "stored up to" if leads else "commit(?: up to)?"
        yield change, change.old < change.new <= max(number_after(pattern, one) for one in log.received(change))
        segments = log.value(change.place, LOG, change.time_s).segments
        for index in range(change.old + 1, change.new + 1):
            term = next(term for last, term in segments if index <= last)
            yield change, terms.setdefault(index, term) == term


def heartbeats_carry_the_term_and_the_commit_index(log: History) -> Checks:
    for message in log.messages:
        if re.match("heartbeat(?! reply)", message.text) and message.time_s > log.from_s:
            commit, term = number_after("commit", message), number_after("term", message)
            yield message, term > 0 and commit <= log.value(message.place, COMMIT, message.time_s)
            is_handled = message.end_s is not None and not log.value(message.to, "status", message.end_s)
            if is_handled and log.value(message.to, "term", message.end_s) == term:
                yield message, log.value(message.to, COMMIT, _commit_known_s(log, message) + HANDLING_S) >= commit


def _commit_known_s(log: History, heartbeat: Event) -> float:
    """Return when a follower must know a heartbeat's commit index: on its arrival, unless the latest append was lost.

    Entries that something waits for are applied only with an append, so such a follower has until the next one arrives.
    """
    appends = log.appends(heartbeat.place, heartbeat.to)
    earlier = [one for one in appends if one.time_s <= heartbeat.time_s]
    if not earlier or earlier[-1].end_s is not None:
        return heartbeat.end_s
    return next((one.end_s for one in appends[len(earlier) :] if one.end_s is not None), heartbeat.end_s)


def prepared_transactions_wait_for_the_decision(log: History) -> Checks:
    for change in log.changes(PREPARED):
        for verb, names in (("prepare", change.added), ("(commit|abort)", change.removed)):
            for name in (name for name in names if not name.endswith(" more")):
                yield change, bool(log.received(change, f"^{verb} {name.split()[0]}$"))


def a_commit_needs_all_votes(log: History) -> Checks:
    decisions: dict[str, str] = {}
    for message in log.messages:
        verb, _, name = message.text.partition(" ")
        if verb in ("commit", "abort") and message.topic == "two-phase commit":
            voters = {vote.place for vote in log.received(message, f"^vote yes {name}$")}
            yield message, decisions.setdefault(name, verb) == verb and (verb == "abort" or len(voters) == 2)


def a_replica_has_only_versions_that_it_was_sent(log: History) -> Checks:
    for change in log.changes(r"key \d+"):
        is_sent = log.received(change, f"{change.field} = {change.new}$") or log.received(
            change, "db.write", HANDLING_S
        )
        is_sent = is_sent or (log.follows_fault(change) and log.received(change, "db.write"))
        yield change, bool(is_sent) and int(change.new[1:]) > int((change.old or "v0")[1:])


def tokens_increase(log: History) -> Checks:
    for change in log.changes("highest token"):
        yield change, int(change.new.split()[0]) > int((change.old or "0").split()[0])
