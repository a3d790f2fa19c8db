"""From kernel functions to machine code: all that needs Numba.

Each kernel function is compiled once for the types that it declares, and calls the compiled forms of the functions that
it names. Only entry points become machine code, with all that they call linked into them.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dis import get_instructions
from functools import cache
from inspect import signature
from operator import attrgetter
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

import llvmlite.binding as llvm
import numba
import numpy as np
from llvmlite import ir as llvm_ir
from numba.core import cgutils, codegen, registry, typed_passes, types, untyped_passes
from numba.core.compiler import CompilerBase
from numba.core.compiler_lock import global_compiler_lock
from numba.core.compiler_machinery import PassManager, register_pass
from numba.core.lowering import Lower
from numba.core.typed_passes import BaseNativeLowering
from numba.core.types.functions import BaseFunction
from numba.extending import intrinsic
from numba.np.arrayobj import populate_array

from sim.compiled import addresses
from sim.compiled.jit import Declared, declared, target_machine


class KernelLower(Lower):  # type: ignore[misc]
    """Finds an element of an array by its place in memory.

    In Python a negative index counts from the end. The kernel never uses one, and to ask at every access whether the
    index is negative took a tenth of the run.
    """

    def lower_expr(self, result: Any, access: Any) -> Any:
        """A table of the state is a constant but for its place."""
        owner: Any = self.typeof(access.value.name) if access.op == "getattr" else None
        table = owner.typeof(access.attr) if isinstance(owner, types.Record) else None
        if not isinstance(table, types.NestedArray):
            return super().lower_expr(result, access)
        record, kind = self.loadvar(access.value.name), self.context.get_data_type(table.dtype)
        first = cgutils.get_record_member(self.builder, record, owner.offset(access.attr), kind)
        return self.builder.insert_value(_array_nowhere(self.context.get_value_type(table), table), first, DATA)

    def lower_getitem(self, result: Any, access: Any, array: Any, index: Any, signature: Any) -> Any:
        kind, at = signature.args
        if not _is_plain(kind, at):
            return super().lower_getitem(result, access, array, index, signature)
        if self.context.enable_boundscheck:
            return super().lower_getitem(result, access, array, index, signature.replace(args=(kind, types.uint64)))
        value = self.context.unpack_value(self.builder, kind.dtype, self._place(array, index))
        return self.context.cast(self.builder, value, kind.dtype, result)

    def lower_setitem(self, array: Any, index: Any, value: Any, signature: Any) -> None:
        kind, at, given = signature.args
        if not _is_plain(kind, at) or isinstance(kind.dtype, types.Record):
            super().lower_setitem(array, index, value, signature)
        elif self.context.enable_boundscheck:
            super().lower_setitem(array, index, value, signature.replace(args=(kind, types.uint64, given)))
        else:
            place, new = self._place(array, index), self._cast_var(value, kind.dtype)
            self.context.pack_value(self.builder, kind.dtype, new, place)

    def _place(self, array: Any, index: Any) -> Any:
        first = self.builder.extract_value(self.loadvar(array.name), DATA)
        return self.builder.gep(first, [self._cast_var(index, types.int64)], inbounds=True)


def _is_plain(array: Any, index: Any) -> bool:
    has_one_dimension = isinstance(array, types.Array) and array.ndim == 1 and array.layout == "C"
    return has_one_dimension and isinstance(index, types.Integer)


ARRAY = ("meminfo", "parent", "nitems", "itemsize", "data", "shape", "strides")
"""The parts by which Numba describes an array."""
DATA = ARRAY.index("data")


@cache
def _array_nowhere(description: Any, kind: Any) -> Any:
    counts = {"nitems": kind.nitems, "itemsize": kind.size, "shape": kind.shape, "strides": kind.strides}
    parts = [part(counts.get(name)) for name, part in zip(ARRAY, description.elements, strict=True)]
    return description(parts)


@register_pass(mutates_CFG=True, analysis_only=False)
class KernelLowering(BaseNativeLowering):  # type: ignore[misc]
    _name = "kernel_lowering"
    lowering_class = KernelLower


class KernelCompiler(CompilerBase):  # type: ignore[misc]
    """Numba's compiler with `KernelLower`, and without the passes that kernel functions do not need."""

    def define_pipelines(self) -> list[Any]:
        passes = PassManager("kernel")
        for step in PASSES:
            passes.add_pass(step, step.__name__)
        passes.finalize()
        return [passes]


PASSES = (
    untyped_passes.TranslateByteCode,
    untyped_passes.FixupArgs,
    untyped_passes.IRProcessing,
    untyped_passes.GenericRewrites,
    untyped_passes.InlineInlinables,
    untyped_passes.ReconstructSSA,
    typed_passes.NopythonTypeInference,
    typed_passes.PreLowerStripPhis,
    typed_passes.IRLegalization,
    KernelLowering,
    typed_passes.NoPythonBackend,
)


# Inner workings of Numba --------------------------------------------------------------------------------------------


def _leave_as_it_is(library: Any) -> None:
    library._finalize_dynamic_globals()
    library._finalized = True


_call_types: dict[Any, Any] = {}
_find_call_type = BaseFunction.get_call_type


def _call_type(function: Any, context: Any, arguments: Any, names: Any) -> Any:
    """The types with which a function of Python or NumPy is called, such as `+` for two integers."""
    if names:
        return _find_call_type(function, context, arguments, names)
    call = function, tuple(arguments)
    if call not in _call_types:
        _call_types[call] = _find_call_type(function, context, arguments, names)
    return _call_types[call]


Methods = tuple[tuple[type, str, Callable[..., Any]], ...]
"""Methods of Numba, and what is put in their place."""
ONLY_LOWERED: Methods = (
    (codegen.JITCodeLibrary, "finalize", _leave_as_it_is),
    (codegen.JITCodeLibrary, "get_pointer_to_function", lambda self, name: 0),
    (codegen.JITCPUCodegen, "set_env", lambda self, name, environment: None),
    (types.Record, "__repr__", lambda self: "Record"),
    (BaseFunction, "get_call_type", _call_type),
)
"""Leaves functions as they are before they are linked, optimized and made machine code of.

All functions of a unit are linked and optimized together, once. Numba would do it with each function by itself too, and
with all that it calls: half of the time. At each step it would describe all arguments (the state has 400 fields), and
find out anew what `+` means for two integers.
"""
ONLY_OPTIMIZED: Methods = ((codegen.JITCodeLibrary, "_finalize_final_module", _leave_as_it_is),)
"""Makes no machine code."""


def is_known(methods: Methods) -> bool:
    """Does this version of Numba have these methods, with the same arguments?"""
    return all(
        len(signature(getattr(owner, name, print)).parameters) == len(signature(change).parameters)
        for owner, name, change in methods
    )


@contextmanager
def replaced(methods: Methods) -> Iterator[None]:
    """Replace methods of Numba; a version that does not have them compiles in its ordinary way."""
    if not is_known(methods):
        yield
        return
    own = [(owner, name, vars(owner).get(name)) for owner, name, _ in methods]
    try:
        for owner, name, change in methods:
            setattr(owner, name, change)
        yield
    finally:
        for owner, name, before in own:
            if before is None:
                delattr(owner, name)
            else:
                setattr(owner, name, before)


# Functions ----------------------------------------------------------------------------------------------------------

HOOK_OPTIONS: dict[str, Any] = {"error_model": "numpy", "_nrt": False}
"""Of users' functions, in which indices may count from the end. Nothing allocates memory."""
KERNEL_OPTIONS: dict[str, Any] = {**HOOK_OPTIONS, "pipeline_class": KernelCompiler}
WITHOUT_WRAPPERS = {"no_cpython_wrapper": True, "no_cfunc_wrapper": True}


def compile_entries(entries: Mapping[str, tuple[Callable[..., Any], Declared]]) -> bytes:
    """An object file with functions of these names, which take and return plain C numbers."""
    gc.disable()  # the compiler allocates much and frees little: a seventh of its time
    try:
        with global_compiler_lock:
            return _compile_entries(entries)
    finally:
        gc.enable()


def _compile_entries(entries: Mapping[str, tuple[Callable[..., Any], Declared]]) -> bytes:
    unit = registry.cpu_target.target_context.codegen().create_library("dsim")
    text = "declare void @dsim_raise(ptr)\n"
    with replaced(ONLY_LOWERED):
        compiled = {name: _native(*entry) for name, entry in entries.items()}
        for library in _all_of(map(attrgetter("library"), compiled.values())):
            unit.add_linking_library(library)
    for name, (_, types_of) in entries.items():
        text += _entry_text(name, compiled[name].fndesc.llvm_func_name, types_of)
    machine = target_machine()
    unit.add_llvm_module(llvm.parse_assembly(text))
    with replaced(ONLY_OPTIMIZED):
        unit.finalize()
    code: bytes = machine.emit_object(llvm.parse_assembly(unit.get_llvm_str()))
    return code


def _native(function: Callable[..., Any], types_of: Declared) -> Any:
    options = KERNEL_OPTIONS if function in declared else HOOK_OPTIONS
    compiled = numba.njit(**WITHOUT_WRAPPERS, **options)(_bound(function))
    signature_of = _signature(types_of)
    compiled.compile(signature_of)
    return compiled.overloads[signature_of.args]


def _all_of(libraries: Iterable[Any]) -> list[Any]:
    """These and all that they call."""
    found, pending = {}, list(libraries)
    while pending:
        library = pending.pop()
        if id(library) not in found:
            found[id(library)] = library
            pending += getattr(library, "_linking_libraries", ())
    return list(found.values())


def form(function: Any) -> Any:
    """What compiled code calls for a Python function."""
    if function not in _forms:
        if hasattr(function, "record_kind"):
            _forms[function] = _record_intrinsic(_type(function.record_kind))
        elif hasattr(function, "item_kind"):
            _forms[function] = _array_intrinsic(types.Array(_type(function.item_kind), 1, "C"))
        else:
            _forms[function] = _compiled(function)
    return _forms[function]


def _compiled(function: Any) -> Any:
    own = declared.get(function)
    if own is None:  # of a policy
        return numba.njit(**HOOK_OPTIONS)(_bound(function))
    if not own.arguments:
        return numba.njit(inline="always", **KERNEL_OPTIONS)(_bound(function))
    compiled = numba.njit(forceinline=own.inline, **WITHOUT_WRAPPERS, **KERNEL_OPTIONS)(_bound(function))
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


# Entry points -------------------------------------------------------------------------------------------------------

LLVM_TYPES = {"int64": "i64", "uint64": "i64", "float64": "double", "void": "ptr"}
ENTRY = """
declare i32 @{native}(ptr, ptr, {kinds})

define {result} @{name}({parameters}) {{
  %place = alloca {kind}
  %exception = alloca ptr
  %status = call i32 @{native}(ptr %place, ptr %exception, {parameters})
  %failed = icmp sgt i32 %status, 0
  br i1 %failed, label %tell, label %end
tell:
  %description = load ptr, ptr %exception
  call void @dsim_raise(ptr %description)
  br label %end
end:
  {end}
}}
"""


def _entry_text(name: str, native: str, of: Declared) -> str:
    """In LLVM's language, a function that C can call around one that follows Numba's conventions."""
    kinds, kind = [LLVM_TYPES[argument] for argument in of.arguments], LLVM_TYPES[of.result]
    return ENTRY.format(
        name=name,
        native=native,
        kind=kind,
        kinds=", ".join(kinds),
        parameters=", ".join(f"{kind} %{number}" for number, kind in enumerate(kinds)),
        result="void" if of.result == "void" else kind,
        end="ret void" if of.result == "void" else f"%result = load {kind}, ptr %place\n  ret {kind} %result",
    )


# Addresses ----------------------------------------------------------------------------------------------------------


def _record_intrinsic(kind: Any) -> Any:
    @intrinsic
    def record_at(context, address):
        def generate(target, builder, signature, arguments):
            return builder.inttoptr(arguments[0], target.get_value_type(kind))

        return kind(types.uint64), generate

    return record_at


def _view(kind, target, builder, address, length):
    """An array of a kind, of `length` items at an address; Numba's runtime does not own it."""
    array = target.make_array(kind)(target, builder)
    item = llvm_ir.Constant(llvm_ir.IntType(64), target.get_abi_sizeof(target.get_data_type(kind.dtype)))
    populate_array(array, builder.inttoptr(address, array.data.type), [length], [item], item, meminfo=None)
    return array._getvalue()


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
        view = target.make_array(signature.args[0])(target, builder, arguments[0])
        int32 = llvm_ir.IntType(32)
        place = builder.bitcast(builder.gep(view.data, [arguments[1]]), llvm_ir.IntType(8).as_pointer())
        kind = llvm_ir.FunctionType(llvm_ir.VoidType(), [place.type, int32, int32, int32])
        function = cgutils.get_or_insert_function(builder.module, kind, "llvm.prefetch.p0")
        builder.call(function, [place, int32(1), int32(3), int32(1)])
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
