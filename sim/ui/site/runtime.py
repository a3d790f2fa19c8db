"""Assemble what a site's web worker loads: Pyodide, dsim with its compiled kernel, and the packages that dsim imports.

Pyodide and the packages are downloaded once by npm and pip, from wherever those are configured to look.
"""

import gzip
import hashlib
import json
import tarfile
from collections.abc import Callable, Iterator, Mapping
from importlib.metadata import files as installed_files
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

from sim.core.cache import read_cached, writable_root, write_cached
from sim.core.compiled import wasm
from sim.core.compiled.jit import PACKAGE
from sim.systems.stores import STORES
from sim.ui.site import kernel, precompile
from sim.ui.site.programs import pip_command, run_program

Files = dict[str, bytes]
PYODIDE = "314.0.8"
PLATFORM = ("--platform=pyemscripten_2026_0_wasm32", "--python-version=3.14", "--only-binary=:all:")
WHEELS = ("numpy==2.6.0", "pydantic==2.14.4")
"""The packages with compiled code."""
PURE_PACKAGES = (
    "chardet",
    "networkx",
    "pyyaml",
    "rich",
    "simpy",
    *(name for kind in STORES.values() for name in kind._packages),
)
"""These are copied from this installation. chardet and PyYAML work without their extension modules."""
UNUSED_FOLDERS = frozenset({"tests", "__pycache__", "f2py", "_examples", "v1", ".."})
UNUSED_PARTS_OF_DSIM = (
    "importers/",
    "gallery/",
    "course/",
    "manual/",
    "ui/cli/",
    "prebuilt/",
    "ui/page/web/",
    "ui/site/course",
    "ui/site/lesson",
    "ui/site/home",
    "ui/site/pages",
    "ui/site/thumbnail",
)
NOTICE = f"""This site contains dsim (Apache-2.0) and Pyodide {PYODIDE} (MPL-2.0), which includes CPython (PSF-2.0).
Pyodide's source and licence: https://github.com/pyodide/pyodide
Each script ends with the licences of its libraries. Those of the Python packages follow.
"""
PRECOMPILE = """
import { loadPyodide } from "./pyodide.mjs";
const pyodide = await loadPyodide({ env: { DSIM_STORE: "off" } });
pyodide.mountNodeFS("/app", "app");
pyodide.mountNodeFS("/build", ".");
await pyodide.runPythonAsync(`
import gc, sys
gc.disable()
sys.path.append("/app")
sys.dont_write_bytecode = False
import ${process.argv[2]} as module
await module.precompile("/build/compiled.zip")
`).catch((error) => { console.error(error.message); process.exit(1); });
process.exit(0);
"""


def runtime_files(progress: Callable[[str], None]) -> Files:
    """Return the files that the worker loads, by name. Raises: DsimError."""
    progress("fetching Pyodide and the Python packages")
    pyodide, wheels = (
        _cached("pyodide", PYODIDE, _download_pyodide),
        _cached("wheels", str((WHEELS, PLATFORM)), _download_wheels),
    )
    packages = wheels | dict(_pure_files()) | dict(_own_files())
    packages[wasm.LIBRARY.relative_to(PACKAGE.parent).as_posix()] = kernel.library(progress)
    progress("compiling the Python modules")
    return _cached("runtime", digest(packages), lambda folder: _assemble(pyodide, packages, folder))


def digest(files: Mapping[str, bytes]) -> str:
    return hashlib.sha256(_pack(files)).hexdigest()[:12]


def write_files(folder: Path, files: Mapping[str, bytes]) -> None:
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)


def _pack(files: Mapping[str, bytes]) -> bytes:
    """Return a line of JSON with the names and sizes of files, followed by their contents. `runtime.ts` reads this."""
    ordered = sorted(files.items())
    index = json.dumps([(name, len(data)) for name, data in ordered])
    return b"".join([index.encode(), b"\n", *(data for _, data in ordered)])


def _cached(name: str, key: str, make: Callable[[Path], Files]) -> Files:
    """Return the files that `make` produces with an empty folder. The cache keeps the latest under each name."""
    path = writable_root() / "site" / name
    stream = BytesIO(read_cached(path) or b"")
    if stream.readline() == (heading := f"{key}\n".encode()):
        return {file: stream.read(size) for file, size in json.loads(stream.readline())}
    with TemporaryDirectory(prefix="dsim-site-") as folder:
        files = make(Path(folder))
    write_cached(path, heading + _pack(files))
    return files


def _download_pyodide(folder: Path) -> Files:
    run_program("download Pyodide", ["npm", "pack", "--ignore-scripts", f"pyodide@{PYODIDE}"], folder)
    with tarfile.open(next(folder.glob("*.tgz"))) as archive:
        return {Path(entry.name).name: stream.read() for entry in archive if (stream := archive.extractfile(entry))}


def _download_wheels(folder: Path) -> Files:
    run_program(
        "download the Python packages",
        [*pip_command(folder), "download", "--disable-pip-version-check", *PLATFORM, *WHEELS],
        folder,
    )
    files: Files = {}
    for path in folder.glob("*.whl"):
        with ZipFile(path) as wheel:
            files |= {name: wheel.read(name) for name in wheel.namelist() if _is_needed(name, (".py", ".so"))}
    return files


def _is_needed(name: str, suffixes: tuple[str, ...]) -> bool:
    if UNUSED_FOLDERS.intersection(name.split("/")) or name.endswith("/") or "_tests." in name or "/_simd." in name:
        return False
    return name.endswith((*suffixes, "/METADATA")) or _is_licence(name)


def _is_licence(name: str) -> bool:
    return ".dist-info/licen" in name.lower()


def _pure_files() -> Iterator[tuple[str, bytes]]:
    for package in PURE_PACKAGES:
        for file in installed_files(package) or ():
            if _is_needed(file.as_posix(), (".py", ".json", ".bin")):
                yield file.as_posix(), file.read_binary()


def _own_files() -> Iterator[tuple[str, bytes]]:
    for path in PACKAGE.rglob("*.*"):
        name = path.relative_to(PACKAGE).as_posix()
        is_unused = name.startswith(UNUSED_PARTS_OF_DSIM) or path.suffix == ".pyc"
        if path.is_file() and not is_unused:
            yield f"sim/{name}", path.read_bytes()


def _assemble(pyodide: Files, packages: Files, folder: Path) -> Files:
    """Compile the modules, and compress everything large, so that the host need not."""
    write_files(folder, pyodide | {"precompile.mjs": PRECOMPILE.encode()})
    write_files(app := folder / "app", packages)
    run_program("run dsim on Pyodide", ["node", "precompile.mjs", precompile.__name__], folder)
    shipped = dict(packages)
    for path in app.rglob("__pycache__/*.pyc"):  # bytecode replaces its source
        source = path.parent.with_name(path.stem).with_suffix(".py").relative_to(app).as_posix()
        del shipped[source]
        shipped[f"{source}c"] = (code := path.read_bytes())[:4] + bytes(12) + code[16:]  # without the file's time
    large = {
        "interpreter.bin": pyodide["pyodide.asm.wasm"],
        "library.bin": (folder / "compiled.zip").read_bytes(),
        "packages.bin": _pack(shipped),
    }
    licences = (f"\n===== {name}\n\n".encode() + data for name, data in sorted(packages.items()) if _is_licence(name))
    return {name: gzip.compress(data, 6, mtime=0) for name, data in large.items()} | {
        "pyodide.js": pyodide["pyodide.mjs"],  # not every host knows the type of .mjs
        "pyodide.asm.js": pyodide["pyodide.asm.mjs"],
        "pyodide-lock.json": json.dumps(json.loads(pyodide["pyodide-lock.json"]) | {"packages": {}}).encode(),
        "licences.txt": b"".join([NOTICE.encode(), *licences]),
    }
