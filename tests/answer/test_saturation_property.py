"""In generated systems, a printed saturation load is within 15 % of the simulated limit, and most have one."""

from __future__ import annotations

import pytest

from tests.answer.saturating import check, shares


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_printed_load_is_the_simulated_limit(seed: int) -> None:
    result = check(seed)
    assert result.printed_per_s is not None and not result.error, result


@pytest.mark.slow
def test_figures_are_nearly_always_right_and_mostly_printed() -> None:
    right, printed = shares([check(seed) for seed in range(1000, 1300)])
    assert right >= 0.95 and printed >= 0.6  # one system in eight has a cache, and so no figure
