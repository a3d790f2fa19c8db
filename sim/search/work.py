"""The expected work of a model's health checks and Python steps, in the kernel events that `run_work` counts."""

import math

from sim.experiment.running.work import CONTROL_EVENT
from sim.model import Model
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.mutex import Mutex
from sim.model.steps.step import Step, walk_steps
from sim.systems.registries.health import HealthChecks

PYTHON_STEP_EVENTS, MUTEX_EVENTS = 200, 50
"""The charge for one execution of a step that runs in Python, as a number of events. It is well below the real cost, so
that the default budget still covers a trial with some hundred such requests a second."""
LARGE_EXECUTIONS_PER_S = 10_000
HEALTH_CHECK = 4 * CONTROL_EVENT
"""The work of one health check: its timer, two messages and a timeout."""


def health_check_work(model: Model) -> float:
    """Return the expected work of the balancers' health checks in one run."""
    hosts = {service.name: len(service.instances) for service in model.services}
    hosts |= {f"source:{source.name}": len(source.client_groups) for source in model.sources}
    watches = (watch for part in model.components if isinstance(part, HealthChecks) for watch in part.watches)
    rate_per_s = sum(hosts.get(one.client, 0) * hosts.get(one.service, 0) / one.check.interval_s for one in watches)
    return HEALTH_CHECK * rate_per_s * model.run.duration_s


def is_large_system(executions_per_s: float) -> bool:
    """Return whether a system runs so many handlers a second that searches can afford only short, single runs."""
    return LARGE_EXECUTIONS_PER_S <= executions_per_s < math.inf


def _python_step_events(step: Step) -> int:
    """Return the charge for one execution of a step. Behaviours, and steps with a `handle`, run in Python."""
    if isinstance(step, Mutex):
        return MUTEX_EVENTS
    return PYTHON_STEP_EVENTS if isinstance(step, Behaviour) or hasattr(step, "handle") else 0


def has_python_steps(model: Model) -> bool:
    """Return whether any handler has a step that runs in Python."""
    return any(_python_step_events(step) for service in model.services for step in walk_steps(service.steps))


def python_events_per_run(model: Model) -> float:
    """Return the charge for the steps that one run is expected to execute in Python, as a number of events."""
    from sim.scenario.analysis.operational import analyse_loads

    loads = analyse_loads(model)
    return model.run.duration_s * sum(
        endpoint.rate_per_s * reached * _python_step_events(step)
        for handler, endpoint in zip(loads.handlers, loads.endpoints, strict=True)
        for reached, step in handler.executions
        if math.isfinite(endpoint.rate_per_s)
    )
