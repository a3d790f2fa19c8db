"""Observe the files that a user's code reads. Files that only a library's compiled code opens are not seen."""

import hashlib
import os
import sys
import threading
from collections.abc import Container, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache, lru_cache
from traceback import walk_stack
from types import FrameType

from sim.core.user_files import is_user_file, package_of

SYSTEM_FOLDERS = ("/dev/", "/etc/", "/proc/", "/sys/", "/usr/lib/", "/usr/share/")
"""Their files describe the machine, not the project."""
TOOLS = frozenset({"sim", "numba", "linecache"})
"""What these packages open is no input of the code that calls them."""
LARGE_FILE_BYTES = 1_000_000
"""A larger file is read again only if its size or its time of modification has changed."""


@dataclass
class FileReads:
    """What some code has read. A digest is empty if the file was missing."""

    data: dict[str, str] = field(default_factory=dict)
    """The digest of each data file, by its path as the code gave it."""
    modules: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The path and the digest of each of the user's modules, by its name."""
    written: set[str] = field(default_factory=set)
    """The paths of the code's own output."""

    def copy(self) -> FileReads:
        return FileReads(self.data.copy(), self.modules.copy(), self.written.copy())

    def include(self, other: FileReads) -> None:
        self.data.update(other.data)
        self.modules.update(other.modules)

    def has_changed(self, ignored_modules: Container[str]) -> bool:
        """Return whether any file has other contents now. One that is gone could not be read again anyway."""
        files = list(self.data.items())
        files += [file for name, file in self.modules.copy().items() if name not in ignored_modules]
        return any(file_digest(path) not in (digest, "") for path, digest in files)


class _ThreadState(threading.local):
    observers: tuple[FileReads, ...] = ()


_thread = _ThreadState()


@contextmanager
def observing(reads: FileReads) -> Iterator[None]:
    """Add to `reads` what the user's code reads in this thread."""
    _install_hook()
    outer = _thread.observers
    _thread.observers = (*outer, reads)
    try:
        yield
    finally:
        _thread.observers = outer


def is_observing() -> bool:
    return bool(_thread.observers)


def note_module(name: str, path: str, source: bytes) -> None:
    """Report that one of the user's modules is about to run."""
    for reads in _thread.observers:
        reads.modules[name] = path, hashlib.sha256(source).hexdigest()


def note_file(path: str, contents: bytes) -> None:
    """Report a file that dsim has read for the user's code."""
    for reads in _thread.observers:
        reads.data[path] = hashlib.sha256(contents).hexdigest()


def file_digest(path: str) -> str:
    """Return a digest of a file's contents, or "" if there is no such regular file."""
    try:
        if not os.path.isfile(path):
            return ""
        status = os.stat(path)
        if status.st_size > LARGE_FILE_BYTES:
            return _cached_digest(os.path.abspath(path), status.st_size, status.st_mtime_ns)
        return _read_digest(path)
    except OSError:
        return ""


@lru_cache(maxsize=1024)
def _cached_digest(path: str, size: int, modified_ns: int) -> str:
    return _read_digest(path)


def _read_digest(path: str) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@cache
def _install_hook() -> None:
    sys.addaudithook(_on_audit_event)


def _on_audit_event(event: str, arguments: tuple[object, ...]) -> None:
    if event == "open" and _thread.observers:
        file, _, flags = arguments
        if isinstance(file, str | bytes | os.PathLike) and isinstance(flags, int) and _is_for_user(sys._getframe(1)):
            _note_open(os.fsdecode(file), is_written=bool(flags & (os.O_WRONLY | os.O_RDWR)))


def _note_open(path: str, *, is_written: bool) -> None:
    if path.startswith(SYSTEM_FOLDERS) or not is_user_file(path):
        return
    for reads in _thread.observers:
        if is_written:
            reads.written.add(path)
            reads.data.pop(path, None)
        elif path not in reads.written and path not in reads.data:
            reads.data[path] = file_digest(path)


def _is_for_user(opener: FrameType) -> bool:
    """Return whether the user's code has asked for a file, and not dsim or the import of a library."""
    for frame, _ in walk_stack(opener):
        file = frame.f_code.co_filename
        if file.startswith("<frozen importlib") or package_of(frame.f_globals.get("__name__", "")) in TOOLS:
            return False
        if is_user_file(file):
            return True
    return False
