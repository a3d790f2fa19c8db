"""Seeded results are the same as when their digests were stored."""

import json

import pytest
import yaml

from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES, STORES
from tests.kernel.digests import FOLDER, STORED, digests, environment, names

pytestmark = pytest.mark.quick

EXPECTED = json.loads(STORED.read_text("utf-8"))


def compare(name: str, found: dict[str, str], current: dict[str, str]) -> None:
    expected, stored = EXPECTED["runs"][name], EXPECTED["environment"]
    if found == expected:
        return
    changes = ", ".join(
        f"{key} is {value}, was {stored[key]}" for key, value in current.items() if value != stored[key]
    )
    if changes and found["rounded"] == expected["rounded"]:
        pytest.skip(f"only the last bits differ, and so does the environment: {changes}")
    cause = (
        f"Another CPU or library version may be the cause ({changes}). To find out, run this test without your change."
        if changes
        else "The CPU and the libraries are the same, so the cause is a change in dsim."
    )
    pytest.fail(
        f"The seeded results of {name} have changed. {cause} "
        "If the change is intended, run `make digests` and `make verify`, and say so in the commit.",
        pytrace=False,
    )


@pytest.mark.parametrize("name", EXPECTED["runs"])
def test_seeded_results_are_unchanged(name: str) -> None:
    compare(name, digests(name), environment())


def test_every_scenario_has_a_digest() -> None:
    assert names() == list(EXPECTED["runs"]), "tests/kernel/digested/digests.json is incomplete; run make generated"


def test_the_scenarios_use_every_registry_store_and_fault() -> None:
    documents = [yaml.safe_load(path.read_text("utf-8")) for path in FOLDER.glob("*.yaml")]
    parts = [part for document in documents for part in (document, *document["variants"].values())]
    registries = [part["registry"] for part in parts if "registry" in part]
    assert {kind if isinstance(kind, str) else next(iter(kind)) for kind in registries} == set(REGISTRIES)
    assert {kind for part in parts for store in part.get("stores", {}).values() for kind in store} == set(STORES)
    assert {key for part in parts for fault in part.get("failures", {}).values() for key in fault} >= set(FAULT_FORMS)


def test_a_mismatch_names_its_likely_cause() -> None:
    same, name = EXPECTED["environment"], "stores:kafka"
    last_bits = EXPECTED["runs"][name] | {"bits": "other"}
    with pytest.raises(pytest.fail.Exception, match="the cause is a change in dsim"):
        compare(name, last_bits, same)
    with pytest.raises(pytest.skip.Exception, match="cpu is other"):
        compare(name, last_bits, same | {"cpu": "other"})
    with pytest.raises(pytest.fail.Exception, match=r"library version may be the cause \(numpy is 9"):
        compare(name, last_bits | {"rounded": "other"}, same | {"numpy": "9"})
