"""`fixed`: limits the number of requests in service and the number that may wait."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.core.parameters import Parameter
from sim.model.limits.limit import Limit, register
from sim.model.machines import Concurrency, EventLoop, LimitedLoop, Threads


@register
class FixedLimit(Limit):
    """A semaphore with a bounded queue. Each request holds its place until it is answered, also while it waits for
    others. So this is a pool of `concurrent` workers, whatever else serves the requests (M/M/c/K).
    """

    name = "fixed"
    parameters = {
        "concurrent": Parameter("integer", "requests in service at one time", at_least=1, example="200"),
        "queue": Parameter("integer", "requests that may wait; all others are refused", default=0, at_least=0),
    }

    @classmethod
    def bounded(cls, concurrency: Concurrency, params: Mapping[str, Any]) -> Threads:
        workers, queue = params["concurrent"], params["queue"]
        if isinstance(concurrency, Threads):
            workers = min(workers, concurrency.workers)
            queue = queue if concurrency.queue is None else min(queue, concurrency.queue)
        kind = LimitedLoop if isinstance(concurrency, EventLoop) else Threads
        return kind(workers, queue)
