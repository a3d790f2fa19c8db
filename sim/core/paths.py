"""File names that work on every platform."""

import os
import sys
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

IGNORES_CASE = sys.platform in ("win32", "darwin")


def distinct_stems(names: Iterable[str]) -> dict[str, str]:
    """Return a part of a file name for each name. Where case is ignored, `API` and `api` become `API` and `api~2`."""
    stems, counts = {}, Counter[str]()
    for name in dict.fromkeys(names):
        counts[name.lower()] += 1
        number = counts[name.lower()]
        stems[name] = f"{name}~{number}" if IGNORES_CASE and number > 1 else name
    return stems


def is_device_name(file: Path) -> bool:
    """Return whether Windows takes a file name for a device, as it may `aux.yaml`."""
    return os.path.abspath(file).startswith("\\\\.\\")


def portable_path(file: str | Path, folder: Path) -> str:
    """Return the path of a file relative to a folder, with forward slashes; or its absolute path, on another drive."""
    try:
        return Path(os.path.relpath(file, folder)).as_posix()
    except ValueError:
        return Path(file).absolute().as_posix()
