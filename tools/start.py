"""Do what `make demo` and `make test` do, on a machine without make: python tools/start.py demo test

This script needs only the standard library. It installs dsim into `.venv`, with the versions of the lock file.
"""

import argparse
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
ENVIRONMENT = ROOT / ".venv"
PYTHON = ENVIRONMENT / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python")
OLDEST_PYTHON = (3, 15)
DEMO_FOLDER = "runs/demo"


def run_module(*arguments: str, python: Path = PYTHON) -> None:
    """Run `python -m` in the project's folder. If it fails, exit with its status."""
    print("python -m", *arguments, flush=True)
    if status := subprocess.call([python, "-m", *arguments], cwd=ROOT):
        sys.exit(status)


def install(requirement: str) -> None:
    if not PYTHON.with_stem("pip").exists():
        run_module("venv", ENVIRONMENT.name, python=Path(sys.executable))
    options = "--quiet", "--no-compile", "--disable-pip-version-check", "--constraint", "requirements-dev.lock"
    run_module("pip", "install", *options, "--editable", requirement)


def demo() -> None:
    install(".")
    shutil.rmtree(ROOT / DEMO_FOLDER, ignore_errors=True)
    run_module("sim", "compare", "quickstart", "--out", DEMO_FOLDER)


def test() -> None:
    install(".[test]")
    run_module("ruff", "check", ".")
    run_module("ruff", "format", "--check", ".")
    run_module("tests.compile_all")
    run_module("pytest", "-m", "quick")


def main() -> None:
    goals = {"demo": demo, "test": test}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("goals", nargs="+", choices=list(goals))
    chosen = parser.parse_args().goals
    if sys.version_info < OLDEST_PYTHON:
        sys.exit(f"dsim needs Python 3.15 or newer; this is {sys.version.split()[0]}")
    for goal in chosen:
        goals[goal]()


if __name__ == "__main__":
    main()
