"""Detect users' code, so that no note claims to know what it does."""

from collections.abc import Iterable

from sim.model import Model
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.process import RunProcess
from sim.model.steps.step import walk_steps
from sim.systems.python.fault import PythonFault


def any_custom(parts: Iterable[object]) -> bool:
    """Return whether any of these steps, faults, registries or stores runs code that is not dsim's."""
    return any(isinstance(one, Behaviour | PythonFault) or not type(one).__module__.startswith("sim.") for one in parts)


def code_controls_cluster(model: Model) -> bool:
    """Return whether users' code gets the `Cluster`, with which it can send messages, and start or stop instances.

    A process does not: the model knows the services that it may call.
    """
    steps = (
        step for service in model.services for step in walk_steps(service.steps) if not isinstance(step, RunProcess)
    )
    return any_custom((*steps, *model.faults, *model.components))
