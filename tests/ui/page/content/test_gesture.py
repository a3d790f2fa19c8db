"""Descriptions of changes, using the labels of the knobs."""

from typing import Any

from sim.ui.page.content.difference import describe_state_change

KNOB = {
    "key": "run.load",
    "label": "Load",
    "at": 1,
    "positions": [{"value": f"{share}%", "label": f"{4 * share}/s"} for share in (50, 100, 150)],
}


def state(variant: str = "monolith", **changes: str) -> dict[str, Any]:
    return {"variant": variant, "set": {key.replace("__", "."): value for key, value in changes.items()}, "acts": []}


def test_a_knob_change_is_described_by_its_old_and_new_value() -> None:
    assert describe_state_change(state(), state(run__load="150%"), [KNOB], [], []) == "Load: 400/s → 600/s"
    assert (
        describe_state_change(state(run__load="50%"), state(run__load="100%"), [KNOB], [], []) == "Load: 200/s → 400/s"
    )
    assert describe_state_change(state(run__load="100%"), state(), [KNOB], [], []) == ""


def test_variants_and_faults_are_described_by_name() -> None:
    assert describe_state_change(state("one_try"), state("two_tries"), [], ["a"], ["b"]) == "one try → two tries"
    broken = {**state(), "acts": [{"do": "crash", "target": "app-2", "at_s": 60}]}
    assert describe_state_change(state(), broken, [], [], ["app-2 dies"]) == "app-2 dies"
    assert describe_state_change(broken, state(), [], ["app-2 dies"], []) == "without “app-2 dies”"
    faults = [f"app-{number} dies" for number in range(5)]
    assert describe_state_change(state(), broken, [], [], faults) == "app-0 dies, app-1 dies, app-2 dies, 2 more"


def test_the_same_state_of_another_file() -> None:
    assert describe_state_change(state(), state(), [KNOB], [], []) == "The scenario was edited"
