"""Resolve the keys `origin` and `hits` of a service, which answers a known share of its requests itself."""

from sim.model.forms import StepScope
from sim.model.forms.base import validate_form
from sim.model.steps.call import CallForm
from sim.model.steps.choose import Choose
from sim.model.steps.origin_cache import OriginCache
from sim.model.steps.refill import CacheName
from sim.model.steps.step import Step
from sim.scenario.sections.services import ServiceForm
from sim.scenario.yaml.tree import YamlMapping, locate_mark


def origin_steps(name: str, service: ServiceForm, scope: StepScope) -> tuple[Step, ...]:
    """Return the steps with which each endpoint of a service ends: on a miss, the call to its origin.

    A provider's instance stands for many machines, so by default it keeps its entries.
    """
    if service.origin is None or service.hits is None:
        return ()
    mark = locate_mark(service.given, ("origin",))
    call = YamlMapping(mark)
    call.put("call", service.origin, mark)
    fetch = scope.steps([validate_form(CallForm, call)])
    cache = CacheName(name, "", 0.0 if service.provider and service.refills_in is None else service.refills_in)
    if service.hits and cache.is_volatile:
        return (OriginCache((service.hits, 1.0 - service.hits), ((), fetch), "request", cache=cache),)
    branches = [(share, steps) for share, steps in ((service.hits, ()), (1.0 - service.hits, fetch)) if share > 0.0]
    return (Choose(tuple(share for share, _ in branches), tuple(steps for _, steps in branches), "request"),)
