"""The examples of the README, the tutorials and the main guides print and plot the same as when they were stored."""

import json
import math
import re
from difflib import unified_diff

import pytest

from tests.ui.cli.main_path import FOLDER, STORED_ENVIRONMENT, WALKTHROUGHS, environment, transcript

pytestmark = pytest.mark.quick

NUMBER = re.compile(r"(\d+\.\d+(?:e[-+]\d+)?)")
PLATFORM_CHARACTERS = re.compile(r"""[\s'"/\\\u2500-\u257f]""")
"""Spacing, the shell's quotes, path separators and the lines of tables."""
TOLERANCE = 2e-5
"""Covers one unit in the last of six significant digits."""


def are_close(expected: str, found: str) -> bool:
    """Return whether two transcripts differ only in the last digits of fractions, or in `PLATFORM_CHARACTERS`."""
    old_words, new_words = (PLATFORM_CHARACTERS.sub("", NUMBER.sub("#", text)) for text in (expected, found))
    numbers = zip(NUMBER.findall(expected), NUMBER.findall(found), strict=True)
    return old_words == new_words and all(
        math.isclose(float(old), float(new), rel_tol=TOLERANCE) for old, new in numbers
    )


def compare(expected: str, found: str, environment_changes: str) -> None:
    if found == expected:
        return
    if environment_changes and are_close(expected, found):
        pytest.skip(f"only last digits or the layout differ, and so does the environment: {environment_changes}")
    lines = ["The output has changed. If that is intended, run `make digests`, and say so in the commit."]
    if environment_changes:
        lines.append(f"The environment may be the cause ({environment_changes}); run this test without your change.")
    lines += unified_diff(expected.splitlines(), found.splitlines(), "stored", "now", lineterm="")
    pytest.fail("\n".join(lines), pytrace=False)


@pytest.mark.usefixtures("without_plugins")
@pytest.mark.parametrize("name", WALKTHROUGHS)
def test_the_output_is_unchanged(name: str) -> None:
    stored = json.loads(STORED_ENVIRONMENT.read_text("utf-8"))
    changes = [f"{key} is {value}, was {stored[key]}" for key, value in environment().items() if value != stored[key]]
    compare((FOLDER / f"{name}.txt").read_text("utf-8"), transcript(name), ", ".join(changes))


def test_each_stored_output_has_a_walkthrough() -> None:
    """The steps are found by their headings, so a renamed heading could otherwise drop one unnoticed."""
    assert {path.stem for path in FOLDER.glob("*.txt")} == set(WALKTHROUGHS)


def test_only_another_environment_excuses_last_digits_and_path_separators() -> None:
    expected, found = "0.123456 in demo/plots", "0.123457  in demo\\plots"
    with pytest.raises(pytest.skip.Exception, match="cpu is other"):
        compare(expected, found, "cpu is other")
    with pytest.raises(pytest.fail.Exception, match="make digests"):
        compare(expected, found, "")


@pytest.mark.parametrize("found", ["worse 99.61 of 500000", "worse -99.60 of 500000", "worse 99.60 of 500001", "worse"])
def test_no_environment_excuses_another_result(found: str) -> None:
    assert not are_close("worse 99.60 of 500000", found)
