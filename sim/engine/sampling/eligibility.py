"""Decide from a model whether its steady periods are sampled."""

from sim.core.traffic import Closed, Diurnal
from sim.core.traffic.simple import Renewal, SteadyArrivals
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.model import Model, Source

AUTO_DURATION_S, AUTO_RATE_PER_S = 6 * 3600.0, 50.0
"""With `sampling: auto`, shorter runs and runs with a lower mean rate are simulated in full, which is cheap enough."""
LEAST_RATE_PER_S = 0.1
"""A sample would often miss the requests of a traffic class with a lower rate, however heavy they are."""
SUPPORTED_ARRIVALS = (SteadyArrivals, Renewal, Closed, PiecewiseLinearRate, Diurnal)


def is_sampled(model: Model) -> bool:
    """Return whether runs of this model sample their steady periods."""
    return wants_sampling(model) and not sampling_obstacle(model)


def wants_sampling(model: Model) -> bool:
    """Return whether `run.sampling` asks for sampling in a run of this size."""
    plan = model.run
    if plan.sampling != "auto":
        return plan.sampling == "always"
    if plan.duration_s < AUTO_DURATION_S:
        return False
    return sum(mean_rate_per_s(source, plan.duration_s) for source in model.sources) >= AUTO_RATE_PER_S


def sampling_obstacle(model: Model) -> str:
    """Return why a model must be simulated in full, or an empty string."""
    if model.run.record != "none":
        return "requests are recorded"
    if model.effects:
        return "the effects of each request are checked"
    if model.checks:
        return "invariants are checked"
    if any(not type(part).__module__.startswith("sim.") for part in (*model.faults, *model.components)):
        return "a plugin may have slow state of its own"
    for component in model.components:
        if obstacle := getattr(component, "_sampling_obstacle", ""):
            return obstacle
    for source in model.sources:
        if source.has_tenants or source.long_lived:
            return f"each client of {source.name} is followed"
        if not isinstance(source.arrivals, SUPPORTED_ARRIVALS):
            return f"a sample could miss the bursts of {source.name} ({source.arrivals.name} arrivals)"
        if source.keys is not None and source.keys.moves()[0]:
            return f"the popular keys of {source.name} change over time"
        if mean_rate_per_s(source, model.run.duration_s) < LEAST_RATE_PER_S:
            return f"a sample could miss the rare requests of {source.name}"
    return ""


def mean_rate_per_s(source: Source, duration_s: float) -> float:
    """Return a source's mean rate; for closed-loop users, as if each response took a second."""
    arrivals = source.arrivals
    if isinstance(arrivals, Closed):
        return arrivals.users / (arrivals.think.mean() + 1.0)
    return arrivals.mean_rate(duration_s)
