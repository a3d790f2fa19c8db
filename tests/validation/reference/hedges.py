"""Random models whose calls are hedged or have other policies, and whose services slow down."""

from collections.abc import Callable
from dataclasses import fields, replace
from typing import Any

from sim.model import CallPolicy, ChannelWorkerPool, Endpoint, Model, PluginChoice, Retry, Service, Source
from sim.model.machines import LimitedLoop, Threads
from sim.model.steps.step import Step


def with_hedges(model: Model) -> Model:
    """The model with hedges in place of retries."""
    return with_policies(model, _hedged)


def with_slowdowns(model: Model) -> Model:
    """The model with work that takes up to four times as long in all services."""
    return replace(model, services=tuple(replace(service, slowdown=((1, 1.0), (4, 4.0))) for service in model.services))


def with_policies(model: Model, change: Callable[[CallPolicy], CallPolicy]) -> Model:
    """The model with every call policy changed."""
    return replace(model, services=_changed(model.services, change), sources=_changed(model.sources, change))


def hedge(attempts: int, after_s: float, on: tuple[Any, ...]) -> dict[str, tuple[PluginChoice, ...]]:
    """The filters of a call policy that hedges."""
    return {"hedge": (PluginChoice("hedge", {"after": after_s, "attempts": attempts, "on": on}),)}


def _changed(part: Any, change: Callable[[CallPolicy], CallPolicy]) -> Any:
    if isinstance(part, tuple):
        return tuple(_changed(item, change) for item in part)
    if isinstance(part, CallPolicy):
        return change(part)
    if isinstance(part, Service | Endpoint | Source | Step | ChannelWorkerPool):
        return replace(part, **{field.name: _changed(getattr(part, field.name), change) for field in fields(part)})
    return part


def _hedged(policy: CallPolicy) -> CallPolicy:
    return policy if policy.retry is None else replace(policy, retry=None, filters=_like(policy.retry))


def _like(retry: Retry) -> dict[str, tuple[PluginChoice, ...]]:
    return hedge(retry.attempts, retry.initial_s, tuple(outcome for outcome in retry.on if outcome != "too_deep"))


def with_limited_loops(model: Model) -> Model:
    """Event loops in the place of threads: each has one core, and as many requests at once as there were threads."""
    services = []
    for service in model.services:
        if isinstance(service.concurrency, Threads):
            service = replace(
                service, concurrency=LimitedLoop(service.concurrency.workers + 1, service.concurrency.queue)
            )
        services.append(service)
    return replace(model, services=tuple(services))
