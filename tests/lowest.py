"""`make lowest`: installs the lowest version of each dependency into a new environment, and uses dsim there."""

import os
import subprocess
import sys
import tomllib
import venv
from importlib.util import find_spec
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
USES = {
    "--help": "compare",
    "explain quickstart": "microservices",
    "compare quickstart --out results": "p99 rises from 545 ms to 1.07 s",
    "run write_behind --no-reruns --workers 1": "write_behind",
    "report results": "quickstart.html",
}
"""Commands, and something that each has to print: a status of 0 alone proves nothing."""


def lowest() -> list[str]:
    wanted = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["dependencies"]
    assert all(">=" in line for line in wanted), "each dependency needs a lower bound"
    return [line.partition(",")[0].replace(">=", "==") for line in wanted]


def main(folder: Path) -> None:
    venv.create(folder, clear=True, symlinks=True)
    python = str(folder / "bin" / "python")
    if find_spec("uv"):
        install = [sys.executable, "-m", "uv", "pip", "install", "--python", python, "--quiet"]
    else:
        install = [sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile"]
    subprocess.run([*install, *lowest()], check=True)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "DSIM_STORE": "off", "COLUMNS": "120"}
    for command, expected in USES.items():
        done = subprocess.run(
            [python, "-m", "sim", *command.split()], cwd=folder, env=environment, capture_output=True, text=True
        )
        if done.returncode or expected not in done.stdout:
            sys.exit(
                f"With the lowest versions, `dsim {command}` did not print {expected!r}:\n{done.stdout}{done.stderr}"
            )
    print(f"dsim works with {', '.join(lowest())}")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
