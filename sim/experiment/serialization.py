"""Runs as bytes that hold numbers and names only. Whoever wrote them, to read them runs no code.

A JSON text of the run comes first, behind its length. Its arrays follow, one behind the other.
"""

from __future__ import annotations

import json
from dataclasses import fields
from typing import Any

import numpy as np

from sim.engine.observed.journal import Line
from sim.engine.observed.run import Blame, Counts, Gauge, Latency, Run, Scope
from sim.engine.observed.series import Block, Series

KINDS: dict[str, type[Any]] = {
    kind.__name__: kind for kind in (Run, Scope, Counts, Latency, Gauge, Series, Block, Blame)
}
FIELDS = {kind: [field.name for field in fields(kind)] for kind in KINDS.values()}
KIND, ARRAY = "\0kind", "\0array"
"""Keys that no other mapping of a run has."""
LENGTH_BYTES = 8


def packed(run: Run) -> bytes:
    """Raises: TypeError for a run with anything else in it."""
    arrays: list[bytes] = []

    def plain(value: Any) -> Any:
        if isinstance(value, np.ndarray) and value.dtype.kind in "biuf":
            narrow = _narrow(value)
            arrays.append(narrow.tobytes())
            return {ARRAY: [value.dtype.str, narrow.dtype.str, value.shape]}
        if isinstance(value, np.generic):
            return value.item()
        if KINDS.get(type(value).__name__) is not type(value):
            raise TypeError(f"a run holds a {type(value).__name__}")
        return {KIND: type(value).__name__, **{name: getattr(value, name) for name in FIELDS[type(value)]}}

    text = json.dumps(run, default=plain, separators=(",", ":")).encode()
    return b"".join([len(text).to_bytes(LENGTH_BYTES), text, *arrays])


def unpacked(content: bytes | memoryview) -> Run:
    """Raises: ValueError for what `packed` has not made."""
    start = LENGTH_BYTES + int.from_bytes(content[:LENGTH_BYTES])
    place = start

    def known(given: dict[str, Any]) -> Any:
        nonlocal place
        if ARRAY in given:
            wide, narrow, shape = given[ARRAY]
            kind = np.dtype(narrow)
            if {kind.kind, np.dtype(wide).kind} - set("biuf"):
                raise ValueError("an array of something else than numbers")
            count = int(np.prod(shape))
            values = np.frombuffer(content, kind, count, place).reshape(shape)
            place += values.nbytes
            return values.astype(wide)
        return KINDS[given.pop(KIND)](**given) if KIND in given else given

    try:
        run = json.loads(bytes(content[LENGTH_BYTES:start]), object_hook=known)
        if not isinstance(run, Run):
            raise ValueError("no run")
        run.faults = [(name, start_s, end_s) for name, start_s, end_s in run.faults]
        run.journal = [Line(*line) for line in run.journal]
    except (AttributeError, KeyError, MemoryError, OverflowError, RecursionError, TypeError) as error:
        raise ValueError(f"no run: {error!r}") from error
    return run


def _narrow(values: np.ndarray) -> np.ndarray:
    """Whole numbers in as few bytes as the largest of them needs: a run takes a third of the space."""
    if values.dtype.kind == "i" and values.size and values.min() >= 0:
        return values.astype(np.min_scalar_type(values.max()))
    return values
