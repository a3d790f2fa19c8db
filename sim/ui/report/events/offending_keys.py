"""Find the keys and the queue messages that a violation concerns.

Nothing records which values a step has used, so this is an estimate. It starts from what the check and the violation's
operations have read, and adds the other keys of the operations and tasks that used those: a lock, a marker, or the row
behind a cache entry. It leaves out the keys of other operations, and keys on which nothing happens.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping

from sim.engine.control.log_entries import Event
from sim.engine.inspection.data_uses import Key, LeaseKey, Role
from sim.engine.observed.workloads import CheckOutcome
from sim.engine.processes.commands import Channel
from sim.engine.processes.network import Invocation, Reply
from sim.experiment.replays.events import EventLog
from sim.ui.report.events.causal_selection import is_client

WORD = re.compile(r"\d+\.\d+|\d+|[^\W\d_]+")
MOST_LINKS = 3
"""The longest chain from an offending key to another, such as from a row to its message to an outbox."""


class OffendingKeys:
    def __init__(self, log: EventLog, violation: CheckOutcome, events: Mapping[int, Event]) -> None:
        self._log, self._violation, self._events = log, violation, events
        self._uses = {at: use for at, use in log.uses.items() if at in events}
        self._positions, self._flow_keys = defaultdict[Key, list[int]](list), defaultdict[Hashable, set[Key]](set)
        for at, use in self._uses.items():
            for key in use.keys:
                self._positions[key].append(at)
                if use.flow is not None:
                    self._flow_keys[use.flow].add(key)
        self._ranges = [key for key in self._positions if key.is_range]
        places = sorted({one.place for one in events.values() if "-" in one.place}, key=len, reverse=True)
        self._instance_names = re.compile("|".join([r"[\w-]+#\d+", *map(re.escape, places)]))
        operations = {
            (one.place, one.time_s): self._words(repr(one.content.args))
            for one in events.values()
            if is_client(one.place) and isinstance(one.content, Invocation)
        }
        self._witnesses = {(one.session, one.called_s) for one in violation.witnesses}
        self._requested = {one for one in self._witnesses if "." in one[0]}
        """The witnesses without final reads and probes, which may read all keys."""
        self._arguments = dict[Hashable, set[str]](operations.items())
        self._needed = {one for one in operations if log.is_minimal and "." in one[0]}
        self._own_words = {word for one in violation.witnesses for word in self._words(_arguments(one.text))}
        self._drop_shared_words()
        self._other_words = set[str]().union(*self._arguments.values())

    def find(self) -> set[Key]:
        found = self._starting_keys()
        if not self._own_words:
            self._own_words = {word for key in found for word in self._words(str(key))} & self._other_words
        found |= {key for key in self._keys_of(self._needed) if not self._is_inert(key)}
        for _ in range(MOST_LINKS):
            ranges = [one for one in self._ranges if any(map(one.covers, found))]
            flows = {self._uses[at].flow for key in (*found, *ranges) for at in self._positions[key]}
            families = {_family(key) for key in found if self._is_named(key)}
            linked = self._keys_of(flows | self._witnesses) - found
            found |= {key for key in linked if not (self._is_foreign(key, families) or self._is_inert(key))}
        return found

    def _words(self, text: str) -> set[str]:
        """Return the words and numbers of a text, without the names of instances and leases."""
        return set(WORD.findall(self._instance_names.sub(" ", text)))

    def _drop_shared_words(self) -> None:
        """Drop the words that all arguments have, such as `order` in `order-1` and `order-2`."""
        distinct = {frozenset(words) for words in self._arguments.values() if words}
        if len(distinct) > 1:
            shared = {word for word in frozenset.intersection(*distinct) if word.isalpha()}
            self._own_words -= shared
            self._arguments = {origin: words - shared for origin, words in self._arguments.items()}

    def _keys_of(self, flows: Iterable[Hashable]) -> set[Key]:
        return self._expanded({key for flow in flows for key in self._flow_keys.get(flow, ())})

    def _expanded(self, keys: set[Key]) -> set[Key]:
        """Replace ranges by the keys in them."""
        ranges = [key for key in keys if key.is_range]
        inside = {key for key in self._positions if any(one.covers(key) for one in ranges)}
        return {key for key in keys | inside if not key.is_range}

    def _starting_keys(self) -> set[Key]:
        direct = {key for flow in self._requested for key in self._flow_keys.get(flow, ())}
        checked = {key for use in self._uses.values() if use.role is Role.CHECKED for key in use.keys}
        touched = self._keys_of(self._witnesses)
        if checked:
            keys = _narrowed(checked, self._is_quoted, direct.__contains__, self._is_named)
            keys = _narrowed(keys, self._is_mentioned, self._has_changed_last, self._is_used_by_clients)
        elif touched:
            keys = {key for key in touched if key in direct or not self._is_foreign(key, set())}
        else:
            keys = _narrowed(self._keys_of_involved_instances(), self._is_quoted, self._is_named, self._is_mentioned)
        keys = _narrowed(keys, lambda key: not self._is_inert(key))
        if not checked:
            keys |= {key for key in self._positions if not key.is_range and self._has_changed_last(key)}
        return keys | {key for key in self._expanded(direct) - direct if self._has_changed_during_witness(key)}

    def _keys_of_involved_instances(self) -> set[Key]:
        """Return the keys from which the instances in a violation may have got their state."""
        places = {one.to for one in self._events.values() if one.origin in self._witnesses}
        places |= set(re.findall(r"[\w-]+", self._violation.text))
        near = [use for at, use in self._uses.items() if places & {self._events[at].place, self._events[at].to}]
        return self._expanded({key for use in near or self._uses.values() for key in use.keys})

    def _requests(self, key: Key) -> list[Event]:
        return [self._events[at] for at in self._positions[key] if isinstance(self._events[at].content, Invocation)]

    def _is_named(self, key: Key) -> bool:
        """Return whether a key's name has an argument of the violation's operations."""
        return bool(self._words(str(key)) & self._own_words)

    def _is_quoted(self, key: Key) -> bool:
        name = str(key).strip("'")
        is_distinctive = len(name) > 1 and not name.isdigit()
        return is_distinctive and bool(re.search(rf"(?<!\w){re.escape(name)}(?!\w)", self._violation.text))

    def _is_mentioned(self, key: Key) -> bool:
        return bool(self._words(str(key)) & self._words(self._violation.text) & self._other_words)

    def _is_used_by_clients(self, key: Key) -> bool:
        return any(self._uses[at].origin for at in self._positions[key])

    def _change_times_s(self, key: Key) -> list[float]:
        changes = (at for at in self._positions[key] if self._uses[at].role in (Role.CHANGE, Role.LOSS))
        return [self._events[at].time_s for at in changes]

    def _has_changed_last(self, key: Key) -> bool:
        """Return whether a key's reply or change has come in the step that broke an invariant."""
        events = (self._events[at] for at in self._positions[key] if self._uses[at].role is not Role.CHECKED)
        return not self._witnesses and any((one.end_s or one.time_s) == self._violation.time_s for one in events)

    def _has_changed_during_witness(self, key: Key) -> bool:
        witnesses = self._violation.witnesses
        return any(
            one.called_s <= time_s <= one.returned_s for time_s in self._change_times_s(key) for one in witnesses
        )

    def _is_foreign(self, key: Key, named_families: set[Hashable]) -> bool:
        """Return whether a key belongs to other operations, as `stock:2` does if the violation is about `buy(1)`."""
        flows = {self._uses[at].flow for at in self._positions[key]} - {None}
        if not self._own_words or isinstance(key.name, LeaseKey) or flows & self._requested:
            return False
        arguments = [self._arguments.get(flow) for flow in flows]
        if arguments and all(words and not words & self._own_words for words in arguments):
            return True
        if self._is_named(key):
            return False
        return bool(self._words(str(key)) & self._other_words) or _family(key) in named_families

    def _is_inert(self, key: Key) -> bool:
        """Return whether a key is a constant, or is only written, as statistics are."""
        positions = self._positions[key]
        has_channel = any(isinstance(one.name, Channel) for at in positions for one in self._uses[at].keys)
        if has_channel or any(one.covers(key) for one in self._ranges):
            return False
        if self._is_quoted(key) or (self._is_named(key) and self._is_used_by_clients(key)):
            return False
        requests = self._requests(key)
        if len({one.content.endpoint for one in requests}) > 1:
            return False
        replies = [self._events[at] for at in positions if isinstance(self._events[at].content, Reply)]
        roles = {self._uses[at].role for at in positions}
        if Role.CHECKED in roles and any(read.keys or read.table for read in self._violation.reads):
            return False
        is_intercepted = any(self._log.fates[at].is_intercepted for at in positions if at in self._log.fates)
        if is_intercepted or roles & {Role.LOSS, Role.NOTICE} or any(map(self._is_returned, replies)):
            return False
        results = [one.text for one in replies if one.end_s is not None]
        return len(set(results)) <= 1 or len(self._change_times_s(key)) >= len(results)

    def _is_returned(self, reply: Event) -> bool:
        """Return whether the offending operation has passed on a command's result."""
        value = reply.content.value
        if value is None or isinstance(value, bool):
            return False
        return any(
            reply.origin == (one.session, one.called_s) and f"→ {value!r} " in one.text
            for one in self._violation.witnesses[-1:]
        )


def _arguments(operation: str) -> str:
    """Return the arguments in the text of an operation, such as `write(1, 2) → True at kv-1`."""
    return re.split(r"\)(?: →| at | \(|$)", operation.partition("(")[2])[0]


def _family(key: Key) -> Hashable:
    """Return what the rows of a table share, or keys that differ only in numbers."""
    return key.store, key.name[0] if isinstance(key.name, tuple) else re.sub(r"\d+", "", str(key))


def _narrowed(keys: set[Key], *conditions: Callable[[Key], bool]) -> set[Key]:
    """Apply each condition in turn, unless it leaves no key."""
    for condition in conditions:
        keys = set(filter(condition, keys)) or keys
    return keys
