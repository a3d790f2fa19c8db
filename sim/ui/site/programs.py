"""Run the external programs that building a site needs."""

import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO

from sim.core.errors import DsimError

SHOWN_LINES = 12


def run_program(
    purpose: str, command: Sequence[str], folder: Path | None = None, variables: Mapping[str, str] | None = None
) -> str:
    """Run a command in a folder, and return its output. Raises: DsimError with the end of its error messages."""
    program = shutil.which(command[0])
    if program is None:
        raise DsimError(f"cannot {purpose}: {command[0]} is not installed; building a site needs Node.js with npm")
    # The output goes to files. A pipe stays open while any process that inherited it lives, such as Wine's desktop.
    with _temporary_text_file() as output, _temporary_text_file() as errors:
        arguments = [program, *command[1:]]
        ended = subprocess.run(arguments, input=b"", stdout=output, stderr=errors, cwd=folder, env=variables)
        if ended.returncode:
            errors.seek(0)
            lines = [line[:200] for line in errors.read().strip().splitlines()[-SHOWN_LINES:]]
            raise DsimError("\n".join([f"cannot {purpose}:", *lines]))
        output.seek(0)
        return output.read()


def _temporary_text_file() -> IO[str]:
    return TemporaryFile("w+", encoding="utf-8", errors="replace")


def pip_command(scratch: Path) -> list[str]:
    """Return the command that runs pip, which an environment made by uv lacks. Raises: DsimError.

    It is this environment's pip, one on the PATH, or the one that comes with Python, installed below `scratch`.
    """
    if find_spec("pip"):
        return [sys.executable, "-m", "pip"]
    if program := shutil.which("pip3") or shutil.which("pip"):
        return [program]
    environment = scratch / "pip-environment"
    if subprocess.run([sys.executable, "-m", "venv", environment], capture_output=True).returncode:
        raise DsimError("building a site needs pip; put it on the PATH, or repeat uv tool install with --with pip")
    return [str(environment / ("Scripts" if sys.platform == "win32" else "bin") / "python"), "-m", "pip"]
