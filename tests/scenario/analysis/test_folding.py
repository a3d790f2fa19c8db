"""The groups into which the diagram of a large system is collapsed."""

from collections import Counter

import numpy as np
import pytest

from sim.scenario.analysis.grouping import MAX_BOXES, MAX_PARTS, group_services


def system(shape: str, count: int) -> tuple[list[str], list[tuple[str, str]]]:
    rng = np.random.default_rng(1)
    pairs = {
        "tree": [((number - 1) // 3, number) for number in range(1, count)],
        "fan": [(0, number) for number in range(1, count)],
        "row": [(number - 1, number) for number in range(1, count)],
        "circles": rng.integers(count, size=(2 * count, 2)).tolist(),
        "lonely": [],
    }[shape]
    return [f"s{number}" for number in range(count)], [("users", "s0"), *((f"s{a}", f"s{b}") for a, b in pairs)]


@pytest.mark.parametrize("shape", ["tree", "fan", "row", "circles", "lonely"])
def test_few_boxes_hold_all_services_and_a_wanted_one_has_its_own(shape: str) -> None:
    services, calls = system(shape, 1200)
    folding = group_services(["users"], services, calls)
    opened = folding.groups_to_expand()
    boxes = Counter(folding.collapsed_group_of(name, opened) for name in services)
    assert 1 < boxes.pop(None, 0) + len(boxes) <= MAX_BOXES
    assert all(folding.groups[group].size == count for group, count in boxes.items())
    assert max(Counter(group.within for group in folding.groups).values()) <= MAX_PARTS
    assert folding.collapsed_group_of("s1100", opened) is not None
    assert folding.collapsed_group_of("s1100", folding.groups_to_expand(["s1100"])) is None


def test_a_group_is_a_service_with_what_it_calls() -> None:
    folding = group_services(["users"], *system("tree", 40))
    assert [(folding.groups[at].first, folding.groups[at].size) for at in folding.enclosing_groups("s13")] == [
        ("s4", 4),
        ("s1", 13),
        ("s0", 40),
    ]


def test_a_small_system_is_not_folded() -> None:
    assert group_services(["users"], *system("fan", MAX_BOXES)).groups == ()
