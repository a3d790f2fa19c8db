"""Every gallery scenario states its question, what to predict and what to look at."""

import pytest

from tests.scenario.files.texts import data_of
from tests.validation.gallery.gallery import FOLDER, NAMES, loaded

MODELINE = "# yaml-language-server: $schema="


@pytest.mark.parametrize("name", NAMES)
def test_the_scenario_states_its_lesson(name: str) -> None:
    text = (FOLDER / f"{name}.yaml").read_text("utf-8")
    assert text.startswith(f"{MODELINE}{'../' * name.count('/')}schema.json\n")
    document = data_of(text)
    assert document["scenario"] == name.rpartition("/")[2]
    assert document["question"].rstrip().endswith("?")
    assert all(document[key] for key in ("title", "predict", "look_at", "expect"))


@pytest.mark.parametrize("name", NAMES)
def test_every_line_has_an_effect(name: str) -> None:
    assert not loaded(FOLDER / f"{name}.yaml").notes
