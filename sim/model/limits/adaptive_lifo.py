"""`adaptive_lifo`: a free worker takes the oldest waiting request, but the newest while the queue is long."""

from sim.core.parameters import Parameter
from sim.model.limits.limit import TAKE, TAKE_NEWEST, Limit, register


@register
class AdaptiveLifo(Limit):
    """Serves the newest waiting request first while the queue is long, and the oldest otherwise.

    Under overload, the callers of the oldest requests have often given up, while the newest requests can still be
    answered in time (Maurer, Fail at Scale, ACM Queue 13(8), 2015). As in HHVM (hphp/util/job-queue.h,
    `lifoSwitchThreshold`), the newest request is next if at least `threshold` others would still be waiting. HHVM has
    no default threshold: the feature is off by default. Facebook combines it with a short limit on the waiting time:
    `[folly_codel, adaptive_lifo]`.
    """

    name = "adaptive_lifo"
    parameters = {
        "threshold": Parameter("integer", "queue length at which the queue switches to LIFO", default=10, at_least=1)
    }

    def next(client, waiting):
        return TAKE_NEWEST if waiting > client.threshold else TAKE
