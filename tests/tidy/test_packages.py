"""The layout that CONTRIBUTING.md describes."""

import re
from importlib import import_module
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
HOMES = ["model/nodes", "model/network", "systems/failures", "systems/registries", "model/balancing"]


def test_no_module_or_folder_has_a_leading_underscore() -> None:
    files = [file.relative_to(ROOT) for file in ROOT.glob("sim/**/*.py")]
    marked = [file for file in files if any(re.match("_[^_]", part) for part in file.parts)]
    assert len(files) > 2000 and marked == []


@pytest.mark.parametrize("home", HOMES)
def test_the_home_of_a_part_leads_to_its_keys_kernel_code_and_tests(home: str) -> None:
    docstring = import_module(f"sim.{home.replace('/', '.')}").__doc__ or ""
    assert re.findall(r"^- (\w+):", docstring, re.MULTILINE) == ["Keys", "Kernel", "Tests"]
    paths = re.findall(r"`((?:sim|tests)/\S+)`", docstring)
    assert f"tests/{home}/" in paths and [path for path in paths if not (ROOT / path).exists()] == []
    assert f"`sim/{home}/`" in (ROOT / "CONTRIBUTING.md").read_text("utf-8")
