"""Lines without effect: the scenario runs with a note, which is an error in strict mode."""

import re

import pytest

from sim.core.errors import ScenarioErrors
from sim.scenario import load_text
from sim.scenario.notes import Caveat, raise_notes_as_errors, summarize_notes
from tests.scenario.files.texts import CLAIM, IDLE, texts

CASES = texts(IDLE)


def test_there_are_enough_idle_scenarios() -> None:
    assert len(CASES) >= 50


@pytest.mark.parametrize("name", CASES)
def test_each_idle_line_has_its_note(name: str) -> None:
    """The comments have the sentences of those who are strict."""
    expected = CLAIM.findall(CASES[name])
    notes = load_text(CASES[name], f"{name}.yaml", folder=IDLE).notes
    assert expected, "nothing is expected"
    with pytest.raises(ScenarioErrors) as caught:
        raise_notes_as_errors(notes)
    assert [message.removeprefix(f"{name}.yaml:") for message in caught.value.messages] == expected
    for note in notes:
        assert re.fullmatch(r"No effect: [^;\n]+\.", str(note))
        assert note.reason in str(note)
        assert note.advice


SHOP = """\
scenario: s
nodes: {app: {count: 2, zones: [a, b, c]}}
services:
  web: {nodes: app, steps: [{call: db}], start: {boot: 20s}, response: 20kB}
  db: {nodes: app, cpu: 5ms}
traffic: {users: {to: web, arrivals: poisson(200/s)}}
"""


def test_a_note_is_a_sentence() -> None:
    sizes = "no link has a latency, a bandwidth or a loss"
    assert [str(note) for note in load_text(SHOP + "stores: {hot: redis}\n", "f.yaml").notes] == [
        "No effect: c in zones of app, since app has only 2 nodes.",
        "No effect: start of web, since nothing stops or crashes.",
        f"No effect: response of web, since {sizes}.",
        "No effect: stores.hot, since no service uses it.",
    ]


def test_three_notes_are_shown_and_the_others_counted() -> None:
    notes = load_text(SHOP, "f.yaml").notes
    assert summarize_notes(notes, "f.yaml") == [str(note) for note in notes]
    assert summarize_notes([*notes, *notes], "f.yaml") == [*map(str, notes), "and 3 more: dsim explain f.yaml"]


def test_warnings_are_neither_left_out_nor_merged() -> None:
    notes = load_text(SHOP, "f.yaml").notes
    warnings = [Caveat(f"the rate table of {name} ends early", "", "Shorten the run") for name in "abcde"]
    lines = summarize_notes([*notes, *notes, *warnings], "f.yaml")
    assert lines == [*map(str, notes), *map(str, warnings), "and 3 more: dsim explain f.yaml"]


def test_a_line_that_matters_in_one_variant_has_an_effect() -> None:
    variants = "variants: {plain: {}, crash: {failures: {x: {at: 9s, crash: app-1}}}}\n"
    assert "start" not in " ".join(note.what for note in load_text(SHOP + variants, "f.yaml").notes)


def test_a_line_that_is_left_over_in_a_variant_names_it() -> None:
    variants = "variants: {plain: {}, calm: {services: {web: {drain: 5s}}}}\n"
    [*_, note] = load_text(SHOP + variants, "f.yaml").notes
    assert str(note) == "No effect: drain of web, since nothing tells web to stop (in variant calm)."


def test_what_begins_after_the_end_is_left_out() -> None:
    """So a quick look at the first seconds needs no other file."""
    text = SHOP + "failures: {night: {at: 9s, crash: app-1}, day: {at: 1s, crash: app-2, for: 1s}}\n"
    short = load_text(text, "f.yaml", {"run.duration": "5s"})
    assert [fault.name for fault in short.resolve("baseline").faults] == ["day"]
    assert "No effect: failures.night, since the run ends at 5s." in map(str, short.notes)


def test_of_two_equal_restarts_one_happens() -> None:
    restarts = "failures: {a: {at: 9s, restart: db-1, for: 1s}, b: {at: 9s, restart: db-1, for: 1s}}\n"
    assert len(load_text(SHOP + restarts, "f.yaml").resolve("baseline").faults) == 1
