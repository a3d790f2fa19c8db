"""Printed commands reach the program unchanged, in each shell that this machine has."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from sim.core import shell as shell_module
from sim.core.shell import join_command, read_arguments, split_command

ARGUMENTS = [
    "p99 < 100ms",
    "services.*.instances",
    "run.load=50%..150%",
    "failures={a: {at: 1s, crash: [web-1, web-2]}}",
    'name="a & b"',
    "it's",
    "a,b",
    "@list",
    "-a.b",
    "1kb",
    "#1; 2",
    "a|b^c",
    "$HOME",
    "$(echo x)`n",
    "%PATH%",
    "C:\\My files\\",
    "runs\\demo",
    'a\\"b',
    "a\necho b",
    "<U+0041>",
]
CALLS = [["first", argument, "last"] for argument in ARGUMENTS] + [["first", *ARGUMENTS]]
ECHO = "import json, sys; print(json.dumps(sys.argv[1:]))"


def received(output: str) -> list[list[str]]:
    """Return the arguments that each call of the ECHO program got."""
    calls = [json.loads(line[line.index('["first"') :]) for line in output.splitlines() if '["first"' in line]
    return list(map(read_arguments, calls))


def paste_into(shell: list[str], calls: list[list[str]], folder: Path, prelude: str = "") -> None:
    (folder / "echo.py").write_text(ECHO, "utf-8")
    typed = prelude + "".join(f"python -S echo.py {join_command(call)}\n" for call in calls) + "exit\n"
    variables = {
        "PATH": str(Path(sys.executable).parent) + os.pathsep + os.environ["PATH"],
        "POWERSHELL_TELEMETRY_OPTOUT": "1",
        "POWERSHELL_UPDATECHECK": "Off",
    }
    done = subprocess.run(shell, input=typed, cwd=folder, env=os.environ | variables, capture_output=True, text=True)
    assert received(done.stdout) == calls, done.stderr


def test_the_system_shell_passes_every_argument(tmp_path: Path) -> None:
    for call in CALLS:  # Wine's cmd.exe reads only one line from a pipe
        paste_into(["cmd.exe", "/q"] if sys.platform == "win32" else ["sh"], [call], tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["Legacy", "Windows"])
def test_powershell_passes_every_argument(mode: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`Legacy` is how Windows PowerShell 5.1 passes arguments, and `Windows` is the default since 7.3."""
    if not (program := shutil.which("pwsh")):
        pytest.skip("needs PowerShell (pwsh)")
    monkeypatch.setattr(shell_module, "IS_WINDOWS", True)
    paste_into(
        [program, "-NoProfile", "-Command", "-"], CALLS, tmp_path, f"$PSNativeCommandArgumentPassing = '{mode}'\n"
    )


@pytest.mark.parametrize("is_windows", [False, True])
def test_splitting_undoes_joining(is_windows: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shell_module, "IS_WINDOWS", is_windows)
    drawn = np.random.default_rng(1).choice(list("a \"'\\%$`&“"), (300, 5))
    arguments = [*ARGUMENTS, *map("".join, drawn)]
    assert split_command(join_command(arguments)) == arguments


def test_patterns_of_file_names_are_expanded_on_windows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shell_module, "IS_WINDOWS", True)
    monkeypatch.chdir(tmp_path)
    for name in ("b.json", "a.json"):
        Path(name).touch()
    assert read_arguments(["fit", "*.json", "*.csv"]) == ["fit", "a.json", "b.json", "*.csv"]
