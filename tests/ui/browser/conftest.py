"""One browser and one server for all tests. Each module writes its own scenario to the server's file."""

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from sim.core.plugins import load_plugin
from sim.scenario import Scenario, load_text
from sim.scenario.gallery import gallery_scenarios, plugins_of
from sim.scenario.yaml.files import read_scenario
from tests.ui.browser.tab import Server, launched, played

if TYPE_CHECKING:
    from playwright.sync_api import Browser


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with launched() as running:
        yield running


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    file = tmp_path_factory.mktemp("page") / "shop.yaml"
    file.write_text("services: {api: {cpu: 1ms}}\ntraffic: {users: {to: api, arrivals: poisson(9/s)}}\n")
    with played(file) as address:
        yield Server(file, address)


@pytest.fixture(scope="module")
def bundled() -> dict[Path, Scenario]:
    """The gallery and two large systems, by their files."""
    root = Path(__file__).parents[3]
    large = root / "benchmarks/scenarios/tickets.yaml", root / "tests/search/causes/rides.yaml"
    files = *gallery_scenarios().values(), *large
    for plugin in (plugin for file in files for plugin in plugins_of(file)):
        load_plugin(plugin)
    return {file: load_text(read_scenario(file), str(file), folder=file.parent, tries_play=False) for file in files}
