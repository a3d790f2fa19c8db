"""Find and replace the functions that code has captured at import time, where patching their module has no effect.

Examples are `def __init__(self, timer=time.monotonic)`, `field(default_factory=time.time)`, which becomes a closure,
and the class attribute `clock = time.time`.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from contextlib import suppress
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import Any, NamedTuple

_FUNCTIONS = BuiltinFunctionType, FunctionType, MethodType


class Capture(NamedTuple):
    """An attribute whose value is a function, or the default arguments of a function."""

    owner: Any
    attribute: str
    value: Any

    def replace(self, replacements: Mapping[Any, Any]) -> Callable[[], None]:
        """Replace the captured functions, and return the function that restores them."""

        def swap(item: Any) -> Any:
            return replacements[item] if _is_among(item, replacements) else item

        owner, attribute, value = self
        if isinstance(value, tuple):
            setattr(owner, attribute, tuple(map(swap, value)))
        elif isinstance(value, dict):
            setattr(owner, attribute, {key: swap(item) for key, item in value.items()})
        elif isinstance(owner, type):
            setattr(owner, attribute, staticmethod(swap(_plain(value))))
        else:
            setattr(owner, attribute, swap(value))
        return lambda: setattr(owner, attribute, value)


def find_captures(namespaces: Iterable[dict[str, Any]], wanted: Container[Any]) -> Iterator[Capture]:
    """Yield the places where the modules' own top-level functions and classes hold one of the `wanted` functions."""
    for variables in namespaces:
        members = list(variables.values())
        for kind in [value for value in members if issubclass(type(value), type)]:
            if vars(kind).get("__module__") == variables.get("__name__"):
                for name, member in list(vars(kind).items()):
                    members.append(_plain(member))
                    if _is_among(members[-1], wanted):
                        yield Capture(kind, name, member)
        for member in members:
            if type(member) is FunctionType and member.__globals__ is variables:
                yield from _captures_of(member, wanted)


def _captures_of(function: FunctionType, wanted: Container[Any]) -> Iterator[Capture]:
    if (defaults := function.__defaults__) and any(_is_among(item, wanted) for item in defaults):
        yield Capture(function, "__defaults__", defaults)
    if (keywords := function.__kwdefaults__) and any(_is_among(item, wanted) for item in keywords.values()):
        yield Capture(function, "__kwdefaults__", keywords)
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # the cell is empty
            if _is_among(cell.cell_contents, wanted):
                yield Capture(cell, "cell_contents", cell.cell_contents)


def _plain(member: Any) -> Any:
    return member.__func__ if type(member) in (staticmethod, classmethod) else member


def _is_among(value: Any, functions: Container[Any]) -> bool:
    return type(value) in _FUNCTIONS and value in functions
