"""Describe what happened to one request, from its entries in the effect log."""

import math
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from sim.core.words import listed
from sim.engine.tables.lowered import KernelTables
from sim.kernel.effects.entry import DECIDED_BY, NEWEST_ENTRY, STATE_OF
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.codes import OK, OUTCOMES
from sim.kernel.state.tables import annex

Event = tuple[float, str]
MAX_EVENTS = 200
NOTES = {
    fx.SKIPPED: "skips a duplicate",
    fx.REJECTED: "rejects a duplicate",
    fx.CRASH: "crashes",
    fx.RELAYED: "relays the outbox row",
    fx.RECOVERED: "resumes the unfinished work",
    fx.ABANDONED: "gives up a compensation",
}
VIOLATIONS = {
    "duplicated": "a duplicated effect",
    "lost": "a lost effect",
    "partial": "partial effects",
    "late": "late effects",
}


class Timeline:
    def __init__(self, tables: KernelTables, log: np.ndarray, control: Callable[[int, int], int]) -> None:
        assert tables.model.effects is not None
        self._tables, self._log, self._control, self._rules = tables, log, control, tables.model.effects
        self._instances = list(tables.instance_row)

    def of(self, verdict: Any) -> tuple[str, dict[str, Any]]:
        """Return the name of a verdict's request, and its violations, missing effects and events."""
        first = int(verdict["entry"])
        request, part = self._log[first], self._log[first : self._control(NEWEST_ENTRY, first) + 1]
        entries = first + np.flatnonzero((part["index"] == request["index"]) & (part["owner"] == request["owner"]))
        entries = entries[self._log["kind"][entries] != fx.ITEM]
        is_failure = self._log["kind"][entries] == fx.FAILED_ATTEMPT
        counts = Counter(event for e in entries[~is_failure][:MAX_EVENTS].tolist() for event in self._events(e))
        events = [
            (time_s, text if count == 1 or text.endswith(NOTES[fx.CRASH]) else f"{text} ({count} times)")
            for (time_s, text), count in counts.items()
        ]
        events += self._failures(self._log[entries[is_failure]])
        edge = self._tables.edges[request["subject"]]
        source = self._tables.model.sources[self._tables.client_groups[verdict["source"]][1]]
        return f"request {request['index']} of {source.name} to {edge.callee_endpoint}", {
            "started_s": float(request["time"]),
            "violation": listed([text for key, text in VIOLATIONS.items() if verdict[key]]),
            "missing": [name for bit, name in enumerate(self._rules.names) if int(verdict["missing"]) >> bit & 1],
            "events": sorted(events, key=lambda event: (event[0], event[1].startswith("the user"))),
        }

    def _failures(self, attempts: np.ndarray) -> Iterator[Event]:
        """Yield one event for the failed attempts of each call, at the time of the first."""
        for edge in dict.fromkeys(attempts["subject"].tolist()):
            own = attempts[attempts["subject"] == edge]
            outcomes = ", ".join(OUTCOMES[code] for code in dict.fromkeys(own["state"].tolist()))
            more = f", the first of {len(own):,} times" if len(own) > 1 else ""
            yield (
                float(own["time"][0]),
                f"a call to {self._tables.edges[edge].callee_endpoint} fails{more} ({outcomes})",
            )

    def _events(self, e: int) -> Iterator[Event]:
        entry = self._log[e]
        kind, time_s, ended_s = int(entry["kind"]), float(entry["time"]), float(entry["ended"])
        if kind == fx.REQUEST and ended_s < math.inf:
            yield ended_s, f"the user sees {'success' if entry['state'] == OK else 'a failure'}"
        elif kind in NOTES:
            yield (
                time_s,
                f"{self._instances[entry['instance']]} {NOTES[kind]}{'' if kind == fx.CRASH else self._item(e)}",
            )
        elif kind in (fx.EFFECT, fx.UNDO, fx.OUTBOX_ROW):
            yield self._change(e)

    def _item(self, e: int) -> str:
        """Return a suffix such as " for item 2.1", or an empty one if the entry belongs to the whole request."""
        numbers: list[str] = []
        while e := int(self._log["item"][e]):
            numbers.insert(0, str(self._log["position"][e]))
        return f" for item {'.'.join(numbers)}" if numbers else ""

    def _change(self, e: int) -> Event:
        entry, t = self._log[e], self._control(DECIDED_BY, e)
        what = "an outbox row" if entry["kind"] == fx.OUTBOX_ROW else self._rules.names[entry["subject"]]
        what = f"the undo of {what}" if entry["kind"] == fx.UNDO else what
        what += self._item(e)
        instance, time_s = self._instances[entry["instance"]], float(entry["time"])
        if t == 0:
            return time_s, f"{instance} records {what}"
        transaction, state = self._log[t], self._control(STATE_OF, e)
        store = self._tables.model.services[annex(self._tables.state)["effect_block"][transaction["subject"]]["store"]]
        if transaction["state"] == fx.COMMITTED:
            lost = ", which loses it in a crash or failover" if state == fx.ABORTED else ""
            return float(transaction["ended"]), f"{instance} commits {what} in {store.name}{lost}"
        fate = {fx.ABORTED: "is rolled back", fx.PREPARED: "stays prepared"}.get(state, "stays uncommitted")
        return time_s, f"{instance} writes {what}, which {fate}"
