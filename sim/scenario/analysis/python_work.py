"""Find the services whose work and calls the analysis cannot see, because they are written in Python."""

from sim.model import Model, Service
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.step import walk_steps
from sim.scenario.analysis.words import compact_name_list


def has_python_code(service: Service) -> bool:
    """Return whether a service has a process or a handler in Python."""
    return any(isinstance(step, Behaviour) for step in walk_steps(service.steps))


def describe_python_code(model: Model) -> str:
    """Return a phrase such as "the Python code of kv", or "" if no service has a process or a handler."""
    names = [service.name for service in model.services if has_python_code(service)]
    return f"the Python code of {compact_name_list(names)}" if names else ""
