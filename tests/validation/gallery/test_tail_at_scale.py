"""Dean & Barroso, "The Tail at Scale" (CACM 2013): rare slow answers are common in a fan-out, and a few copies help."""

import numpy as np
import pytest

from tests.validation.gallery.gallery import mean_of, results

PAGES = "tail-at-scale", 2, "run.duration=35s"


def calls_of_a_page(variant: str) -> float:
    runs = results(*PAGES, variants=("plain", "hedged")).of(variant)
    return float(
        np.mean(
            [
                r.scope("endpoint", "store.main").total.offered / r.scope("endpoint", "page.main").total.offered
                for r in runs
            ]
        )
    )


def test_most_pages_wait_for_a_slow_call_or_hardly_any() -> None:
    """One call in 200 is slow, so 1 - 0.995¹⁰⁰ of the pages. Copies after the 98th percentile make p99 ten times
    shorter for at most 5 % more calls."""
    ran = results(*PAGES, variants=("plain", "hedged"))
    pages = [run.scope("source", "users").cohort for run in ran.of("plain")]
    slow = 1.0 - sum(page.good for page in pages) / sum(page.offered for page in pages)
    assert slow == pytest.approx(1.0 - 0.995**100, abs=0.05)
    assert mean_of(ran, "plain", "users", 0.99) > 10.0 * mean_of(ran, "hedged", "users", 0.99)
    assert calls_of_a_page("plain") == pytest.approx(100.0, rel=0.001)
    assert 101.0 < calls_of_a_page("hedged") < 105.0
