"""mypy and pyright accept the manual's Python, and reject misspelled names."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tools.reference import DOCS

pytestmark = pytest.mark.slow

PAGES = ("python", "own-logic", "processes")
START = """\
import sim
from sim.build import call, cpu, exponential, poisson
from sim.workloads import KeyValue
shop = sim.System()
shop.traffic("clients", to="kv", arrivals=poisson("200/s"), workload=KeyValue(keys=5, reads=0.8))
shop.expect("linearizable")
"""
MISTAKES = (
    'shop.service("db", instanses=3)',
    'shop.servise("db")',
    'sim.System(run={"duraton": "1min"})',
    'call("db", timout="1s")',
    'call("db", retry={"atempts": 2})',
    'call("db", balance={"power_of_two": {"choises": 3}})',
    'shop.variant("large", services={"db": {"instanses": 3}})',
    'shop.store("db", {"postgres": {"replikas": 2}})',
    'shop.service("db", cpu=poisson("1/s"))',
    'shop.service("db", steps=[exponential("1ms")])',
    'shop.traffic("users", to="db")',
    "cpu(0.001)",
    "from sim.build import exponental",
    "sim.runn(shop)",
    "sim.run(3)",
)
OPTIONS = {
    "mypy": ["--follow-imports=silent", "--ignore-missing-imports", f"--cache-dir={DOCS.parent}/.mypy_cache/manual"],
    "pyright": ["--pythonpath", sys.executable],
}


@pytest.mark.parametrize("checker", OPTIONS)
def test_a_type_checker_reports_exactly_the_mistakes(checker: str, tmp_path: Path) -> None:
    if checker == "pyright" and not shutil.which("node"):
        pytest.skip("pyright needs Node.js")
    for page in PAGES:
        blocks = re.findall(r"```python\n(.*?)```", (DOCS / f"guide/{page}.md").read_text("utf-8"), re.DOTALL)
        (tmp_path / f"{page.replace('-', '_')}.py").write_text("\n".join(blocks), "utf-8")
    (tmp_path / "mistakes.py").write_text(START + "\n".join(MISTAKES))
    (tmp_path / "pyrightconfig.json").write_text(json.dumps({"extraPaths": [str(DOCS.parent)]}))
    environment = os.environ | {
        "PYTHONPATH": str(DOCS.parent),
        "PYRIGHT_PYTHON_IGNORE_WARNINGS": "1",
    }  # no update check
    command = [sys.executable, "-m", checker, *OPTIONS[checker], "."]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    found = set(re.findall(r"(\w+)\.py:(\d+):(?:\d+ -)? error", done.stdout))
    expected = {("mistakes", str(line)) for line, _ in enumerate(MISTAKES, START.count("\n") + 1)}
    assert found == expected, done.stdout + done.stderr
