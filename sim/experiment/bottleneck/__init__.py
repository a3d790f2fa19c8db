"""The measured bottleneck of a variant and its saturation load, as used by summaries, causes and searches.

Its utilizations are those of `select`. `measure` lists the resources (`_members` reads their instances and nodes),
`imbalance` and `consumers` find the busiest member of a group, `ranking` orders them, and `extrapolation` withholds
saturation loads that would be wrong. `_resources` adds those that processes have named, `_relays` those of outboxes,
and `locks` the locks.

`_subjects` finds the resource of `select` behind a station, and `_table` shows who holds it and who waits for it.
`_choice` picks the resource that the summary names.
"""

from sim.engine.observed.utilization import mean_utilization
from sim.experiment.bottleneck.measure import finished_per_s
from sim.experiment.bottleneck.ranking import stations
from sim.experiment.bottleneck.station import FULL, MeasuredStation

__all__ = ["FULL", "MeasuredStation", "finished_per_s", "mean_utilization", "stations"]
