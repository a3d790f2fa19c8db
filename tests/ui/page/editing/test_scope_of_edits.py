"""An edit for all variants reaches each of them, however it is written, and keeps their other differences."""

import json
from itertools import product
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.scenario import load_text
from sim.ui.page.editing.canvas import Gesture, draw
from sim.ui.page.editing.link import LinkContent

SHARED = """\
nodes: {hosts: {count: 3, zones: [a, b, c]}}
network: {between: [{zones: [a, c], bandwidth: 50Mbps}]}
services:
  web: {nodes: hosts, instances: 2, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: hosts, cpu: 2ms}
  spare: {nodes: hosts, cpu: 1ms}
traffic: {users: {to: web, arrivals: poisson(9/s)}}
variants:
"""
VARIANTS = """\
  plain: {}
  nested:
    network: {between: [{zones: [a, c], bandwidth: 200Mbps}]}
    services: {web: {instances: 4, steps: [{cpu: 3ms}, {io: 1ms}, {call: api}]}, spare: {instances: 2}}
  dotted: {network.between.0.bandwidth: 1Gbps, services.web.instances: 5, services.spare.instances: 3}
  replacing:
    replace: [services]
    services: {web: {steps: [{call: api}]}, api: {cpu: 4ms}, spare: {cpu: 2ms}}
"""
NAMES = ["plain", "nested", "dotted", "replacing"]
LINK, CALL = {"zones": ["b", "c"], "bandwidth": "10Mbps"}, {"call": "spare"}
CHANGES = {
    "set a value": ("services", lambda services: services["web"].update(instances=7)),
    "add a part": ("services", lambda services: services.update(extra={"cpu": "1ms"})),
    "delete a part": ("services", lambda services: services.pop("spare")),
    "add a step": ("services", lambda services: services["web"]["steps"].append(CALL)),
    "change a step": ("services", lambda services: services["web"]["steps"][-1].update(timeout="1s")),
    "replace a step": ("services", lambda services: services["web"]["steps"].__setitem__(-1, CALL)),
    "add a link": ("network", lambda network: network["between"].append(LINK)),
    "change a link": ("network", lambda network: network["between"][0].update(latency="9ms")),
}


def drawn(text: str, variant: str, **gesture: Any) -> dict[str, Any]:
    scenario = load_text(SHARED + VARIANTS, "my.yaml")
    return draw(scenario, LinkContent("my.yaml", text, ()), variant, Gesture.from_json(gesture))


def designs(found: dict[str, Any]) -> dict[str, Any]:
    return json.loads(json.dumps(dict(found["content"]["variants"])))


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_is_made_in_exactly_the_variants_in_scope(change: str) -> None:
    (section, make), before, checks = CHANGES[change], drawn(SHARED + VARIANTS, "plain"), 0
    for selected, shared in product(NAMES, (False, True)):
        wanted = designs(before)
        for name in NAMES if shared else [selected]:
            make(wanted[name][section])
        edits = [{"path": [section], "value": wanted[selected][section]}]
        found = drawn(before["text"], selected, edits=edits, shared=shared)
        assert found["problems"] == [] and "remark" not in found
        assert designs(found) == wanted, (selected, shared)
        checks += 1
    assert checks == 8


ONE_HAS_MORE = SHARED + "  plain: {}\n  more: {services: {extra: {nodes: hosts, cpu: 1ms}}}\n"


def test_a_variant_without_the_part_is_named() -> None:
    found = drawn(ONE_HAS_MORE, "more", edits=[{"path": ["services", "extra", "cpu"], "value": "2ms"}])
    assert found["text"] == ONE_HAS_MORE.replace("cpu: 1ms}}}", "cpu: 2ms}}}") and "to plain" in found["remark"]


def test_a_change_that_breaks_another_variant_is_refused() -> None:
    with pytest.raises(DsimError, match=r"Edit this variant.* only more"):
        drawn(ONE_HAS_MORE, "more", edits=[{"path": ["traffic", "users", "to"], "value": "extra"}])


@pytest.mark.parametrize("shared", [False, True])
def test_a_fault_of_a_part_stays_in_the_variant_that_has_it(shared: bool) -> None:
    fault = {"path": ["failures"], "value": {"down": {"at": "2s", "crash": "extra-1"}}}
    found = drawn(ONE_HAS_MORE, "more", edits=[fault], shared=shared)
    assert ["failures" in design for design in designs(found).values()] == [False, True]
    assert found["problems"] == [] and "to plain" in found["remark"]


def test_a_slider_is_kept_where_it_applies_even_if_the_selected_variant_lacks_it() -> None:
    found = drawn(ONE_HAS_MORE, "plain", overrides=["services.extra.instances=3"])
    assert designs(found)["more"]["services"]["extra"]["instances"] == 3 and found["problems"] == []


def test_a_change_of_a_list_is_written_where_the_other_variants_inherit_it() -> None:
    links = [{"zones": ["a", "c"], "bandwidth": "200Mbps"}, LINK]
    found = drawn(SHARED + VARIANTS, "nested", edits=[{"path": ["network", "between"], "value": links}])
    assert "10Mbps" in found["text"].partition("variants:")[0] and "  plain: {}\n" in found["text"]


def test_faults_that_change_in_one_variant_alone_are_pointed_out() -> None:
    text = "failures: {down: {at: 2s, crash: hosts-3}}\n" + ONE_HAS_MORE
    edits = [{"path": ["nodes", "hosts", "cores"], "value": 2}, {"path": ["failures", "down"]}]
    assert "faults of more alone" in drawn(text, "more", edits=edits, shared=False)["remark"]
