"""`dsim new`: a file that runs at once."""

from pathlib import Path

import pytest

import sim
from sim.scenario.gallery import gallery_scenarios
from tests.ui.cli.command import Command

MODELINE = "# yaml-language-server: $schema=schema.json\n"


dsim = Command("new")


@pytest.mark.quick
@pytest.mark.parametrize("source", ["minimal", "full"])
def test_a_new_scenario_runs_at_once(folder: Path, source: str) -> None:
    result = dsim("my-shop", "--from", source)
    assert result.exit_code == 0, result.output
    assert "dsim run my-shop.yaml" in result.stdout
    assert "dsim play my-shop.yaml" in result.stdout
    text = (folder / "my-shop.yaml").read_text("utf-8")
    assert text.startswith(MODELINE)
    assert text.count("#") > 3
    scenario = sim.load("my-shop.yaml")
    assert scenario.name == "my-shop"
    assert len(scenario.variants) == 2
    results = sim.run(scenario, replications=1)
    assert results.unstable() == {}
    assert (results.summary()["answered_share"] > 0.5).all()


@pytest.mark.quick
def test_the_name_may_be_that_of_the_file(folder: Path) -> None:
    (folder / "sub").mkdir()
    assert dsim("sub/shop.yaml").exit_code == 0
    assert sim.load("sub/shop.yaml").name == "shop"


@pytest.mark.quick
def test_nothing_is_overwritten(folder: Path) -> None:
    (folder / "shop.yaml").write_text("precious")
    assert "shop.yaml: already exists; nothing is overwritten, choose another name" in dsim.refused("shop")
    assert (folder / "shop.yaml").read_text("utf-8") == "precious"


@pytest.mark.quick
@pytest.mark.parametrize(
    "name, sentence",
    [
        ("2024", "must be a name"),
        ("my shop", "got 'my shop'; must be a name"),
        ("missing/shop", "there is no folder missing; create it first"),
        ("", "must be a name"),
    ],
)
def test_new_rejects_bad_input(name: str, sentence: str) -> None:
    assert sentence in dsim.refused(name)


@pytest.mark.slow
def test_every_scenario_of_the_gallery_can_be_copied_with_what_it_needs(folder: Path) -> None:
    for name in gallery_scenarios():
        result = dsim(f"my-{name}", "--from", name)
        assert result.exit_code == 0, result.output
        file = folder / f"my-{name}.yaml"
        assert file.read_text("utf-8").startswith(MODELINE)
        assert sim.load(file, plugins=folder.glob(f"{name}.py")).name == f"my-{name}"


@pytest.mark.quick
def test_a_copy_with_a_plugin_says_how_to_run_it(folder: Path) -> None:
    assert "dsim run mine.yaml --plugin join_idle_queue.py " in dsim("mine", "--from", "join_idle_queue").stdout


@pytest.mark.quick
def test_nothing_is_written_if_a_required_file_exists_with_other_content(folder: Path) -> None:
    (folder / "zones.yaml").write_text("precious")
    assert "zones.yaml: already exists" in dsim.refused("mine", "--from", "beyond-k-of-n")
