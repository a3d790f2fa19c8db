"""WebAssembly as a target of the compiler, for the site that runs dsim on Pyodide.

A process with DSIM_TARGET=wasm32 compiles the same sources into WebAssembly object files, and cannot run them.
`sim.ui.site.kernel` links those into one shared library, which is loaded here.
"""

import ctypes
import os
import re
import sys
from functools import cache
from pathlib import Path
from typing import Any

from sim.core.compiled.target import emit_object_file, on_raise

IN_BROWSER: bool = sys.platform == "emscripten"
CROSS_COMPILING = os.environ.get("DSIM_TARGET") == "wasm32"
IS_TARGET = IN_BROWSER or CROSS_COMPILING
LIBRARY = Path(__file__).with_name("kernel.wasm")
"""The linked library. It exists only in a site's copy of the package."""
TRIPLE = "wasm32-unknown-emscripten"
SUPPORT_IR = """
@handler = internal global ptr null

define void @dsim_set_handler(ptr %handler) {
  store ptr %handler, ptr @handler
  ret void
}

define void @dsim_raise(ptr %pickle, i32 %length) {
  %handler = load ptr, ptr @handler
  call void %handler(ptr %pickle, i32 %length)
  ret void
}
"""
"""Forwards the exceptions of compiled code to Python, which cannot define a symbol for the dynamic linker."""


def table_rows(native: int, divisor: int = 2) -> int:
    """Return the capacity of a large table, which is smaller in WebAssembly's 32-bit address space."""
    return native // divisor if IS_TARGET else native


def object_file(ir: str) -> bytes:
    """Compile LLVM IR to a WebAssembly object file.

    The IR must not be optimized for the host, because that turns the size of its pointers into constant offsets.
    """
    import llvmlite.binding as llvm

    llvm.initialize_all_targets()
    llvm.initialize_all_asmprinters()
    target = llvm.Target.from_triple(TRIPLE)
    machine = target.create_target_machine(features="+simd128", opt=3, reloc="pic", codemodel="default")
    ir = re.sub(r'"target-(cpu|features)"="[^"]*"', "", ir)
    ir = ir.replace(" = common ", " = internal ")  # WebAssembly has no common symbols
    ir = re.sub(r' c"[^"\n]*\.py[^"\n]*"', " zeroinitializer", ir)  # a site must not disclose the paths of sources
    module = llvm.parse_assembly(ir)
    module.triple, module.data_layout = TRIPLE, str(machine.target_data)
    for symbol in (*module.functions, *module.global_variables):
        if symbol.linkage == llvm.Linkage.linkonce_odr:
            symbol.linkage = llvm.Linkage.internal
    builder = llvm.create_pass_builder(machine, llvm.create_pipeline_tuning_options(speed_level=3))
    builder.getModulePassManager().run(module, builder)
    return emit_object_file(module, machine)


def function_address(name: str) -> int:
    """Return the address of an entry point in the linked library."""
    return ctypes.cast(_library()[name], ctypes.c_void_p).value or 0


@cache
def _library() -> Any:
    library = ctypes.CDLL(str(LIBRARY))
    library.dsim_set_handler.restype = None
    library.dsim_set_handler(on_raise)
    return library
