"""What processes have recorded, and the warnings about them, which a run keeps in its journal."""

from dataclasses import dataclass
from math import nan

from sim.core.stored_names import StoredRecord, stored_names

RAISED = "raised"
"""The journal's event for the exception at which a replay has stopped."""
COMPONENT, RECORDED, WARNING = "process", "recorded", "warning"


@dataclass(frozen=True, slots=True)
class Recorded:
    """The values that processes gave `self.record` under one name. Without any, all but `count` and `sum` are nan."""

    count: int = 0
    sum: float = 0.0
    mean: float = nan
    min: float = nan
    p50: float = nan
    p95: float = nan
    p99: float = nan
    max: float = nan


RECORDED_VALUES = StoredRecord(Recorded, stored_names("count sum mean min p50 p95 p99 max"))
