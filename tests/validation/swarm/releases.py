"""A new version of each service, released in the middle of a random scenario."""

from dataclasses import replace

from sim.model import CallPolicy, Instance, Model, PluginChoice, Service
from sim.model.balancing import POLICIES
from sim.model.steps.fail import Fail
from sim.scenario.sections.expectations import parse_claims
from sim.systems.rollouts import Rollout
from sim.systems.rollouts.flagger import Flagger
from tests.validation.reference.hedges import with_policies

ROLLING, PROMOTED, ROLLED_BACK = 1, 2, 3
"""A rolling update; canaries that pass all checks; canaries whose metrics are never there."""


def with_releases(model: Model, how: int) -> Model:
    """Lists that a balancer keeps by instance have items for the new ones too."""

    def longer(policy: CallPolicy) -> CallPolicy:
        times = 2 if how == ROLLING else 3
        balance = policy.balance
        kept = POLICIES[balance.policy].server_state
        lists = {
            key: [*value] * times
            for key, value in balance.params.items()
            if key in kept and isinstance(value, tuple | list)
        }
        return replace(policy, balance=replace(balance, params={**balance.params, **lists}))

    model = with_policies(model, longer)
    services = tuple(released(service, how != ROLLING) for service in model.services)
    at_s = 0.2 * model.run.duration_s
    rollouts = tuple(Rollout(f"new {s.name}", s.name, at_s, strategy(how, at_s / 4)) for s in services if s.version)
    return replace(model, services=services, components=(*model.components, *rollouts))


def strategy(how: int, interval_s: float) -> PluginChoice:
    if how == ROLLING:
        return PluginChoice("kubernetes@1.35", {"surge": 0.25, "unavailable": 0.25})
    usual = {name: rule.default for name, rule in Flagger.parameters.items()}
    claims = parse_claims("errors < 90%") if how == ROLLED_BACK else ()
    return PluginChoice(Flagger.name, usual | {"while": claims, "step": 0.3, "max": 0.6, "interval": interval_s})


def released(service: Service, has_canaries: bool) -> Service:
    """With a version that fails more often, on the same nodes."""
    if service.log is not None or service.spare or not service.instances:
        return service
    roles = ("canary", "new") if has_canaries else ("new",)
    new = tuple(Instance(f"{i.name}-{role}", i.node, i.cores) for role in roles for i in service.instances)
    worse = tuple(replace(endpoint, steps=(Fail(0.2), *endpoint.steps)) for endpoint in service.endpoints)
    return replace(
        service,
        spare=new,
        stoppable=len(service.instances),
        version=replace(service, instances=(), spare=new, endpoints=worse, drain_s=0.01),
        canaries=len(service.instances) if has_canaries else 0,
    )
