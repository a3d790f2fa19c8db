"""Every runnable scenario names the schema that editors check it with, and the schema is the language's own."""

import json
import re
from pathlib import Path

import pytest

from sim.engine.measures import CLAIMED, MEASURES
from sim.engine.measures.workloads import guarantees
from sim.model.balancing import POLICIES
from sim.model.steps.process import PROCESSES
from sim.scenario import schema
from sim.systems.workloads.base import WORKLOADS
from tests.tidy.sources import ROOT

FOLDER = ROOT / "scenarios"
SCHEMA = FOLDER / "schema.json"
MODELINE = re.compile(r"# yaml-language-server: \$schema=(\S+)\n")


@pytest.mark.parametrize("path", sorted(FOLDER.rglob("*.yaml")), ids=lambda p: str(p.relative_to(ROOT)))
def test_a_scenario_names_the_schema(path: Path) -> None:
    first = MODELINE.match(path.read_text("utf-8"))
    assert first, f"{path.name} must begin with # yaml-language-server: $schema=…"
    assert (path.parent / first.group(1)).resolve() == SCHEMA


def test_the_schema_is_up_to_date(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, policy in list(POLICIES.items()):
        if not policy.__module__.startswith("sim."):
            monkeypatch.delitem(POLICIES, name)
    for registry in PROCESSES, WORKLOADS:  # other test modules define some
        for name, kind in list(registry.items()):
            if not kind.definition.__module__.startswith("sim."):
                monkeypatch.delitem(registry, name)
    for name, measure in guarantees().items():
        if name != "live" and not any(name in kind.guarantees for kind in WORKLOADS.values()):
            monkeypatch.delitem(MEASURES, measure.name)
            monkeypatch.delitem(CLAIMED, measure.claim)
    is_current = json.loads(SCHEMA.read_text("utf-8")) == schema()  # pytest would take minutes to show the difference
    assert is_current, "scenarios/schema.json is out of date; run make generated"
