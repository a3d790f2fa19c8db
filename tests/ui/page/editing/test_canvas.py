"""The canvas's gestures become minimal edits of the scenario's text."""

import codecs
import re
import shutil
from difflib import ndiff
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from sim.core.errors import DsimError
from sim.scenario import load, load_text
from sim.scenario.editing.rewriting import plain_document, rewrite
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.yaml.reader import parse_yaml_value
from sim.ui.page.editing.canvas import Gesture, draw, file_version, save_text
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.editing.source_file import WatchedFile
from tests.marks import slow_for

ROOT = Path(__file__).parents[4]
AWKWARD = (Path(__file__).parents[1] / "awkward.yaml").read_text("utf-8")
SMALL = "services: {api: {cpu: 1ms}}\ntraffic: {users: {to: api, arrivals: poisson(9/s)}}\n"
FILES = [
    *gallery_scenarios().values(),
    ROOT / "benchmarks/scenarios/tickets.yaml",
    ROOT / "tests/search/causes/rides.yaml",
]


def drawn(text: str, variant: str = "plain", origin: Path | None = None, **gesture: Any) -> dict[str, Any]:
    scenario = load(origin) if origin else load_text(SMALL, "small.yaml")
    return draw(scenario, LinkContent("my.yaml", text, ()), variant, Gesture.from_json({"own": True} | gesture))


def edit(key: str, text: str | None) -> list[dict[str, Any]]:
    return [{"path": [int(part) if part.isdigit() else part for part in key.split(".")], "yaml": text}]


def changed_lines(old: str, new: str) -> list[str]:
    return [line[0] + line[1:].strip() for line in ndiff(old.splitlines(), new.splitlines()) if line[0] in "+-"]


@pytest.mark.parametrize(
    "variant, key, value, added, removed",
    [
        ("plain", "services.web.instances", "3", ["instances: 3", "larger: {services.web.instances: 3}"], 1),
        ("plain", "services.web.cores", None, ["<<: {instances: 2}"], 1),
        ("plain", "services.web.steps.1", None, [], 2),
        ("plain", "services.web.steps.0.cpu", "2ms", ["- cpu: 2ms    # parsing", "cpu: 1ms"], 2),
        ("plain", "services.twin.cpu", "2ms", ["twin: {<<: *api, cpu: 2ms}"], 1),
        (
            "plain",
            "services.api.instances",
            "3",
            ["replicas: 3   # as in Kubernetes", "twin: {<<: *api, replicas: 2}"],
            2,
        ),
        ("plain", "stores.db.postgres.replicas", "2", ["stores: {db: {postgres: {replicas: 2}}}"], 1),
        ("plain", "traffic.users.timeout", "1s", ["arrivals: poisson(20/s), timeout: 1s, }"], 1),
        ("larger", "services.web.instances", "5", ["larger: {services.web.instances: 5}"], 1),
        (
            "larger",
            "services.web.cores",
            None,
            ["larger: {services.web.instances: 4, services: {web: {cores: null}}}"],
            1,
        ),
        ("larger", "run.replications", "2", ["run: {duration: 6s, warmup: 1s, replications: 2}"], 1),
    ],
)
def test_an_edit_changes_only_its_lines(
    variant: str, key: str, value: str | None, added: list[str], removed: int
) -> None:
    found = drawn(AWKWARD.replace("\n", "\r\n"), variant, edits=edit(key, value), shared=variant == "plain")
    lines = changed_lines(AWKWARD, found["text"])
    assert found["problems"] == [] and found["text"].count("\n") == found["text"].count("\r\n")
    assert [line[1:] for line in lines if line[0] == "+"] == added and len(lines) == len(added) + removed


@pytest.mark.slow
def test_random_changes_of_the_data_are_read_back() -> None:
    random, changed = np.random.default_rng(1), 0
    values = [1, "a: b", "2ms", [], {}, [1, {"x": 2}], {"y": {"z": "#"}}]
    for _ in range(20):
        text = AWKWARD
        for _ in range(4):
            wanted = parent = plain_document(text)
            while True:
                key = [*(parent if isinstance(parent, dict) else range(len(parent)))][random.integers(len(parent))]
                if not (isinstance(parent[key], dict | list) and parent[key] and random.random() < 0.85):
                    break
                parent = parent[key]
            value, action = values[random.integers(len(values))], random.integers(3)
            if action == 0:
                del parent[key]
            elif action == 1 and isinstance(parent, list):
                parent.insert(key, value)
            else:
                parent[f"new{changed}" if action == 1 else key] = value
            before, text = text, rewrite(text, wanted)
            changed += text != before
            assert parse_yaml_value(text, "") == (wanted, [])
            assert text.startswith("# Anchors") and text.endswith("# the end\n")
    assert changed >= 75


def test_carriage_returns_alone_are_kept_as_line_ends() -> None:
    assert rewrite("a: 1\r", {"a": 1, "b": 2}) == "a: 1\rb: 2\r"


def test_renaming_follows_references_and_keeps_comments() -> None:
    text = AWKWARD + "failures: {down: {at: 2s, crash: web-1}}\n"
    assert drawn(text, rename=["services", "web", "shop"])["text"] == text.replace("web", "shop")
    with pytest.raises(DsimError, match="is taken"):
        drawn(text, rename=["services", "web", "api"])


def test_edits_keep_an_include_but_cannot_name_another_file(tmp_path: Path) -> None:
    file, text = tmp_path / "my.yaml", "include: base.yaml  # shared\n"
    for name, content in (("base.yaml", SMALL), ("other.yaml", SMALL), ("times.csv", "0.1\n0.2\n"), (file.name, text)):
        (tmp_path / name).write_text(content, "utf-8")
    found = drawn(text, "baseline", file, edits=edit("services.api.instances", "2"))
    assert found["text"] == text + "\nservices:\n  api:\n    instances: 2\n"
    assert "include" not in found["file"]["text"]
    assert drawn(text.replace("base", "other"), "baseline", file)["problems"]
    assert drawn(text, "baseline", file, own=False)["problems"]
    assert drawn(text, "baseline", file, edits=edit("traffic.users.arrivals", "{trace: {file: times.csv}}"))["problems"]


def test_saving_keeps_the_encoding_and_refuses_conflicts_and_errors(tmp_path: Path) -> None:
    file, content = tmp_path / "my.yaml", codecs.BOM_UTF8 + AWKWARD.replace("\n", "\r\n").encode()
    file.write_bytes(content)
    opened = WatchedFile(file)
    present = file_version(opened.name, opened.scenario.text)
    assert save_text(opened, SMALL, "an older version") == {"is_saved": False, "on_disk": present}
    with pytest.raises(DsimError, match="would be invalid"):
        save_text(opened, "services: [", present["stamp"])
    assert save_text(opened, present["text"].replace("20/s", "30/s"), present["stamp"])["is_saved"]
    assert file.read_bytes() == content.replace(b"20/s", b"30/s")


SLOW_SCENARIOS = [
    "all-balancers", "all-reduce", "cache", "cache-stampede", "cdn", "etcd-sizing", "go-micro", "gray-failure",
    "map-reduce", "metastable", "orders", "outbox", "overload", "quickstart", "rides", "saas", "saga", "snapshare",
    "stream-lag", "tail-at-scale", "three-nines", "zones",
]  # fmt: skip


@pytest.mark.parametrize(
    "original", slow_for(FILES, [file for file in FILES if file.stem in SLOW_SCENARIOS]), ids=lambda path: path.stem
)
def test_a_bundled_scenario_is_saved_unchanged_after_an_edit_and_its_inverse(original: Path, tmp_path: Path) -> None:
    load(original)  # with its plugin
    file = Path(shutil.copytree(original.parent, tmp_path / "copy")) / original.name
    opened = WatchedFile(file)
    scenario = opened.scenario
    first = found = draw(scenario, None, "", Gesture())
    assert [name for name, _ in first["content"]["variants"]] == list(scenario.variants)
    position = re.search(r"^  registry: (\[.*])$", first["text"], re.MULTILINE)
    for value in ("[1, 2]", position and position[1]):
        before, found = found, drawn(found["text"], scenario.baseline, file, edits=edit("x-canvas.registry", value))
        assert found["text"] != before["text"]
    assert save_text(opened, found["text"], file_version(opened.name, first["text"])["stamp"])["is_saved"]
    assert file.read_bytes() == original.read_bytes()


def test_renaming_machines_follows_their_services_and_faults() -> None:
    text = SMALL.replace("cpu:", "nodes: rack, cpu:") + "nodes: {rack: {count: 2}}\n"
    text += "failures: {one: {at: 2s, crash: rack-2}, all: {at: 4s, pause: rack, for: 1s}}\n"
    found = drawn(text, "baseline", rename=["nodes", "rack", "hosts"])
    assert found["text"] == text.replace("rack", "hosts") and found["problems"] == []
