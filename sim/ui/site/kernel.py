"""Build the kernel and all built-in policies and stores as one WebAssembly library.

The library is kept in a ZIP archive, with the object files that it was linked from and a manifest of their hashes. So
an outdated library is never used, and renewing it compiles only the stale units. `make prebuilt` renews ours.
"""

import shutil
from collections.abc import Callable, Mapping
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import BadZipFile, ZipFile, ZipInfo

from sim.core.cache import read_cached, writable_root, write_cached
from sim.core.compiled import prebuilt, wasm
from sim.core.errors import DsimError
from sim.systems.compiled_units import COMMAND, Grouping, build_variables, plan_renewal, stale_units
from sim.ui.site.programs import run_program

LINKERS = (*(f"wasm-ld-{version}" for version in range(30, 18, -1)), "wasm-ld")
LINK_OPTIONS = ("--experimental-pic", "-shared", "-Bsymbolic", "--unresolved-symbols=import-dynamic", "--strip-all")
LINKER_ADVICE = "install LLD 19 or newer, such as Debian's package lld-19"
MANIFEST = "manifest.txt"
ARCHIVE = "kernel.zip"
_TARGET = {"DSIM_TARGET": "wasm32"}

Files = dict[str, bytes]
"""The contents of an archive's files, by name."""


def prebuilt_path() -> Path:
    """Return where the package keeps the archive."""
    return prebuilt.FOLDER / "wasm32" / ARCHIVE


def library(progress: Callable[[str], None] = lambda text: None) -> bytes:
    """Return the library of the current sources: prebuilt, cached, or newly compiled. Raises: DsimError."""
    hashes, cache_path = current_hashes(), writable_root() / "site" / ARCHIVE
    archives = [prebuilt_files(), unpack_archive(read_cached(cache_path) or b"")]
    for files in archives:
        if is_current(files, hashes):
            return files[wasm.LIBRARY.name]
    progress("compiling the changed parts of the kernel to WebAssembly")
    files = build_files(hashes, min(archives, key=lambda files: len(stale_units(hashes, files))))
    write_cached(cache_path, pack_archive(files))
    return files[wasm.LIBRARY.name]


def current_hashes() -> dict[str, str]:
    """Return the hash of each unit in WebAssembly, where the tables are smaller. Raises: DsimError."""
    lines = run_program("list the kernel's units", COMMAND, variables=build_variables(_TARGET)).splitlines()
    return dict(map(str.split, lines))


def is_current(files: Files, hashes: Mapping[str, str]) -> bool:
    """Return whether an archive's library was linked from exactly the units with these hashes."""
    return files.get(MANIFEST) == _manifest(hashes)


def find_linker() -> str | None:
    return next(filter(None, map(shutil.which, LINKERS)), None)


def build_files(hashes: Mapping[str, str], earlier: Files) -> Files:
    """Return the files of a new archive. Units that are current in `earlier` are reused. Raises: DsimError."""
    linker = find_linker()
    if linker is None:
        raise DsimError(f"the kernel's sources have changed, and linking them needs wasm-ld; {LINKER_ADVICE}")
    files = earlier | compile_units(*plan_renewal(hashes, earlier))
    objects = {f"{name}.o": prebuilt.unpack(files[f"{name}.o"], unit_hash) for name, unit_hash in hashes.items()}
    with TemporaryDirectory(prefix="dsim-wasm-") as scratch:
        folder = Path(scratch)
        for name, code in {**objects, "support.o": wasm.object_file(wasm.SUPPORT_IR)}.items():
            if code is None:
                raise DsimError(f"the sources of {name} changed while they were compiled; try again")
            (folder / name).write_bytes(code)
        inputs = sorted(path.name for path in folder.iterdir())
        run_program("link the kernel", [linker, *LINK_OPTIONS, *inputs, "-o", wasm.LIBRARY.name], folder)
        linked = (folder / wasm.LIBRARY.name).read_bytes()
    return {name: files[name] for name in objects} | {wasm.LIBRARY.name: linked, MANIFEST: _manifest(hashes)}


def compile_units(names: list[str], grouping: Grouping) -> Files:
    """Return the prebuilt files of the named units. Raises: DsimError."""
    if not names:
        return {}
    with TemporaryDirectory(prefix="dsim-wasm-") as scratch:
        run_program("compile the kernel", [*COMMAND, grouping, scratch, *names], variables=build_variables(_TARGET))
        return {path.name: path.read_bytes() for path in Path(scratch).iterdir()}


def _manifest(hashes: Mapping[str, str]) -> bytes:
    lines = [" ".join(LINK_OPTIONS), *(f"{name} {hashes[name]}" for name in sorted(hashes))]
    return "".join(f"{line}\n" for line in lines).encode()


# The archive --------------------------------------------------------------------------------------------------------


def prebuilt_files() -> Files:
    """Return the files of the package's archive, or none if it is missing or damaged."""
    return unpack_archive(prebuilt_path().read_bytes()) if prebuilt_path().exists() else {}


def pack_archive(files: Files) -> bytes:
    """Return an archive without dates. It is not compressed, so that Git stores only what differs between versions."""
    data = BytesIO()
    with ZipFile(data, "w") as archive:
        for name in sorted(files):
            archive.writestr(ZipInfo(name), files[name])
    return data.getvalue()


def unpack_archive(data: bytes) -> Files:
    """Return the files of an archive, or none if it is damaged."""
    try:
        with ZipFile(BytesIO(data)) as archive:
            return {name: archive.read(name) for name in archive.namelist()}
    except BadZipFile:
        return {}
