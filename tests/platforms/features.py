"""Marks for tests that need a feature which some platforms lack."""

from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest


def _has_symlinks() -> bool:
    with TemporaryDirectory() as folder:
        link = Path(folder, "link")
        with suppress(OSError):
            link.symlink_to("target")
        return link.is_symlink()  # Wine 8 reports success, and creates nothing


HAS_SYMLINKS = _has_symlinks()
needs_symlinks = pytest.mark.skipif(not HAS_SYMLINKS, reason="needs symbolic links")
