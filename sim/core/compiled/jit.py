"""Kernel functions are plain Python that is compiled to machine code once, and then loaded without the compiler.

`kernel` records the types of a function. A `CompilationUnit` holds entry points. When the first is needed, the unit is
loaded from an object file in the cache, or compiled by `sim.core.compiled.compiler` (which alone needs Numba) and kept
there. The object files in `prebuilt` come before the cache. Both are identified by the unit's own hash (`unit_hash`),
so an edit recompiles only the units that contain the edited code. The kernel calls policies and stores by address, and
contains none of their code.
"""

import ctypes
import shutil
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

from sim.core.cache import evict_files, read_cached, writable_root, write_cached
from sim.core.compiled import prebuilt, wasm
from sim.core.compiled.code_summaries import text_hash
from sim.core.compiled.declarations import BOUNDS_CHECKED, DISABLED_INTERNALS, INTERPRETED, KernelSignature, declared
from sim.core.compiled.target import HAS_NEAR_CALLS, raised, target_machine, target_processor  # noqa: F401 (re-exported)
from sim.core.compiled.unit_hash import UnitHasher, current_generator_hash, generator_hash

PACKAGE = Path(__file__).resolve().parents[2]
CACHES_KEPT = 32
"""The number of cache folders that are kept. Each combination of CPU, versions and settings has one."""
_CACHE_FOLDER_BYTES = 32 << 20
"""The size up to which a cache folder grows. All built-in units together take about 2 MB."""
_KERNEL_MODULES = (
    "sim.core.distributions.sampling",
    "sim.engine.kernel_loop.loop",
    "sim.kernel.metrics.measure",
    "sim.kernel.metrics.windows",
    "sim.kernel.resources.calendar_tuning",
    "sim.kernel.rpc.shards",
    "sim.kernel.rpc.versions",
    "sim.kernel.state.requests",
    "sim.kernel.transport.control_messages",
)
"""The modules with entry points of KERNEL. It imports them before use, so that it is the same in every process."""

void, i8, f8, u8, b1 = "void", "int64", "float64", "uint64", "boolean"
f8s, u4s = "float64[::1]", "uint32[::1]"
"""Numba type names for the arguments and results of compiled functions. A record's type is its NumPy dtype."""


def kernel(result: Any = None, *arguments: Any, inline: bool = False) -> Callable[[Any], Any]:
    """Declare a kernel function. It remains a plain Python function, and compiled callers use its compiled version."""

    def decorate(function: Any) -> Any:
        declared[function] = KernelSignature(result, arguments, inline)
        return function

    return decorate


# Entry points -------------------------------------------------------------------------------------------------------

C_TYPES: dict[str, Any] = {void: None, i8: ctypes.c_int64, f8: ctypes.c_double, u8: ctypes.c_uint64}


def print_progress(line: str) -> None:
    """Print a line about a compilation on stderr, unless this is a worker process."""
    from multiprocessing import parent_process

    if parent_process() is None:
        with suppress(OSError):
            print(line, file=sys.stderr, flush=True)


_progress_listener: Callable[[str], None] = print_progress


def send_progress_to(listener: Callable[[str], None]) -> None:
    """Choose the function that receives this process's lines about the progress of compilations."""
    global _progress_listener
    _progress_listener = listener


class CompilationUnit:
    """A group of entry points that Numba compiles together. The arguments of the entry points are numbers."""

    before_compiling: Callable[[], None] = staticmethod(lambda: None)
    """Callback run before compiling. Set it on one unit, or on the class for all units."""
    compiles_only: Callable[[str], bool] | None = None
    """Set on the class in a process that only fills the cache: it says, by a unit's name, whether to compile that unit.
    No compiled code runs in such a process."""

    def __init__(self, name: str, source: bytes = b"") -> None:
        """Create a unit. `source` is the code to compile if it is not in the package's own files. It becomes part of
        the unit's hash, and the entry points are then compiled like hooks, not like kernel functions."""
        self.name = name
        self._source = source
        self.modules: tuple[str, ...] = ()
        self._entries: dict[Callable[..., Any], KernelSignature] = {}
        self._addresses: dict[Callable[..., Any], int] = {}
        self._callables: dict[Callable[..., Any], Callable[..., Any]] = {}
        self._found_code: bytes | None = None
        """The object file that `needs_compiling` has found. Loading uses it, and so need not hash the unit again."""

    def entry(self, result: Any, *arguments: Any) -> Callable[[Any], Any]:
        """Return a decorator that adds a function to this unit as an entry point, with the given result and argument
        types."""

        def decorate(function: Any) -> Any:
            self._entries[function] = KernelSignature(result, arguments)
            self._found_code = None  # it lacks this entry point
            if not self._source:
                declared[function] = self._entries[function]
            return function

        return decorate

    @property
    def path(self) -> Path:
        """Path of the cached object file."""
        return self._cache_path(self.hash(UnitHasher()))

    @property
    def needs_compiling(self) -> bool:
        """Whether using this unit would start the compiler."""
        if INTERPRETED or wasm.IN_BROWSER or self._addresses:
            return False
        self._found_code = self._stored_code(self.hash(UnitHasher()))
        return not self._found_code

    def address(self, function: Callable[..., Any]) -> int:
        """Return the address of an entry point, loading or compiling the unit if necessary."""
        if function not in self._addresses:
            self._addresses = self._load()
        return self._addresses[function]

    def callable(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Return a Python callable for an entry point."""
        if INTERPRETED:
            return function
        if self.compiles_only:
            return lambda *arguments: 0
        if function not in self._callables:
            types = self._entries[function]
            kind = ctypes.CFUNCTYPE(C_TYPES[types.result], *(C_TYPES[argument] for argument in types.arguments))
            self._callables[function] = kind(self.address(function))
        return self._callables[function]

    def _load(self) -> dict[Callable[..., Any], int]:
        if INTERPRETED:
            from sim.core.compiled.addresses import address_in_python

            return {function: address_in_python(function) for function in self._entries}
        if wasm.IN_BROWSER:
            return {function: wasm.function_address(self._symbol(function)) for function in self._entries}
        if self.compiles_only and not self.compiles_only(self.name):
            return dict.fromkeys(self._entries, 1)
        code = self._found_code or self._machine_code()
        self._found_code = None
        addresses = _load_object_file(code, map(self._symbol, self._entries)) if isinstance(code, bytes) else code
        return dict(zip(self._entries, addresses, strict=True))

    def _machine_code(self) -> bytes | list[int]:
        """Return the unit's object file: prebuilt, cached or newly compiled. See `compile` for the other result."""
        hasher = UnitHasher()
        unit_hash = self.hash(hasher)
        if stored := self._stored_code(unit_hash):
            return stored
        self.before_compiling()
        from sim.core.compiled.progress import reporting_progress

        with reporting_progress(self.name, hasher.functions, _progress_listener):
            code = self.compile(hasher)
        # The compiler is imported late, and may have been edited since this process hashed it.
        if isinstance(code, bytes) and hasher.is_complete and current_generator_hash() == generator_hash():
            _write_object_file(self._cache_path(unit_hash), code)
        return code

    def compile(self, hasher: UnitHasher) -> bytes | list[int]:
        """Compile the unit, which `hasher` has hashed. Return an object file, or the addresses of the entry points if
        this version of Numba makes none."""
        from sim.core.compiled import compiler

        compiler.forget_changed_functions(hasher.functions)
        return compiler.compile_entries(self._entries_by_symbol())

    def hash(self, hasher: UnitHasher) -> str:
        """Return the hash of all that is compiled into this unit. It does not depend on the machine."""
        return hasher.hash_entries(self._entries_by_symbol(), self._source)

    def _entries_by_symbol(self) -> dict[str, tuple[Callable[..., Any], KernelSignature]]:
        """Return all entry points, sorted so that the order of imports does not affect the machine code."""
        for module in self.modules:
            import_module(module)
        self._entries = dict(sorted(self._entries.items(), key=lambda entry: entry[0].__name__))
        return {self._symbol(function): (function, signature) for function, signature in self._entries.items()}

    def _symbol(self, function: Callable[..., Any]) -> str:
        return f"{self.name}_{function.__name__}"

    def _cache_path(self, unit_hash: str) -> Path:
        return cache_folder() / f"{self.name}-{unit_hash[:32]}.o"

    def _stored_code(self, unit_hash: str) -> bytes | None:
        return self._prebuilt_code(unit_hash) or read_cached(self._cache_path(unit_hash))

    def _prebuilt_code(self, unit_hash: str) -> bytes | None:
        return prebuilt.read_code(self.name, unit_hash) if prebuilt.is_enabled() else None


KERNEL = CompilationUnit("kernel")
"""The compilation unit with the entry points of the simulation kernel, which every simulation needs."""
KERNEL.modules = _KERNEL_MODULES


def _load_object_file(code: bytes, names: Any) -> list[int]:
    """Load an object file permanently, and return the addresses of the named functions."""
    import llvmlite.binding as llvm

    machine = target_machine()
    engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), machine, use_lmm=HAS_NEAR_CALLS or None)
    engine.add_object_file(llvm.ObjectFileRef.from_data(code))
    engine.finalize_object()
    _engines.append(engine)
    return [int(engine.get_function_address(name)) for name in names]


_engines: list[Any] = []


# The cache ----------------------------------------------------------------------------------------------------------


def _environment_hash() -> str:
    """Return a hash of what machine code depends on besides the unit: the versions, the settings and the CPU."""
    from importlib.metadata import version  # a run of prebuilt code does without this slow import

    processor = wasm.TRIPLE if wasm.CROSS_COMPILING else target_processor()
    settings = sys.flags.optimize, BOUNDS_CHECKED, DISABLED_INTERNALS
    return text_hash(repr((version("numba"), sys.version, settings, processor)))[:20]


@cache
def cache_folder() -> Path:
    """Return the cache folder for this CPU, these versions of Python and Numba, and the compiler's settings."""
    return writable_root() / f"kernel-{_environment_hash()}"


def _write_object_file(path: Path, code: bytes) -> None:
    """Write an object file to the cache, and evict the least recently used files and folders beyond its bounds."""
    write_cached(path, code)
    evict_files(path.parent, _CACHE_FOLDER_BYTES)
    with suppress(OSError):
        others = sorted(path.parent.parent.glob("kernel-*"), key=lambda p: p.stat().st_mtime, reverse=True)
        for stale in others[CACHES_KEPT:]:
            shutil.rmtree(stale, ignore_errors=True)
