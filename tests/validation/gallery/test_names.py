"""The gallery is found by name from any folder, and a person's own files come first."""

from pathlib import Path

import pytest

from sim.core.errors import DsimError
from sim.scenario.gallery import gallery_scenarios, locate_scenario_file
from tests.validation.gallery.gallery import loaded


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_a_name_is_the_scenarios_own() -> None:
    assert all(loaded(locate_scenario_file(name)).name == name for name in gallery_scenarios())


def test_the_folder_may_stand_before_the_name() -> None:
    assert locate_scenario_file("availability/zones") == locate_scenario_file("zones") == gallery_scenarios()["zones"]


def test_own_files_come_first() -> None:
    Path("quickstart.yaml").write_text("mine")
    assert locate_scenario_file("quickstart") == Path("quickstart.yaml")
    Path("quickstart").write_text("mine")
    assert locate_scenario_file("quickstart") == Path("quickstart")


@pytest.mark.parametrize(
    "given, near",
    [
        ("quikstart", "quickstart"),
        ("quickstart.yaml", "quickstart"),
        ("scenarios/quickstart.yaml", "quickstart"),
        ("elsewhere/zones", "zones"),
        ("shpo", "shop.yaml"),
    ],
)
def test_a_misspelled_name_suggests_the_nearest(given: str, near: str) -> None:
    Path("shop.yaml").touch()
    with pytest.raises(DsimError, match=f"^{given}: there is no such file; did you mean {near}?"):
        locate_scenario_file(given)


def test_an_unknown_name_points_to_the_list() -> None:
    with pytest.raises(DsimError, match="that dsim list shows"):
        locate_scenario_file("abc")
