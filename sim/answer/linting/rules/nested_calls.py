"""A service with a pool of workers calls itself: when all workers wait for another worker, none ever gets one."""

from __future__ import annotations

from collections.abc import Iterator

from sim.answer.linting.rule import Cure, Suspicion, Trial, When, rule
from sim.answer.linting.system import System
from sim.answer.linting.trials import as_written, fault, instances
from sim.model import Threads

PLENTY = 100
"""Times as many workers, where nothing bounds the callers."""


@rule
def nested_calls(system: System) -> Iterator[Suspicion]:
    for service in system.own:
        name, pool = service.name, service.concurrency
        if not isinstance(pool, Threads) or not any(name in system.behind(of.callee) for of in system.calls_from[name]):
            continue
        key = f"services.{name}.concurrency"
        stall = fault(system, f"pause: {instances(of.name for of in service.instances)}", 2.0)
        yield Suspicion(
            name,
            f"Requests hold a worker of {name} while they wait for another one",
            f"Once all {pool.workers:,} workers wait like this, none becomes free again.",
            system.line(key),
            (as_written(system), Trial(f"{name} stands still for 2 s", stall, When.BUSY)),
            (Cure("more workers than requests at once", system.within(key, workers=PLENTY * pool.workers)),),
            system.share(name),
        )
