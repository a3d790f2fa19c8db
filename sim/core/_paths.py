"""File names for scenario files, which must mean the same on every platform."""

from __future__ import annotations

import os
from pathlib import Path


def portable_path(file: str | Path, folder: Path) -> str:
    """Return the path of a file relative to a folder, with forward slashes; or its absolute path, on another drive."""
    try:
        return Path(os.path.relpath(file, folder)).as_posix()
    except ValueError:
        return Path(file).absolute().as_posix()
