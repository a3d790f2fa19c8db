"""Object files that a clone or a platform wheel ships, so that the first run needs no compiler.

They are built for the architecture's baseline CPU and call only the C library, so they do not depend on the versions of
Python or Numba. `<platform>/<unit>.o` holds a checksum, the unit's hash, and the machine code. It is used only if the
unit still has that hash.
"""

import os
import platform
import sys
from pathlib import Path

from sim.core.cache import verified_content, with_checksum
from sim.core.compiled.declarations import BOUNDS_CHECKED, DISABLED_INTERNALS

FOLDER = Path(__file__).resolve().parents[2] / "prebuilt"
VARIABLE = "DSIM_PREBUILT"
"""The environment variable whose value `off` makes dsim compile for this machine's own CPU."""
_PLATFORM = f"{sys.platform}-{platform.machine().lower()}"


def is_enabled() -> bool:
    """Return whether this installation has prebuilt object files, and no setting asks for other machine code."""
    return os.environ.get(VARIABLE) != "off" and not BOUNDS_CHECKED and not DISABLED_INTERNALS and FOLDER.is_dir()


def pack(unit_hash: str, code: bytes) -> bytes:
    """Return the contents of a prebuilt file."""
    return with_checksum(f"{unit_hash}\n".encode() + code)


def unpack(data: bytes, unit_hash: str) -> bytes | None:
    """Return the machine code in a prebuilt file's contents, or None if they are damaged or have another hash."""
    stored_hash, _, code = (verified_content(data) or b"").partition(b"\n")
    return code if stored_hash == unit_hash.encode() else None


def read_code(unit: str, unit_hash: str) -> bytes | None:
    """Return this platform's machine code for a unit, or None if it is missing, stale or damaged."""
    try:
        return unpack((FOLDER / _PLATFORM / f"{unit}.o").read_bytes(), unit_hash)
    except OSError:
        return None
