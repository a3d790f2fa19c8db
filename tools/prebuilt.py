"""`make prebuilt`: renew the compiled code in `sim/prebuilt`, with which a clone starts without compiling.

It is kept for Linux on x86-64 and, for `dsim site`, as WebAssembly, which needs wasm-ld. Only the stale and missing
units are compiled, and the files of units that no longer exist are deleted.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping
from pathlib import Path

from sim.core.compiled import prebuilt
from sim.systems._compiled_units import built_in_units, stale_units, unit_hashes
from sim.ui._site import kernel
from tools.wheel import compile_object_files

PLATFORM = "linux-x86_64"
"""The platform whose object files the repository keeps."""
RENEWAL = "run `make prebuilt` (python -m tools.prebuilt)"


def native_files() -> dict[str, bytes]:
    """Return the contents of the stored object files, by file name."""
    return {path.name: path.read_bytes() for path in (prebuilt.FOLDER / PLATFORM).glob("*")}


def unit_problems(hashes: Mapping[str, str], files: Mapping[str, bytes]) -> list[str]:
    """Return a line for each unit that is stale or missing in `files`, and for each object file without a unit."""
    lines = [f"{name} is {'stale' if f'{name}.o' in files else 'missing'}" for name in stale_units(hashes, files)]
    orphans = {name.removesuffix(".o") for name in files if name.endswith(".o")} - hashes.keys()
    return lines + [f"{name} no longer exists" for name in sorted(orphans)]


def native_problems() -> list[str]:
    """Return what is outdated among the native object files. Nothing is compiled."""
    return unit_problems(unit_hashes(built_in_units()), native_files())


def wasm_problems() -> list[str]:
    """Return what is outdated in the WebAssembly library. Nothing is compiled."""
    hashes, files = kernel.current_hashes(), kernel.prebuilt_files()
    return [] if kernel.is_current(files, hashes) else unit_problems(hashes, files) or ["the link options have changed"]


def renew_native(everything: bool) -> None:
    hashes, folder = unit_hashes(built_in_units()), prebuilt.FOLDER / PLATFORM
    stale = list(hashes) if everything else stale_units(hashes, native_files())
    print(f"{PLATFORM}: {_plan(stale, hashes)}", flush=True)
    folder.mkdir(parents=True, exist_ok=True)
    for name, data in compile_object_files(stale).items():
        (folder / name).write_bytes(data)
    for name in sorted(native_files().keys() - {f"{unit}.o" for unit in hashes}):
        print(f"{PLATFORM}: deleting {name}")
        (folder / name).unlink()


def renew_wasm(everything: bool) -> None:
    hashes, earlier = kernel.current_hashes(), {} if everything else kernel.prebuilt_files()
    stale, path = stale_units(hashes, earlier), kernel.prebuilt_path()
    if kernel.is_current(earlier, hashes):
        print(f"wasm32: {_plan(stale, hashes)}")
    elif kernel.find_linker() is None:
        print(
            f"wasm32: SKIPPED, because wasm-ld is not installed. {path.name} stays outdated, and `dsim site` needs it; "
            f"{kernel.LINKER_ADVICE}, and {RENEWAL} again"
        )
    else:
        print(f"wasm32: {_plan(stale, hashes)}; linking", flush=True)
        data = kernel.pack_archive(kernel.build_files(hashes, earlier))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)


def _plan(stale: list[str], hashes: Mapping[str, str]) -> str:
    if not stale:
        return f"all {len(hashes)} units are current"
    if len(stale) == len(hashes):
        return f"compiling all {len(hashes)} units"
    return f"compiling {len(stale)} of {len(hashes)} units: {', '.join(stale)}"


def check() -> None:
    """Exit with an error unless compiling all units gives exactly the stored files."""
    if problems := [*native_problems(), *(f"wasm32: {line}" for line in wasm_problems())]:
        sys.exit("\n".join(["sim/prebuilt is outdated:", *problems, RENEWAL]))
    if kernel.find_linker() is None:
        sys.exit(f"the check needs wasm-ld; {kernel.LINKER_ADVICE}")
    built = {Path(PLATFORM, name): data for name, data in compile_object_files(list(built_in_units())).items()}
    archive = kernel.pack_archive(kernel.build_files(kernel.current_hashes(), {}))
    built[kernel.prebuilt_path().relative_to(prebuilt.FOLDER)] = archive
    stored = {path.relative_to(prebuilt.FOLDER): path.read_bytes() for path in prebuilt.FOLDER.glob("*/*")}
    if differing := sorted({str(path) for path, _ in stored.items() ^ built.items()}):
        sys.exit(f"not built with this compiler: {', '.join(differing)}; run python -m tools.prebuilt --all")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--all", action="store_true", help="compile all units, such as after an upgrade of Numba")
    modes.add_argument("--check", action="store_true", help="compile all units, and fail unless the bytes are the same")
    options = parser.parse_args()
    if prebuilt._PLATFORM != PLATFORM:
        sys.exit("the repository keeps compiled code only for Linux on x86-64; `make wheel` serves other platforms")
    if options.check:
        check()
    else:
        renew_native(options.all)
        renew_wasm(options.all)


if __name__ == "__main__":
    main()
