"""The endpoint that answers probes for a service that declares no endpoint `health`.

It exists only in the kernel's tables. So nothing else can call it, and no analysis or table of endpoints lists it.
"""

from sim.core.distributions import Constant
from sim.model.services import Endpoint
from sim.model.steps.cpu import Cpu
from sim.model.system import Model

HEALTH = "health"
DEFAULT_HEALTH = Endpoint(HEALTH, (Cpu(Constant(100e-6)),))
"""Its CPU time is assumed. Without any, a probe would not wait for an event loop or for throttled cores."""


def services_with_default_health(model: Model) -> set[str]:
    """Return the services that are probed at `health`, and declare no such endpoint."""
    probed = {probe.service for probe in model.probes if probe.endpoint == HEALTH}
    return probed - {service.name for service in model.services for one in service.endpoints if one.name == HEALTH}
