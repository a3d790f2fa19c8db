"""Every invalid scenario gives exactly the error messages that its comments expect."""

import os
import re

import pytest

from sim.core.errors import ScenarioErrors
from sim.scenario import load_text
from tests.scenario.files.texts import CLAIM, INVALID, texts

CASES = texts(INVALID)


def test_there_are_enough_invalid_scenarios() -> None:
    assert len(CASES) >= 850


@pytest.mark.parametrize("name", CASES)
def test_each_error_has_its_expected_message(name: str) -> None:
    """`…` in an expectation stands for anything: lists that grow with the language. Sentences name the file (perhaps an
    included one) and the line, have no line breaks, and nothing of Python's or pydantic's own words."""
    expected = CLAIM.findall(CASES[name])
    assert expected, "nothing is expected"
    with pytest.raises(ScenarioErrors) as caught:
        load_text(CASES[name], f"{name}.yaml", folder=INVALID)
    in_folder = re.compile(re.escape(f"{INVALID}{os.sep}") + r"(\S*)")
    told = [in_folder.sub(lambda path: path[1].replace(os.sep, "/"), message) for message in caught.value.messages]
    assert len(told) == len(expected), "\n".join(told)
    for sentence, pattern in zip(told, expected, strict=True):
        assert re.match(rf"({name}|parts/[\w-]+)\.yaml:\d+: \S", sentence)
        assert "\n" not in sentence
        assert not re.search(r"Input should|validation error|Traceback|<class|Error\b|None\b", sentence)
        short = sentence.removeprefix(f"{name}.yaml:")
        assert re.fullmatch(".*".join(map(re.escape, pattern.split("…"))), short), f"{short}\nis not\n{pattern}"
