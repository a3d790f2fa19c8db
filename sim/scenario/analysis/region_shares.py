"""Work out which share of a step's executions falls to each region, for the steps that use a store's copies."""

import numpy as np

from sim.model import Model
from sim.model.steps.by_region import ByRegion
from sim.model.steps.step import EndpointName, walk_steps
from sim.scenario.analysis.load_spread import attempt_shares, execution_shares
from sim.scenario.analysis.operational import OperationalAnalysis, analyse_without_cache

MAX_ROUNDS = 5
"""Each round settles one more tier of consumers, whose work follows from the shares of their publishers."""


def fill_region_shares(model: Model) -> None:
    """Set the weights of each `ByRegion` step, in place, to the shares of its endpoint's requests."""
    steps = [
        ((service.name, endpoint.name), step)
        for service in (model.services if model.regional_copies else ())
        for endpoint in service.endpoints
        for step in walk_steps(endpoint.steps)
        if isinstance(step, ByRegion)
    ]
    for _ in range(MAX_ROUNDS if steps else 0):
        before = [weight for _, step in steps for weight in step.weights]
        with np.errstate(invalid="ignore", over="ignore"):
            analysis = analyse_without_cache(model)
            requests = _requests_per_s(analysis)
        for endpoint, step in ((endpoint, step) for endpoint, step in steps if endpoint in requests):
            instances = analysis.times.locations[step.service]
            inside = (analysis.times.routing.is_in_region(instances, region) for region in step.regions)
            rates = np.array([requests[endpoint][mask].sum() for mask in inside])
            if 0.0 < rates.sum() < np.inf:
                step.weights[:] = (rates / rates.sum()).tolist()
        if np.allclose(before, [weight for _, step in steps for weight in step.weights]):
            return


def _requests_per_s(analysis: OperationalAnalysis) -> dict[EndpointName, np.ndarray]:
    """Return the rate of each endpoint's requests at each instance of its service."""
    model, traffic, times = analysis.model, analysis.traffic, analysis.times
    found: dict[EndpointName, np.ndarray] = {}
    for source, rate_per_s in enumerate(analysis.wanted):
        work = execution_shares(model, traffic, times, source)
        for number, attempts in traffic.attempts_of_source(source).items():
            rates = rate_per_s * attempts * attempt_shares(model, traffic, times, number, work)
            callee = traffic.edges[number].callee
            found[callee] = found.get(callee, 0.0) + rates
    return found
