"""The names by which scenarios refer to functions and classes that a program or a notebook has defined.

A scenario is text, so it holds only a name. That name means the latest definition: running a notebook's cell again
changes the systems that use it. Definitions that are meant to coexist, such as those of a loop, get distinct names.
"""

import re
import sys
import warnings
from collections.abc import Container, Mapping
from contextvars import ContextVar
from itertools import count
from types import CodeType, FunctionType
from typing import Any, ClassVar

definitions: dict[str, Any] = {}
"""Each function, class or object, by its name in scenarios."""
passed: set[str] = set()
"""The names of the definitions that were passed to a scenario as objects."""
is_restoring = ContextVar("is_restoring", default=False)
"""Whether classes are being unpickled. Those get their names from the sender."""


class Extension:
    """Base class of the kinds of plain Python class that scenarios can name, such as `sim.Balancer`."""

    _taken: ClassVar[Container[str]] = ()
    """The names that are in use for this kind."""
    _site: ClassVar[tuple[CodeType, int]]
    """The code and the line that defined the class."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        if name := vars(cls).get("_builtin_name"):  # one of dsim's own, which is no user code
            cls._register(name, cls)
        elif Extension not in cls.__bases__ and not is_restoring.get():
            frame = sys._getframe(1)
            while frame.f_back and frame.f_code.co_name in ("__init_subclass__", "__new__"):
                frame = frame.f_back
            cls._site = frame.f_code, frame.f_lineno
            _warn_if_shadowed(cls, _define(cls))

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        """Make this class, or an object of it, available to scenarios."""

    def _scenario_value(self) -> Any:
        return name_of(self)


def is_user_code(value: object) -> bool:
    """Return whether `scenario_value` accepts a value."""
    return isinstance(value, Extension) or callable(value)


def scenario_value(value: Any) -> Any:
    """Return what a scenario writes for a handler function, a registered plugin class, or an `Extension` class or
    object."""
    if isinstance(value, Extension):
        return value._scenario_value()
    if isinstance(value, type) and hasattr(value, "hooks"):
        return value.name  # type: ignore[attr-defined]
    return name_of(value)


def install(name: str, definition: Any) -> None:
    definitions[name] = definition
    if kind := _extension_class(definition):
        hooks = (vars(base).get("_register") for base in kind.__mro__)  # a user's method may have the same name
        next(hook for hook in hooks if isinstance(hook, classmethod)).__func__(kind, name, definition)


def latest(name: str) -> Any:
    """Return what a name means now. A function announces no new definition, so its module is consulted."""
    known = definitions[name]
    if isinstance(known, FunctionType) and name.endswith(f":{known.__qualname__}") and f"{name}_2" not in definitions:
        current = known.__globals__.get(known.__name__)
        if isinstance(current, FunctionType) and _redefines(current, known):
            definitions[name] = current
    return definitions[name]


def release_names(module: str) -> None:
    """Let the next definitions of a module, which is about to run again, replace its present ones."""
    passed.difference_update(name for name, known in definitions.items() if known.__module__ == module)


def name_of(definition: Any) -> str:
    if isinstance(definition, type) and "_builtin_name" in vars(definition):
        return str(vars(definition)["_builtin_name"])
    name = next((name for name, known in definitions.items() if known is definition), None) or _define(definition)
    passed.add(name)
    return name


def _define(definition: Any) -> str:
    base = _preferred_name(definition)
    for number in count(1):
        name = base if number == 1 else f"{base}_{number}"
        if name not in definitions or _redefines(definition, definitions[name]):
            break
        if name not in passed and not isinstance(definition, Extension):
            break
    install(name, definition)
    return name


def _warn_if_shadowed(cls: type[Extension], name: str) -> None:
    """Warn if a class of another module has kept the name that a scenario file would use for this one."""
    preferred = _preferred_name(cls)
    if name != preferred and (owner := definitions.get(preferred, cls).__module__) != cls.__module__:
        message = (
            f"In scenarios, {cls.__module__}.{cls.__name__} is named {name}, because {preferred} still means the class "
            f"from {owner}, which a system uses. Write {name}, or rename one of the classes."
        )
        code, line = cls._site
        warnings.warn_explicit(message, UserWarning, code.co_filename, line)


def _extension_class(definition: Any) -> type[Extension] | None:
    kind = definition if isinstance(definition, type) else type(definition)
    return kind if issubclass(kind, Extension) else None


def _preferred_name(definition: Any) -> str:
    kind = _extension_class(definition)
    if kind is None:
        parts = getattr(definition, "__module__", None) or "__main__", getattr(definition, "__name__", "handler")
        return ":".join(re.sub(r"\W", "_", part) for part in parts)
    name: str = vars(kind).get("name") or re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", kind.__name__).lower().strip("_")
    return f"my_{name}" if name in kind._taken and not _is_users(name, kind) else name


def _is_users(name: str, kind: type[Extension]) -> bool:
    """Return whether a taken name belongs to a user's definition, or to a built-in class that gives it up
    because programs may have used it before that class existed."""
    taken = kind._taken.get(name) if isinstance(kind._taken, Mapping) else None
    members = vars(getattr(taken, "definition", taken or object))
    return "_yields_name" in members or (name in definitions and "_builtin_name" not in members)


def _redefines(new: Any, old: Any) -> bool:
    """Return whether `new` comes from editing the source of `old` or running it again, and `old` was not kept under
    another name."""
    if not all(isinstance(each, type | FunctionType) for each in (new, old)) or "<" in old.__qualname__:
        return False
    if (new.__module__, new.__qualname__) != (old.__module__, old.__qualname__):
        return False
    variables = getattr(sys.modules.get(old.__module__), "__dict__", {})
    if any(value is old and key != old.__name__ and key[0] != "_" for key, value in variables.items()):
        return False
    (code, line), (old_code, old_line) = _site(new), _site(old)
    return code is not old_code and (code.co_filename != old_code.co_filename or line == old_line)


def _site(definition: Any) -> tuple[CodeType, int]:
    site: tuple[CodeType, int] | None = getattr(definition, "_site", None)
    return site or (definition.__code__, definition.__code__.co_firstlineno)
