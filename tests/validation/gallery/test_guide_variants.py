"""In the manual, each key that a variant changes has an effect, or the text says why not."""

import re
from pathlib import Path

import pytest

from sim.scenario import load_text
from tests.ui.cli.test_examples import DOCUMENTS, blocks
from tests.validation.gallery.reverted_keys import reverted_keys

EXAMPLES = [
    pytest.param(document, text, id=f"{document.stem}-{number}")
    for document in DOCUMENTS
    for number, (language, text) in enumerate(blocks(document))
    if language == "yaml" and text.startswith("scenario:") and re.search("^variants:", text, re.MULTILINE)
]
EXPLAINED = {
    ("round_robin", "balance"): "round_robin} # the default",
    ("read_2s", "read_timeout"): "A timeout of 2 s changes nothing.",
    ("autoscaled", "min"): "`min` has no effect in this run",
    ("keeps_its_list", "lease"): "the length of the lease no longer matters",
}
"""The words with which a page explains a key without effect, by the variant and the last part of the key."""
REPLACED_MAPPING = """
scenario: leases
run: {duration: 20s, warmup: 0s, replications: 1}
nodes: {app: {count: 2}, control: {count: 3}}
registry: {etcd: {nodes: control}}
services: {api: {nodes: app, instances: 2, io: 5ms}}
traffic: {users: {to: api, from: {zone: default}, arrivals: poisson(10/s)}}
failures: {stall: {at: 5s, partition: [{nodes: app}, {nodes: control}], for: 4s}}
variants:
  dotted: {registry.etcd.lease: 2s, registry.etcd.ignore_empty: true}
  replaced: {replace: [registry.etcd], registry.etcd: {lease: 2s, ignore_empty: true}}
"""


@pytest.mark.parametrize("document, example", EXAMPLES)
def test_each_changed_key_has_an_effect(document: Path, example: str, tmp_path: Path) -> None:
    for _, text in blocks(document):  # an example may include another one
        if name := re.match(r"scenario: (\S+)", text):
            (tmp_path / f"{name[1]}.yaml").write_text(text, "utf-8")
    page = document.read_text("utf-8")
    inert = [found for found in reverted_keys(load_text(example, "example", folder=tmp_path)) if found.is_inert]
    for found in inert:
        if not any(other.variant == found.variant and other.key.startswith(f"{found.key}.") for other in inert):
            reason = EXPLAINED.get((found.variant, found.key.rpartition(".")[2]))
            assert reason and reason in " ".join(page.split()), f"{found.key} has no effect in {found.variant}"


def test_a_key_is_found_to_be_inert_when_a_mapping_has_lost_another() -> None:
    found = reverted_keys(load_text(REPLACED_MAPPING, "example"))
    assert {one.variant: one.is_inert for one in found if one.key.endswith("ignore_empty")} == {
        "dotted": False,
        "replaced": True,
    }
