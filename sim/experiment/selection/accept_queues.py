"""The use of a server's accept queue in each time window of a run."""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.more_windows import ACCEPT_QUEUE, recorded_rows
from sim.engine.observed.outline import ServiceOutline
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.lifetimes import running_shares
from sim.experiment.selection.resource_use import use_measures
from sim.experiment.selection.waits import attempts_to, mean_wait
from sim.experiment.selection.windowed import Measures, Windowed


def accept_queue_use(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    """Return the use of some instances' accept queues. Dropped handshakes wait for them until they are sent again."""
    held, waiting, drops_per_s, size = (
        recorded_rows(activity.run, ACCEPT_QUEUE, instances, column) for column in ("held", "waiting", "uses", "size")
    )
    if service.workers:  # as in the kernel, a request that waits for a worker has not been accepted yet
        held = np.minimum(held + activity.gauge("instance", instances, "queue"), size)
    capacity, lengths_s = size * running_shares(activity, service, instances), activity.lengths_s
    return {
        **use_measures(activity, "slots", held, waiting, capacity, "handshakes"),
        "wait": mean_wait("call", waiting, attempts_to(activity, service, instances), lengths_s),
        "dropped_handshakes": Windowed(
            "dropped handshakes", "rate", "less", drops_per_s * lengths_s, lengths_s, "ratio"
        ),
    }
