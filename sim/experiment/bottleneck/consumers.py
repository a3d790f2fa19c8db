"""The consumers of a queue as a possible bottleneck. Each partition has one consumer, so the busiest consumer sets the
limit."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from statistics import fmean

from sim.core.names import BacklogName
from sim.core.numbers import format_quantity
from sim.engine.measures.instance_hours import running_instances
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Run
from sim.experiment.bottleneck.station import MeasuredStation

SKEWED = 1.25
"""Multiple of an even share of the messages from which a consumer is reported as overloaded by skew."""


def consumer_station(runs: Sequence[Run], outline: Outline, queue: str, done_per_s: float) -> MeasuredStation:
    """Return the utilization and saturation load of a queue's consumers. `done_per_s` is the rate of user requests
    whose work was completed."""
    readers = outline.consumers_of(queue)
    gauges = [run.gauge_of["queue", queue] for run in runs]
    label = f"{'consumers' if BacklogName.parse(queue).group else 'prefetch'} of {queue}"
    names = tuple(service.name for service in readers)
    busy = fmean(gauge.utilization for gauge in gauges)
    station = MeasuredStation(label, busy, done_per_s, kind="queue", members=(queue,), services=names)
    in_handlers = fmean(gauge.busy_cores_mean for gauge in gauges)
    if not busy > 0.0 or not readers:
        return station
    if all(run.scope("queue", queue).attempts.get("partition_messages") for run in runs):
        has_keys = any(source.hottest_key_share or source.varies for source in outline.sources)  # a trace has its own
        return _partitioned_station(runs, station, readers, in_handlers, has_keys)
    running = sum(service.consumes[queue] * running_instances(runs, service) for service in readers)
    if not running or not any(service.has_changing_instances for service in readers):
        return station
    slots = in_handlers / busy  # counts every instance that may ever run, up to the broker's own limit
    most = sum(service.consumes[queue] * service.max_running_instances for service in readers)
    running = min(running, slots)
    return replace(station, busy=min(in_handlers / running, 1.0), reserve=min(most, slots) / running)


def _partitioned_station(
    runs: Sequence[Run], even: MeasuredStation, readers: Sequence[ServiceOutline], in_handlers: float, has_keys: bool
) -> MeasuredStation:
    (queue,) = even.members
    scopes = [run.scope("queue", queue) for run in runs]
    finished = fmean(
        scope.throughput_per_s + scope.cohort.outcomes["error"] / run.measured_s
        for run, scope in zip(runs, scopes, strict=True)
    )
    measured_s = sum(run.measured_s for run in runs)
    if not finished > 0.0 or not (published := sum(scope.cohort.offered for scope in scopes) / measured_s):
        return even
    counts = [scope.attempts for scope in scopes]
    partitions, messages = counts[0]["partitions"], sum(count["partition_messages"] for count in counts)
    hottest = sum(count["hottest_partition_messages"] for count in counts) / messages
    is_keyed = has_keys and "sticky_partitioner" not in counts[0]
    if not is_keyed:  # the partitions take turns, so the differences within a short run even out
        hottest = 1.0 / partitions
    most = min(sum(service.consumes[queue] * service.max_running_instances for service in readers), partitions)
    running = min(sum(service.consumes[queue] * running_instances(runs, service) for service in readers), partitions)
    share = _expected_share(hottest, partitions, most)
    if any(service.is_elastic for service in readers):
        now = _expected_share(hottest, partitions, max(running, 1.0))
    else:
        if is_keyed and all(count["active_consumers"] == most for count in counts):
            share = sum(count["busiest_consumer_messages"] for count in counts) / messages
        balanced = math.ceil(partitions / most) / partitions
        now = share = balanced if share < balanced * (1.0 + 3.0 / math.sqrt(balanced * messages / len(runs))) else share
    demand = in_handlers / counts[0].get("consumer_slots", 1) / finished * published * now
    users = sum(scope.cohort.offered for run in runs for scope in run.scopes if scope.kind == "source") / measured_s
    found = replace(even, busy=min(demand, 1.0), finished_per_s=users / max(demand, 1.0), reserve=now / share)
    if share * most < SKEWED:
        return found
    if hottest * partitions < SKEWED or hottest < share / 2.0:
        skew = (
            f"it gets {format_quantity(share, 'share', 2)} of the messages ({partitions} partitions, {most} consumers)"
        )
    else:
        skew = f"partition {counts[0]['hottest_partition']} gets {format_quantity(hottest, 'share', 2)} of the messages"
    return replace(found, what=f"busiest consumer of {queue}", skew=skew, overload=max(demand, 1.0))


def _expected_share(hottest: float, partitions: int, consumers: float) -> float:
    """Return the share of messages for a consumer that has the hottest partition, and average ones otherwise."""
    others = math.ceil(partitions / consumers - 1e-9) - 1
    return hottest + others * (1.0 - hottest) / max(partitions - 1, 1)
