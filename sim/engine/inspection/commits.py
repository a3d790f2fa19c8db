"""Two-phase commits: which calls prepare and decide, and what each database and coordinator knows."""

import re
from collections import defaultdict
from collections.abc import Iterable
from typing import TYPE_CHECKING

import numpy as np

from sim.engine.control.log_entries import Event, Value
from sim.engine.inspection.processes import MOST_ITEMS
from sim.engine.observed.journal import TRUTH
from sim.kernel.effects.entry import COORDINATOR_OF
from sim.kernel.state import effect_tables as fx
from sim.kernel.state import observations as observed
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine.effects.recorder import EffectRecorder
    from sim.engine.inspection.writer import EventWriter

TOPIC = "two-phase commit"
UNDECIDED = "none yet"


def _prepare_labels(name: str) -> tuple[str, str, str]:
    return f"prepare {name}", f"vote yes {name}", f"vote no {name}"


class CommitInspector:
    def __init__(self, writer: EventWriter, effects: EffectRecorder) -> None:
        self._writer, self._effects, self._tables = writer, effects, writer.tables
        self._prepared: dict[int, dict[int, str]] = defaultdict(dict)
        """By database and log entry: the name of each prepared transaction, with that of its coordinator."""
        writer.handlers[observed.COMMIT_SENT].append(self._label_call)
        writer.handlers[observed.TRANSACTION_CHANGED].append(self._read_transaction)
        blocks = annex(self._tables.state)["effect_block"][: self._tables.state["effects"]["blocks"]]
        for service in blocks["service"][blocks["participants"][:, 0] != 0]:
            writer.coordinators |= {one.name for one in self._tables.model.services[service].all_instances}
        log = effects.log[: self._tables.state["effects"]["length"]]
        for entry in np.flatnonzero((log["kind"] == fx.TRANSACTION) & (log["state"] == fx.PREPARED)).tolist():
            self._read_transaction(entry, 0)

    def _label_call(self, row: int, entry: int) -> None:
        log, task, names = self._effects.log, self._tables.state["task"][row], self._writer.instances
        name = f"T{log[entry]['index']}"
        if log[entry]["kind"] == fx.COORDINATOR:
            decision = "commit" if log[entry]["state"] == fx.COMMITTED else "abort"
            labels = f"{decision} {name}", f"{name} done", f"{name} not done"
        elif log[entry]["kind"] == fx.TRANSACTION and self._effects.control(COORDINATOR_OF, entry):
            labels = _prepare_labels(name)
        else:
            return
        self._writer.call_labels[names[task.client_instance], names[task.instance], float(task.sent)].append(labels)

    def _read_transaction(self, entry: int, _: int) -> None:
        log, state = self._effects.log, self._tables.state
        store = int(annex(state)["effect_block"][log[entry]["subject"]]["store"])
        prepared = self._prepared[store]
        if log[entry]["state"] == fx.PREPARED:
            coordinator = log[self._effects.control(COORDINATOR_OF, entry)]["instance"]
            prepared[entry] = f"T{log[entry]['index']} of {self._writer.instances[coordinator]}"
        else:
            prepared.pop(entry, None)
        shown = list(prepared.values())[:MOST_ITEMS]
        if len(prepared) > MOST_ITEMS:
            shown.append(f"{len(prepared) - MOST_ITEMS:,} more")
        group = state["group"][state["service"][store]["group"]]
        for replica in state["replica"][group.first : group.first + group.count]:
            fields = {"prepared, awaiting a decision": tuple(shown)} if shown and replica["leading"] else {}
            server = self._writer.instances[replica["instance"]]
            self._writer.set_state(server, TOPIC, fields)
            if entry in prepared:  # a call that takes a row lock has no entry yet when it is sent
                call = self._writer.instances[coordinator], server, self._writer.env.now
                self._writer.response_labels[call].append(_prepare_labels(f"T{log[entry]['index']}"))


def log_coordinators(writer: EventWriter, events: Iterable[Event]) -> None:
    """Log, from its messages, what each coordinator knows of its latest transaction. A crash leaves the decision."""
    transactions = defaultdict[str, dict[str, dict[str, Value]]](dict)
    shown = defaultdict[str, dict[str, Value]](dict)
    for time_s, place, text, database in _coordinator_steps(writer, events):
        if match := re.fullmatch(r"(.*?) ?(T\d+) ?(.*)", text):
            name, verb = match[2], match[1] or match[3]
            blank: dict[str, Value] = {"transaction": name, "votes": None, "decision": UNDECIDED}
            fields = shown[place] = transactions[place].setdefault(name, blank)
            if verb in ("commit", "abort"):
                fields["decision"] = verb
            elif verb == "prepare":
                fields["votes"] = fields["votes"] or ()
            elif verb.startswith("vote"):
                _add_item(fields, "votes", f"{database} {verb.removeprefix('vote ')}")
            elif verb == "done":
                _add_item(fields, "confirmed by", database)
        elif not database:
            transactions[place] = {}
            shown[place] = {label: shown[place].get(label) for label in ("transaction", "decision")}
        writer.set_state(place, TOPIC, dict(shown[place]), time_s)


def _add_item(fields: dict[str, Value], label: str, item: str) -> None:
    items = fields.get(label)
    fields[label] = tuple(dict.fromkeys(map(str, (*items, item)))) if isinstance(items, tuple) else (item,)


def _coordinator_steps(writer: EventWriter, events: Iterable[Event]) -> list[tuple[float, str, str, str]]:
    """Return the time, the coordinator, the text and the other end of each arrival, departure and crash, in order."""
    messages = [event for event in events if event.topic == TOPIC and event.to]
    steps = [(one.end_s, str(one.to), one.text, one.place) for one in messages if one.end_s is not None]
    steps += [(one.time_s, one.place, one.text, str(one.to)) for one in messages]
    crashes = (one for one in writer.cluster.journal if one.component == TRUTH and one.event in ("down", "off"))
    steps += [(one.time_s, one.subject, "", "") for one in crashes]
    return sorted((step for step in steps if step[1] in writer.coordinators), key=lambda step: step[0])
