"""The measured bottleneck of a variant and its saturation load, as used by summaries, causes and searches.

`measure` lists the resources with their utilization, `imbalance` and `consumers` find the busiest member of a group,
`ranking` orders them, and `extrapolation` withholds saturation loads that would be wrong.
`_resources` adds those that processes have named, `_relays` those of outboxes, and `locks` the locks.

`_table` is the table of who holds each resource and who waits for it. It reads the calls in flight (`_activity`), their
division among a service's endpoints (`_handlers`) and regions (`_regional_calls`), and the measurement of each kind of
resource (`_occupancy`). `_choice` picks the resource that the summary names.
"""

from sim.engine.observed.utilization import cores_busy, mean_utilization, utilization_by_run, workers_busy
from sim.experiment.bottleneck.imbalance import together
from sim.experiment.bottleneck.measure import finished_per_s
from sim.experiment.bottleneck.ranking import stations
from sim.experiment.bottleneck.station import FULL, MeasuredStation, is_cpu_bound

__all__ = [
    "FULL",
    "MeasuredStation",
    "cores_busy",
    "finished_per_s",
    "is_cpu_bound",
    "mean_utilization",
    "stations",
    "together",
    "utilization_by_run",
    "workers_busy",
]
