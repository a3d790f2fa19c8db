"""From kernel functions to machine code, by what Numba documents. What it does not is in `internals`.

Each kernel function is compiled once for the types that it declares, and calls the compiled forms of the functions that
it names. Only entry points become machine code, with all that they call linked into them.
"""

from __future__ import annotations

import gc
import sys
import warnings
from collections.abc import Callable
from dis import get_instructions
from functools import cache
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

import numba
import numpy as np
from llvmlite import ir as llvm_ir
from numba import types
from numba.extending import intrinsic

from sim.core.compiled import addresses, internals
from sim.core.compiled.declarations import Declared, declared
from sim.core.compiled.internals import Entries
from sim.core.compiled.target import raised


def compile_entries(entries: Entries) -> bytes | list[int]:
    """An object file with these functions; their addresses in this process where Numba gives no object files."""
    was_enabled = gc.isenabled()
    gc.disable()  # the compiler allocates much and frees little: a seventh of its time
    try:
        return _compile(entries)
    except Exception:
        if internals.is_tested() or "all" in internals.off:
            raise
        return _compile_plainly(entries)
    finally:
        if was_enabled:
            gc.enable()


def _compile(entries: Entries) -> bytes | list[int]:
    if object_file := internals.objects():
        return bytes(object_file(entries, _native))
    _hear_of_exceptions()
    made = [numba.cfunc(_signature(of), **_options(function))(_bound(function)) for function, of in entries.values()]
    _callbacks.extend(made)
    return [callback.address for callback in made]


def _compile_plainly(entries: Entries) -> bytes | list[int]:
    """Once more, without any piece of `internals`. What fails even so is a mistake in the functions."""
    global _forms
    before, _forms = _forms, dict(INTRINSICS)
    internals.off.add("all")
    try:
        found = _compile(entries)
    except Exception:
        internals.off.remove("all")
        _forms = before
        raise
    newest = f"pip install 'numba=={internals.TESTED}.*' makes it start at once"
    warnings.warn(f"With Numba {numba.__version__}, dsim compiles at each start; {newest}.", stacklevel=1)
    return found


_callbacks: list[Any] = []
"""Their code lives as long as they do."""


@cache
def _hear_of_exceptions() -> None:
    """Numba hands what a C callback raises to Python, as an exception that can't be raised."""
    others = sys.unraisablehook

    def hear(event: Any) -> None:
        if "Numba" in str(event.object) or "numba" in str(event.object):
            raised.append(f"{event.exc_type.__name__}: {event.exc_value}")
        else:
            others(event)

    sys.unraisablehook = hear


# Functions ----------------------------------------------------------------------------------------------------------


def _options(function: Any, *, inner: bool = False) -> dict[str, Any]:
    """In users' functions, indices may count from the end. `inner`: Python does not call it."""
    every, of_inner = (internals.arrays() and internals.options()) or ({}, {})  # `carray` needs counted references
    pipeline = internals.pipeline() if function in declared else None
    found = {"error_model": "numpy", **every, **(of_inner if inner else {})}
    return found | {"pipeline_class": pipeline} if pipeline else found


def _native(function: Callable[..., Any], types_of: Declared) -> Any:
    compiled = numba.njit(**_options(function, inner=True))(_bound(function))
    signature_of = _signature(types_of)
    compiled.compile(signature_of)
    return compiled.overloads[signature_of.args]


def form(function: Any) -> Any:
    """What compiled code calls for a Python function."""
    if function not in _forms:
        if hasattr(function, "record_kind"):
            _forms[function] = _record_intrinsic(_type(function.record_kind))
        elif hasattr(function, "kinds"):
            _forms[function] = _behind_intrinsic(function.kinds[0].itemsize, _type(function.kinds[1]))
        elif hasattr(function, "item_kind"):
            _forms[function] = _array_intrinsic(types.Array(_type(function.item_kind), 1, "C"))
        else:
            _forms[function] = _compiled(function)
    return _forms[function]


def _compiled(function: Any) -> Any:
    own = declared.get(function)
    if own is None:  # of a policy
        return numba.njit(**_options(function))(_bound(function))
    if not own.arguments:
        return numba.njit(inline="always", **_options(function))(_bound(function))
    compiled = numba.njit(forceinline=own.inline, **_options(function, inner=True))(_bound(function))
    compiled.compile(_signature(own))
    compiled.disable_compile()
    return compiled


def _signature(of: Declared) -> Any:
    result, *arguments = (_type(kind) for kind in (of.result, *of.arguments))
    return result(*arguments)


@cache
def _type(kind: Any) -> Any:
    if isinstance(kind, np.dtype):
        return numba.from_dtype(kind)
    name, _, dimensions = kind.partition("[")
    return getattr(types, name)[::1] if dimensions else getattr(types, name)


def _bound(function: Any) -> Any:
    """A copy of a function that names compiled forms where the original names Python functions."""
    names, found = function.__globals__, {}
    for name, attributes in _globals_of(function.__code__).items():
        value = names.get(name)
        if isinstance(value, ModuleType) and value.__name__.startswith("sim."):
            found[name] = ModuleType(name)
            vars(found[name]).update({of: _for_compiled_code(getattr(value, of)) for of in attributes})
        elif name in names:
            found[name] = _for_compiled_code(value)
    cells = tuple(CellType(_for_compiled_code(cell.cell_contents)) for cell in function.__closure__ or ())
    copy = FunctionType(function.__code__, names | found, function.__name__, function.__defaults__, cells)
    copy.__module__, copy.__qualname__ = function.__module__, function.__qualname__
    return copy


def _globals_of(code: CodeType) -> dict[str, set[str]]:
    """The global names that code loads, and the attributes that it takes of each at once."""
    found: dict[str, set[str]] = {}
    loaded = ""
    for step in get_instructions(code):
        if step.opname == "LOAD_GLOBAL":
            loaded = step.argval
            found.setdefault(loaded, set())
        elif step.opname in ("LOAD_ATTR", "LOAD_METHOD") and loaded:
            found[loaded].add(step.argval)
            loaded = ""
        elif step.opname != "CACHE":
            loaded = ""
    return found


def _for_compiled_code(value: Any) -> Any:
    value = getattr(value, "py_func", value)
    is_ours = isinstance(value, FunctionType) and value.__module__.partition(".")[0] not in ("numba", "numpy")
    return form(value) if is_ours else value


# Addresses ----------------------------------------------------------------------------------------------------------


def _record_intrinsic(kind: Any) -> Any:
    @intrinsic
    def record_at(context, address):
        def generate(target, builder, signature, arguments):
            return builder.inttoptr(arguments[0], target.get_value_type(kind))

        return kind(types.uint64), generate

    return record_at


def _behind_intrinsic(distance: int, kind: Any) -> Any:
    @intrinsic
    def record_behind(context, record):
        def generate(target, builder, signature, arguments):
            first = builder.bitcast(arguments[0], llvm_ir.IntType(8).as_pointer())
            place = builder.gep(first, [llvm_ir.IntType(64)(distance)])
            return builder.bitcast(place, target.get_value_type(kind))

        return kind(record), generate

    return record_behind


def _view(kind, target, builder, address, length):
    """An array of a kind, of `length` items at an address; Numba's runtime does not own it."""
    if write := internals.arrays():
        return write(kind, target, builder, address, length)
    pointer, carray = types.CPointer(kind.dtype), target.typing_context.resolve_value_type(numba.carray)
    signature = carray.get_call_type(target.typing_context, (pointer, types.int64, types.none), {})
    first = builder.inttoptr(address, target.get_value_type(pointer))
    return target.get_function(carray, signature)(builder, [first, length, target.get_dummy_value()])


def _array_intrinsic(kind: Any) -> Any:
    @intrinsic
    def array_at(context, address, length):
        def generate(target, builder, signature, arguments):
            return _view(kind, target, builder, *arguments)

        return kind(types.uint64, types.int64), generate

    return array_at


@intrinsic
def _arena_records(context, record, arena, word, count, dtype):
    kind = types.Array(dtype.dtype, 1, "C")

    def generate(target, builder, signature, arguments):
        state, start, words, length, _ = arguments
        int64 = llvm_ir.IntType(64)
        place = builder.add(start, builder.mul(words, llvm_ir.Constant(int64, 8)))
        return _view(kind, target, builder, builder.add(builder.ptrtoint(state, int64), place), length)

    return kind(record, types.int64, types.int64, types.int64, dtype), generate


@intrinsic
def _address_of(context, record):
    def generate(target, builder, signature, arguments):
        return builder.ptrtoint(arguments[0], llvm_ir.IntType(64))

    return types.uint64(record), generate


@intrinsic
def _prefetch(context, array, index):
    def generate(target, builder, signature, arguments):
        if write := internals.prefetch():
            write(target, builder, signature, arguments)
        return target.get_dummy_value()

    return types.void(array, index), generate


@intrinsic
def _invoke(context, hook, state, channel, key, endpoint, latency_s, outcome):
    def generate(target, builder, signature, arguments):
        int64, double = llvm_ir.IntType(64), llvm_ir.DoubleType()
        kind = llvm_ir.FunctionType(int64, [int64, int64, int64, int64, double, int64])
        function = builder.inttoptr(arguments[0], kind.as_pointer())
        return builder.call(function, arguments[1:])

    numbers = (types.uint64, types.int64, types.uint64, types.int64, types.float64, types.int64)
    return types.int64(types.uint64, *numbers), generate


INTRINSICS = {
    addresses.address_of: _address_of,
    addresses.arena_records: _arena_records,
    addresses.prefetch: _prefetch,
    addresses.invoke: _invoke,
}
_forms: dict[Any, Any] = dict(INTRINSICS)
"""By Python function, what compiled code calls in its place."""
