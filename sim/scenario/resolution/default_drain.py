"""Lengthen the default `run.drain` for slow work, so that the end of a run does not turn it into failures."""

import math
from collections.abc import Collection
from dataclasses import replace

import numpy as np

from sim.core.traffic import Closed
from sim.core.traffic.once import OneJob
from sim.model import Model, Source
from sim.model.bandwidths import bandwidths_bps
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io
from sim.model.steps.server_cpu import stated_costs
from sim.model.steps.step import NEVER_FAILS, EndpointName, walk_steps
from sim.scenario.resolution.used_endpoints import without_unused_steps

QUEUEING_FACTOR = 20.0
"""The drain lasts this many times the mean plus one standard deviation of the slowest handler. That is about four mean
response times of an M/M/1 or M/D/1 queue at 90 % utilization."""
MOST_STEPS = 20
"""The latency analysis is skipped if this many of the longest step in sequence would not lengthen the drain."""
JOB_FACTOR = 4.0
"""A scheduled job gets this many times as long as all its work would take in sequence on an idle system."""
MOST_REPEATS = 25.0
"""Retries and redeliveries lengthen that time by at most this factor, because a poison message never finishes."""


def with_default_drain(model: Model, used: Collection[EndpointName]) -> Model:
    """Return the model with a drain in which a stable system finishes its requests; it grows to at most the duration,
    unless a scheduled job needs more. Only the `used` endpoints count.

    A run ends as soon as its measured requests have, so a long drain costs time only if some of them hang.
    """
    model = _with_time_for_jobs(model)
    plan = model.run
    running = replace(model, services=tuple(without_unused_steps(service, used) for service in model.services))
    users = {source.name: source.arrivals.users for source in model.sources if isinstance(source.arrivals, Closed)}
    bound_s = (
        MOST_STEPS
        * max(_longest_step_s(running), _longest_message_s(running))
        * max(QUEUEING_FACTOR, sum(users.values()))
    )
    if min(bound_s, plan.duration_s) <= plan.drain_s:
        return model
    needed_s = math.ceil(min(_longest_response_s(running, users), plan.duration_s))
    return replace(model, run=replace(plan, drain_s=max(plan.drain_s, float(needed_s))))


def _with_time_for_jobs(model: Model) -> Model:
    """Return the model with a drain in which its scheduled jobs finish, including their queued work."""
    plan, needed_s = model.run, 0.0
    for source in (source for source in model.sources if source.is_scheduled):
        work_s = min(_job_work_s(model, source), MOST_REPEATS * _job_work_s(model, source, can_fail=False))
        start_s = source.arrivals.at_s if isinstance(source.arrivals, OneJob) else plan.duration_s
        if start_s <= plan.duration_s:
            needed_s = max(needed_s, start_s + JOB_FACTOR * work_s - plan.duration_s)
    return replace(model, run=replace(plan, drain_s=float(math.ceil(needed_s)))) if needed_s > plan.drain_s else model


def _job_work_s(model: Model, source: Source, *, can_fail: bool = True) -> float:
    """Return the summed mean time of all handlers, transfers and channel work that one job causes, without infinite
    means."""
    from sim.scenario.analysis.handlers import failing_endpoints, handler_demands, source_edges
    from sim.scenario.analysis.latency import UncontendedLatency
    from sim.scenario.analysis.traffic import TrafficFlows

    failing = failing_endpoints(model)
    failing = failing if can_fail else dict.fromkeys(failing, NEVER_FAILS)
    handlers = handler_demands(model, failing, {})
    every_target = {(target.service, target.endpoint): 1.0 for target in source.targets}
    traffic = TrafficFlows(
        handlers, [source_edges(source.name, every_target, source.policy, failing, {})], [source.name]
    )
    parts_s = []
    with np.errstate(invalid="ignore", over="ignore"):
        times = UncontendedLatency(model, failing)
        for number, edge in enumerate(traffic.edges):
            own_s = times.residence_of(edge.callee, edge.policy).mean.max(initial=0.0)
            is_root = traffic.source_index_of_edge(number) is not None
            callers = times.client_locations(source) if is_root else times.locations[edge.client]
            own_s += times.transmissions_s(callers, edge.callee, edge.policy).max(initial=0.0)
            sent = handlers[edge.callee].work
            queued_s = sum(count * times.mean_steps_duration_s(edge.service, case.work) for count, case in sent)
            parts_s.append(float(traffic.attempts_per_request(number)[0] * (own_s + queued_s)))
    return sum(filter(math.isfinite, parts_s))


def _longest_step_s(model: Model) -> float:
    """Return the largest mean of any `cpu` or `io` step, or of any `server_cpu`."""
    steps = [step for service in model.services for step in walk_steps(service.steps) if isinstance(step, Cpu | Io)]
    times = [step.work if isinstance(step, Cpu) else step.wait for step in steps]
    times += [cost.work for costs in stated_costs(model).values() for cost in costs.values()]
    return max((time.mean() for time in times), default=0.0)


def _longest_message_s(model: Model) -> float:
    """Return the time that the largest message takes at the lowest bandwidth."""
    sizes_bytes = (
        max(one.request_bytes, one.response_bytes) for service in model.services for one in service.endpoints
    )
    return 8.0 * max(sizes_bytes, default=0.0) / min(bandwidths_bps(model), default=math.inf)


def _longest_response_s(model: Model, users: dict[str, int]) -> float:
    """Return a generous response time, queueing included. A closed-loop user may have to wait for all the others."""
    from sim.scenario.analysis.handlers import failing_endpoints
    from sim.scenario.analysis.latency import UncontendedLatency

    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        times = UncontendedLatency(model, failing_endpoints(model))
    times_s = {}
    for endpoint, moments in times.residence.items():
        parts_s = float(moments.mean.max(initial=0.0)), math.sqrt(moments.variance.max(initial=0.0))
        times_s[endpoint] = sum(filter(math.isfinite, parts_s))
    all_users_s, longest_s = 0.0, max(times_s.values())
    for source in model.sources:
        for target in source.targets:
            endpoint = target.service, target.endpoint
            transmissions_s = times.transmissions_s(times.client_locations(source), endpoint, source.policy)
            response_s = times_s[endpoint] + float(transmissions_s.max(initial=0.0))
            all_users_s += users.get(source.name, 0) * target.weight * response_s
            longest_s = max(longest_s, response_s)
    return max(QUEUEING_FACTOR * longest_s, all_users_s)
