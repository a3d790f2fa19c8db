"""Write files and folders atomically."""

import errno
import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.unfinished_folders import create_partial_folder, unlock_folder

TAKEN = (errno.ENOTEMPTY, errno.EEXIST, errno.ENOTDIR)


def check_file_writable(target: Path) -> None:
    """Check before a long computation that `write_atomically` can write the file. Raises: DsimError."""
    try:
        if target.is_dir():
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if target.is_file():
            target.open("ab").close()
        if target.is_file() or not target.exists():
            tempfile.TemporaryFile(dir=target.resolve().parent).close()
    except OSError as error:
        raise DsimError(f"{target}: cannot be written: {error.strerror}; choose another file") from error


def write_atomically(target: Path, content: bytes) -> None:
    """Write a temporary file next to the target, then rename it. Symlinks are followed; devices and pipes are written
    directly.

    Raises: DsimError if the file cannot be written.
    """
    try:
        if target.exists() and not target.is_file():
            target.write_bytes(content)
        else:
            _replace_file_contents(target.resolve(), content)
    except OSError as error:
        raise DsimError(f"{target}: cannot be written: {error.strerror}; choose another file") from error


def _replace_file_contents(path: Path, content: bytes) -> None:
    if path.exists():
        path.open("ab").close()  # fails for a write-protected file, which must not be replaced
    partial = path.with_name(f".partial-{os.getpid()}{path.suffix}")
    try:
        partial.write_bytes(content)
        if path.exists():
            shutil.copymode(path, partial)
        os.replace(partial, path)
    finally:
        partial.unlink(missing_ok=True)


@contextmanager
def atomic_output_folder(target: Path) -> Iterator[Path]:
    """Yield a hidden folder that is renamed to `target` if the block succeeds, and deleted otherwise.

    It is on the target's file system, so the rename is atomic. Symlinks are followed.

    Raises: DsimError if the target is a file or a non-empty folder.
    """
    check_output_folder_free(target)
    try:
        path = target.resolve()
        ancestor = path if os.path.ismount(path) else next(parent for parent in path.parents if parent.is_dir())
        partial = create_partial_folder(path, ancestor)
    except OSError as error:
        raise DsimError(f"{target}: cannot write results there: {error.strerror}; choose another folder") from error
    try:
        yield partial
        unlock_folder(partial)
        partial.chmod(0o755)
        path.parent.mkdir(parents=True, exist_ok=True)
        _move_into_place(partial, path)
    except BaseException:
        unlock_folder(partial)
        shutil.rmtree(partial, ignore_errors=True)
        raise


def check_output_folder_free(target: Path) -> None:
    """Check that results may be written to `target`. Raises: DsimError."""
    if target.is_dir():
        if any(target.iterdir()):
            raise DsimError(
                f"{target}: the folder is not empty, and results never overwrite files; choose another folder"
            )
    elif target.exists():
        raise DsimError(f"{target}: is a file; give the path of a new folder for the results")
    elif not os.access(next(parent for parent in target.resolve().parents if parent.is_dir()), os.W_OK):
        raise DsimError(f"{target}: cannot write results there: {os.strerror(errno.EACCES)}; choose another folder")


def _move_into_place(partial: Path, target: Path) -> None:
    """Rename the finished folder. If the target has been taken meanwhile, keep it under a similar name and raise."""
    if partial.parent == target:  # a mount point cannot be replaced
        _move_contents(partial, target)
        return
    try:
        _rename_folder(partial, target)
    except OSError as error:
        if error.errno not in TAKEN:
            raise
        spare = Path(tempfile.mkdtemp(prefix=f"{target.name}-", dir=target.parent))
        _rename_folder(partial, spare)
        raise DsimError(f"{target}: another process wrote there meanwhile; the results are kept in {spare}") from error


def _rename_folder(source: Path, target: Path) -> None:
    """Rename a folder to a path that is free or an empty folder. Raises: OSError, with an errno of `TAKEN` if not."""
    if os.name == "nt" and target.is_dir() and not any(target.iterdir()):
        # Windows never renames onto a folder, and cannot remove one that is a shell's working directory.
        _move_contents(source, target)
    else:
        os.rename(source, target)


def _move_contents(source: Path, target: Path) -> None:
    for entry in list(source.iterdir()):
        os.replace(entry, target / entry.name)
    source.rmdir()
