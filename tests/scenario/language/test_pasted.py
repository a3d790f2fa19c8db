"""Scenario files keep their meaning when editors, chats, wikis and word processors alter their formatting."""

from pathlib import Path

import pytest

from sim.core.errors import ScenarioErrors
from sim.scenario import load, load_text
from sim.scenario.yaml.reader import read_tree

PLAIN = """\
scenario: shop
title: Two zones
services:
  api:
    instances: 2
    steps:
      - cpu: 5ms
traffic:
  users: {to: api, arrivals: poisson(9/s), timeout: 250ms}
"""


def tree_of(text: str) -> dict[str, object]:
    tree, problems = read_tree(text, "f.yaml")
    assert not problems
    return tree


def refusal(text: str) -> str:
    with pytest.raises(ScenarioErrors) as caught:
        load_text(text, "f.yaml")
    [sentence] = caught.value.messages
    return sentence


@pytest.mark.parametrize(
    "text",
    [
        f"```yaml\n{PLAIN}```\n",
        f"\n  ~~~\n{PLAIN}",
        f"{PLAIN}```\n",
        PLAIN.replace(": ", ":\t"),
        PLAIN.replace("- ", "-\t"),
        PLAIN.replace("  ", "\xa0\xa0"),
        PLAIN.replace("  ", "\xa0 "),
        PLAIN.replace(": ", ":\xa0"),
        PLAIN.replace(": ", ":\u202f"),
        PLAIN.replace("2\n", "2\xa0\n").replace("api:", "api\u200b:\u200b"),
        PLAIN.replace("250ms", "“250ms”").replace("5ms\n", "„5ms“\n").replace("shop", "‘shop’"),
        PLAIN.replace("services:", "“services”:"),
        PLAIN.replace("\n", "\r\n"),
        PLAIN.replace("\n", "\r"),
        "\ufeff" + PLAIN,
    ],
)
def test_pasted_text_means_the_same_as_the_original(text: str) -> None:
    assert tree_of(text) == tree_of(PLAIN)


@pytest.mark.parametrize("dash", ["- ", "-\xa0"])
def test_a_step_of_several_lines_keeps_its_indentation(dash: str) -> None:
    text = PLAIN.replace("- cpu: 5ms", "- call: db\n        timeout: 1s").replace("Two zones", "Two “zones”")
    assert tree_of(text.replace("- ", dash))["services"]["api"]["steps"] == [{"call": "db", "timeout": "1s"}]


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-8-sig"])
def test_windows_encodings_are_read(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "windows.yaml"
    path.write_bytes(PLAIN.replace("zones", "Zönes").replace("\n", "\r\n").encode(encoding))
    assert load(path).title == "Two Zönes"


def test_text_inside_values_stays() -> None:
    title = "He said “two\xa0zones”\tis enough"
    assert tree_of(f"title: {title}\nx: 'a\xa0b'\n") == {"title": title, "x": "a\xa0b"}


@pytest.mark.parametrize(
    "title", ["Zones: does it pay?", "“Zones: a, b”", "@home: it's slow", '"Fast" or slow?', "`dsim`"]
)
def test_titles_are_free_text(title: str) -> None:
    assert tree_of(f"title: {title}\nservices: {{}}\n")["title"] == title.strip("“”")


def test_a_decimal_comma_in_braces_leads_to_no_other_number() -> None:
    with pytest.raises(ScenarioErrors) as caught:
        load_text(PLAIN.replace("250ms", "1,5"), "f.yaml")
    assert caught.value.messages[1].endswith("write 1.5ms or 1.5s")


def test_lines_keep_their_numbers() -> None:
    assert refusal("```yaml\n" + PLAIN.replace("250ms", "soon") + "```").startswith("f.yaml:10: traffic.users.timeout")


def test_merge_keys() -> None:
    tree = tree_of("a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc:\n  <<: [*a, *b]\n  x: 3\nd: {<<: *b}\n'<<': 5\n")
    assert tree["c"] == {"x": 3, "y": 1, "z": 2}
    assert tree["d"] == {"y": 2, "z": 2}
    assert tree["<<"] == 5


def test_an_error_in_a_merged_mapping_is_reported_at_its_source_line() -> None:
    text = PLAIN.replace("services:\n", "x-base: &base {cpus: 5ms}\nservices:\n  db:\n    <<: *base\n    cpu: 1ms\n")
    assert refusal(text).startswith("f.yaml:3: services.db.cpus: unknown key cpus")
    assert "must be a mapping" in refusal(PLAIN.replace("    instances: 2\n", "    <<: 3\n"))


def test_extension_keys_are_ignored() -> None:
    assert tree_of(f"x-owner: team {{a}}\n{PLAIN}") == tree_of(PLAIN)


@pytest.mark.parametrize(
    "text, sentence",
    [
        (f"Here it is:\n```yaml\n{PLAIN}```\n", "f.yaml:2: got the Markdown fence ```yaml with text around it"),
        (f"```\n{PLAIN}```\nRun it.\n", "such as 'Run it.' in line 12"),
        (f"My shop\n\n{PLAIN}", "f.yaml:1: got 'My shop' above the first key; put # before it"),
        (PLAIN.replace("    instances: 2", "    instances = 2"), "f.yaml:5: got 'instances = 2'; a key has a colon"),
        (
            PLAIN.replace("instances: 2", "instances: 2# or 3"),
            "f.yaml:5: services.api.instances: got '2# or 3'; a comm",
        ),
        (PLAIN.replace("instances: 2", "instances: 2 // or 3"), "write 2  # or 3"),
        (PLAIN.replace("250ms", "1,500ms"), "got timeout: 1,500ms; write timeout: 1500ms or timeout: 1.500ms"),
    ],
)
def test_messages_name_the_cause(text: str, sentence: str) -> None:
    assert sentence in refusal(text)
