"""Random gestures change only what they point at, in the variants in scope, and Undo restores the text."""

import json
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from typing import Any

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser

from sim.model import Model
from sim.scenario import Scenario, load_text
from sim.scenario.gallery import gallery_scenarios
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import Server, chromium, opened, wait_for_runs

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]

GESTURES = Path(__file__).with_name("pointed_gestures.js").read_text("utf-8")
DRAWING = Path(__file__).with_name("three-zones.yaml").read_text("utf-8")
SPARE = "nodes:\n  spare: {count: 2, cores: 2, zones: [d]}\n"
SYSTEMS = {
    "drawn": DRAWING,
    "drawn with variants": DRAWING.replace("nodes:\n", SPARE)
    + "variants: {first: {}, slow: {services.api.cpu: 2ms}}\n",
    **{name: gallery_scenarios()[name].read_text("utf-8") for name in ("quickstart", "backup", "partition")},
}
SEQUENCES = [(name, seed) for name in SYSTEMS for seed in range(1, 5 if name.startswith("drawn") else 3)]
LENGTH = 8
LAYOUT = "x-canvas"
RAW_ERROR = re.compile(r"got the unknown|Not changed|Drop a fault")
KeyPath = tuple[str, ...]


@cache
def loaded(text: str) -> Scenario:
    return load_text(text, "drawn.yaml")


def value_at(data: Any, path: KeyPath) -> Any:
    for key in path:
        data = data.get(key) if isinstance(data, dict) else None
    return data


def changed_keys(old: Any, new: Any, path: KeyPath = ()) -> Iterator[KeyPath]:
    if old != new and all(isinstance(one, dict | None) for one in (old, new)):
        for key in (old or {}) | (new or {}):
            yield from changed_keys(value_at(old, (key,)), value_at(new, (key,)), (*path, key))
    elif old != new:
        yield path


def names_in(data: Any) -> Iterator[str]:
    """Yield the texts within some data, without times and other quantities."""
    if isinstance(data, dict | list):
        for item in data.values() if isinstance(data, dict) else data:
            yield from names_in(item)
    elif isinstance(data, str) and not data[0].isdigit():
        yield data


def hosts_of(model: Model) -> dict[str, set[str]]:
    return {service.name: {one.node for one in service.all_instances} for service in model.services}


def group_of(machine: str) -> str:
    return machine.rpartition("-")[0]


@dataclass
class Step:
    """One gesture, as pointed_gestures.js reports it."""

    gesture: str
    message: str
    variant: str
    is_shared: bool
    drafts: list[dict[str, Any]]
    id: str = ""
    box: Any = None
    host: Any = None
    choice: Any = None
    is_added: bool = False

    def __repr__(self) -> str:
        return f"{self.gesture} {self.id or self.box['name']} {self.choice or ''} ({self.message})"

    @property
    def is_made(self) -> bool:
        return bool(self.drafts[0]["text"] != self.drafts[1]["text"])

    @cached_property
    def models(self) -> list[Model]:
        return [loaded(draft["text"]).resolve(self.variant) for draft in self.drafts]

    @property
    def name(self) -> str:
        """The name of the machine, instance or zone that it points at."""
        return str(self.box["subjects"][0].partition(" ")[2])

    def designs(self, variant: str) -> list[dict[str, Any]]:
        contents = (draft["content"] for draft in self.drafts)
        return [dict(one["variants"])[variant] | {LAYOUT: one["common"].get(LAYOUT)} for one in contents]

    def machines(self) -> set[str]:
        """Return the machines that it points at."""
        if self.box["kind"] == "zone":
            return {node.name for node in self.models[0].nodes if node.zone == self.name}
        return {self.name}

    def own_keys(self) -> list[str]:
        """Return patterns for the keys of its target."""
        placement = r"(\.[^.]+)?\.(nodes|zone|instances)"
        if self.gesture == "nudge":
            return [f"{LAYOUT}.{self.id}"]
        if self.gesture in ("strike", "drop"):
            return [r"failures\..*"]
        if self.gesture == "tick":
            return [self.id + placement, rf"nodes.{self.id.partition('.')[2]}_hosts\..*"]
        cards = rf"{LAYOUT}\..*"  # they follow their parts into frames
        if self.gesture == "host":
            return [rf"\w+\.{self.choice}{placement}", rf"nodes.{self.choice}_hosts\..*", cards]
        if self.box["kind"] == "link":
            return ["network.between", cards]
        groups = {group_of(machine) for machine in self.machines()}
        guests = [name for name, hosts in hosts_of(self.models[0]).items() if groups & set(map(group_of, hosts))]
        keys = [*(rf"nodes.{group}\..*" for group in groups), *(rf"\w+\.{name}{placement}" for name in guests)]
        return keys if self.gesture == "count" else [*keys, r"failures\..*", "network.between", cards]


def check_keys(step: Step) -> None:
    """Only the target's keys change, and in exactly the variants in scope. Faults and positions belong to all."""
    old, new = step.designs(step.variant)
    keys = list(changed_keys(old, new))
    assert [key for key in keys if not re.fullmatch("|".join(step.own_keys()), ".".join(key))] == []
    is_common = all(key[0] in ("failures", LAYOUT) for key in keys)
    remark = re.match(r"This does not apply to (.*), so", step.message)
    left_out = re.split(", | and ", remark[1]) if remark else []
    for variant in loaded(step.drafts[0]["text"]).variants:
        before, after = step.designs(variant)
        is_in_scope = variant == step.variant or step.is_shared or is_common
        others = {key for key in changed_keys(before, after) if key[0] != LAYOUT}
        assert others <= set(keys if is_in_scope else ()), variant
        for key in keys if is_in_scope and variant not in left_out else ():
            has_own_list = isinstance(value_at(before, key), list) and value_at(before, key) != value_at(old, key)
            if not has_own_list:  # such a list keeps its own items
                assert value_at(after, key) == value_at(new, key), (variant, key)


def check_fault(step: Step) -> None:
    old, new = (design.get("failures") or {} for design in step.designs(step.variant))
    [entry] = (entry for name, entry in new.items() if old.get(name) != entry)
    kind, places = step.box["kind"], list(names_in(entry))
    if kind == "link":
        assert sorted(places) == sorted(step.box["zones"])
    elif step.choice == "Zone outage":
        assert places == (step.box["zones"] or step.host["zones"])
    elif kind == "instance" and step.choice in ("Partition", "Packet loss"):
        assert f"machine {places[0]}" == step.host["name"]
    else:
        assert places[0] in (step.name, *step.machines())


def check_deletion(step: Step) -> None:
    if step.box["kind"] == "link":
        links = value_at(step.designs(step.variant)[1], ("network", "between")) or []
        assert set(step.box["zones"]) not in [set(link["zones"]) for link in links]
        return
    kept = [node.zone for node in step.models[0].nodes if node.name not in step.machines()]
    assert Counter(node.zone for node in step.models[1].nodes) == Counter(kept)


def check_count(step: Step) -> None:
    """A service that had one instance for each of its machines still has."""

    def has_one_each(design: dict[str, Any], model: Model, name: str) -> bool:
        groups = design["services"][name].get("nodes", [])
        machines = [
            node for node in model.nodes if group_of(node.name) in ([groups] if isinstance(groups, str) else groups)
        ]
        return bool(len(machines) == design["services"][name].get("instances", 1))

    old, new = step.designs(step.variant)
    for name in old.get("services", ()):
        assert has_one_each(new, step.models[1], name) or not has_one_each(old, step.models[0], name), name


def check_zone(step: Step) -> None:
    """A part gains or loses an instance in that zone, and stays on its shared machines in the other zones."""
    name = step.id.partition(".")[2]
    old, new = (
        {node.name: node.zone for node in model.nodes if node.name in hosts_of(model)[name]} for model in step.models
    )
    assert (step.choice in new.values()) == step.is_added
    groups = step.designs(step.variant)[0].get("nodes") or {}
    for machine in old:
        group = group_of(machine)
        if group in groups and group != f"{name}_hosts" and step.choice not in groups[group]["zones"]:
            assert group in map(group_of, new)


def check_host(step: Step) -> None:
    groups = set(map(group_of, hosts_of(step.models[1])[step.choice]))
    assert (group_of(step.name) in groups) == step.is_added


EFFECTS = {
    "nudge": lambda _: None,
    "tick": check_zone,
    "host": check_host,
    "delete": check_deletion,
    "strike": check_fault,
    "drop": check_fault,
    "count": check_count,
}


def check_step(step: Step) -> None:
    assert not RAW_ERROR.search(step.message)
    assert step.is_made or step.message, "nothing happened"
    if step.is_made:
        check_keys(step)
        EFFECTS[step.gesture](step)


def test_random_gestures_change_only_their_target(browser: Browser, server: Server) -> None:
    server.show(DRAWING)
    failures: dict[tuple[str, int], str] = {}
    made: Counter[str] = Counter()
    checked = 0
    with opened(server.address, (1366, 768), motion=False, browser=browser) as (tab, _):
        Canvas(tab).text()
        wait_for_runs(tab, 1)
        for name, seed in SEQUENCES:
            found = json.loads(tab.evaluate(GESTURES, [SYSTEMS[name], 7919 * seed + len(name), LENGTH]))
            steps = [Step(**step) for step in found["steps"]]
            assert found["undone"] == [step.drafts[0]["text"] for step in reversed(steps) if step.is_made]
            made.update(step.gesture for step in steps if step.is_made)
            for step in steps:
                checked += 1
                try:
                    check_step(step)
                except AssertionError as error:
                    failures.setdefault((name, seed), f"{step}: {str(error).splitlines()[0]}")
    assert not failures, f"{len(failures)} of {len(SEQUENCES)} sequences fail:\n" + "\n".join(
        map(str, failures.items())
    )
    assert checked == LENGTH * len(SEQUENCES)
    assert made.keys() == EFFECTS.keys() and min(made.values()) >= 3 and made.total() > checked / 2, made
