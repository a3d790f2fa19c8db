"""Serialize runs as plain numbers and names, so that reading untrusted data executes no code.

The format is a length prefix, the run as JSON, and then the bytes of its arrays in order.
"""

import json
import math
from dataclasses import fields
from typing import Any

import numpy as np

from sim.core.timer_names import restored_timed_events
from sim.engine.observed.failure_origins import FailureOrigin
from sim.engine.observed.instance_calls import InstanceCalls
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.path_totals import FollowedItems, PathTotals
from sim.engine.observed.period_table import FlowPeriods, SeriesKey
from sim.engine.observed.run import Blame, Counts, Gauge, HandlerTime, LatencyStats, Run, SampledPeriod, Scope
from sim.engine.observed.series import Series, SeriesBlock

KINDS: dict[str, type[Any]] = {
    kind.__name__: kind
    for kind in (
        Run,
        Scope,
        Counts,
        LatencyStats,
        Gauge,
        Series,
        SeriesBlock,
        Blame,
        FailureOrigin,
        FlowPeriods,
        SeriesKey,
        PathTotals,
        FollowedItems,
        InstanceCalls,
    )
}
NOT_PACKED = ("fault_free", "unrecorded")
FIELDS = {kind: [field.name for field in fields(kind) if field.name not in NOT_PACKED] for kind in KINDS.values()}
KIND, ARRAY = "\0kind", "\0array"
"""Dictionary keys that mark a typed object and an array in a serialized run. They cannot occur in any other mapping of
a run."""
LENGTH_BYTES = 8
FEW_ITEMS = 128
"""Arrays up to this size are stored as they are: narrowing them saves less than a disk block."""


def pack_run(run: Run) -> bytes:
    """Serialize a run. Raises: TypeError if it holds an unsupported type."""
    arrays: list[bytes] = []

    def plain(value: Any) -> Any:
        if isinstance(value, np.ndarray) and value.dtype.kind in "biuf":
            narrow = to_smallest_dtype(value)
            arrays.append(narrow.tobytes())
            return {ARRAY: [value.dtype.str, narrow.dtype.str, value.shape]}
        if isinstance(value, np.generic):
            return value.item()
        if KINDS.get(type(value).__name__) is not type(value):
            raise TypeError(f"a run holds a {type(value).__name__}")
        return {KIND: type(value).__name__, **{name: getattr(value, name) for name in FIELDS[type(value)]}}

    text = json.dumps(run, default=plain, separators=(",", ":")).encode()
    return b"".join([len(text).to_bytes(LENGTH_BYTES), text, *arrays])


def unpack_run(content: bytes | memoryview) -> Run:
    """Deserialize a run. Raises: ValueError if the content was not produced by `pack_run`."""
    start = LENGTH_BYTES + int.from_bytes(content[:LENGTH_BYTES])
    offset = start

    def known(given: dict[str, Any]) -> Any:
        nonlocal offset
        if ARRAY in given:
            wide, narrow, shape = given[ARRAY]
            kind = np.dtype(narrow)
            if {kind.kind, np.dtype(wide).kind} - set("biuf"):
                raise ValueError("an array that is not numeric")
            count = math.prod(map(int, shape))
            values = np.frombuffer(content, kind, count, offset).reshape(shape)
            offset += values.nbytes
            return values.astype(wide)
        return KINDS[given.pop(KIND)](**given) if KIND in given else given

    try:
        run = json.loads(bytes(content[LENGTH_BYTES:start]), object_hook=known)
        if not isinstance(run, Run):
            raise ValueError("no run")
        run.faults = [(name, start_s, end_s) for name, start_s, end_s in run.faults]
        run.sampled = tuple(SampledPeriod(*period) for period in run.sampled)
        run._packages = tuple(run._packages)
        run.failure_origins = tuple(run.failure_origins)
        run._handler_times = tuple(HandlerTime(*times) for times in run._handler_times)
        run._timed_events = restored_timed_events(run._timed_events)
        run.journal = [JournalEntry(*line) for line in run.journal]
    except (AttributeError, KeyError, MemoryError, OverflowError, RecursionError, TypeError) as error:
        raise ValueError(f"no run: {error!r}") from error
    return run


def to_smallest_dtype(values: np.ndarray) -> np.ndarray:
    """Return non-negative integers in the smallest dtype that holds them, which shrinks a run to a third."""
    if values.dtype.kind == "i" and values.size > FEW_ITEMS and values.min() >= 0:
        return values.astype(np.min_scalar_type(values.max()))
    return values
