"""Random time limits, priorities and labels for the requests of a random model, and queues that look at priorities."""

import random
from dataclasses import replace
from typing import Any

from sim.model import CallPolicy, Model, PluginChoice, Service, Threads
from sim.model.limits import LIMITS
from sim.model.steps.call import Call


def _use(name: str, **given: Any) -> PluginChoice:
    return PluginChoice(name, {key: rule.default for key, rule in LIMITS[name].parameters.items()} | given)


def _limits(rng: random.Random, service: Service) -> tuple[PluginChoice, ...]:
    """None, one or two, in any order."""
    bucket = {"rate": 10.0 ** rng.uniform(0.0, 3.0), "burst": rng.randint(1, 20)}
    few = {"min": 1, "limit": 2}
    known = [
        _use("leaky_bucket", **bucket),
        _use("token_bucket", **bucket),
        _use("aimd", **few, timeout=0.01),
        _use("vegas", limit=2),
        _use("gradient2", **few, window=0.01),
        _use("envoy_adaptive", min=1, requests=3, interval=0.01, measure=0.1),
        _use("envoy_admission"),
    ]
    if isinstance(service.concurrency, Threads):
        ordering = [
            _use("priorities", preempt=rng.random() < 0.5),
            _use("lifo"),
            _use("adaptive_lifo", threshold=2),
            _use("fair_queues", queues=4, hand=2, length=3),
        ]
        dropping = [
            _use("codel", target=0.001, interval=0.01),
            _use("folly_codel", target=0.001, interval=0.01),
            _use("deadline", needs=0.001),
            _use("dagor", requests=20),
        ]
        known = [rng.choice(ordering), rng.choice(dropping), *rng.sample(known, 2)]
    return tuple(rng.sample(known, rng.choice([0, 1, 1, 2])))


def _time_limit_s(rng: random.Random, share: float) -> float | None:
    return 10.0 ** rng.uniform(-3.0, 0.3) if rng.random() < share else None


def with_carried(model: Model, seed: int) -> Model:
    rng, timeout_rng = random.Random(f"swarm carried {seed}"), random.Random(f"swarm timeouts {seed}")

    def bounded(policy: CallPolicy) -> CallPolicy:
        return replace(
            policy,
            deadline_s=_time_limit_s(rng, 0.5),
            read_timeout_s=_time_limit_s(timeout_rng, 0.4),
            total_timeout_s=_time_limit_s(timeout_rng, 0.3),
        )

    def changed(steps: Any) -> Any:
        """The same steps, however deep, with deadlines."""
        if isinstance(steps, tuple):
            return tuple(changed(step) for step in steps)
        if isinstance(steps, Call):
            return replace(steps, policy=bounded(steps.policy))
        inner = {name: changed(getattr(steps, name)) for name in ("branches", "steps") if hasattr(steps, name)}
        return replace(steps, **inner) if inner else steps

    services = tuple(
        replace(
            service,
            limits=_limits(rng, service),
            endpoints=tuple(replace(endpoint, steps=changed(endpoint.steps)) for endpoint in service.endpoints),
        )
        for service in model.services
    )
    mixes = (((0, 1.0),), ((3, 1.0),), ((0, 0.5), (2, 0.3), (-1, 0.2)))
    sources = tuple(
        replace(source, policy=bounded(source.policy), priorities=rng.choice(mixes), labels=(source.name,))
        for source in model.sources
    )
    return replace(model, services=services, sources=sources)
