"""Two-phase commits: which calls prepare and decide, and which transactions each database holds prepared."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from sim.engine._inspection.processes import MOST_ITEMS
from sim.kernel._effects.entry import COORDINATOR_OF
from sim.kernel.state import _effect_tables as fx
from sim.kernel.state import _observations as observed
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine._effects.recorder import EffectRecorder
    from sim.engine._inspection.writer import EventWriter

TOPIC = "two-phase commit"


def _prepare_labels(name: str) -> tuple[str, str, str]:
    return f"prepare {name}", f"vote yes {name}", f"vote no {name}"


class CommitInspector:
    def __init__(self, writer: EventWriter, effects: EffectRecorder) -> None:
        self._writer, self._effects, self._tables = writer, effects, writer.tables
        self._prepared: dict[int, dict[int, str]] = defaultdict(dict)
        """By database and log entry: the name of each prepared transaction, with that of its coordinator."""
        writer.handlers[observed.COMMIT_SENT].append(self._label_call)
        writer.handlers[observed.TRANSACTION_CHANGED].append(self._read_transaction)
        log = effects._log[: self._tables.state["effects"]["length"]]
        for entry in np.flatnonzero((log["kind"] == fx.TRANSACTION) & (log["state"] == fx.PREPARED)).tolist():
            self._read_transaction(entry, 0)

    def _label_call(self, row: int, entry: int) -> None:
        log, task, names = self._effects._log, self._tables.state["task"][row], self._writer.instances
        name = f"T{log[entry]['index']}"
        if log[entry]["kind"] == fx.COORDINATOR:
            decision = "commit" if log[entry]["state"] == fx.COMMITTED else "abort"
            labels = f"{decision} {name}", f"{name} done", f"{name} not done"
        elif log[entry]["kind"] == fx.TRANSACTION and self._effects.control(COORDINATOR_OF, entry):
            labels = _prepare_labels(name)
        else:
            return
        self._writer.call_labels[names[task.client_instance], names[task.instance], float(task.sent)] = labels

    def _read_transaction(self, entry: int, _: int) -> None:
        log, state = self._effects._log, self._tables.state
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
                self._writer.response_labels[call] = _prepare_labels(f"T{log[entry]['index']}")
