"""Find the endpoints whose responses can end up in a cache."""

from __future__ import annotations

from collections.abc import Sequence

from sim.model import Service, Source
from sim.model.steps.cached import Cached
from sim.model.steps.step import EndpointName, calls_in, walk_steps
from sim.scenario.calls import iter_calls_with_policies


def find_cached_endpoints(services: Sequence[Service], sources: Sequence[Source]) -> set[EndpointName]:
    """Return the endpoints that are called through a cache, and all that they call, directly or not."""
    versions = [*services, *(service.version for service in services if service.version)]
    calls = iter_calls_with_policies(versions, sources)
    pending = [callee for _, callee, policy in calls if "cache" in policy.filters]
    pending += [step.call.callee for one in versions for step in walk_steps(one.steps) if isinstance(step, Cached)]
    callees: dict[EndpointName, list[EndpointName]] = {}
    for service in services if pending else ():
        for endpoint in (*service.endpoints, *(service.version.endpoints if service.version else ())):
            callees.setdefault((service.name, endpoint.name), []).extend(c.callee for c in calls_in(endpoint.steps))
    found: set[EndpointName] = set()
    while pending:
        found.add(callee := pending.pop())
        pending += callees.pop(callee, ())
    return found
