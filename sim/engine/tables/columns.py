"""Fast access from Python to single values in the kernel's tables."""

from typing import Any

import numpy as np

from sim.kernel.state.tables import annex

_FIELDS = (
    "now",
    "arena",
    "member",
    "outbox_length",
    "given_key",
    "has_given_key",
    "given_bytes",
    "given_request",
    "given_item",
    "transport_unit",
)
_COLUMNS = {
    "replica": ("leading",),
    "task": (
        "generation",
        "state",
        "index",
        "key",
        "fresh",
        "visit",
        "instance",
        "source",
        "pc",
        "carries",
        "measured",
        "edge",
        "parent",
        "path",
    ),
    "call": ("source", "index", "key"),
    "channel": ("client", "listing"),
    "listing": ("start", "count"),
    "cell": ("client",),
    "outbox": ("kind", "task", "generation", "operation", "outcome"),
    "step": ("a",),
    "instance": ("service",),
}


class Columns:
    """Memory views, which are several times as fast as NumPy for one value.

    `columns.task_index[row]` is `state["task"]["index"][row]`, and `columns.now[0]` is `state["now"]`.
    """

    __slots__ = (
        "task_message",
        "task_item",
        "edge_item",
        "replica_epoch",
        *_FIELDS,
        *(f"{table}_{name}" for table, names in _COLUMNS.items() for name in names),
    )

    def __init__(self, state: Any) -> None:
        self.task_message = annex(state)["task_payload"]["message"].data
        self.task_item = annex(state)["task_payload"]["item"].data
        self.edge_item = annex(state)["edge_item"].data
        state = np.asarray(state)
        self.replica_epoch = state["replica"]["last"]["epoch"].data
        for name in _FIELDS:
            setattr(self, name, state[name].reshape(-1).data)
        for table, names in _COLUMNS.items():
            for name in names:
                setattr(self, f"{table}_{name}", state[table][name].data)

    def release(self) -> None:
        for name in self.__slots__:
            getattr(self, name).release()
