"""`fixed` and library bulkheads: limit the number of concurrent calls from a client to a service."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sim.core.distributions import Parameter
from sim.core.tuning import CONCURRENCY_CAP
from sim.kernel.state.codes import SHED
from sim.model import PluginChoice
from sim.model.filters.filter import FILTERS, SEND, Bound, Filter, refuse, register

CONCURRENT = Parameter("integer", "maximum concurrent calls", at_least=1, example="50", tuning=CONCURRENCY_CAP)
QUEUE = Parameter("integer", "maximum queued calls", default=0, at_least=0, example="20")


@register
class FixedBulkhead(Filter):
    """A bulkhead: limits a caller's concurrent calls to a service, so that a slow service ties up only a bounded number
    of the caller's requests. Waiting calls are served first come, first served.

    Source: Nygard, Release It!, 2nd edition 2018, "Bulkheads".
    """

    name, stage = "fixed", "limit"
    queues = is_shared = True
    parameters = {
        "concurrent": CONCURRENT,
        "queue": QUEUE,
        "wait": Parameter(
            "duration",
            "longest wait, after which a call fails",
            0.0,
            above=0.0,
            words={"none": 0.0},
            needs="queue",
            example="1s",
        ),
    }
    client_state = {"wait": "f8"}  # 0 where a library has no such parameter

    @classmethod
    def bound(cls, params: Mapping[str, Any]) -> Bound:
        return Bound(params["concurrent"])

    def admit(client, under_way, waiting, waited_s):
        if waiting == 0 and under_way < client.concurrent:
            return SEND
        longest_s = client.wait if client.wait > 0.0 else math.inf
        if waiting >= client.queue or waited_s >= longest_s:
            return refuse(SHED)
        return longest_s - waited_s


@register
class Resilience4jBulkhead(FixedBulkhead):
    """resilience4j's bulkhead: a fair semaphore. Any number of calls may wait for a permit, each for a limited time.

    Source: resilience4j 2.4 (`SemaphoreBulkhead`, defaults of `BulkheadConfig`).
    """

    name = "resilience4j@2.4"
    parameters = {
        "concurrent": replace(CONCURRENT, default=25),
        "wait": Parameter("duration", "longest wait, after which a call fails", default=0.0, at_least=0.0),
    }

    def admit(client, under_way, waiting, waited_s):
        if waiting == 0 and under_way < client.concurrent:
            return SEND
        return client.wait - waited_s if waited_s < client.wait else refuse(SHED)


@register
class HystrixPool(FixedBulkhead):
    """Hystrix's thread pool, a bulkhead in which 10 threads make the calls.

    By default there is no queue, and the 11th concurrent call fails immediately. The often quoted
    `queueSizeRejectionThreshold` of 5 applies only if `maxQueueSize` is set; `queue` is the smaller of the two.
    Semaphore isolation also allows 10 calls and has no queue.

    Source: Hystrix 1.5 (`HystrixThreadPool`, defaults of `HystrixThreadPoolProperties`).
    """

    name = "hystrix@1.5"
    parameters = {"concurrent": replace(CONCURRENT, default=10), "queue": QUEUE}


@register
class PollyBulkhead(FixedBulkhead):
    """Polly's bulkhead, which is .NET's `ConcurrencyLimiter` with waiting calls served oldest first.

    Source: Polly 8.7 (`AddConcurrencyLimiter`, `RateLimiterConstants`).
    """

    name = "polly@8.7"
    parameters = {"concurrent": replace(CONCURRENT, default=1000), "queue": QUEUE}


def is_bulkhead(limit: PluginChoice) -> bool:
    """Return whether a call policy's `limit` has the parameter `concurrent` for all its calls to a service."""
    return issubclass(FILTERS["limit"][limit.name], FixedBulkhead)
