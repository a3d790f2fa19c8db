"""Choose the events that explain a violation in code that uses stores: the history of the offending keys."""

import re
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence

from sim.engine.control.log_entries import Event
from sim.engine.inspection.data_uses import DataUse, Key, Role
from sim.engine.inspection.store_commands import TRANSACTION_END
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.workloads import CheckOutcome
from sim.engine.processes.network import Invocation, Reply
from sim.experiment.replays.events import EventLog
from sim.ui.report.events.causal_selection import MOST_EVENTS, CausalSelection, is_client
from sim.ui.report.events.offending_keys import OffendingKeys

MOST_DATA_EVENTS, MOST_LOSSES = 130, 6
FEWEST_OTHER_EVENTS = 20
"""The room that always remains for calls between services, their state, and failovers."""
TIMES_AND_TOKENS = re.compile(r"\d+\.\d{3,}|[0-9a-f]{10,}")
"""The parts of a command that differ from one poll to the next."""
READ_DISTANCE = 4
"""When not all commands fit, one that changes nothing counts as so many times farther from the violation."""
ROLE_CHANGES = "elected", "promoted", "stepped down", "lost writes"
"""The events of a store's control plane that bear on its data."""


class DataSelection(CausalSelection):
    def __init__(self, log: EventLog, violation: CheckOutcome) -> None:
        super().__init__(log, violation)
        self._uses = {at: use for at, use in log.uses.items() if at in self._events}
        self._notices = defaultdict[tuple[str, float], list[int]](list)
        """What the code at each place and time has got from a watch."""
        for at in (at for at, use in self._uses.items() if use.role is Role.NOTICE):
            self._notices[self._events[at].place, self._events[at].time_s].append(at)
        self._keys = OffendingKeys(log, violation, self._events).find()
        self._witnesses = {(one.session, one.called_s) for one in violation.witnesses}
        self._related = self._find_related()
        self._bystanders: set[tuple[str, float]] = set()
        """The operations that have only used other keys."""
        if not log.is_minimal and self._keys:
            origins = {self._uses[at].origin for at in self._related} | self._witnesses
            self._bystanders = {use.origin for use in self._uses.values() if use.origin} - origins
            self.operations -= self._bystanders
            self._requests = [at for at in self._requests if self._events[at].origin in self.operations]
        self._writers = self._find_writers()
        self._related -= self._redundant()
        self._history = self._without_repetitions(
            [at for at in sorted(self._related) if not isinstance(self._events[at].content, Reply)]
        )

    def _informative_states(self) -> Iterator[tuple[int, Event]]:
        for at, event in super()._informative_states():
            is_relevant = event.topic in ("", TRUTH) or event.text.startswith(ROLE_CHANGES)
            if is_relevant and at not in self._log.uses:
                yield at, event

    def _find_related(self) -> set[int]:
        """Return the events on the offending keys, with the other steps of their transactions."""
        used = {key for use in self._uses.values() for key in use.keys}
        keys = self._keys | {one for one in used if one.is_range and any(map(one.covers, self._keys))}
        found = {at for at, use in self._uses.items() if use.keys & keys and use.role is not Role.COPY}
        origins = self._witnesses | (self.operations & {self._uses[at].origin for at in found})
        transactions = {self._uses[at].transaction for at in found} - {None}
        for at, use in self._uses.items():
            has_no_key = all(key.is_range for key in use.keys)
            if has_no_key and not use.is_setup and (use.transaction in transactions or use.origin in origins):
                found.add(at)
        return found

    def _redundant(self) -> set[int]:
        """Return the final reads that only repeat the witnesses, and the ends of committed transactions."""
        committed = {use.transaction for at, use in self._uses.items() if self._events[at].text == "commit()"}
        needed, found = self._writers | self._witnesses, set()
        for at, use in self._uses.items():
            is_repeated = self._witnesses and use.origin and "@" in use.origin[0] and use.origin not in needed
            if self._events[at].text == TRANSACTION_END and use.transaction not in committed:
                self.notes[at] = "no commit"
            elif is_repeated or self._events[at].text == TRANSACTION_END:
                found.add(at)
        return found

    def _without_repetitions(self, positions: Sequence[int]) -> list[int]:
        """Summarize polling: of equal commands or transactions between two changes of their keys, keep the first and
        the last. Of background work, keep only the last."""
        steps, signatures = defaultdict[Hashable, list[int]](list), dict(self._signatures(positions))
        for at in positions:
            transaction = self._uses[at].transaction
            steps[at if transaction is None else ("transaction", transaction)].append(at)
        groups = defaultdict[Hashable, list[list[int]]](list)
        for step in steps.values():
            groups[tuple(signatures[at] for at in step)].append(step)
        kept = set[int]()
        for equal in groups.values():
            is_background = self._uses[equal[0][0]].origin is None
            kept.update(equal[-1], () if is_background and len(equal) > 2 else equal[0])
            if len(equal) > 2:
                since_s = self._events[equal[0][0]].time_s
                self.notes[equal[-1][0]] = f"{len(equal):,} times since {since_s:.4f} s with this result"
        return sorted(kept)

    def _signatures(self, positions: Iterable[int]) -> Iterator[tuple[int, Hashable]]:
        """Yield each event with what a repetition must have in common with it."""
        ranges = {key for use in self._uses.values() for key in use.keys if key.is_range}
        last_changes, sent = defaultdict[Key, int](int), set[DataUse]()
        for at in sorted(positions, key=lambda at: self._events[at].end_s or self._events[at].time_s):
            event, use, fate = self._events[at], self._uses[at], self._log.fates.get(at)
            if use.role in (Role.CHANGE, Role.LOSS):
                covering = (one for one in ranges if any(map(one.covers, use.keys)))
                last_changes.update(dict.fromkeys([*use.keys, *covering], at))
            if use.role is Role.COMMAND and use in sent:
                self.notes[at] = "a retry"
            sent.add(use)
            version = max((last_changes[key] for key in use.keys), default=0)
            is_intercepted = fate and fate.is_intercepted
            is_pushed = use.flow is None and use.role is Role.NOTICE and event.kind == "message"
            if is_pushed and event.end_s is not None and not is_intercepted:  # such as the timeout of a blocking pop
                yield at, (event.place, event.to, frozenset(use.keys), event.text, version)
                continue
            if use.flow is None or is_intercepted:
                yield at, at
                continue
            text, reply = TIMES_AND_TOKENS.sub("", event.text), self._events[self._replies.get(at, at)].text
            yield at, (use.origin, event.place, frozenset(use.keys), text, reply, version)

    def _most_events(self, required: int) -> int:
        return max(MOST_EVENTS, required + FEWEST_OTHER_EVENTS)

    def _required(self) -> set[int]:
        shown = super()._required()
        excerpt = shown
        for at in self._by_priority():
            shown = shown | self._with_context(at)
            if len(excerpt) < MOST_EVENTS:
                excerpt = shown
            if len(shown) > MOST_DATA_EVENTS:  # a history with gaps is only worth its most important parts
                shown = excerpt
                break
        self._describe(shown)
        return shown

    def _with_context(self, at: int) -> set[int]:
        found = super()._with_context(at)
        found |= {self._replies.get(one, one) for one in found if is_client(self._events[one].place)}
        return {one for one in found if one == at or not self._is_other_data(one)}

    def _causes(self, at: int) -> list[int]:
        is_data_state = at in self._log.uses and self._events[at].kind == "state"
        return [] if is_data_state else super()._causes(at)

    def _is_other_data(self, at: int) -> bool:
        is_intercepted = at in self._log.fates and self._log.fates[at].is_intercepted
        return at in self._uses and at not in self._related and not is_intercepted

    def _is_unrelated(self, at: int) -> bool:
        if self._events[at].origin in self._bystanders:
            return True
        causes = self._causes(at) or self._notices.get((self._events[at].place, self._events[at].time_s), [])
        return at in self._uses or bool(causes and all(map(self._is_other_data, causes))) or super()._is_unrelated(at)

    def _operation_messages(self) -> Iterator[tuple[float, int]]:
        """Rank the operations' calls to other services, however late: a consumer works on after the reply."""
        later = Counter[Hashable]()
        for at, event in reversed(self._messages.items()):
            if event.origin in self.operations and isinstance(event.content, Invocation) and at not in self._uses:
                kind = event.origin, event.place, event.to, event.content.endpoint
                yield later[kind] + 0.5, at
                later[kind] += 1

    def _by_priority(self) -> list[int]:
        """Order the history by the distance from the violation's own commands, from faults and from losses."""
        history, uses = self._history, self._uses
        times_s = [self._events[at].time_s for at in history]
        anchors = [
            rank
            for rank, at in enumerate(history)
            if uses[at].origin in self._witnesses or uses[at].role is Role.CHECKED
        ]
        anchors += [rank for rank, at in enumerate(history) if uses[at].role is Role.LOSS][-MOST_LOSSES:]
        fault_times_s = (time_s for one in self._faults.values() for time_s in (one.time_s, one.end_s) if time_s)
        anchors = sorted([*anchors, *(bisect_left(times_s, time_s) for time_s in fault_times_s), len(history)])

        def distance(rank: int) -> tuple[int, int]:
            after = bisect_left(anchors, rank)
            steps = min(abs(anchor - rank) for anchor in anchors[max(after - 1, 0) : after + 1])
            is_read = uses[history[rank]].role is Role.COMMAND and uses[history[rank]].flow not in self._writers
            return steps * READ_DISTANCE if is_read else steps, -rank

        return [history[rank] for rank in sorted(range(len(history)), key=distance)]

    def _find_writers(self) -> set[Hashable]:
        """Return the operations and tasks whose command was the last on a key before it changed."""
        flows, last = set[Hashable](), dict[Key, Hashable]()
        for at in sorted(sorted(self._related), key=lambda at: self._events[at].end_s or self._events[at].time_s):
            use = self._uses[at]
            if use.role is Role.COMMAND and isinstance(self._events[at].content, Invocation):
                last.update(dict.fromkeys(use.keys, use.flow))
            elif use.role is Role.CHANGE:
                flows.update(map(last.get, use.keys))
        return flows

    def _describe(self, shown: set[int]) -> None:
        """Say what the picture leaves out."""
        missing = [at for at in self._history if at not in shown and isinstance(self._events[at].content, Invocation)]
        others = {key for use in self._uses.values() for key in use.keys if not key.is_range} - self._keys
        parts = [f"other keys and messages ({len(others):,})"] if others else []
        if missing:
            parts.append(f"for lack of room, commands on these keys ({len(missing):,})")
        self.omissions = f"Not shown: {'; '.join(parts)}." if parts else ""
