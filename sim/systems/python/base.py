"""What all of a user's simulated objects share: scenario parameters, a clock and random numbers."""

from collections.abc import Mapping
from copy import deepcopy
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import DsimError
from sim.core.parameters import Parameter
from sim.core.user_code import name_of
from sim.core.user_random import seeded_random

if TYPE_CHECKING:
    from sim.engine.clock import Environment


class Simulated:
    """An object that lives in one run. The numbers among its class attributes are parameters, which a scenario or the
    constructor can set."""

    _env: Environment
    _stream: str
    _arguments: Mapping[str, Any]
    _required: ClassVar[str]
    """The method that a subclass must define."""

    def __init__(self, **parameters: Any) -> None:
        self._arguments = {name.removesuffix("_s"): value for name, value in parameters.items()}

    @property
    def now(self) -> float:
        """The simulated time in seconds."""
        return self._env.now

    @cached_property
    def random(self) -> Random:
        """This object's own random numbers, which depend only on the seed and the replication."""
        tables = self._env.tables
        return seeded_random(tables.model.run.seed, tables.replication, self._stream)

    def _scenario_value(self) -> Any:
        if type(self).__init__ is Simulated.__init__ and len(vars(self)) == 1:
            return {name_of(type(self)): self._written_arguments()}
        return name_of(self)

    def _written_arguments(self) -> dict[str, Any]:
        return {
            key: f"{value:.9f}s" if hasattr(self, f"{key}_s") and isinstance(value, int | float) else value
            for key, value in getattr(self, "_arguments", {}).items()
        }


def class_of(definition: Any) -> Any:
    return definition if isinstance(definition, type) else type(definition)


def parameters_of(definition: Any) -> dict[str, Parameter]:
    """Return the scenario parameters of a class or an object. The attribute `every_s` is the duration `every`."""
    found = {}
    for name in dir(class_of(definition)):
        if name[0] != "_" and isinstance(getattr(class_of(definition), name), int | float):
            default = getattr(definition, name)
            kind: Any = (
                "duration" if name.endswith("_s") else {bool: "flag", int: "integer"}.get(type(default), "number")
            )
            found[name.removesuffix("_s")] = Parameter(kind, name, default, attribute=name)
    return found


def adapter(base: type, name: str, definition: Any) -> Any:
    """Return the built-in kind of class that stands for a user's class or object."""
    members = {"name": name, "definition": definition, "parameters": parameters_of(definition)}
    members |= {"__module__": base.__module__, "__doc__": definition.__doc__ or "Defined in Python."}
    return type(class_of(definition).__name__, (base,), members)


def create(definition: Any, params: Mapping[str, Any], env: Environment, stream: str, **attributes: Any) -> Any:
    """Return a new object of a user's class, or a copy of a user's object. `__init__` can read its attributes."""
    kind = class_of(definition)
    if getattr(getattr(kind, kind._required), "__isabstractmethod__", False):
        raise DsimError(f"has no method {kind._required}; define it")
    made = kind.__new__(kind) if definition is kind else deepcopy(definition)
    rules = parameters_of(definition)
    changed = {
        rule.attribute: params[key] for key, rule in rules.items() if params.get(key, rule.default) != rule.default
    }
    vars(made).update(changed, _env=env, _stream=stream, **attributes)
    if definition is kind:
        made.__init__()
        vars(made).update(changed)  # the constructor of a dataclass assigns the defaults
    return made
