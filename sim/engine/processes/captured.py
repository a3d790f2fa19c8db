"""Find the clocks and random generators that code has captured before a run, where patching a module has no effect.

Examples are `from time import time`, `def __init__(self, timer=time.monotonic)`, `field(default_factory=time.time)`,
which becomes a closure, `partial(datetime.now, UTC)` and `rng = random.Random()`.
"""

import sys
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from random import Random, SystemRandom
from types import (
    BuiltinFunctionType,
    CodeType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any

import numpy as np

from sim.core.user_files import is_user_file, package_of
from sim.engine.processes.sources import CAPTURING_MODULES

LIBRARY_DEPTH, USER_DEPTH, MOST_ITEMS = 3, 6, 200
"""How many references are followed from a module, and the size above which a container counts as plain data."""
_TOOLS = {"sim", "numpy", "numba", "pandas", "scipy", "matplotlib", "IPython", "ipykernel", "_pytest"}
_UNTOUCHED = (sys.stdlib_module_names | _TOOLS) - {*CAPTURING_MODULES, "__main__"}
"""Packages in whose variables and objects nothing is replaced."""
_FUNCTIONS = {BuiltinFunctionType, FunctionType, MethodType, type, type(np.random.default_rng)}
_DATA = {str, int, float, bool, bytes, type(None), ModuleType}
_COPIED = "self"
"""Starts the names in a process object. Each instance gets a copy, so no run changes its generators."""
_Slot = tuple[str, Any, Callable[..., Any], Callable[..., Any], Any, Any]
"""A name, its value, the functions that get and set it, and their arguments: an owner and a key."""


def namespaces_of(functions: Iterable[FunctionType]) -> list[dict[str, Any]]:
    """Return the global variables of some functions, and of all packages that those refer to, directly or not."""
    packages: dict[str, list[dict[str, Any]]] = {}
    for name, module in list(sys.modules.items()):
        if (package := package_of(name)) not in _UNTOUCHED and type(module) is ModuleType:
            packages.setdefault(package, []).append(vars(module))
    own = [function for function in functions if _is_searched(function.__globals__.get("__name__"))]
    found = list({id(function.__globals__): function.__globals__ for function in own}.values())
    for name in (*CAPTURING_MODULES, *(name for function in own for name in function.__code__.co_names)):
        found += packages.pop(package_of(name), ())  # a function may import it
    for variables in found:
        for value in list(variables.values()):
            owner = value if issubclass(type(value), type | FunctionType) else type(value)
            name = value.__name__ if type(value) is ModuleType else getattr(owner, "__module__", "")
            found += packages.pop(package_of(str(name)), ())
    return found


def _is_searched(module: object) -> bool:
    return package_of(str(module)) not in _UNTOUCHED


class Captures:
    """The places that hold a key of `replacements`, as reached from some classes, objects and modules."""

    def __init__(self, roots: list[Any], namespaces: list[dict[str, Any]], replacements: Mapping[Any, Any]) -> None:
        self._replacements, self._slots = replacements, list[_Slot]()
        self.generators: dict[str, Any] = {}
        """The random generators, by the names that lead to them."""
        self.reads_numpy_clock = False
        pending = deque(("" if isinstance(root, type) else _COPIED, _attributes(root), USER_DEPTH) for root in roots)
        for variables in namespaces:
            depth = USER_DEPTH if is_user_file(variables.get("__file__", "notebook")) else LIBRARY_DEPTH
            pending.append(("", _items(variables), depth))
        visited: dict[int, Any] = {id(value): value for value in (*roots, *namespaces)}
        while pending:
            path, slots, depth = pending.popleft()
            for slot in slots:
                if type(value := slot[1]) in _DATA:
                    continue
                if self._replaced(value) is not value:
                    self._slots.append(slot)
                elif id(value) not in visited:
                    visited[id(value)] = value
                    self._inspect(name := f"{path}.{slot[0]}", value, depth)
                    if depth > 1:
                        pending.append((name, _attributes(value), depth - 1))

    def _inspect(self, name: str, value: Any, depth: int) -> None:
        kind = type(value)
        if kind is FunctionType:
            self.reads_numpy_clock |= depth > LIBRARY_DEPTH and reads_numpy_clock(value.__code__)
        elif issubclass(kind, (Random, np.random.RandomState, np.random.Generator)) and kind is not SystemRandom:
            if name.startswith(_COPIED):
                return
            while name in self.generators:
                name += "'"
            self.generators[name] = value

    def _replaced(self, value: Any) -> Any:
        """Return the replacement of a function or of an immutable wrapper around one, or else the value itself."""
        kind = type(value)
        if kind in _FUNCTIONS:
            with suppress(TypeError):  # a method may be unhashable
                return self._replacements.get(value, value)
        elif kind is tuple and len(value) <= MOST_ITEMS:
            items = tuple(map(self._replaced, value))
            return value if all(new is old for new, old in zip(items, value, strict=True)) else items
        elif kind is staticmethod and (new := self._replaced(value.__func__)) is not value.__func__:
            return staticmethod(new)
        elif kind is partial and (new := self._replaced(value.func)) is not value.func:
            return partial(new, *value.args, **value.keywords)
        return value

    def replace(self, undo: ExitStack) -> bool:
        """Replace the captured functions until `undo` is closed, and return whether there were any.

        What the code itself assigns to such a place stays.
        """
        has_replaced = False
        for slot in self._slots:
            if _exchange(slot, slot[1], new := self._replaced(slot[1])):
                undo.callback(_exchange, slot, new, slot[1])
                has_replaced = True
        return has_replaced


def _exchange(slot: _Slot, old: Any, new: Any) -> bool:
    _, _, read, write, owner, key = slot
    with suppress(LookupError, AttributeError, TypeError, ValueError):  # the place is gone, or is read-only
        if read(owner, key) is old:
            write(owner, key, new)
            return True
    return False


def _items(container: Any) -> Iterator[_Slot]:
    kind = type(container)
    read, write = kind.__getitem__, getattr(kind, "__setitem__", setattr)
    for key, value in list(container.items() if kind is dict else enumerate(container)):
        if type(value) not in _DATA and (name := str(key) if type(key) in _DATA else "") != "__builtins__":
            yield name, value, read, write, container, key


def _fields(owner: Any, *names: str) -> Iterator[_Slot]:
    for name in names:
        with suppress(AttributeError, ValueError):  # an empty slot or cell
            yield name, object.__getattribute__(owner, name), getattr, object.__setattr__, owner, name


def _attributes(value: Any) -> Iterator[_Slot]:
    """Yield what an object refers to, without running any of its code."""
    kind = type(value)
    if kind is FunctionType:
        if _is_searched(value.__module__) and value.__globals__.get("__package__") != __package__:
            yield from _fields(value, "__defaults__")
            yield from _items(value.__kwdefaults__ or {})
            for name, cell in zip(value.__code__.co_freevars, value.__closure__ or (), strict=True):
                yield from ((name, *slot[1:]) for slot in _fields(cell, "cell_contents"))
    elif kind is dict or kind is list or kind is tuple:
        yield from _items(value if len(value) <= MOST_ITEMS else ())
    elif kind is staticmethod or kind is classmethod:
        yield from _attributes(value.__func__)
    elif kind in (MethodType, BuiltinFunctionType, partial, defaultdict, property):
        yield from _fields(value, "__self__", "func", "default_factory", "fget")
    elif issubclass(kind, type):
        if _is_searched(vars(value).get("__module__", "builtins")):
            for name, member in list(vars(value).items()):
                yield name, member, lambda owner, key: vars(owner)[key], type.__setattr__, value, name
    elif kind is SimpleNamespace or _is_searched(kind.__module__):
        yield from _fields(value, *(name for name, slot in vars(kind).items() if type(slot) is MemberDescriptorType))
        for slot in _fields(value, "__dict__"):
            yield from _attributes(slot[1])


def reads_numpy_clock(code: CodeType) -> bool:
    """Return whether some code may call `numpy.datetime64("now")`."""
    if "datetime64" in code.co_names and not {"now", "today"}.isdisjoint(code.co_consts):
        return True
    return any(reads_numpy_clock(inner) for inner in code.co_consts if type(inner) is CodeType)


class SharedGenerator:
    """A random generator that is older than the run. While the run advances, it has a state from the run's seed."""

    def __init__(self, generator: Any, seeded: Random) -> None:
        self._state: Any
        self._get: Callable[[], Any]
        self._set: Callable[[Any], None]
        if isinstance(generator, Random):
            self._get, self._set = partial(Random.getstate, generator), partial(Random.setstate, generator)
            self._state = seeded.getstate()
            return
        bits = generator._bit_generator
        self._state = type(bits)(seeded.getrandbits(128)).state
        if isinstance(generator, np.random.RandomState):
            self._get, self._set = partial(generator.get_state, legacy=False), generator.set_state
        else:
            self._get, self._set = partial(getattr, bits, "state"), partial(setattr, bits, "state")

    def swap(self) -> None:
        """Exchange the run's state and the generator's own."""
        state, self._state = self._state, self._get()
        self._set(state)
