"""`make wheel`: build a wheel for this platform that contains the compiled kernel and all built-in policies and stores.

Hatchling builds the pure wheel. This script adds object files for the architecture's baseline CPU
(`sim.core.compiled.prebuilt`), and replaces the wheel's tag by this platform's.
"""

import argparse
import hashlib
import platform
import subprocess
import sys
from base64 import urlsafe_b64encode
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from sim.core.compiled import prebuilt
from sim.experiment.running.jobs import available_cores
from sim.systems.compiled_units import COMMAND, Grouping, build_variables, built_in_units
from tests.compile_all import split_into_parts

ROOT = Path(__file__).resolve().parents[1]
PURE_TAG = "py3-none-any"
BASELINE_CPUS = {"x86_64": "x86-64", "aarch64": "generic", "arm64": "generic"}
"""LLVM's name of the oldest CPU of each architecture."""


def platform_tag() -> str:
    """Return the wheel tag of this platform, or exit if wheels for it are not supported.

    The object files are linked when they are loaded, and name only unversioned C functions such as `log`.
    So on Linux any glibc will do, whatever the version of this machine.
    """
    machine = platform.machine()
    if machine in BASELINE_CPUS and sys.maxsize > 2**32:
        if platform.system() == "Linux" and platform.libc_ver()[0] == "glibc":
            return f"py3-none-manylinux_2_17_{machine}"
        if platform.system() == "Darwin":
            return f"py3-none-macosx_{platform.mac_ver()[0].partition('.')[0]}_0_{machine}"
    sys.exit(f"no prebuilt wheel for {platform.platform()}; `python -m hatchling build` makes one that compiles on use")


def compile_object_files(units: Iterable[str], grouping: Grouping) -> dict[str, bytes]:
    """Compile the named built-in units for the baseline CPU, and return their prebuilt files by file name."""
    variables = build_variables({"NUMBA_CPU_NAME": BASELINE_CPUS[platform.machine()], "NUMBA_CPU_FEATURES": ""})
    with TemporaryDirectory() as scratch, ThreadPoolExecutor(available_cores()) as pool:

        def compile_part(names: list[str]) -> None:
            subprocess.run([*COMMAND, grouping, scratch, *names], env=variables, check=True)

        list(pool.map(compile_part, filter(None, split_into_parts(units).values())))
        return {path.name: path.read_bytes() for path in Path(scratch).iterdir()}


def add_files_to_wheel(pure: Path, files: dict[str, bytes], tag: str, out: Path) -> Path:
    """Write a copy of a pure wheel with more files and another tag to the folder `out`, and return its path."""
    with ZipFile(pure) as wheel:
        names = [name for name in wheel.namelist() if not name.startswith(f"sim/{prebuilt.FOLDER.name}/linux-")]
        contents = files | {name: wheel.read(name) for name in names}
    record = next(name for name in contents if name.endswith(".dist-info/RECORD"))
    metadata = record.removesuffix("RECORD") + "WHEEL"
    text = contents[metadata].decode().replace(PURE_TAG, tag).replace("Purelib: true", "Purelib: false")
    contents[metadata] = text.encode()
    del contents[record]
    lines = [f"{name},sha256={_record_hash(data)},{len(data)}\n" for name, data in contents.items()]
    contents[record] = "".join([*lines, f"{record},,\n"]).encode()
    out.mkdir(parents=True, exist_ok=True)
    path = out / pure.name.replace(PURE_TAG, tag)
    with ZipFile(path, "w") as wheel:
        for name, data in contents.items():
            entry = ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, data, ZIP_DEFLATED)
    return path


def _record_hash(data: bytes) -> str:
    return urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, default=ROOT / "dist", help="the folder for the wheel")
    out, tag = parser.parse_args().out, platform_tag()
    with TemporaryDirectory() as scratch:
        build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", scratch]
        subprocess.run(build, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        folder = f"sim/{prebuilt.FOLDER.name}/{prebuilt._PLATFORM}"
        compiled = compile_object_files(built_in_units(), "together")
        files = {f"{folder}/{name}": data for name, data in compiled.items()}
        print(add_files_to_wheel(next(Path(scratch).glob("*.whl")), files, tag, out))


if __name__ == "__main__":
    main()
