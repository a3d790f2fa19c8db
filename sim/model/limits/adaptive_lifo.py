"""`adaptive_lifo`: a free worker takes the oldest waiting request, but the newest while the queue is long."""

from __future__ import annotations

from sim.core.parameters import Parameter
from sim.model.limits.limit import TAKE, TAKE_NEWEST, Limit, register


@register
class AdaptiveLifo(Limit):
    """Under overload, callers of the oldest requests have often given up, while the newest can still be answered in
    time (Maurer, Fail at Scale, ACM Queue 13(8), 2015). As in HHVM (hphp/util/job-queue.h, `lifoSwitchThreshold`): the
    newest is next if at least `threshold` others then still wait. HHVM has no usual value: it is off by default.

    Facebook uses it with a short limit of the wait: `[folly_codel, adaptive_lifo]`.
    """

    name = "adaptive_lifo"
    parameters = {
        "threshold": Parameter("integer", "queue length at which it switches to LIFO", default=10, at_least=1)
    }

    def next(client, waiting):
        return TAKE_NEWEST if waiting > client.threshold else TAKE
