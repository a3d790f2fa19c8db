"""A limit without a server: its hooks are called by hand."""

from inspect import signature
from types import SimpleNamespace
from typing import Any

import numpy as np

from sim.kernel.state.codes import OK
from sim.model.limits import Limit


def record_of(kind: type[Limit], **given: Any) -> Any:
    """The record of a fresh instance, for hooks that are called from Python."""
    words = {name: np.zeros(int(word[:-2]), word[-2:]) if word[:-2] else 0 for name, word in kind.client_state.items()}
    return SimpleNamespace(**words | {name: rule.default for name, rule in kind.parameters.items()} | given)


def after(
    kind: type[Limit],
    client: Any,
    sojourn_s: float,
    in_flight: int,
    outcome: int = OK,
    now: float = 1.0,
    seed: int = 7,
) -> int:
    """The limit after a request ended that was one of so many."""
    known = {"client": client, "now": now, "sojourn_s": sojourn_s, "present": in_flight - 1, "outcome": outcome}
    known["seed"] = np.uint64(seed)
    assert kind.on_done is not None
    with np.errstate(over="ignore"):
        kind.on_done(*(known[name] for name in signature(kind.on_done).parameters))
    return int(client.limit)
