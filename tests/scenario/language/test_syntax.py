"""The fast and the full parser agree on values, line numbers and errors, also for malformed files."""

import random
from collections import Counter
from typing import Any

import pytest

from sim.core.errors import ScenarioErrors
from sim.scenario.yaml import reader, syntax
from sim.scenario.yaml.tree import YamlList, YamlMapping
from tests.validation.swarm.files import originals

PIECES = (
    ":", ": ", " ", "  ", "\n", "\n\n", "{", "}", "[", "]", ",", "#", " #", '"', "'", "-", "- ", "?", "? ", "|", ">-\n",
    "%", "@", "`", "a:1", '"a":1', "\\/", "é", "~", "null", "''", "\t", "\r", "&a ", "*a", "!a ", "---", "...", "\x85",
)  # fmt: skip


def seen(text: str) -> Any:
    """All that a reader can tell of a text."""
    try:
        value, problems = reader.parse_yaml_value(text, "f.yaml")
    except ScenarioErrors as errors:
        return errors.messages
    return with_lines(value), problems


def with_lines(value: Any) -> Any:
    if isinstance(value, YamlMapping):
        return [(key, value.marks[key].line, with_lines(value[key])) for key in value]
    if isinstance(value, YamlList):
        return [(value.marks[place].line, with_lines(item)) for place, item in enumerate(value)]
    return value


def edited(chance: random.Random) -> str:
    text, _ = chance.choice(originals())
    for _ in range(chance.randint(0, 3)):
        start = chance.randrange(len(text) + 1)
        text = text[:start] + chance.choice(PIECES) + text[start + chance.choice((0, 0, 1, 3)) :]
    return text


@pytest.mark.slow
@pytest.mark.parametrize("texts", [60, 5_000])
def test_both_parsers_read_the_same(texts: int, monkeypatch: pytest.MonkeyPatch) -> None:
    chance, quick, libyaml_events = random.Random(5), 0, syntax.libyaml_events
    accepted: list[str] = []

    def recording_events(text: str) -> list[Any] | None:
        if (events := libyaml_events(text)) is not None:
            accepted.append(text)
        return events

    for text, count in Counter(edited(chance) for _ in range(texts)).items():
        accepted.clear()
        monkeypatch.setattr(syntax, "libyaml_events", recording_events)
        found = seen(text)
        quick += count * (text in accepted)
        if accepted:  # otherwise the full parser has just read it
            monkeypatch.setattr(syntax, "libyaml_events", lambda text: None)
            assert seen(text) == found, text
    assert quick > texts / 5


@pytest.mark.parametrize("quick", [syntax.libyaml_events, lambda text: None], ids=["quick", "thorough"])
@pytest.mark.parametrize(
    "text, meant",
    [
        (
            "{title: Does it pay?, on: [yes, no], zone: 010}",
            {"title": "Does it pay?", "on": ["yes", "no"], "zone": "010"},
        ),
        ('{\n\t"a": [1,\t2]\n}', {"a": [1, 2]}),
        ("a: one\u2028line", {"a": "one line"}),
        ("{behaviour: shop:handle, a: 1e3}", {"behaviour": "shop:handle", "a": 1000.0}),
        ("a: &käufe.v2 {b: 1}\nc: [*käufe.v2]", {"a": {"b": 1}, "c": [{"b": 1}]}),
        ('%YAML 1.2\n---\n{"a":1, "b":"\\/"}', {"a": 1, "b": "/"}),
    ],
)
def test_files_are_yaml_1_2(text: str, meant: Any, quick: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(syntax, "libyaml_events", quick)
    assert reader.parse_yaml_value(text, "f.yaml") == (meant, [])


def test_error_positions_count_characters() -> None:
    """`dsim format` and the page cut the text there."""
    text = "käufe: 😀 →\nb: 1m30s\n"
    [event] = [event for event in syntax.parse_events(text) if getattr(event, "value", "") == "1m30s"]
    assert text[event.start_mark.index : event.end_mark.index] == "1m30s"


@pytest.mark.parametrize("piece", ["{", "[", "? ", "- "])
def test_nesting_is_bounded_in_keys_too(piece: str) -> None:
    assert seen(piece * 900) == ["f.yaml:1: nested more than 40 deep; must be flatter"]
