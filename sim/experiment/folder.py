"""Files and folders that appear whole or not at all."""

from __future__ import annotations

import errno
import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sim.core.errors import DsimError
from sim.experiment.unfinished import new_partial, release

TAKEN = (errno.ENOTEMPTY, errno.EEXIST, errno.ENOTDIR)


def check_file(target: Path) -> None:
    """Raises: DsimError where `write_whole` will not be able to write: to be asked before long work."""
    try:
        if target.is_dir():
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if target.is_file():
            target.open("ab").close()
        if target.is_file() or not target.exists():
            tempfile.TemporaryFile(dir=target.resolve().parent).close()
    except OSError as error:
        raise DsimError(f"{target}: cannot be written: {error.strerror}; choose another file") from error


def write_whole(target: Path, content: bytes) -> None:
    """Write a file beside its place first, and then rename it. Links are followed; a device or a pipe is written to.

    Raises: DsimError where that cannot be done.
    """
    try:
        if target.exists() and not target.is_file():
            target.write_bytes(content)
        else:
            _replace(target.resolve(), content)
    except OSError as error:
        raise DsimError(f"{target}: cannot be written: {error.strerror}; choose another file") from error


def _replace(place: Path, content: bytes) -> None:
    if place.exists():
        place.open("ab").close()  # one that is write-protected stays
    partial = place.with_name(f".partial-{os.getpid()}{place.suffix}")
    try:
        partial.write_bytes(content)
        if place.exists():
            shutil.copymode(place, partial)
        os.replace(partial, place)
    finally:
        partial.unlink(missing_ok=True)


@contextmanager
def new_folder(target: Path) -> Iterator[Path]:
    """A hidden folder to write into, which takes the name `target` when the block ends well and vanishes otherwise.

    It lies on the target's file system, so that the renaming is atomic. Links are followed.
    Raises: DsimError where the target is a file or a folder with something in it.
    """
    check_free(target)
    try:
        place = target.resolve()
        ancestor = place if os.path.ismount(place) else next(parent for parent in place.parents if parent.is_dir())
        partial = new_partial(place, ancestor)
    except OSError as error:
        raise DsimError(f"{target}: cannot write results there: {error.strerror}; choose another folder") from error
    try:
        yield partial
        release(partial)
        partial.chmod(0o755)
        place.parent.mkdir(parents=True, exist_ok=True)
        _move(partial, place)
    except BaseException:
        release(partial)
        shutil.rmtree(partial, ignore_errors=True)
        raise


def check_free(target: Path) -> None:
    """Raises: DsimError unless results may be written to `target`."""
    if target.is_dir():
        if any(target.iterdir()):
            raise DsimError(f"{target}: already holds something; results never overwrite, choose another folder")
    elif target.exists():
        raise DsimError(f"{target}: is a file; give the path of a new folder for the results")
    elif not os.access(next(parent for parent in target.resolve().parents if parent.is_dir()), os.W_OK):
        raise DsimError(f"{target}: cannot write results there: {os.strerror(errno.EACCES)}; choose another folder")


def _move(partial: Path, target: Path) -> None:
    """Rename; where somebody else has taken the name meanwhile, keep the work under one like it and say so."""
    if partial.parent == target:  # the root of a file system keeps its place
        for entry in partial.iterdir():
            os.replace(entry, target / entry.name)
        partial.rmdir()
        return
    try:
        os.replace(partial, target)
    except OSError as error:
        if error.errno not in TAKEN:
            raise
        spare = Path(tempfile.mkdtemp(prefix=f"{target.name}-", dir=target.parent))
        os.replace(partial, spare)
        raise DsimError(f"{target}: somebody else wrote there meanwhile; the results are kept in {spare}") from error
