"""What was written for the released version (40521cba): scenario files, programs, scripts and plugins."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from sim.moved import MOVED
from sim.plugins import load_plugin
from sim.scenario import load_text
from tests.compatibility.surface import surface

HERE = Path(__file__).parent
SCENARIOS = [text.partition("\n") for text in (HERE / "scenarios.yaml").read_text().split("\n---\n")]
NEEDS = " needs "


@pytest.mark.parametrize("text", [text for _, _, text in SCENARIOS], ids=[name[2:] for name, _, _ in SCENARIOS])
def test_scenario_files(text: str) -> None:
    """They use most keys of the language, and resolve."""
    scenario = load_text(text, "released.yaml")
    assert set(scenario.models) == set(scenario.variants)


def test_every_public_name_is_still_there() -> None:
    """The list only grows. Who has to give something new breaks callers, too."""
    released, today = set((HERE / "surface.txt").read_text().splitlines()), surface()
    assert sorted(line for line in released - today if NEEDS not in line) == []
    more = {line for line in today - released if NEEDS in line}
    assert sorted(line for line in more if line.partition(NEEDS)[0] in released) == []


@pytest.mark.parametrize("old", MOVED)
def test_modules_that_moved_are_found_by_their_old_names(old: str) -> None:
    with pytest.warns(DeprecationWarning, match=f"is now {MOVED[old]}"):
        assert import_module(old) is import_module(MOVED[old])


def test_plugins() -> None:
    """They find all that they import, and are registered."""
    for file in sorted((HERE / "plugins").glob("*.py")):
        load_plugin(file)
    scenario = load_text((HERE / "plugins" / "shop.yaml").read_text(), "shop.yaml")
    assert not scenario.without_plugin


@pytest.mark.slow
def test_plugins_run() -> None:
    """Compiling them takes a while."""
    from sim.experiment import run_scenario

    test_plugins()
    text = (HERE / "plugins" / "shop.yaml").read_text()
    results = run_scenario(load_text(text, "shop.yaml"), replications=1)
    assert all(run.stopped is None for run in results.runs)
