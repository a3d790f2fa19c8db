"""The estimates of nodes, disks and links in the JSON of a variant."""

import math
from collections.abc import Iterator, Sequence

import numpy as np

from sim.core.statistics import Estimate
from sim.experiment.metrics.estimates import gauge_estimates
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.activity import Activity, activities
from sim.experiment.selection.family import Family
from sim.experiment.selection.readers import ComponentReader
from sim.experiment.selection.resources import families_by_key
from sim.experiment.selection.windowed import Measures, Windowed

_OF_CORES = {"utilization": "utilization", "busy_cores_mean": "held"}
MEASURES = {
    "node": _OF_CORES,  # its `queue_mean` counts the requests that wait for a worker, and not those for a core
    "disk": _OF_CORES | {"queue_mean": "waiting"},
    "link": _OF_CORES | {"queue_mean": "waiting"},
}
"""The measure of `select` behind each field that has one."""


def machine_estimates(results: Replications, variant: str) -> dict[str, dict[str, dict[str, Estimate]]]:
    """Return the fields of the gauge of each node, disk and link, by its kind and its name."""
    runs = results.of(variant)
    found = {kind: gauge_estimates(runs, kind, caveat=results.caveat) for kind in MEASURES}
    measured = activities(runs, results.models[variant])
    families = families_by_key(measured).values() if len(measured) == len(runs) else ()
    for family in (family for family in families if family.kind in MEASURES):
        for name, by_run in _measures_by_member(family, measured):
            reader = ComponentReader(results, variant, family.members[name], by_run)
            masks = {number: np.ones(len(edges_s) - 1, bool) for number, edges_s in enumerate(reader.edges_s)}
            fields = MEASURES[family.kind]
            for field, reading in zip(fields, reader.read(list(fields.values()), masks), strict=True):
                if not math.isnan(reading.estimate.value):  # a node without instances, or no window after the warm-up
                    found[family.kind][name][field] = reading.estimate
    return found


def _measures_by_member(family: Family, measured: Sequence[Activity]) -> Iterator[tuple[str, list[Measures]]]:
    by_run = [family.by_member(list(family.members), activity) for activity in measured]
    for row, name in enumerate(family.members):
        yield name, [{measure: _row(one, row) for measure, one in rows.items()} for rows in by_run]


def _row(measure: Windowed, row: int) -> Windowed:
    return measure._replace(amount=measure.amount[row], base=np.broadcast_to(measure.base, measure.amount.shape)[row])
