"""Detect damaged files in a results folder. Parquet has no checksums by default, so a flipped bit changes a number."""

import hashlib
from collections.abc import Mapping
from pathlib import Path

from sim.core.errors import DsimError

_TABLES = ("*.parquet", "requests/*.parquet")


def table_digests(folder: Path) -> dict[str, str]:
    """Return the SHA-256 of each table of a results folder, by its path in that folder."""
    return {name: _digest(path) for name, path in _tables(folder).items()}


def check_tables(folder: Path, saved: Mapping[str, str], advice: str) -> None:
    """Check the tables of a folder against the digests that were saved with them.

    Recorded requests may have been deleted to save space, which is an error only when they are read.

    Raises: DsimError if a table is missing or has changed.
    """
    present = _tables(folder)
    for name, digest in saved.items():
        if name not in present:
            if not name.startswith("requests/"):
                raise DsimError(f"{folder / name}: is missing; {advice}")
            continue
        try:
            is_intact = _digest(present[name]) == digest
        except OSError as error:
            raise DsimError(
                f"{folder / name}: cannot be read: {error.strerror}; check its permissions, or {advice}"
            ) from error
        if not is_intact:
            reason = f"{name} is damaged, or was changed after it was saved"
            raise DsimError(f"{folder}: its manifest and its tables do not fit together: {reason}; {advice}")


def _tables(folder: Path) -> dict[str, Path]:
    return {path.relative_to(folder).as_posix(): path for pattern in _TABLES for path in sorted(folder.glob(pattern))}


def _digest(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
