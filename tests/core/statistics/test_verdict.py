"""Whether the recommended number of replications produces a verdict."""

import math
from dataclasses import replace

import numpy as np
import pytest

from sim.core.statistics import Contrast, Estimate, mean_contrast, more_replications, share_contrast

pytestmark = pytest.mark.quick


def decide(interval: Estimate, margin: float, rejected: bool) -> str:
    """Two one-sided tests for equality (Schuirmann 1987), and else the test against 0."""
    if interval.has_interval and -margin <= interval.low and interval.high <= margin:
        return "equal"
    return "differs" if rejected else "undecided"


@pytest.mark.parametrize("truth", [0.0, 1.0, 2.0])
def test_the_advised_replications_bring_a_verdict(truth: float) -> None:
    """Of undecided experiments with five replications and a margin of 1: with as many more as is advised, at least 80 %
    are decided, rightly."""
    generator = np.random.default_rng(int(10 * truth) + 1)
    advised, decided, wrong = 0, 0, 0
    for _ in range(250):
        values = generator.normal(truth, 2.0, 5)
        first = mean_contrast([0.0] * 5, values.tolist())
        if decide(first.interval(), 1.0, first.p_value() <= 0.05) != "undecided":
            continue
        more = more_replications(first, 5, 1.0, 0.95)
        assert more is not None and more >= 1
        values = np.append(values, generator.normal(truth, 2.0, more))
        second = mean_contrast([0.0] * len(values), values.tolist())
        verdict = decide(second.interval(), 1.0, second.p_value() <= 0.05)
        advised += 1
        decided += verdict != "undecided"
        wrong += (verdict == "differs" and truth == 0.0) or (verdict == "equal" and truth > 1.0)
    assert advised > 60
    assert decided / advised >= 0.8
    assert wrong / advised <= 0.06


def test_more_spread_needs_more_replications_and_a_wider_margin_fewer() -> None:
    base = Contrast(0.2, 0.5, 9, 0.5, 18)
    more = more_replications(base, 10, 1.0, 0.95)
    assert more is not None
    wider = more_replications(replace(base, error=1.0), 10, 1.0, 0.95)
    easier = more_replications(base, 10, 2.0, 0.95)
    surer = more_replications(base, 10, 1.0, 0.99)
    assert wider is not None and easier is not None and surer is not None
    assert easier < more < surer and more < wider


def test_advice_says_when_no_number_of_replications_suffices() -> None:
    assert more_replications(Contrast(0.5, 0.1, 9, 0.1, 18, resolution=0.6), 10, 1.0, 0.95) is None
    assert more_replications(Contrast(0.5), 1, 1.0, 0.95) is None
    assert more_replications(Contrast(1e-9, 1.0, 9, 1.0, 18), 10, 0.0, 0.95) is None
    assert more_replications(Contrast(math.nan), 10, 1.0, 0.95) is None


def test_bounds_shrink_with_the_requests() -> None:
    """No failure in 5 · 1000 requests leaves ±0.07 % open; ±0.01 % takes about 37,000 requests."""
    contrast = share_contrast(([1000] * 5, [1000] * 5), ([1000] * 5, [1000] * 5))
    more = more_replications(contrast, 5, 1e-4, 0.95)
    assert more is not None and 30 <= more <= 35
    longer = share_contrast(([1000] * (5 + more), [1000] * (5 + more)), ([1000] * (5 + more), [1000] * (5 + more)))
    assert decide(longer.interval(), 1e-4, False) == "equal"
    single = share_contrast(([1000], [1000]), ([1000], [1000]))
    assert more_replications(single, 1, 1e-4, 0.95) == pytest.approx(more + 4, abs=2)
