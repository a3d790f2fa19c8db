"""`make prebuilt`: renew the compiled code in `sim/prebuilt`, with which a clone starts without compiling.

It is kept for Linux on x86-64 and, for `dsim site`, as WebAssembly, which needs wasm-ld. Only the stale and missing
units are compiled, and the files of units that no longer exist are deleted.
"""

import argparse
import sys
from collections.abc import Callable, Mapping
from typing import get_args

from sim.core.compiled import prebuilt
from sim.systems.compiled_units import Grouping, built_in_units, plan_renewal, stale_units, unit_hashes
from sim.ui.site import kernel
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
    stale, grouping = plan_renewal(hashes, {} if everything else native_files())
    print(f"{PLATFORM}: {_plan(stale, hashes)}", flush=True)
    folder.mkdir(parents=True, exist_ok=True)
    for name, data in compile_object_files(stale, grouping).items():
        (folder / name).write_bytes(data)
    for name in sorted(native_files().keys() - {f"{unit}.o" for unit in hashes}):
        print(f"{PLATFORM}: deleting {name}")
        (folder / name).unlink()


def renew_wasm(everything: bool) -> None:
    hashes, earlier = kernel.current_hashes(), {} if everything else kernel.prebuilt_files()
    stale, path = plan_renewal(hashes, earlier)[0], kernel.prebuilt_path()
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
    hashes, archive = kernel.current_hashes(), kernel.prebuilt_files()
    differing = irreproducible_units(list(built_in_units()), native_files(), compile_object_files)
    differing += [f"wasm32: {name}" for name in irreproducible_units(list(hashes), archive, kernel.compile_units)]
    if kernel.pack_archive(kernel.build_files(hashes, archive)) != kernel.prebuilt_path().read_bytes():
        differing.append(kernel.ARCHIVE)
    expected = {kernel.prebuilt_path(), *(prebuilt.FOLDER / PLATFORM / f"{name}.o" for name in built_in_units())}
    differing += sorted(str(path) for path in set(prebuilt.FOLDER.glob("*/*")) - expected)
    if differing:
        sys.exit(f"not built with this compiler: {', '.join(differing)}; run python -m tools.prebuilt --all")


def irreproducible_units(
    units: list[str], stored: Mapping[str, bytes], compile_units: Callable[[list[str], Grouping], dict[str, bytes]]
) -> list[str]:
    """Return the units whose stored bytes result neither from compiling all together, nor from compiling them alone."""
    for grouping in get_args(Grouping):
        built = compile_units(units, grouping)
        units = [name for name in units if built[f"{name}.o"] != stored[f"{name}.o"]]
    return units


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
