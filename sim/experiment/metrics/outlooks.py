"""Run the static analysis of a variant only if the summary can show its result, since it is slow to load and run."""

from typing import TYPE_CHECKING

from sim.core.station_kinds import INSTANCE_CAPACITIES
from sim.core.traffic import Trace
from sim.model import Model, Threads
from sim.model.limits import LIMITS
from sim.model.steps.step import calls_in, walk_steps
from sim.model.steps.transaction import Transaction

if TYPE_CHECKING:
    from sim.scenario import Scenario
    from sim.scenario.analysis.outlook import Outlook


def outlook_if_shown(scenario: Scenario, variant: str, *, always: bool = False) -> Outlook | None:
    """Return the static analysis of a variant (its saturation range and uncertain parameters), or None if that cannot
    change any printed line."""
    model = scenario.resolve(variant)
    has_pools = any(isinstance(service.concurrency, Threads) for service in model.services)
    has_replay = any(isinstance(source.arrivals, Trace) for source in model.sources)
    if not (
        always
        or scenario.unknowns_in(variant)
        or scenario.recorded
        or has_pools
        or has_replay
        or _has_unmeasured_limits(model)
    ):
        return None
    from sim.scenario.analysis.outlook import outlook

    return outlook(scenario, variant)


def _has_unmeasured_limits(model: Model) -> bool:
    return any(service.accepting.max_connections for service in model.services) or has_computed_limits(model)


def has_computed_limits(model: Model) -> bool:
    """Return whether a model may have limits, other than those on connections, that only the static analysis knows."""
    return any(
        any(limit.name == "limit_req" or LIMITS[limit.name].max_concurrent(limit.params) for limit in service.limits)
        or any(getattr(call.policy.transport, "closes_spare_connections", False) for call in calls_in(service.steps))
        or any(capacity(service) for capacity in INSTANCE_CAPACITIES.values())
        or any(step.has_unmeasured_limit for step in walk_steps(service.steps))
        or any(isinstance(step, Transaction) and step.mode == "optimistic" for step in walk_steps(service.steps))
        for service in model.services
    )
