"""Lint rule: a service with a worker pool calls itself, and deadlocks once all workers wait for another worker."""

from collections.abc import Iterator

from sim.model import Threads
from sim.search.disturbances import Disturbance
from sim.search.linting.rule import LintFix, LintSuspicion, Urgency, rule
from sim.search.linting.trials import disturbance_trial, unmodified_scenario_trial
from sim.search.system import LintedSystem

WORKER_FACTOR = 100
"""Factor by which the proposed fix enlarges the worker pool of a service that calls itself. It is large because nothing
bounds the number of callers."""


@rule
def nested_calls(system: LintedSystem) -> Iterator[LintSuspicion]:
    for service in system.active_services:
        name, pool = service.name, service.concurrency
        if not isinstance(pool, Threads) or name not in system.services_behind(*system.calls_from[name]):
            continue
        key = f"services.{name}.concurrency"
        stall = disturbance_trial(system, Disturbance("stall", name, 2.0), Urgency.BUSY)
        yield LintSuspicion(
            name,
            f"Requests hold a worker of {name} while they wait for another one",
            f"Once all {pool.workers:,} workers wait like this, none becomes free again.",
            system.source_location(key),
            (unmodified_scenario_trial(system), stall),
            (
                LintFix(
                    "more workers than requests at once",
                    system.component_overrides(key, workers=WORKER_FACTOR * pool.workers),
                ),
            ),
            system.dependent_request_share(name),
        )
