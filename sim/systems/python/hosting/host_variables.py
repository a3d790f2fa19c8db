"""The variables of the host: the plugin, program or notebook that defines a subclass of `sim.AsgiProcess`.

The host runs only once, so after `from shop import create_app` it has one function for all instances. During an
instance's turns, such a variable holds that instance's copy instead.
"""

import logging
import re
import sys
from collections import deque
from collections.abc import Collection, Iterator, Mapping
from datetime import date, timedelta
from enum import Enum
from numbers import Number
from pathlib import PurePath
from types import BuiltinFunctionType, FunctionType, ModuleType, NoneType
from typing import NamedTuple, get_origin

from sim.core.plugins import loaded_plugins
from sim.core.project.references import References, Variable, module_of
from sim.core.user_code import definitions
from sim.core.user_files import is_user_file, package_of

CONSTANTS = (NoneType, Number, str, bytes, range, date, timedelta, PurePath, re.Pattern)
CONTAINERS = (dict, list, set, deque)
STATELESS = (ModuleType, FunctionType, BuiltinFunctionType, Enum, logging.Logger)


class Origin(NamedTuple):
    module: str
    attribute: str | None = None


class HostVariables:
    """The variables that a class's methods use. Those that `create_app` uses belong to the application."""

    def __init__(self, host: type) -> None:
        classes = [base for base in host.__mro__ if package_of(base.__module__) not in ("sim", "builtins", "abc")]
        self.modules = {base.__module__ for base in classes}
        self.factory = self._factory_references(classes)
        self._references = References(classes, self.modules.__contains__)
        used = self._references.variables | self.factory.variables
        origins = {variable: self._origin(variable) for variable in used.values()}
        self.imported = {variable: origin for variable, origin in origins.items() if origin}
        state = [one for one in self.factory.variables.values() if one not in self.imported and self._has_state(one)]
        self.copied = self._copiable(state) if state else []
        """The plain data of which each instance gets a copy."""
        self.shared = [variable for variable in state if variable not in self.copied]

    def submodules(self, package: object) -> Iterator[str]:
        """Yield the modules of a package that the host uses. After `import shop.main`, its variable is only `shop`."""
        for name, member in vars(package).items():
            is_submodule = type(member) is ModuleType and member.__name__ == f"{module_of(package)}.{name}"
            if is_submodule and name in self._references.attributes:
                yield member.__name__
                yield from self.submodules(member)

    def _factory_references(self, classes: list[type]) -> References:
        """Return what `create_app` uses, also through other methods."""
        names, known = {"create_app"}, set[str]()
        while names != known:
            members = [member for base in classes for name, member in vars(base).items() if name in names]
            references = References(members, self.modules.__contains__)
            known, names = names, names | references.attributes
        for base in classes:
            for name, member in vars(base).items():
                if name in names and isinstance(member, staticmethod):  # such as `staticmethod(shop.create_app)`
                    references.add(Variable(base.__module__, name, base))
        return references

    def _origin(self, variable: Variable) -> Origin | None:
        """Return from where a variable was imported, if it was."""
        value, home = variable.value, module_of(variable.value)
        if _is_constant(value) or home in self.modules:
            return None
        if type(value) is ModuleType:
            return Origin(home)
        if isinstance(value, type | FunctionType) and value.__qualname__.isidentifier():
            members = getattr(sys.modules.get(home), "__dict__", None)
            if members is None or value.__qualname__ in members:  # a worker may have only a pickled copy
                return Origin(home, value.__qualname__)
        modules = {
            name: vars(module)
            for name, module in sys.modules.copy().items()
            if type(module) is ModuleType and name not in self.modules and name != "__main__"
        }
        return _find_object(variable, modules)

    def _has_state(self, variable: Variable) -> bool:
        value = variable.value
        if variable.is_assigned:
            return True
        if isinstance(value, type):
            containers = {name for name, member in vars(value).items() if isinstance(member, CONTAINERS)}
            return bool(containers & self.factory.attributes or vars(value).keys() & self.factory.assigned_attributes)
        return not (_is_constant(value) or isinstance(value, STATELESS) or get_origin(value))

    def _copiable(self, state: Collection[Variable]) -> list[Variable]:
        """A program or a notebook may read its variables after the run, and a plugin's other classes during it."""
        plugins = {plugin.path.stem for plugin in loaded_plugins()}
        others = (definition for definition in definitions.values() if not hasattr(definition, "create_app"))
        observed = References(others, self.modules.__contains__).variables
        return [one for one in state if one.module in plugins and one.key not in observed and _is_plain(one.value)]


def _find_object(variable: Variable, modules: Mapping[str, dict[str, object]]) -> Origin | None:
    """Search all modules for the variable's name, and then the likely ones for any other name."""
    value = variable.value
    for name, members in modules.items():
        if members.get(variable.name) is value:
            return Origin(name, variable.name)
    package = package_of(module_of(value))
    for name, members in modules.items():
        if name == package != "builtins" or is_user_file(str(members.get("__file__") or "")):
            for attribute, member in members.items():
                if member is value:
                    return Origin(name, attribute)
    return None


def _is_constant(value: object) -> bool:
    return all(map(_is_constant, value)) if isinstance(value, tuple | frozenset) else isinstance(value, CONSTANTS)


def _is_plain(value: object, depth: int = 8) -> bool:
    """Return whether a value consists of constants and standard containers. The depth ends a cycle."""
    if not isinstance(value, CONTAINERS):
        return _is_constant(value)
    items = value.values() if isinstance(value, dict) else value
    return depth > 0 and all(_is_plain(item, depth - 1) for item in items)
