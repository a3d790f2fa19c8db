"""The access token in the web page's URL: 128 random bits."""

import os
import re
import secrets
from contextlib import suppress
from pathlib import Path

from sim.core.cache import cache_root


def new_token() -> str:
    return secrets.token_urlsafe(16)


def persistent_token(port: int) -> str:
    """Return a token that stays the same for a port. It is stored in a private file, and replaced if others can read
    it.

    Raises: OSError if it cannot be stored, RuntimeError if the user has no home folder.
    """
    file = cache_root() / "addresses" / str(port)
    with suppress(OSError, UnicodeError):
        if _is_private(file) and re.fullmatch(r"[\w-]{22}", token := file.read_text("ascii")):
            return token
    file.parent.mkdir(parents=True, exist_ok=True)
    file.unlink(missing_ok=True)
    with open(file, "x", encoding="ascii", opener=lambda path, flags: os.open(path, flags, 0o600)) as stream:
        stream.write(token := new_token())
    return token


def _is_private(file: Path) -> bool:
    """Return whether only this user can read the file. Windows has no such modes; its user folders are private."""
    found = file.lstat()
    return not hasattr(os, "getuid") or (found.st_uid == os.getuid() and not found.st_mode & 0o077)
