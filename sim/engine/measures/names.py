"""The two names of a measure: that of its column (`latency_p99_s`), and that in claims (`p99`).

Every function that takes a measure accepts both.
"""

import re

from sim.core.statistics import Estimate
from sim.engine.measures.measure import CLAIMED, FAMILIES, MEASURES, YIELDING, FlowKind, Measure

ERRORS, SUCCESSES = "errors", "answered_share"
"""Tables keep only the second of these two shares, which add up to 1."""
_P999 = re.compile(r"p99\.9(?!\d)")


def find_measure(name: str) -> Measure | None:
    """Return the measure that has this name in tables or in claims, or None."""
    name = _P999.sub("p999", str(name))
    registered = CLAIMED.get(name) or MEASURES.get(name)
    return registered or next(filter(None, (family(name) for family in FAMILIES)), None)


def column_name(name: str) -> str:
    """Return the column name of a measure. An unknown name stays as it is, for the caller's error message."""
    measure = MEASURES.get(name) or find_measure(name)
    return measure.name if measure else name


def claim_name(name: str) -> str:
    """Return the name of a measure in claims. An unknown name stays as it is."""
    measure = find_measure(name)
    return measure.claim if measure and measure.claim else name


def is_claim_name(name: str) -> bool:
    measure = find_measure(name)
    return measure is not None and measure.claim == name


def claim_names() -> dict[str, Measure]:
    """Return the measures by their names in claims, apart from those with any number in their name."""
    return YIELDING | CLAIMED


def measures_by_period(kind: FlowKind) -> dict[str, Measure]:
    """Return the registered measures that a selection has for any period of such a flow, by their names there."""
    found: dict[str, Measure] = {}
    for measure in sorted(MEASURES.values(), key=lambda measure: measure.place):
        if exists_by_period(measure, kind):  # a plugin comes before the count whose short name it has taken
            found.setdefault(measure.select_name, measure)
    return found


def measures_of_whole_runs() -> dict[str, Measure]:
    """Return the registered measures that a selection has for a traffic class in whole runs, by their names there."""
    of_classes = (measure for measure in MEASURES.values() if measure.table != "selections")
    return {measure.select_name: measure for measure in of_classes} | CLAIMED


def exists_by_period(measure: Measure, kind: FlowKind) -> bool:
    if measure._flow_kinds is None:
        return not (measure.shared or measure.whole_run_only)
    return kind in measure._flow_kinds


def subtracted_from(total: float, part: Estimate) -> Estimate:
    return Estimate(total - part.value, total - part.high, total - part.low, part.reason)


class ByMeasure(dict[str, Estimate]):
    """Estimates with column names as keys, which can also be indexed with the names of claims."""

    def __missing__(self, name: str) -> Estimate:
        if name == ERRORS and SUCCESSES in self:
            return subtracted_from(1.0, self[SUCCESSES])
        if column_name(name) not in self:
            raise KeyError(name)
        return self[column_name(name)]
