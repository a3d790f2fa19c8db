"""The measurements that the folder of a run may lack, because the version that saved it did not record them.

The loader marks them in `Run.unrecorded`; see `sim.experiment.storage.marking`. Readers ask for the mark, and never
for a version.
"""

from collections.abc import Collection
from enum import Enum


class Unrecorded(Enum):
    """A group of measurements. Its value is its name in messages."""

    JOBS = "the flows of jobs"
    PERIODS = "the measurements of flows by period, region and traffic class"
    COMPONENTS = "the time series of locks, connections and the requests of instances and queues"
    OPTIONAL_REPLIES = "the counts of answers that lack an optional reply"
    CAPACITIES = "the capacities of unused resources"
    LOCK_REQUESTS = "the requests for locks"
    UNSENT_BY_PERIOD = "the periods in which hung users sent nothing"
    TCP_WAITS = "separate rows for TCP's windows and retransmissions"


def unrecorded_message(missing: Collection[Unrecorded]) -> str:
    """Return the message for results that lack some measurements."""
    names = "; ".join(group.value for group in Unrecorded if group in missing)
    return f"these results lack {names}, which the dsim that saved them did not record; run the scenario again"
