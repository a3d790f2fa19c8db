"""All uses of Numba's private API. Each is an optional optimization, and dsim works without it.

  | optimization | what it saves | fallback |
  | --- | --- | --- |
  | `pipeline` | run time (see `hints`), unneeded compiler passes, and inlining in Python | Numba's pipeline |
  | `options` | reference counting, and wrappers for Python | Numba's defaults |
  | `linking` | half of the compile time | each function is also optimized separately |
  | `objects` | compiling at each start, by caching object files | `numba.cfunc` |
  | `exceptions` | nothing; it reports which exception compiled code raised | a generic exception |
  | `arrays` | one call for each array accessed by address | `numba.carray` |
  | `prefetch` | 15 % of a run with many servers | no prefetch |

An optimization is disabled if Numba lacks what it needs, or if `DSIM_NUMBA_WITHOUT` names it or is `all`.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache, wraps
from inspect import signature
from typing import Any

import llvmlite.binding as llvm
import numba
from llvmlite import ir as llvm_ir
from numba import types

from sim.core.compiled import hints, wasm
from sim.core.compiled.declarations import DISABLED_INTERNALS, KernelSignature
from sim.core.compiled.target import emit_object_file, target_machine

TESTED = "0.68"
"""Numba version that these optimizations were written for."""
OPTIMIZATIONS: dict[str, Callable[[], Any]] = {}
off = set(DISABLED_INTERNALS)


def is_numba_version_tested() -> bool:
    return str(numba.__version__).startswith(f"{TESTED}.")


def register_optimization(make: Callable[[], Any]) -> Callable[[], Any]:
    """Register an optimization's factory. The decorated function returns None if the optimization is disabled."""

    @cache
    def made() -> Any:
        try:
            return make()
        except Exception:
            if is_numba_version_tested():
                raise
            return None

    @wraps(make)
    def given() -> Any:
        return None if off & {make.__name__, "all"} else made()

    OPTIMIZATIONS[make.__name__] = given
    return given


# Functions ----------------------------------------------------------------------------------------------------------


@register_optimization
def options() -> Any:
    """Return the extra Numba options for all functions, and for those that Python never calls."""
    from numba.core.cpu import CPUTargetOptions

    every, inner = {"_nrt": False}, {"no_cpython_wrapper": True, "no_cfunc_wrapper": True}
    assert all(hasattr(CPUTargetOptions, name) for name in every | inner)
    return every, inner


@register_optimization
def pipeline() -> Any:
    """Return a Numba compiler class with custom lowering and only the passes that kernel functions need."""
    from numba.core import typed_passes, untyped_passes
    from numba.core.compiler import CompilerBase
    from numba.core.compiler_machinery import PassManager, register_pass

    @register_pass(mutates_CFG=True, analysis_only=False)
    class KernelLowering(typed_passes.BaseNativeLowering):  # type: ignore[misc]
        _name = "kernel_lowering"
        lowering_class = _make_lowering_class()

    @register_pass(mutates_CFG=True, analysis_only=False)
    class KernelTypeInference(typed_passes.NopythonTypeInference):  # type: ignore[misc]
        """Type inference that lets a function return an array, which Numba forbids without reference counting.

        The kernel's arrays are views of memory that outlives every call.
        """

        _name = "kernel_type_inference"

        def run_pass(self, state: Any) -> Any:
            context = state.targetctx
            state.targetctx = context.subtarget(enable_nrt=True)
            try:
                return super().run_pass(state)
            finally:
                state.targetctx = context

    steps = (
        untyped_passes.TranslateByteCode,
        untyped_passes.FixupArgs,
        untyped_passes.IRProcessing,
        untyped_passes.GenericRewrites,
        untyped_passes.InlineInlinables,
        untyped_passes.ReconstructSSA,
        KernelTypeInference,
        typed_passes.PreLowerStripPhis,
        typed_passes.IRLegalization,
        KernelLowering,
        typed_passes.NoPythonBackend,
    )

    class KernelCompiler(CompilerBase):  # type: ignore[misc]
        def define_pipelines(self) -> list[Any]:
            passes = PassManager("kernel")
            for step in steps:
                # Legalization adds the `del` statements, which only reference counting needs.
                if step is not typed_passes.IRLegalization or self.state.flags.nrt:
                    passes.add_pass(step, step.__name__)
            passes.finalize()
            return [passes]

    return KernelCompiler


@cache
def _hints_by_type(registered: int) -> dict[Any, Any]:
    """Return the usual values of fields for each of the first `registered` disjoint types, by Numba's type."""
    disjoint: dict[Any, Any] = {numba.from_dtype(kind): {} for kind in hints.disjoint_types[:registered]}
    return disjoint | {numba.from_dtype(kind): usual for kind, usual in hints.usual_values}


def _with_hints(builder: Any, access: Any, owner: Any, field: str | None = None) -> Any:
    """Add what is known to the load or store of a record's field or an array's element, and return its value."""
    usual = _hints_by_type(len(hints.disjoint_types)).get(owner)
    if usual is None or not isinstance(access, llvm_ir.LoadInstr | llvm_ir.StoreInstr):
        return access
    if not isinstance(owner.typeof(field) if field else owner.dtype, types.Number):
        return access
    hints.tag_access(access, f"byte {owner.offset(field)} of {owner.size}" if field else "element")
    is_expected = field in usual and isinstance(access, llvm_ir.LoadInstr)
    return hints.expect(builder, access, usual[field]) if is_expected else access


def _make_lowering_class() -> type:
    from numba.core import cgutils, ir
    from numba.core.lowering import Lower

    class KernelLower(Lower):  # type: ignore[misc]
        """Lowering that indexes arrays by plain pointer arithmetic.

        In Python a negative index counts from the end. The kernel never uses one, and to ask at every access whether
        the index is negative took a tenth of the run.
        """

        def lower_inst(self, statement: Any) -> None:
            if isinstance(statement, ir.Return) and self.fndesc.restype == types.none:
                self.builder.ret(llvm_ir.IntType(32)(0))  # storing None would keep the result's pointer alive
                return
            super().lower_inst(statement)
            if isinstance(statement, ir.SetAttr | ir.SetItem | ir.StaticSetItem):
                key = statement.attr if isinstance(statement, ir.SetAttr) else statement.index
                field = key if isinstance(key, str) else None
                owner, last = self.typeof(statement.target.name), self.builder.block.instructions[-1:]
                if last and (field or isinstance(owner, types.Array)):
                    _with_hints(self.builder, last[0], owner, field)

        def lower_call(self, result: Any, call: Any) -> Any:
            block, dispatcher = self.builder.block, getattr(self.typeof(call.func.name), "dispatcher", None)
            value = super().lower_call(result, call)
            if dispatcher and hints.inlined_calls.get(self.fndesc.qualname) == dispatcher.py_func.__name__:
                calls = [one for one in block.instructions if isinstance(one, llvm_ir.CallInstr)]
                calls[-1].attributes.add("alwaysinline")  # the check of its status ends the block
            return value

        def lower_expr(self, result: Any, access: Any) -> Any:
            """Lower access to a table of the state as a constant array descriptor plus a data pointer."""
            owner: Any = self.typeof(access.value.name) if access.op == "getattr" else None
            table = owner.typeof(access.attr) if isinstance(owner, types.Record) else None
            if not isinstance(table, types.NestedArray):
                value = super().lower_expr(result, access)
                return value if table is None else _with_hints(self.builder, value, owner, access.attr)
            record, kind = self.loadvar(access.value.name), self.context.get_data_type(table.dtype)
            first = cgutils.get_record_member(self.builder, record, owner.offset(access.attr), kind)
            return self.builder.insert_value(_array_template(self.context.get_value_type(table), table), first, DATA)

        def lower_getitem(self, result: Any, access: Any, array: Any, index: Any, signature: Any) -> Any:
            kind, at = signature.args
            if not _is_simple_indexing(kind, at):
                return super().lower_getitem(result, access, array, index, signature)
            if self.context.enable_boundscheck:
                return super().lower_getitem(result, access, array, index, signature.replace(args=(kind, types.uint64)))
            value = self.context.unpack_value(self.builder, kind.dtype, self._element_pointer(array, index))
            return self.context.cast(self.builder, value, kind.dtype, result)

        def lower_setitem(self, array: Any, index: Any, value: Any, signature: Any) -> None:
            kind, at, given = signature.args
            if not _is_simple_indexing(kind, at) or isinstance(kind.dtype, types.Record):
                super().lower_setitem(array, index, value, signature)
            elif self.context.enable_boundscheck:
                super().lower_setitem(array, index, value, signature.replace(args=(kind, types.uint64, given)))
            else:
                pointer, new = self._element_pointer(array, index), self._cast_var(value, kind.dtype)
                self.context.pack_value(self.builder, kind.dtype, new, pointer)

        def _element_pointer(self, array: Any, index: Any) -> Any:
            first = self.builder.extract_value(self.loadvar(array.name), DATA)
            return self.builder.gep(first, [self._cast_var(index, types.int64)], inbounds=True)

    return KernelLower


def _is_simple_indexing(array: Any, index: Any) -> bool:
    has_one_dimension = isinstance(array, types.Array) and array.ndim == 1 and array.layout == "C"
    return has_one_dimension and isinstance(index, types.Integer)


ARRAY = ("meminfo", "parent", "nitems", "itemsize", "data", "shape", "strides")
"""Fields of Numba's array descriptor, in order."""
DATA = ARRAY.index("data")


@cache
def _array_template(description: Any, kind: Any) -> Any:
    counts = {"nitems": kind.nitems, "itemsize": kind.size, "shape": kind.shape, "strides": kind.strides}
    parts = [part(counts.get(name)) for name, part in zip(ARRAY, description.elements, strict=True)]
    return description(parts)


@register_optimization
def arrays() -> Any:
    """Return a function that emits the descriptor of an array with a given address and length."""
    from numba.np.arrayobj import populate_array

    def write(kind, target, builder, address, length):
        array = target.make_array(kind)(target, builder)
        item = llvm_ir.Constant(llvm_ir.IntType(64), target.get_abi_sizeof(target.get_data_type(kind.dtype)))
        populate_array(array, builder.inttoptr(address, array.data.type), [length], [item], item, meminfo=None)
        return array._getvalue()

    return write


_CACHE_LINE_BYTES = 64


@register_optimization
def prefetch() -> Any:
    """Return a function that emits a prefetch instruction for each cache line of an array element."""
    from numba.core.cgutils import get_or_insert_function

    def generate(target, builder, signature, arguments):
        view = target.make_array(signature.args[0])(target, builder, arguments[0])
        int32 = llvm_ir.IntType(32)
        pointer = builder.bitcast(builder.gep(view.data, [arguments[1]]), llvm_ir.IntType(8).as_pointer())
        kind = llvm_ir.FunctionType(llvm_ir.VoidType(), [pointer.type, int32, int32, int32])
        instruction = get_or_insert_function(builder.module, kind, "llvm.prefetch.p0")
        size = target.get_abi_sizeof(view.data.type.pointee)
        offsets = [*range(0, size, _CACHE_LINE_BYTES), *([size - 1] if size > _CACHE_LINE_BYTES else [])]
        for offset in offsets:
            builder.call(instruction, [builder.gep(pointer, [int32(offset)]), *map(int32, (1, 3, 1))])

    return generate


# Linking ------------------------------------------------------------------------------------------------------------

Methods = tuple[tuple[type, str, Callable[..., Any]], ...]
"""Patches for Numba, as (class, method name, replacement)."""


@register_optimization
def linking() -> Any:
    """Return two sets of Numba patches: one defers optimization until linking, and one skips generating machine code.

    All functions of a unit are linked and optimized together, once. Numba would also optimize each function separately
    with everything that it calls. At each step it would format all argument types (the state has 400 fields), colour
    error messages that it discards, and resolve operators such as integer `+` again.
    """
    from numba.core.callconv import CPUCallConv
    from numba.core.codegen import JITCodeLibrary, JITCPUCodegen
    from numba.core.errors import termcolor
    from numba.core.types.functions import BaseFunction

    find, found = BaseFunction.get_call_type, {}

    def call_type(function: Any, context: Any, arguments: Any, names: Any) -> Any:
        call = function, tuple(arguments)
        if names:
            return find(function, context, arguments, names)
        if call not in found:
            found[call] = find(function, context, arguments, names)
        return found[call]

    def leave_as_it_is(library: Any) -> None:
        library._finalize_dynamic_globals()
        library._finalized = True

    def optimize_whole_unit(library: Any) -> None:
        """Make all functions but the entry points internal, so that LLVM may drop their unused status results."""
        if wasm.CROSS_COMPILING:  # it is optimized for its target later
            return
        module = library._final_module
        for function in module.functions:
            if function.linkage == llvm.Linkage.linkonce_odr:
                function.linkage = llvm.Linkage.internal
        _optimize(module)

    optimize_functions = JITCodeLibrary._optimize_functions

    def simplify_functions(library: Any, module: Any) -> None:
        """Only shrink the functions, because the whole unit is fully optimized after linking."""
        if not (arrays() and options()):  # object files lack Numba's runtime, so its reference counting must be pruned
            optimize_functions(library, module)
            return
        module.data_layout = library.codegen._data_layout
        passes = llvm.create_new_module_pass_manager()
        passes.add_sroa_pass()
        passes.add_simplify_cfg_pass()
        passes.run(module, library._codegen._pass_builder())

    only_lowered: Methods = (
        (JITCodeLibrary, "_optimize_functions", simplify_functions),
        (JITCodeLibrary, "finalize", leave_as_it_is),
        (JITCodeLibrary, "get_pointer_to_function", lambda self, name: 0),
        (JITCPUCodegen, "set_env", lambda self, name, environment: None),
        (types.Record, "__repr__", lambda self: "Record"),
        (BaseFunction, "get_call_type", call_type),
        (type(termcolor()), "errmsg", lambda self, msg: msg),
        # An exception's location is a path and a line, which would differ between clones and after a new comment.
        (CPUCallConv, "build_excinfo_struct", lambda self, kind, arguments, place, function: (kind, arguments, None)),
    )
    only_optimized: Methods = (
        (JITCodeLibrary, "_optimize_final_module", optimize_whole_unit),
        (JITCodeLibrary, "_finalize_final_module", leave_as_it_is),
    )
    assert can_patch_methods(only_lowered + only_optimized)
    return only_lowered, only_optimized


def _optimize(module: Any) -> None:
    """Optimize a linked unit. Its loops are mostly short, so unrolling them would only add code."""
    tuning = llvm.create_pipeline_tuning_options(speed_level=3)
    tuning.loop_unrolling = tuning.slp_vectorization = False
    machine = target_machine()
    _remove_status_checks(module, llvm.create_pass_builder(machine, tuning))
    builder = llvm.create_pass_builder(machine, tuning)
    passes = builder.getModulePassManager()
    passes.add_refprune_pass()
    passes.run(module, builder)
    _remove_status_checks(module, llvm.create_pass_builder(machine, tuning))


def _remove_status_checks(module: Any, builder: Any) -> None:
    """Drop the status and the exception pointer of functions that cannot raise.

    LLVM's own pipeline propagates constant results only at its start, when it cannot yet prove that.
    """
    passes = llvm.create_new_module_pass_manager()
    passes.add_always_inliner_pass()
    for _ in range(2):
        passes.add_ipsccp_pass()
        passes.add_simplify_cfg_pass()
        passes.add_dead_arg_elimination_pass()
        passes.add_sroa_pass()
        passes.add_instruction_combine_pass()
    passes.run(module, builder)


def can_patch_methods(methods: Methods) -> bool:
    """Return whether this Numba version has all the methods to patch, with the same number of parameters."""
    return all(
        len(signature(getattr(owner, name, print)).parameters) == len(signature(change).parameters)
        for owner, name, change in methods
    )


@contextmanager
def patched_methods(methods: Methods) -> Iterator[None]:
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


# Object files -------------------------------------------------------------------------------------------------------

Entries = Mapping[str, tuple[Callable[..., Any], KernelSignature]]
"""Entry points by name: functions that take and return plain C numbers, with their signatures."""
_WRITABLE_DATA = "\n@dsim_writable = global i64 0\n"
"""Makes the loader reserve a writable page. LLVM puts the addresses of C functions there without having reserved room
for them, and llvmlite's memory manager aborts if there is none."""


@register_optimization
def objects() -> Any:
    """Return a function that builds an object file from entry points, compiling each with `native`."""
    from numba.core.compiler_lock import global_compiler_lock
    from numba.core.registry import cpu_target

    def object_file(entries: Entries, native: Callable[..., Any]) -> bytes:
        only_lowered, only_optimized = linking() or ((), ())
        with global_compiler_lock:
            unit = cpu_target.target_context.codegen().create_library("dsim")
            with patched_methods(only_lowered):
                compiled = {name: native(*entry) for name, entry in entries.items()}
                for library in _transitive_libraries(result.library for result in compiled.values()):
                    unit.add_linking_library(library)
            texts = [_c_wrapper_llvm_ir(name, compiled[name], types_of) for name, (_, types_of) in entries.items()]
            machine = target_machine()
            unit.add_llvm_module(llvm.parse_assembly("declare void @dsim_raise(ptr, i32)\n" + "".join(texts)))
            with patched_methods(only_optimized):
                unit.finalize()
            if wasm.CROSS_COMPILING:
                assert linking(), "this version of Numba optimizes for the host's pointers"
                return wasm.object_file(unit.get_llvm_str())
            return emit_object_file(llvm.parse_assembly(unit.get_llvm_str() + _WRITABLE_DATA), machine)

    return object_file


def _transitive_libraries(libraries: Iterable[Any]) -> list[Any]:
    """Return the given code libraries and all libraries that they depend on."""
    found, pending = {}, list(libraries)
    while pending:
        library = pending.pop()
        if id(library) not in found:
            found[id(library)] = library
            pending += getattr(library, "_linking_libraries", ())
    return list(found.values())


@register_optimization
def exceptions() -> Any:
    """Return LLVM IR that passes a raised exception's pickled class and arguments to `dsim_raise`."""
    from numba.core.callconv import excinfo_t

    address, length, *_ = excinfo_t.elements
    assert isinstance(address, llvm_ir.PointerType) and length == llvm_ir.IntType(32)
    return """%description = load ptr, ptr %exception
  %both = load {ptr, i32}, ptr %description
  %pickle = extractvalue {ptr, i32} %both, 0
  %length = extractvalue {ptr, i32} %both, 1
  call void @dsim_raise(ptr %pickle, i32 %length)"""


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
  {tell}
  br label %end
end:
  {end}
}}
"""


def _c_wrapper_llvm_ir(name: str, compiled: Any, declaration: KernelSignature) -> str:
    """Return LLVM IR for a C-callable wrapper around a function with Numba's calling convention."""
    kinds, kind = [LLVM_TYPES[argument] for argument in declaration.arguments], LLVM_TYPES[declaration.result]
    native = compiled.fndesc.llvm_func_name
    convention = str(compiled.library.get_function(native).global_value_type)
    assert convention == f"i32 (ptr, ptr, {', '.join(kinds)})", f"Numba calls functions in another way: {convention}"
    return ENTRY.format(
        tell=exceptions() or "call void @dsim_raise(ptr null, i32 0)",
        name=name,
        native=native,
        kind=kind,
        kinds=", ".join(kinds),
        parameters=", ".join(f"{kind} %{number}" for number, kind in enumerate(kinds)),
        result="void" if declaration.result == "void" else kind,
        end="ret void" if declaration.result == "void" else f"%result = load {kind}, ptr %place\n  ret {kind} %result",
    )
