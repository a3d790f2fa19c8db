"""Hash exactly what is compiled into a unit.

The hash of a function covers its code, its declared types, its defaults, and the value of each name that it reads. If
that is a function, its hash stands for it. So a unit's hash covers all that its entry points reach, and nothing else
except the code generator. A value of an unknown kind makes the hash random: compiling again is better than running
stale code.
"""

import builtins
import os
import re
import sys
from collections.abc import Callable, Mapping
from enum import Enum
from functools import cache, lru_cache
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

import numpy as np

from sim.core.compiled import addresses, wasm
from sim.core.compiled import hints as hints_module
from sim.core.compiled.code_summaries import module_hash, summarize, summarize_bytecode, text_hash
from sim.core.compiled.declarations import KernelSignature, declared
from sim.core.compiled.user_hooks import is_users

FOLDER = Path(__file__).parent
GENERATOR_FILES = ("compiler.py", "internals.py", "hints.py", "target.py")
"""The files that turn functions into machine code. They also define the intrinsics."""
LIBRARIES = frozenset({"builtins", "math", "cmath", "operator", "_operator", "numpy", "numba"})
"""Packages whose functions and classes Numba implements itself, so that their names identify them."""
_PUBLIC_MODULES = {"math.integer": "math"}
"""Python 3.15 defines `math.gcd` in a submodule. Hashes use the module that all versions of Python share."""
_UNDEFINED = "<undefined>"


class UnitHasher:
    """Hashes functions and values as they are now. It remembers the results, so use a new one after any change."""

    def __init__(self) -> None:
        self.functions: dict[FunctionType, str] = {}
        """The hash of each function that has been reached."""
        self.is_complete = True
        """Whether all values were of known kinds. If not, no hash will ever be repeated."""
        self._callers: list[FunctionType] = []
        self._types = _type_hasher()
        self._signatures: dict[tuple[int, ...], tuple[KernelSignature, str]] = {}

    def hash_entries(self, entries: Mapping[str, tuple[Callable[..., Any], KernelSignature]], source: bytes) -> str:
        """Return the hash of a unit, given its entry points by symbol, and the source that it was created with."""
        self._types = _type_hasher()  # importing the entry points may have added hints
        self._signatures.clear()
        parts = [generator_hash(), source.hex()]
        for symbol, (function, signature) in sorted(entries.items()):
            parts += [symbol, self._signature_text(signature), self._value_text(function)]
        return text_hash(repr(parts))

    def _function_hash(self, function: FunctionType) -> str:
        if function in self._callers:
            return f"recursion {len(self._callers) - self._callers.index(function)}"
        if function not in self.functions:
            self._callers.append(function)
            self.functions[function] = text_hash(repr(self._function_parts(function)))
            self._callers.pop()
        return self.functions[function]

    def _function_parts(self, function: FunctionType) -> list[object]:
        if function.__module__ == addresses.__name__:
            # The compiler replaces it by an intrinsic, which it makes from the types in the function's attributes.
            return [function.__qualname__, self._mapping_text(vars(function))]
        code = function.__code__
        parts: list[object] = [function.__name__, hints_module.inlined_calls.get(function.__qualname__)]
        if is_users(function):
            # The checks that are added to a user's function name its file and lines.
            summary = summarize_bytecode(code)
            parts += [_checks_hash(), code.co_filename, list(code.co_lines())]
        else:
            summary = summarize(function)
        parts += [summary.digest, self._signature_text(declared[function]) if function in declared else None]
        parts += [self._value_text(function.__defaults__), self._mapping_text(function.__kwdefaults__ or {})]
        return parts + [(name, self._value_text(_resolve(function, name))) for name in summary.names]

    def _signature_text(self, signature: KernelSignature) -> str:
        """Hundreds of functions share a few signatures. Equal types can differ in alignment, so identity decides."""
        key = signature.inline, id(signature.result), *map(id, signature.arguments)
        if key not in self._signatures:
            self._signatures[key] = signature, self._mapping_text(vars(signature))
        return self._signatures[key][1]

    def _mapping_text(self, values: Mapping[str, object]) -> str:
        return repr([(name, self._value_text(values[name])) for name in sorted(values)])

    def _value_text(self, value: object) -> str:
        """Return a text that differs between any two values that compile differently."""
        if value is None or type(value) in (bool, int, float, complex, str, bytes, range, slice):
            return ascii(value)
        if isinstance(value, np.dtype):
            return self._types.hash(value)
        if isinstance(value, np.generic | np.ndarray):
            layout = isinstance(value, np.ndarray), value.shape, value.strides
            return text_hash(f"{self._types.hash(value.dtype)} {layout} {value.tobytes().hex()}")
        if isinstance(value, Enum):
            return f"{self._value_text(type(value))}.{value.name}"
        if isinstance(value, tuple):
            return f"{self._value_text(type(value))}({','.join(map(self._value_text, value))})"
        return self._definition_text(getattr(value, "py_func", value))

    def _definition_text(self, value: object) -> str:
        """Return the text of a function, class or module."""
        if isinstance(value, FunctionType) and _package(value.__module__ or "") not in ("numba", "numpy"):
            return self._function_hash(value)
        if isinstance(value, type) and issubclass(value, Enum):
            members = {name: member.value for name, member in value.__members__.items()}
            return f"enum {value.__name__} {issubclass(value, int)} {list(members)} {self._mapping_text(members)}"
        if isinstance(value, type) and issubclass(value, tuple) and hasattr(value, "_fields"):
            return f"tuple {value.__name__} {value._fields} {self._value_text(value.__new__.__defaults__)}"
        if name := _library_name(value):
            return name
        self.is_complete = False
        return os.urandom(16).hex()


class _TypeHasher:
    """Hashes the layouts of NumPy types, with the hints that the compiler has for them."""

    def __init__(self) -> None:
        self._disjoint_types = set(hints_module.disjoint_types)
        self._usual_values = dict(hints_module.usual_values)
        self._hashes: dict[int, tuple[np.dtype[Any], str]] = {}
        """Equal types can differ in alignment, so they are told apart by identity, and kept alive for that."""

    def hash(self, kind: np.dtype[Any]) -> str:
        if id(kind) not in self._hashes:
            usual = sorted((field, int(value)) for field, value in self._usual_values.get(kind, {}).items())
            self._hashes[id(kind)] = kind, text_hash(repr((self._layout(kind), kind in self._disjoint_types, usual)))
        return self._hashes[id(kind)][1]

    def _layout(self, kind: np.dtype[Any]) -> object:
        if kind.subdtype:
            return self.hash(kind.base), kind.shape
        if kind.fields:
            fields = [(name, self.hash(field), offset) for name, (field, offset, *_) in kind.fields.items()]
            return fields, kind.itemsize, kind.isalignedstruct
        return kind.str


def _type_hasher() -> _TypeHasher:
    """Return the hasher for the current hints. It is shared, because nearly every unit uses the state's large type."""
    usual = [(id(kind), values) for kind, values in hints_module.usual_values]
    return _type_hasher_for(repr((list(map(id, hints_module.disjoint_types)), usual)))


@lru_cache(maxsize=1)
def _type_hasher_for(hints: str) -> _TypeHasher:
    return _TypeHasher()


def _resolve(function: FunctionType, dotted_name: str) -> object:
    """Return the value of a name that a function reads. Attributes are followed only through modules."""
    name, *attributes = dotted_name.split(".")
    enclosed = function.__code__.co_freevars
    if function.__closure__ and name in enclosed:
        value = function.__closure__[enclosed.index(name)].cell_contents
    else:
        value = function.__globals__.get(name, vars(builtins).get(name, _UNDEFINED))
    for attribute in attributes:
        if not isinstance(value, ModuleType):
            break
        value = getattr(value, attribute, _UNDEFINED)
    return value


def _library_name(value: object) -> str:
    """Return the name of a module, function or class of one of the LIBRARIES, or "" for any other value."""
    if isinstance(value, np.ufunc):
        is_numpys = value is vars(np).get(value.__name__)
        return f"numpy {value.__name__}" if is_numpys else ""
    if isinstance(value, ModuleType):
        return f"module {value.__name__}" if _package(value.__name__) in LIBRARIES else ""
    if re.match(r"numba\.\w+\.types\.", type(value).__module__):  # such as `numba.int64`, which casts
        return f"numba type {value}"
    module, name = getattr(value, "__module__", None) or "", getattr(value, "__name__", "")
    is_exported = _package(module) in LIBRARIES and getattr(sys.modules.get(module), name, None) is value
    return f"{_PUBLIC_MODULES.get(module, module)} {name}" if is_exported else ""


def _package(module: str) -> str:
    return module.partition(".")[0]


@cache
def generator_hash() -> str:
    """Return a hash of the code generator, as it was when this process first asked."""
    return current_generator_hash()


def current_generator_hash() -> str:
    files = (*GENERATOR_FILES, "wasm.py") if wasm.CROSS_COMPILING else GENERATOR_FILES
    return text_hash(" ".join(module_hash(FOLDER / name) for name in files))


@cache
def _checks_hash() -> str:
    return module_hash(FOLDER / "user_hooks.py")
