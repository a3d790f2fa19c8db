"""Replace library functions by ones that behave like the originals, unless a simulated program calls them."""

import ctypes
import gc
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import wraps
from pkgutil import resolve_name
from types import ClassMethodDescriptorType
from typing import Any

from sim.engine.processes.sources import Program, Source

FindProgram = Callable[[Callable[..., Any]], Program | None]
"""Gets the simulated function, and returns the program that is calling it, if any."""


class _Function(staticmethod):  # type: ignore[type-arg]
    """Like a built-in function, it does not bind when a class stores it, and is copied by its name."""

    path: str

    def __reduce__(self) -> Any:
        return resolve_name, (self.path,)


def _stand_in(original: type, construct: Callable[..., Any]) -> type:
    """Return a class that acts as a NumPy scalar type with another constructor."""
    methods = {
        "__call__": staticmethod(construct),
        "__instancecheck__": lambda _, value: isinstance(value, original),
        "__subclasscheck__": lambda _, kind: issubclass(kind, original),
        "__eq__": lambda stand_in, other: other is original or other is stand_in,
        "__hash__": lambda _: hash(original),
    }
    stand_in: type = type("StandIn", (type,), methods)(original.__name__, (original,), {})
    return stand_in


class Patch:
    """The replacement of one attribute of a module or a class."""

    def __init__(self, owner: Any, name: str, simulated: Callable[..., Any], find_program: FindProgram) -> None:
        self.owner, self.name, self._simulated, self._find_program = owner, name, simulated, find_program
        self._wrap(vars(owner)[name])

    def _wrap(self, original: Any) -> None:
        simulated, find_program = self._simulated, self._find_program

        function = original.__func__ if isinstance(original, classmethod) else original

        @wraps(function, updated=())
        def dispatch(*args: Any, **kwargs: Any) -> Any:
            if program := find_program(simulated):
                return simulated(program, function, *args, **kwargs)
            return function(*args, **kwargs)

        self.original = original
        self.replacement: Any
        if isinstance(self.owner, type):
            is_class_method = isinstance(original, ClassMethodDescriptorType | classmethod)
            self.replacement = classmethod(dispatch) if is_class_method else dispatch
        elif isinstance(original, type) and self.owner.__name__ == "numpy":
            self.replacement = _stand_in(original, dispatch)
        else:
            self.replacement = _Function(dispatch)
            self.replacement.path = f"{self.owner.__name__}:{self.name}"

    def apply(self) -> None:
        if (current := vars(self.owner)[self.name]) is not self.original:  # for example a test's mock
            self._wrap(current)
        self._set(self.replacement)

    def remove(self) -> None:
        self._set(self.original)

    def _set(self, value: Any) -> None:
        try:
            setattr(self.owner, self.name, value)
        except TypeError:  # `datetime` is immutable, and a subclass in its place would miss most references to it
            gc.get_referents(vars(self.owner))[0][self.name] = value
            call_c_api("PyType_Modified", self.owner)

    def as_captured(self) -> tuple[Any, Any]:
        """Return the original and the replacement as code gets them from their owner."""
        if isinstance(self.replacement, classmethod):
            return self.original.__get__(None, self.owner), self.replacement.__get__(None, self.owner)
        return self.original, self.replacement


def patches_for(sources: Iterable[Source], find_program: FindProgram) -> Iterator[Patch]:
    for path, names, simulated in sources:
        with suppress(ImportError, AttributeError):
            owner = resolve_name(path)
            yield from (Patch(owner, name, simulated, find_program) for name in names.split() if name in vars(owner))


def call_c_api(name: str, argument: object) -> None:
    """Call a function of CPython that takes an object and returns nothing."""
    ctypes.PYFUNCTYPE(None, ctypes.py_object)((name, ctypes.pythonapi))(ctypes.py_object(argument))
