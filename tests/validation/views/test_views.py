"""Every view of finished runs gives the value and the interval that `select` gives for the same cell."""

from collections import Counter

import pytest

from tests.validation.views.systems import NAMES, SEEDS, case, system
from tests.validation.views.views import VIEWS

FEW = ["system-1", "system-3", "system-10", "quickstart"]
"""Hung users, a closed loop with random crashes, a sampled run, and a gallery scenario."""


def checked(name: str) -> Counter[str]:
    """Check all views of a case, and return the number of checks of each."""
    found = case(name)
    checks = {view: list(check(found)) for view, check in VIEWS.items()}
    wrong = [f"{view}: {one}" for view, own in checks.items() for one in own if not one.holds]
    assert not wrong, "\n".join([*wrong[:20], f"python -m tests.validation.views.views {name}"])
    return Counter({view: len(own) for view, own in checks.items()})


def test_the_views_of_a_few_cases_agree_and_each_view_is_checked() -> None:
    counts = sum(map(checked, FEW), Counter())
    assert [view for view in VIEWS if counts[view] < 4] == []


@pytest.mark.verification
@pytest.mark.parametrize("name", [name for name in NAMES if name not in FEW])
def test_all_views_agree(name: str) -> None:
    counts = checked(name)
    assert counts.total() >= (300 if name.startswith("system-") else 20)


def test_the_generated_systems_have_faults_closed_loops_autoscaling_and_sampling() -> None:
    texts = [str(system(seed)) for seed in SEEDS]
    for part in ("'mtbf'", "'pause'", "'closed'", "'autoscale'", "'sampling'", "'consume'", "'regions'"):
        assert sum(part in text for text in texts) >= 10, part
