"""A state of the page as a variant of the file: every other character of the file stays."""

import difflib
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.scenario import Scenario, load, load_text
from sim.scenario.yaml.reader import read_tree
from sim.ui.page.controls.injected_faults import scenario_of_state
from sim.ui.page.editing.patch import patch_text, save_as_variant

SYSTEM = """\
# My shop.
scenario: s   # its name
run: {duration: 10s}

services:
  shop: {instances: 2, steps: [{cpu: 1ms}, {call: db, timeout: 50ms}]}

  db: {instances: 3, io: 5ms}   # 3 are enough
traffic: {users: {to: shop, arrivals: poisson(80/s)}}
"""
CRASH = {"do": "crash", "target": "db-host-2", "at_s": 3.0, "for_s": 1.0}
STYLES = {
    "no variants": "",
    "block": "variants:\n  plain: {}\n  fast:   # with half of the time\n    services: {db: {io: 2ms}}\n\n# The end.\n",
    "one line": "variants: {plain: {}, fast: {services: {db: {io: 2ms}}}}  # two\nbaseline: plain\n",
    "some lines": "variants: {\n  plain: {},  # as it is\n  fast: {services: {db: {io: 2ms}}},  # more\n  }\n",
    "text at the end": "variants:\n  plain: {}\n  fast:\n    title: |\n      Fast\n\nexpect: [p99 < 1s]\n",
    "a list at the end": "variants:\n  plain: {}\n  fast:\n    traffic:\n      users:\n        labels:\n        - a\n",
    "replaced": "variants: {plain: {}, fast: {replace: [services], services: {shop: {cpu: 2ms}}}}\n",
}
FORMS = {
    "as it is": str,
    "indented by 4": lambda text: text.replace("  ", "    "),
    "without a last line break": lambda text: text.rstrip("\n"),
    "from Windows": lambda text: "\ufeff" + text.replace("\n", "\r\n"),
    "with an end mark": lambda text: text + "...\n",
}


def state(scenario: Scenario, *acts: dict[str, Any], **changes: str) -> dict[str, Any]:
    return {"variant": scenario.variants[-1], "set": changes, "acts": list(acts)}


@pytest.mark.parametrize(
    "style, form",
    [
        *((style, "as it is") for style in STYLES),
        *((style, form) for style in ("block", "one line") for form in list(FORMS)[1:]),
    ],
)
def test_only_the_new_variant_is_added(style: str, form: str, tmp_path: Path) -> None:
    path = tmp_path / "s.yaml"
    before = FORMS[form](SYSTEM + STYLES[style])
    path.write_bytes(before.encode())
    scenario = load(path)
    acts = [] if style == "replaced" else [CRASH]
    given = state(scenario, *acts, **{"run.load": "150%", "services.shop.instances": "4"})
    assert save_as_variant(scenario, given, "mine") == "mine"

    after = path.read_bytes().decode()
    steps = difflib.SequenceMatcher(None, before, after, autojunk=False).get_opcodes()
    assert {step[0] for step in steps} == {"equal", "insert"}
    assert after.count("\r\n") == (after.count("\n") if form == "from Windows" else 0)
    read = load(path)
    assert read.variants == (*scenario.variants, "mine")
    assert read.models["mine"].faults == scenario_of_state(scenario, given).models[given["variant"]].faults
    assert [read.models[v].services for v in scenario.variants] == [m.services for m in scenario.models.values()]


def test_an_included_file_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "parts.yaml").write_text(SYSTEM.replace("scenario: s   # its name\n", "") + STYLES["block"])
    path = tmp_path / "s.yaml"
    path.write_text("scenario: s\ninclude: parts.yaml\n")
    scenario = load(path)
    save_as_variant(scenario, state(scenario, **{"run.load": "50%"}), "mine")
    assert path.read_text("utf-8") == (
        "scenario: s\ninclude: parts.yaml\nvariants: {mine: {run: {load: 50%}, services: {db: {io: 2ms}}}}\n"
    )


def test_the_patch_can_be_pasted() -> None:
    scenario = load("quickstart")
    given = {"variant": "microservices", "set": {"defaults.calls.balance": "power_of_two"}, "acts": []}
    pasted = patch_text(scenario, given).removeprefix("variants:\n")
    read = load_text(scenario.text.replace("variants:\n", f"variants:\n{pasted}"), "f.yaml")
    found = read.models["microservices_changed"]
    assert found.services == scenario_of_state(scenario, given).models["microservices"].services
    assert max(map(len, pasted.splitlines())) <= 120


def test_changes_without_effect_are_left_out() -> None:
    """The monolith calls nobody."""
    scenario = load("quickstart")
    given = {"variant": "monolith", "set": {"defaults.calls.balance": "random", "run.load": "100%"}, "acts": []}
    assert patch_text(scenario, given).startswith("# Nothing is changed.")


@pytest.mark.parametrize(
    "name, text, sentence",
    [
        ("plain", STYLES["block"], "There is a variant plain already"),
        ("my variant", "", "The name of a variant: got 'my variant'"),
        ("mine", "expect: [p99 < 1s]\nvariants: {plain: {}}\n---\n", "was changed a moment ago"),
        ("mine", STYLES["block"] + "expect: [{that: users.p99 < 1s}]\n", "the file would be invalid"),
    ],
)
def test_an_unsavable_state_gets_a_readable_error(name: str, text: str, sentence: str, tmp_path: Path) -> None:
    path = tmp_path / "s.yaml"
    path.write_text(SYSTEM + text.replace("---\n", ""))
    scenario = load(path)
    if "---" in text:
        path.write_text(SYSTEM)
    before = path.read_text("utf-8")
    changes = {"run.replications": "9"} if "invalid" in sentence else {"run.load": "50%"}
    with pytest.raises(DsimError, match=sentence):
        save_as_variant(scenario, state(scenario, **changes), name)
    assert path.read_text("utf-8") == before
    assert [entry.name for entry in tmp_path.iterdir()] == ["s.yaml"]


ALIASES = """\
scenario: phantom
run: {duration: 20s, replications: 2}
stores: {log: {kafka@4.0: {topics: {orders: {}}}}}
services:
  mailer: {io: 5ms, consume: {log.orders: {max.poll.records: 100}}}
traffic: {orders: {to: log.orders, arrivals: poisson(20/s)}}
"""


@pytest.mark.parametrize(
    "key, value, patch",
    [
        ("run.load", "110%", {"run": {"load": "110%"}}),
        ("services.mailer.io", "6ms", {"services": {"mailer": {"io": "6ms"}}}),
        (
            "services.mailer.consume.log.orders.max_poll_records",
            "50",
            {"services": {"mailer": {"consume": {"log.orders": {"max_poll_records": 50}}}}},
        ),
    ],
)
def test_another_spelling_of_a_key_is_no_change(key: str, value: str, patch: dict[str, Any], tmp_path: Path) -> None:
    path = tmp_path / "s.yaml"
    path.write_text(ALIASES)
    scenario = load(path)
    moved = state(scenario, **{key: value})
    assert read_tree(patch_text(scenario, moved), "patch")[0]["variants"]["baseline_changed"] == patch
    save_as_variant(scenario, moved, "mine")
    assert read_tree(path.read_text("utf-8"), "saved")[0]["variants"]["mine"] == patch
