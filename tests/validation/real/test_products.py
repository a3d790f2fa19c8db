"""Design questions with profiles, against real proxies and servers (docs/reference/accuracy.md)."""

from __future__ import annotations

import pytest

from tests.validation.real.products.scoring import (
    is_share_right,
    read_measurements,
    read_questions,
    real_verdict,
    simulate,
)

QUESTIONS, MEASURED = read_questions("questions.yaml"), read_measurements("products.json")


@pytest.mark.parametrize("name", MEASURED)
def test_the_verdict_and_the_failed_shares_are_those_of_the_real_programs(name):
    verdict, designs = simulate(QUESTIONS[name])
    real = MEASURED[name]["designs"]
    assert verdict == real_verdict(real)
    for design, runs in real.items():
        assert is_share_right(designs[design]["failed_pct"], runs["failed_pct"]), design
