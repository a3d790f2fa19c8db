"""The LLVM target machine, its object files, and the callback through which compiled code reports an exception."""

import ctypes
import os
import pickle
import platform
import re
import sys
from contextlib import suppress
from typing import Any

raised: list[str] = []
"""Exceptions raised by compiled code. They only occur with bounds checking, or in a user's policy."""
HAS_NEAR_CALLS = sys.platform == "linux" and platform.machine() == "x86_64"
"""Whether code uses 32-bit relative addresses, which makes calls direct. A unit must then be loaded in one piece."""


def target_processor() -> tuple[str, str]:
    """Return LLVM's name and feature list of the CPU to compile for: this machine's, unless Numba's variables
    NUMBA_CPU_NAME and NUMBA_CPU_FEATURES name another."""
    import llvmlite.binding as llvm

    name = os.environ.get("NUMBA_CPU_NAME", llvm.get_host_cpu_name())
    features = "" if name == "generic" else llvm.get_host_cpu_features().flatten()
    return name, os.environ.get("NUMBA_CPU_FEATURES", features)


def target_machine() -> Any:
    """Return the LLVM target machine for `target_processor`."""
    import llvmlite.binding as llvm

    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    llvm.add_symbol("dsim_raise", ctypes.cast(on_raise, ctypes.c_void_p).value)
    target = llvm.Target.from_default_triple()
    if HAS_NEAR_CALLS:
        return target.create_target_machine(*target_processor(), opt=3, reloc="pic", codemodel="small", jit=True)
    relocation = "static" if target.name.startswith("x86") else "default"
    return target.create_target_machine(*target_processor(), opt=3, reloc=relocation, codemodel="jitdefault", jit=True)


def emit_object_file(module: Any, machine: Any) -> bytes:
    """Return the machine code of an LLVM module, without what only reflects the process's earlier compilations.

    Those are Numba's unused variables, and the counters in its names of symbols. The names also lose their modules.
    """
    import llvmlite.binding as llvm

    for variable in module.global_variables:
        if variable.linkage == llvm.Linkage.common:  # the Python environment of a function, which is never set
            variable.linkage = llvm.Linkage.internal
    passes = llvm.create_new_module_pass_manager()
    passes.add_global_dead_code_eliminate_pass()
    passes.run(module, llvm.create_pass_builder(machine, llvm.create_pipeline_tuning_options()))
    for number, symbol in enumerate([*module.functions, *module.global_variables]):
        if symbol.linkage in (llvm.Linkage.internal, llvm.Linkage.private):
            symbol.name = f"{_plain_name(symbol.name)}.{number}"
    return bytes(machine.emit_object(module))


def _plain_name(symbol: str) -> str:
    """Return the function's name in a mangled symbol, such as `word` in `_ZN5draws4wordB3v83`. Profilers show it."""
    name, rest = "local", symbol.removeprefix("_ZN")
    while length := re.match(r"\d+", rest):
        end = length.end() + int(length.group())
        name, rest = rest[length.end() : end], rest[end:]
    return name


@ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_int32)
def on_raise(address: int | None, length: int) -> None:
    """Record an exception of compiled code from its pickled class and arguments. `address` is None if unknown."""
    kind: type = Exception
    arguments: Any = ("in compiled code",)
    if address:
        with suppress(Exception):
            kind, arguments, *_ = pickle.loads(ctypes.string_at(address, length))
    raised.append(f"{kind.__name__}: {' '.join(map(str, arguments or ()))}")
