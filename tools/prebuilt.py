"""`make prebuilt`: renew the compiled code in `sim/prebuilt`, with which a clone starts without compiling.

It is kept for Linux on x86-64 and, for `dsim site`, as WebAssembly, which needs wasm-ld. Once a source of the kernel
changes, dsim ignores it and compiles. `--check` fails unless compiling the sources gives the same bytes.
"""

from __future__ import annotations

import shutil
import sys
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core.compiled import jit, prebuilt
from sim.ui._site import kernel
from tools.wheel import ROOT, compile_object_files, platform_tag


def main() -> None:
    if not platform_tag().endswith("manylinux_2_17_x86_64"):
        sys.exit("the repository keeps compiled code only for Linux on x86-64; `make wheel` serves other platforms")
    native = prebuilt.FOLDER / prebuilt.folder_name(jit.package_sources())
    if "--check" in sys.argv and not (native.is_dir() and kernel.prebuilt_path().exists()):
        sys.exit("sim/prebuilt: the compiled sources have changed since it was built; run make prebuilt")
    with TemporaryDirectory() as scratch:
        files = {ROOT / name: code for name, code in compile_object_files(Path(scratch)).items()}
        library = kernel.compile_library(Path(scratch, "wasm"))
    # Code that can raise embeds the path of its source, so it would differ between clones. It compiles on first use.
    files = {path: code for path, code in files.items() if bytes(ROOT) not in code and b"site-packages" not in code}
    files[kernel.prebuilt_path()] = sha256(library).digest() + library
    if "--check" in sys.argv:
        stored = {path: path.read_bytes() for path in prebuilt.FOLDER.glob("*/*")}
        if differing := sorted({path.name for path, _ in stored.items() ^ files.items()}):
            sys.exit(f"not built from these sources with this compiler: {', '.join(differing)}; run make prebuilt")
        return
    shutil.rmtree(prebuilt.FOLDER, ignore_errors=True)
    for path, code in files.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(code)


if __name__ == "__main__":
    main()
