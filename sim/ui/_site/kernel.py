"""Build the kernel and all built-in policies and stores as one WebAssembly library.

A library is named by the hash of its sources, so an outdated one is never used. `make prebuilt` renews ours.
"""

from __future__ import annotations

import gc
import hashlib
import os
import shutil
import sys
from collections.abc import Callable, Mapping
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core.cache import read_cached, verified_content, writable_root, write_cached
from sim.core.compiled import _wasm, jit, prebuilt
from sim.core.errors import DsimError
from sim.ui._site.programs import run_program

LINKERS = (*(f"wasm-ld-{version}" for version in range(30, 18, -1)), "wasm-ld")
LINK_OPTIONS = ("--experimental-pic", "-shared", "-Bsymbolic", "--unresolved-symbols=import-dynamic", "--strip-all")


def prebuilt_path() -> Path:
    """Return where the package keeps the library of the current sources."""
    sources = sorted(source.replace(b"\r\n", b"\n") for source in jit.package_sources())
    digest = hashlib.sha256(b"\0".join([*sources, *map(str.encode, LINK_OPTIONS)])).hexdigest()[:20]
    return prebuilt.FOLDER / f"wasm32-{digest}" / _wasm.LIBRARY.name


def library(progress: Callable[[str], None] = lambda text: None) -> bytes:
    """Return the library of the current sources: prebuilt, cached, or newly compiled. Raises: DsimError."""
    shipped = prebuilt_path()
    cached = writable_root() / "site" / shipped.parent.name
    if code := (shipped.exists() and verified_content(shipped.read_bytes())) or read_cached(cached):
        return code
    progress("compiling the kernel to WebAssembly, which takes a minute or two")
    write_cached(cached, code := compile_library())
    return code


def compile_library(cache: Path | None = None) -> bytes:
    """Compile and link the library, with the object files in `cache` or in the user's cache. Raises: DsimError."""
    linker = next(filter(None, map(shutil.which, LINKERS)), None)
    if linker is None:
        raise DsimError(
            "the kernel's sources have changed, and linking them needs wasm-ld; install LLD 19 or newer, such as "
            "Debian's package lld-19"
        )
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("NUMBA_", "DSIM_NUMBA"))}
    variables |= {"DSIM_TARGET": "wasm32", prebuilt.VARIABLE: "off", "PYTHONHASHSEED": "0"}
    variables |= {"PYTHONPATH": str(jit.PACKAGE.parent)} | ({"DSIM_CACHE_DIR": str(cache)} if cache else {})
    with TemporaryDirectory(prefix="dsim-wasm-") as name:
        folder = Path(name)
        run_program("compile the kernel", [sys.executable, "-P", "-m", __name__, name], variables=variables)
        objects = sorted(path.name for path in folder.iterdir())
        run_program("link the kernel", [linker, *LINK_OPTIONS, *objects, "-o", _wasm.LIBRARY.name], folder)
        return (folder / _wasm.LIBRARY.name).read_bytes()


def _compile_units() -> None:
    """Compile every unit that a module with compiled code defines, and the hooks of every registered class."""
    from sim.kernel.rpc.hooked import HookPlugin, compiled_hook_addresses
    from sim.model.balancing.policy import _SPECIALIZED, POLICIES
    from sim.model.filters import FILTERS
    from sim.model.filters.eviction import EVICTIONS
    from sim.model.limits import LIMITS
    from sim.model.steps.hooked import STEPS

    files = (*jit.kernel_sources(), *jit.source_files_in(jit.HOOK_FOLDERS))
    names = (".".join(file.relative_to(jit.PACKAGE.parent).with_suffix("").parts) for file in files)
    modules = [import_module(name.removesuffix(".__init__")) for name in names]
    for unit in [one for module in modules for one in vars(module).values() if isinstance(one, jit.CompilationUnit)]:
        unit.address(next(iter(unit._entries)))
    registries: list[Mapping[str, type[HookPlugin]]] = [
        POLICIES,
        _SPECIALIZED,
        *FILTERS.values(),
        EVICTIONS,
        LIMITS,
        STEPS,
    ]
    for kinds in registries:
        for kind in kinds.values():
            compiled_hook_addresses(kind)


if __name__ == "__main__":
    gc.disable()  # a collection after each unit would scan everything that the compiler keeps
    _compile_units()
    for unit_name, unit_code in {**_wasm.compiled_units, "support": _wasm.object_file(_wasm.SUPPORT_IR)}.items():
        Path(sys.argv[1], f"{unit_name}.o").write_bytes(unit_code)
