"""The user's folder for what dsim has compiled or simulated before, and files that are kept there."""

from __future__ import annotations

import hashlib
import os
import tempfile
from contextlib import suppress
from pathlib import Path


def cache_root() -> Path:
    base = os.environ.get("DSIM_CACHE_DIR") or os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    return Path(base) / "dsim"


def writable_root() -> Path:
    """The user's cache folder, or a temporary one where that cannot be written."""
    with suppress(OSError, RuntimeError):  # a user without a home
        folder = cache_root()
        folder.mkdir(parents=True, exist_ok=True)
        if os.access(folder, os.W_OK):
            return folder
    with suppress(OSError):
        user = os.getuid() if hasattr(os, "getuid") else 0
        own = Path(tempfile.gettempdir()) / f"dsim-{user}"
        own.mkdir(mode=0o700, exist_ok=True)
        if own.stat().st_uid == user:  # machine code from somebody else would run as this user
            return own
    return Path(os.devnull)  # nothing can be kept: neither found nor written there


def read_kept(path: Path) -> bytes | None:
    """What stands behind its checksum; None if there is no such file, or it is damaged."""
    try:
        data = path.read_bytes()
        os.utime(path.parent)  # the least recently used caches go first
    except OSError:
        return None
    return data[32:] if hashlib.sha256(data[32:]).digest() == data[:32] else None


def keep(path: Path, data: bytes) -> None:
    """Whole or not at all, if there is room."""
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        partial = path.with_suffix(f".{os.getpid()}")
        try:
            partial.write_bytes(hashlib.sha256(data).digest() + data)
            os.replace(partial, path)
        finally:
            partial.unlink(missing_ok=True)
