"""Compile kernel functions to machine code with Numba's public API. Uses of its private API are in `internals`.

Each kernel function is compiled once for its declared types, and calls the compiled versions of other functions. Only
entry points are emitted as machine code, with everything that they call linked in.
"""

import gc
import sys
import warnings
from collections.abc import Callable, Mapping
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
from sim.core.compiled.declarations import KernelSignature, declared
from sim.core.compiled.internals import Entries
from sim.core.compiled.target import raised
from sim.core.compiled.user_hooks import is_users, with_checks


def compile_entries(entries: Entries) -> bytes | list[int]:
    """Compile entry points and return an object file, or their in-process addresses if object files are unavailable."""
    for function in [known for known in _compiled_versions if is_users(known) and known not in declared]:
        del _compiled_versions[function]  # the values that it has frozen may have changed
    was_enabled = gc.isenabled()
    gc.disable()  # the compiler allocates much and frees little: a seventh of its time
    try:
        return _compile(entries)
    except Exception:
        if internals.is_numba_version_tested() or "all" in internals.off:
            raise
        return _compile_without_internals(entries)
    finally:
        if was_enabled:
            gc.enable()


def forget_changed_functions(hashes: Mapping[FunctionType, str]) -> None:
    """Drop the compiled versions of functions whose hash has changed, because they have frozen the earlier values."""
    for function, current in hashes.items():
        if _compiled_hashes.get(function, current) != current:
            _compiled_versions.pop(function, None)
    _compiled_hashes.update(hashes)


def _compile(entries: Entries) -> bytes | list[int]:
    if object_file := internals.objects():
        return bytes(object_file(entries, _compile_native))
    _capture_callback_exceptions()
    made = [
        numba.cfunc(_numba_signature(declaration), **_numba_options(function))(_with_compiled_globals(function))
        for function, declaration in entries.values()
    ]
    _callbacks.extend(made)
    return [callback.address for callback in made]


def _compile_without_internals(entries: Entries) -> bytes | list[int]:
    """Retry compilation without any of `internals`. If this fails too, the error is in the functions themselves."""
    global _compiled_versions
    before, _compiled_versions = _compiled_versions, dict(INTRINSICS)
    internals.off.add("all")
    try:
        found = _compile(entries)
    except Exception:
        internals.off.remove("all")
        _compiled_versions = before
        raise
    newest = f"pip install 'numba=={internals.TESTED}.*' avoids that"
    warnings.warn(f"With Numba {numba.__version__}, dsim compiles at each start; {newest}.", stacklevel=1)
    return found


_callbacks: list[Any] = []
"""Compiled callbacks, kept here because their machine code is freed with them."""


@cache
def _capture_callback_exceptions() -> None:
    """Collect exceptions from C callbacks, which Numba reports through `sys.unraisablehook`."""
    others = sys.unraisablehook

    def capture(event: Any) -> None:
        if "Numba" in str(event.object) or "numba" in str(event.object):
            raised.append(f"{event.exc_type.__name__}: {event.exc_value}")
        else:
            others(event)

    sys.unraisablehook = capture


# Functions ----------------------------------------------------------------------------------------------------------


def _numba_options(function: Any, *, inner: bool = False) -> dict[str, Any]:
    """Return the Numba options for a function. `inner` means that Python never calls it.

    Only kernel functions use the custom pipeline, so negative indexes keep working in plugins.
    """
    every, of_inner = (internals.arrays() and internals.options()) or ({}, {})  # `carray` needs counted references
    pipeline = internals.pipeline() if function in declared else None
    found = {"error_model": "numpy", **every, **(of_inner if inner else {})}
    return found | {"pipeline_class": pipeline} if pipeline else found


def _compile_native(function: Callable[..., Any], types_of: KernelSignature) -> Any:
    compiled = numba.njit(**_numba_options(function, inner=True))(_with_compiled_globals(function))
    signature_of = _numba_signature(types_of)
    compiled.compile(signature_of)
    return compiled.overloads[signature_of.args]


def compiled_version(function: Any) -> Any:
    """Return the compiled version of a Python function, creating it on first use."""
    if function not in _compiled_versions:
        if hasattr(function, "record_kind"):
            _compiled_versions[function] = _record_intrinsic(_numba_type(function.record_kind))
        elif hasattr(function, "kinds"):
            _compiled_versions[function] = _adjacent_record_intrinsic(
                function.kinds[0].itemsize, _numba_type(function.kinds[1])
            )
        elif hasattr(function, "item_kind"):
            _compiled_versions[function] = _array_intrinsic(types.Array(_numba_type(function.item_kind), 1, "C"))
        else:
            _compiled_versions[function] = _jit_function(function)
    return _compiled_versions[function]


def _jit_function(function: Any) -> Any:
    own = declared.get(function)
    if own is None and is_users(function):
        options = _numba_options(function, inner=True) | {"boundscheck": True}
        return numba.njit(**options)(_with_compiled_globals(with_checks(function)))
    options, source = _numba_options(function, inner=True), _with_compiled_globals(function)
    if own is None:  # a built-in hook
        return numba.njit(**options)(source)
    if not own.arguments:  # its types follow from each call
        inlining = {"forceinline": True} if internals.pipeline() else {"inline": "always"}
        return numba.njit(**inlining, **options)(source)
    compiled = numba.njit(forceinline=own.inline, **options)(source)
    compiled.compile(_numba_signature(own))
    compiled.disable_compile()
    return compiled


def _numba_signature(declaration: KernelSignature) -> Any:
    result, *arguments = (_numba_type(kind) for kind in (declaration.result, *declaration.arguments))
    return result(*arguments)


@cache
def _numba_type(kind: Any) -> Any:
    if isinstance(kind, np.dtype):
        return numba.from_dtype(kind)
    name, _, dimensions = kind.partition("[")
    return getattr(types, name)[::1] if dimensions else getattr(types, name)


def _with_compiled_globals(function: Any) -> Any:
    """Return a copy of a function whose globals and closure refer to compiled versions of the functions that it
    calls."""
    names, found = function.__globals__, {}
    for name, attributes in _globals_of(function.__code__).items():
        value = names.get(name)
        if isinstance(value, ModuleType) and value.__name__.startswith("sim."):
            found[name] = ModuleType(name)
            vars(found[name]).update(
                {attribute: _compiled_equivalent(getattr(value, attribute)) for attribute in attributes}
            )
        elif name in names:
            found[name] = _compiled_equivalent(value)
    cells = tuple(CellType(_compiled_equivalent(cell.cell_contents)) for cell in function.__closure__ or ())
    copy = FunctionType(function.__code__, names | found, function.__name__, function.__defaults__, cells)
    copy.__module__, copy.__qualname__ = function.__module__, function.__qualname__
    return copy


def _globals_of(code: CodeType) -> dict[str, set[str]]:
    """Return the global names that a code object loads, each with the attributes accessed directly on it."""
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


def _compiled_equivalent(value: Any) -> Any:
    value = getattr(value, "py_func", value)
    is_ours = isinstance(value, FunctionType) and value.__module__.partition(".")[0] not in ("numba", "numpy")
    return compiled_version(value) if is_ours else value


# Addresses ----------------------------------------------------------------------------------------------------------


def _record_intrinsic(kind: Any) -> Any:
    @intrinsic
    def record_at(context, address):
        def generate(target, builder, signature, arguments):
            return builder.inttoptr(arguments[0], target.get_value_type(kind))

        return kind(types.uint64), generate

    return record_at


def _adjacent_record_intrinsic(distance: int, kind: Any) -> Any:
    @intrinsic
    def record_behind(context, record):
        def generate(target, builder, signature, arguments):
            first = builder.bitcast(arguments[0], llvm_ir.IntType(8).as_pointer())
            pointer = builder.gep(first, [llvm_ir.IntType(64)(distance)])
            return builder.bitcast(pointer, target.get_value_type(kind))

        return kind(record), generate

    return record_behind


def _emit_array_view(kind, target, builder, address, length):
    """Emit an array of type `kind` with `length` items at an address. Numba's runtime does not own the memory."""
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
            return _emit_array_view(kind, target, builder, *arguments)

        return kind(types.uint64, types.int64), generate

    return array_at


@intrinsic
def _arena_records(context, record, arena, word, count, dtype):
    kind = types.Array(dtype.dtype, 1, "C")

    def generate(target, builder, signature, arguments):
        state, start, words, length, _ = arguments
        int64 = llvm_ir.IntType(64)
        pointer = builder.add(start, builder.mul(words, llvm_ir.Constant(int64, 8)))
        return _emit_array_view(kind, target, builder, builder.add(builder.ptrtoint(state, int64), pointer), length)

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
def _trailing_zeros(context, bits):
    def generate(target, builder, signature, arguments):
        return builder.cttz(arguments[0], llvm_ir.IntType(1)(1))

    return types.int64(types.int64), generate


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
    addresses.trailing_zeros: _trailing_zeros,
    addresses.call_by_address: _invoke,
}
_compiled_versions: dict[Any, Any] = dict(INTRINSICS)
"""Compiled version of each Python function."""
_compiled_hashes: dict[FunctionType, str] = {}
"""The hash that each function had when it was last part of a compilation."""
