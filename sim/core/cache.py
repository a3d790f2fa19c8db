"""The user's on-disk cache of compiled code and earlier results, stored as checksummed files."""

import hashlib
import os
import tempfile
from contextlib import suppress
from pathlib import Path


def cache_root() -> Path:
    base = os.environ.get("DSIM_CACHE_DIR") or os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    return Path(base) / "dsim"


def writable_root() -> Path:
    """Return the user's cache folder, or a private temporary one if that is not writable."""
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
    return Path(os.devnull)  # caching is disabled: reads miss and writes fail


def read_cached(path: Path) -> bytes | None:
    """Return the contents of a cache file, or None if it is missing or its checksum does not match."""
    try:
        data = path.read_bytes()
    except OSError:
        return None
    with suppress(OSError):  # the least recently used folders and files are evicted first
        os.utime(path.parent)
        os.utime(path)
    return verified_content(data)


def verified_content(data: bytes) -> bytes | None:
    """Return what follows the checksum at the start of a file's data, or None if the checksum does not match."""
    return data[32:] if hashlib.sha256(data[32:]).digest() == data[:32] else None


def with_checksum(data: bytes) -> bytes:
    return hashlib.sha256(data).digest() + data


def write_cached(path: Path, data: bytes) -> None:
    """Write a cache file atomically, with a checksum. Errors such as a full disk are ignored."""
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        partial = path.with_suffix(f".{os.getpid()}")
        try:
            partial.write_bytes(with_checksum(data))
            os.replace(partial, path)
        finally:
            partial.unlink(missing_ok=True)


def evict_files(folder: Path, kept_bytes: int) -> None:
    """Delete the least recently used files of a folder, until the others take at most `kept_bytes`."""
    with suppress(OSError):  # another process may be evicting too
        files = sorted(((path.stat(), path) for path in folder.iterdir()), key=lambda file: -file[0].st_mtime_ns)
        total_bytes = 0
        for status, path in files:
            total_bytes += status.st_size
            if total_bytes > kept_bytes:
                path.unlink(missing_ok=True)
