"""Compile a WebAssembly program, and connect its imports to Python.

wasmtime converts the arguments and the result of a Python function slowly. A generated adapter module therefore passes
them through a memory of its own, and answers the most frequent call, for the clock, without Python.
"""

import json
import struct
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import wasmtime

from sim.core.cache import writable_root
from sim.core.errors import DsimError
from sim.systems.maelstrom.settings import GO_BUILD
from sim.systems.maelstrom.wasm.go_signals import without_signal_loop

WASI = "wasi_snapshot_preview1"
MAX_MEMORY_BYTES = 2**30
MAX_TABLES, MAX_TABLE_ENTRIES = 4, 1_000_000
"""Tables lie outside the program's memory, and take 8 bytes for each entry."""
LIMITS = f"a node has one memory of at most 1 GiB, and at most {MAX_TABLES} tables of {MAX_TABLE_ENTRIES:,} entries"
MAX_STRUCTURES = 2**16
"""The most buffers or subscriptions in one system call."""
TICK_NS = 100
"""The time that a reading of the clock takes, so that timestamps differ and a busy wait ends."""
CLOCK, CALL, RESULT, ARGUMENTS = range(4)
"""The positions of the 64-bit words in the adapter's memory."""
ADAPTER = """(module
  (import "" "host" (func $host))
  (memory (export "words") 1)
  (table (export "table") 1 funcref)
  {functions})"""
READ_CLOCK = f"""
  (i64.store (i32.const {8 * CLOCK}) (i64.add (i64.load (i32.const {8 * CLOCK})) (i64.const {TICK_NS})))
  (call_indirect (param i32 i64) (local.get 2) (i64.load (i32.const {8 * CLOCK})) (i32.const 0))
  (i32.const 0)"""
WRITER = """(module
  (import "" "memory" (memory 0))
  (import "" "table" (table 1 funcref))
  (func $write (param i32 i64) (i64.store (local.get 0) (local.get 1)))
  (elem (i32.const 0) $write))"""
"""Lets the adapter write to the program's memory, which does not yet exist when the adapter is linked."""


class CompiledProgram:
    """The machine code that all nodes share."""

    def __init__(self, path: str) -> None:
        self.engine = _engine()
        try:
            self.module = wasmtime.Module(self.engine, without_signal_loop(Path(path).read_bytes()))
            if problem := _interface_problem(self.module):
                raise DsimError(f"{path}: {problem}; must be a program for WASI preview 1. For Go, run: {GO_BUILD}")
            imports: list[Any] = self.module.imports
            functions = [_adapter_function(number, one.name, one.type) for number, one in enumerate(imports)]
            self.adapter = wasmtime.Module(self.engine, ADAPTER.format(functions="\n".join(functions)))
        except wasmtime.WasmtimeError as error:
            raise DsimError(f"{path}: is not a valid WASI module: {root_cause(error)}") from None
        self.writer = wasmtime.Module(self.engine, WRITER)
        self.calls: list[tuple[str, int]] = [(one.name, len(one.type.params)) for one in imports]


def root_cause(error: Exception) -> str:
    return str(error).strip().splitlines()[-1].strip()


def _engine() -> wasmtime.Engine:
    config: Any = wasmtime.Config()
    config.epoch_interruption = config.cranelift_nan_canonicalization = config.wasm_relaxed_simd_deterministic = True
    config.wasm_gc = False  # its objects would take a second heap
    config.memory_may_move = False  # `Guest` keeps a view of it
    config.cranelift_opt_level = "none"  # optimizing takes a third longer, and Go runs no faster
    directory = json.dumps(str(writable_root().absolute() / "wasmtime"), ensure_ascii=False)
    with TemporaryDirectory(prefix="dsim-") as folder:
        (file := Path(folder, "cache.toml")).write_text(f"[cache]\ndirectory = {directory}\n", "utf-8")
        config.cache = str(file)
    return wasmtime.Engine(config)


def _interface_problem(module: wasmtime.Module) -> str | None:
    for one in module.imports:
        if one.module != WASI or not isinstance(one.type, wasmtime.FuncType):
            return f"imports {one.name!r} from {one.module!r}"
    exports = {one.name: one.type for one in module.exports}
    for name, kind in ("_start", wasmtime.FuncType), ("memory", wasmtime.MemoryType):
        if not isinstance(exports.get(name), kind):
            return f"does not export {name}"
    return None


def _adapter_function(number: int, name: str, signature: wasmtime.FuncType) -> str:
    parameters, results = list(map(str, signature.params)), list(map(str, signature.results))
    lines = [f"(i64.store (i32.const {8 * CALL}) (i64.const {number}))"]
    for index, kind in enumerate(parameters):
        value = f"(i64.extend_i32_u (local.get {index}))" if kind == "i32" else f"(local.get {index})"
        lines.append(f"(i64.store (i32.const {8 * (ARGUMENTS + index)}) {value})")
    lines += ["(call $host)", *(f"(i32.load (i32.const {8 * RESULT}))" for _ in results)]
    body = READ_CLOCK if name == "clock_time_get" else "\n".join(lines)
    return f'(func (export "{number}") (param {" ".join(parameters)}) (result {" ".join(results)}) {body})'


class Guest:
    """One instance of the program, with its memory and its clock."""

    def __init__(self, program: CompiledProgram, system_call: Callable[[str, list[int]], int]) -> None:
        self._program, self._system_call = program, system_call
        self._store = store = wasmtime.Store(program.engine)
        # The adapter has a memory and a table too.
        store.set_limits(
            memory_size=MAX_MEMORY_BYTES, memories=2, tables=1 + MAX_TABLES, table_elements=MAX_TABLE_ENTRIES
        )
        store.set_epoch_deadline(1)
        self._adapter = self._link(program.adapter, wasmtime.Func(store, wasmtime.FuncType([], []), self._dispatch))
        self._words = memoryview(self._adapter["words"].get_buffer_ptr(store)).cast("B").cast("Q")
        self._memory: Any = None
        self._view = memoryview(b"")

    def _link(self, module: wasmtime.Module, *imports: Any) -> Any:
        return wasmtime.Instance(self._store, module, imports).exports(self._store)

    def run(self) -> None:
        functions = (self._adapter[str(number)] for number in range(len(self._program.calls)))
        try:
            exports = self._link(self._program.module, *functions)
        except wasmtime.WasmtimeError as error:
            raise DsimError(f"cannot start: {root_cause(error)}; {LIMITS}") from None
        self._memory = exports["memory"]
        self._link(self._program.writer, self._memory, self._adapter["table"])
        exports["_start"](self._store)

    def _dispatch(self) -> None:
        name, count = self._program.calls[self._words[CALL]]
        self._words[RESULT] = self._system_call(name, self._words[ARGUMENTS : ARGUMENTS + count].tolist())

    @property
    def clock_ns(self) -> int:
        return self._words[CLOCK]

    def advance_clock(self, time_ns: int) -> None:
        self._words[CLOCK] = max(self._words[CLOCK], time_ns)

    def view(self, address: int, size: int) -> memoryview:
        """Return a part of the program's memory, to read or to write."""
        if address + size > len(self._view) and self._memory:
            self._view = memoryview(self._memory.get_buffer_ptr(self._store)).cast("B")
        if address + size > len(self._view):
            raise DsimError("a system call got an address outside the program's memory")
        return self._view[address : address + size]

    def load(self, layout: str, address: int, count: int) -> list[tuple[Any, ...]]:
        """Return an array of structures."""
        if count > MAX_STRUCTURES:
            raise DsimError(f"a system call got a list of {count:,} items; must have at most {MAX_STRUCTURES:,}")
        return list(struct.iter_unpack(layout, self.view(address, count * struct.calcsize(layout))))

    def store(self, layout: str, address: int, *values: Any) -> None:
        struct.pack_into(layout, self.view(address, struct.calcsize(layout)), 0, *values)
