"""`fixed`: limits the number of requests in service and the number that may wait."""

from collections.abc import Mapping
from typing import Any

from sim.core.parameters import Parameter
from sim.core.tuning import CONCURRENCY_CAP
from sim.model.limits.limit import Limit, register
from sim.model.machines import Concurrency, EventLoop, LimitedLoop, Threads
from sim.model.reasons import Reason, Reasons


@register
class FixedLimit(Limit):
    """A fixed concurrency limit: a semaphore with a bounded queue.

    Each request holds its slot until it is answered, even while it waits for other services. So the limit acts as a
    pool of `concurrent` workers (M/M/c/K), however the service executes requests.
    """

    name = "fixed"
    parameters = {
        "concurrent": Parameter(
            "integer", "requests in service at one time", at_least=1, example="200", tuning=CONCURRENCY_CAP
        ),
        "queue": Parameter("integer", "requests that may wait; all others are refused", default=0, at_least=0),
    }

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return (Reason("concurrency_limit"),)

    @classmethod
    def bounded(cls, concurrency: Concurrency, params: Mapping[str, Any]) -> Threads:
        workers, queue = params["concurrent"], params["queue"]
        if isinstance(concurrency, Threads):
            workers = min(workers, concurrency.workers)
            queue = queue if concurrency.queue is None else min(queue, concurrency.queue)
        kind = LimitedLoop if isinstance(concurrency, EventLoop) else Threads
        return kind(workers, queue)
