"""Faults injected on the page, and the conversion of page states to scenarios."""

from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.model import Once
from sim.scenario import load_text
from sim.ui.page.controls.injected_faults import available_faults, scenario_of_state, state_overrides

SHOP = load_text(
    """\
scenario: s
run: {duration: 10s}
nodes: {app: {count: 4, zones: [a, b]}, db: {count: 2, zones: [b]}}
network: {across_zones: {latency: 1ms}}
services:
  shop: {nodes: app, instances: 4, steps: [{cpu: 1ms}, {call: cart}, {call: db}]}
  cart: {nodes: app, instances: 4, cpu: 1ms}
  db: {nodes: db, instances: 2, io: 5ms}
traffic:
  users: {to: shop, from: {zone: a}, arrivals: poisson(80/s)}
  near: {to: shop, arrivals: poisson(8/s)}
failures: {app-1 dies: {at: 2s, crash: app-1, for: 1s}}
variants: {plain: {}, whole: {services: {cart: null, shop: {steps: [{cpu: 2ms}]}, db: null}, nodes: {db: null}}}
""",
    "f.yaml",
)


def state(*done: tuple[str, str], variant: str = "plain", **changes: str) -> dict[str, Any]:
    made = [{"do": do, "target": target, "at_s": 5.0, "for_s": 1.5} for do, target in done]
    return {"variant": variant, "set": {key.replace("__", "."): value for key, value in changes.items()}, "acts": made}


@pytest.mark.parametrize(
    "do, target, names",
    [
        ("crash", "app-2", ["app-2 dies"]),
        ("crash", "app-1", ["app-1 dies (2)"]),
        ("pause", "app-2", ["app-2 stalls"]),
        ("crash", "instance cart-2", ["cart-2 dies"]),
        ("slow", "instance cart-2", ["cart-2 slows down"]),
        ("pause", "instance db-1", ["db-1 stalls"]),
        ("slow", "app-2", ["app-2 slows down"]),
        ("crash", "b", ["zone b dies"]),
        ("pause", "a", ["zone a stalls (app-1)", "zone a stalls (app-3)"]),
        ("cut", "a", ["zone a is cut off"]),
        ("loss", "zone a", ["zone a loses packets"]),
        ("cut", "app-2", ["app-2 is cut off"]),
        ("loss", "app-2", ["app-2 loses packets"]),
        ("cut", "link a ↔ b", ["link a ↔ b is cut"]),
        ("delay", "link a ↔ b", ["link a ↔ b is slow"]),
        ("loss", "link a ↔ b", ["link a ↔ b loses packets"]),
        ("cut", "users → shop.main", ["users → shop is cut"]),
        ("cut", "near → shop.main", ["near → shop is cut"]),
        ("delay", "shop.main → db.main", ["slow network between the machines of shop and db"]),
        ("cut", "shop.main → cart.main", ["no network between app-1…4"]),
    ],
)
def test_each_injected_fault_has_a_plain_name(do: str, target: str, names: list[str]) -> None:
    _, *faults = scenario_of_state(SHOP, state((do, target))).models["plain"].faults
    assert [fault.name for fault in faults] == names
    assert {fault.when for fault in faults} == {Once(5.0, 1.5)}


def test_every_offered_fault_can_be_injected() -> None:
    targets = {"machine": "app-2", "zone": "b", "call": "users → shop.main"}
    for what, ways in available_faults(SHOP, "plain").items():
        for way in ways:
            assert len(scenario_of_state(SHOP, state((way["do"], targets[what]))).models["plain"].faults) > 1


@pytest.mark.parametrize(
    "given, sentence",
    [
        (state(("crash", "db-3"), nodes__db__count="3"), "Nothing runs on db-3"),
        (state(("crash", "zone c")), "Nothing runs in zone c"),
        (state(("slow", "c"), nodes__spare="{zones: [c]}"), "Nothing runs in zone c"),
        (state(("crash", "link a ↔ b")), "A link does not crash"),
        (state(("cut", "link a ↔ switch")), "only a link between two zones or regions"),
        (state(("crash", "app-9")), "got the unknown machine or zone app-9"),
        (state(services__db__instances="0"), "Instances of db: got 0; must be an integer from 1"),
        (state(("pause", "app-1"), variant="nobody"), "unknown variant nobody"),
    ],
)
def test_an_impossible_fault_gets_a_readable_error(given: dict[str, Any], sentence: str) -> None:
    with pytest.raises(DsimError) as told:
        scenario_of_state(SHOP, given)
    assert sentence in str(told.value)


def test_a_machine_that_a_knob_has_added_can_die() -> None:
    more = state(("crash", "app-5"), nodes__app__count="5", services__shop__instances="5")
    assert scenario_of_state(SHOP, more).models["plain"].faults[-1].target == "app-5"


def test_keys_of_other_variants_are_left_out() -> None:
    """A reader turns a knob, then looks at another variant."""
    whole = state(variant="whole", services__db__instances="1", run__load="200%")
    assert state_overrides(SHOP, whole) == {"run.load": "200%"}
    assert scenario_of_state(SHOP, whole).models["whole"].sources[0].arrivals.mean_rate(1.0) == 160.0
