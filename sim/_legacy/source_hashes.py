"""Hashes of whole source files, which identified compiled code before each unit had its own hash."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from sim.core.cache import verified_content
from sim.core.compiled import jit, prebuilt
from sim.core.compiled._code_summaries import module_hash, text_hash

KERNEL_FOLDERS = ("core/compiled", "kernel", "core/distributions", "core/traffic", "model/steps")
KERNEL_LOOP = "engine/loop.py"
KERNEL_FILES = (KERNEL_LOOP, "engine/arrivals.py", "engine/dispatch.py")
HOOK_FOLDERS = ("model/balancing", "model/filters", "model/limits", "systems/stores")


def source_files_in(folders: tuple[str, ...]) -> list[Path]:
    return sorted(path for folder in folders for path in (jit.PACKAGE / folder).rglob("*.py"))


def kernel_sources() -> list[Path]:
    return [*source_files_in(KERNEL_FOLDERS), *(jit.PACKAGE / name for name in KERNEL_FILES)]


@cache
def package_sources() -> frozenset[bytes]:
    """Return the contents of all of the package's files that hold compiled code."""
    return frozenset(path.read_bytes() for path in (*kernel_sources(), *source_files_in(HOOK_FOLDERS)))


@cache
def hook_sources_hash() -> str:
    """Return a hash of all built-in hooks' sources."""
    return source_key(source_files_in(HOOK_FOLDERS))


def source_key(paths: list[Path] | None = None) -> str:
    """Return a hash of the source files (by default the kernel's), the processor model and the compiler's settings."""
    hashes = map(module_hash, kernel_sources() if paths is None else paths)
    return text_hash(" ".join([jit._environment_hash(), *hashes]))[:20]


def folder_name(sources: Iterable[bytes]) -> str:
    """Return the name of the prebuilt subfolder for this platform and these sources, in any order."""
    digest = hashlib.sha256(b"\0".join(sorted(sources))).hexdigest()[:20]
    return f"{prebuilt._PLATFORM}-{digest}"


def read_object_file(unit: str, sources: Iterable[bytes]) -> bytes | None:
    """Return a unit's object file in that subfolder, or None if it is missing or damaged."""
    try:
        return verified_content((prebuilt.FOLDER / folder_name(sources) / f"{unit}.o").read_bytes())
    except OSError:
        return None
