"""A wheel and a git URL, installed outside the checkout, run the README's examples.

The new environment sees this one's dependencies, so nothing is downloaded. The git URL gives the last commit.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from tests.ui.cli.test_examples import ROOT, commands
from tests.ui.cli.test_readme import first_block

pytestmark = pytest.mark.slow


def output_of(*command: str | Path, folder: Path) -> str:
    variables = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, encoding="utf-8", errors="replace")
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def wheel(folder: Path) -> str:
    output_of(sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", folder, folder=ROOT)
    return str(next(folder.glob("*.whl")))


def git_url(folder: Path) -> str:
    if not shutil.which("git") or not (ROOT / ".git").exists():
        pytest.skip("needs git and a clone")
    return f"git+{ROOT.as_uri()}"


@pytest.mark.parametrize("source", [wheel, git_url])
def test_an_installation_runs_the_examples_of_the_readme(source, tmp_path: Path) -> None:
    requirement, environment = source(tmp_path), tmp_path / "environment"
    venv.create(environment)
    paths = sysconfig.get_paths("venv", {"base": environment})
    Path(paths["purelib"], "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    python, dsim = Path(paths["scripts"], "python"), Path(paths["scripts"], "dsim")
    options = "--no-deps", "--no-index", "--no-build-isolation", "--no-compile", "--ignore-installed"
    output_of(python, "-m", "pip", "install", *options, requirement, folder=tmp_path)
    assert output_of(python, "-c", "import sim; print(sim.__file__)", folder=tmp_path).startswith(str(environment))

    assert "worse microservices" in output_of(dsim, "compare", "quickstart", folder=tmp_path)
    (tmp_path / "shop.yaml").write_text(first_block("yaml"), "utf-8")
    [(command, shown)] = commands(first_block("console"), "$ ")
    printed = output_of(dsim, *command.split()[1:], folder=tmp_path)
    assert shown and all(" ".join(line.split()) in printed for line in shown), printed
    (tmp_path / "example.py").write_text(first_block("python"), "utf-8")
    assert output_of(python, "example.py", folder=tmp_path) == " ".join(first_block("text").split())
