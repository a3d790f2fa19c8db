"""`dsim list`: the gallery, and what the language offers."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from sim.core.distributions import DISTRIBUTIONS
from sim.core.traffic import ARRIVALS, KEYS
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.clients import CLIENTS
from sim.model.forms import STEP_FORMS
from sim.model.forms.clients import TRANSPORTS
from sim.model.limits import LIMITS
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.sections.profile_names import BUILT_IN
from sim.systems.failures import FAULT_FORMS
from sim.systems.rollouts import STRATEGIES
from sim.systems.stores import STORES
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
REGISTRIES = {
    "profiles": set(BUILT_IN),
    "policies": set(POLICIES),
    "limits": set(LIMITS),
    "filters": {name for kinds in FILTERS.values() for name in kinds} | set(CLIENTS),
    "strategies": set(STRATEGIES),
    "steps": set(STEP_FORMS),
    "faults": set(FAULT_FORMS),
    "transports": set(TRANSPORTS),
    "distributions": set(DISTRIBUTIONS),
    "arrivals": set(ARRIVALS),
    "keys": set(KEYS),
}


dsim = Command("list")


def test_the_gallery_fits_a_screen_in_any_folder() -> None:
    lines = dsim().stdout.splitlines()
    assert lines[0].split(maxsplit=1)[0] == "quickstart"
    assert set(" ".join(lines).replace(",", " ").split()) >= set(gallery_scenarios())
    assert "A cache, and its cold start" in dsim("questions").stdout
    assert len(lines) < 40
    entries = json.loads(dsim("--json").stdout)["scenarios"]
    assert {entry["scenario"] for entry in entries} == set(gallery_scenarios())
    assert all(entry["question"].endswith("?") for entry in entries), entries


def test_a_new_process_knows_all_kinds_of_parameters() -> None:
    assert "while:" in subprocess.check_output([sys.executable, "-m", "sim", "list", "strategies"], text=True)


def test_scenarios_of_a_folder(folder: Path) -> None:
    (folder / "here.yaml").write_text("scenario: here\ntitle: Here\nquestion: [What is, there?]\n")
    (folder / "other.yaml").write_text("compose: 3\n")
    assert dsim(".").stdout == "here.yaml\n    Here\n    What is there?\n"
    (folder / "deep" / "er").mkdir(parents=True)
    (folder / "deep" / "er" / "mine.yml").write_text("scenario: mine\n")
    assert dsim("deep").stdout == f"{Path('deep/er/mine.yml')}\n"


def test_a_file_that_cannot_be_read_is_listed_with_the_reason(folder: Path) -> None:
    (folder / "broken.yaml").write_text("scenario: [unclosed\n")
    result = dsim(".")
    assert result.exit_code == 0
    assert "broken.yaml:" in result.stdout.splitlines()[1]


@pytest.mark.parametrize("kind", REGISTRIES)
def test_everything_that_is_registered(kind: str) -> None:
    entries = json.loads(dsim(kind, "--json").stdout)[kind]
    assert {entry["name"] for entry in entries} == REGISTRIES[kind]
    for entry in entries:
        assert len(entry["does"]) > 15, entry
        assert not entry["does"].startswith("Source"), entry
        assert entry["name"] in entry["example"], entry
    text = dsim(kind).stdout
    assert all(entry["name"] in text for entry in entries)
    assert "\x1b" not in text


def test_policies_of_a_plugin() -> None:
    plugin = ROOT / "scenarios" / "plugins" / "join_idle_queue.py"
    entries = json.loads(dsim("policies", "--plugin", str(plugin), "--json").stdout)["policies"]
    assert "any_idle" in {entry["name"] for entry in entries}


def test_list_rejects_bad_input(folder: Path) -> None:
    (folder / "empty").mkdir()
    (folder / "file.yaml").write_text("scenario: s\n")
    for arguments, sentence in (
        (
            ("polices",),
            "policies, filters, limits, scalers, strategies, steps, faults, registries, stores, transports, "
            "distributions, arrivals, keys; did you mean policies?",
        ),
        (("breakers",), "did you mean filters?"),
        (("empty",), "there are no scenarios in empty; give a folder that has some, or begin one: dsim new shop"),
        (("file.yaml",), "is a file; give a folder, or look into the file with dsim explain file.yaml"),
    ):
        assert sentence in dsim.refused(*arguments)


def test_stores_with_their_versions() -> None:
    entries = json.loads(dsim("stores", "--json").stdout)["stores"]
    assert {entry["name"].split()[0] for entry in entries} == set(STORES)
    assert "redis (redis@7.4 or redis@8.8)" in {entry["name"] for entry in entries}


def test_a_profile_is_printed_with_its_sources_and_the_guide_has_its_evidence() -> None:
    assert "version: HAProxy 2.6" in dsim("HAProxy").stdout
    guide = (ROOT / "docs" / "guide" / "profiles.md").read_text("utf-8").splitlines()
    for name in BUILT_IN:
        profile = json.loads(dsim(name, "--json").stdout)
        [row] = [line for line in guide if line.startswith("| `") and f"`{name}`" in line.split("|")[1]]
        assert profile["sources"] and row.endswith(f"| {profile['evidence']} |")


def test_a_retry_preset_names_the_option_that_it_needs() -> None:
    [entry] = [
        one for one in json.loads(dsim("filters", "--json").stdout)["filters"] if one["example"] == "retry: haproxy"
    ]
    assert "option redispatch" in entry["does"] and "by default" not in entry["does"]
