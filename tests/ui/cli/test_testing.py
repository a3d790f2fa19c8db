"""The pytest plugin: claims of scenario files as tests, for those who ask for it."""

import subprocess
import sys
from pathlib import Path

import pytest

SCENARIO = """
scenario: shop
run: {duration: 20s, warmup: 1s}
services: {api: {cpu: exponential(4ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
expect: [mean < 1s, mean > 1s]
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "shop.yaml").write_text(SCENARIO)
    (tmp_path / "other.yaml").write_text("not: a scenario\n")
    (tmp_path / "test_quiet.py").write_text(
        "import sys\n\n\ndef test_nothing_is_imported():\n    assert 'sim' not in sys.modules\n"
    )
    return tmp_path


def run_pytest(project: Path, *options: str) -> str:
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-q", *options]
    return subprocess.run(command, cwd=project, capture_output=True, text=True, check=False).stdout


def test_the_pytest_plugin_costs_nothing_without_its_option(project: Path) -> None:
    assert "1 passed" in run_pytest(project)


@pytest.mark.slow
def test_each_claim_is_a_test(project: Path) -> None:
    said = run_pytest(project, "--dsim", "shop.yaml")
    assert "1 failed, 1 passed" in said
    assert "must be above 1 s" in said and "Traceback" not in said


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        "-p sim.ui.testing",
        "-p no:dsim -p sim.ui.testing",
        "--disable-plugin-autoload -p dsim",
        "--disable-plugin-autoload -p sim.ui.testing",
    ],
)
def test_claims_are_collected_once_however_the_plugin_is_loaded(project: Path, options: str) -> None:
    assert "2 tests collected" in run_pytest(project, *options.split(), "--collect-only", "--dsim", "shop.yaml")


@pytest.mark.parametrize("file", ["sim.py", "sim/__init__.py"])
def test_a_project_can_have_its_own_module_sim(tmp_path: Path, file: str) -> None:
    (tmp_path / file).parent.mkdir(exist_ok=True)
    (tmp_path / file).write_text("IS_OWN = True\n")
    (tmp_path / "test_own.py").write_text("import sim\ndef test_own(): assert sim.IS_OWN\n")
    assert "1 passed" in run_pytest(tmp_path)


def test_a_project_can_have_its_own_option_dsim(project: Path) -> None:
    (project / "conftest.py").write_text("def pytest_addoption(parser): parser.addoption('--dsim')\n")
    assert "1 passed" in run_pytest(project, "--dsim=fast")


@pytest.mark.slow
def test_a_project_can_require_an_option(project: Path) -> None:
    (project / "conftest.py").write_text("def pytest_addoption(parser): parser.addoption('--env', required=True)\n")
    assert "1 passed" in run_pytest(project, "--env=staging")
    assert "--env" in run_pytest(project, "--help")
