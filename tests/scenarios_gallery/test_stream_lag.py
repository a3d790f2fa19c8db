"""A queue grows by what comes too much, and shrinks by what the processors have left."""

from __future__ import annotations

import numpy as np
import pytest

from sim.observed.run import Run
from tests.scenarios_gallery.gallery import results

USUAL, BURST, BURST_S, START_S = 200.0, 500.0, 30.0, 30.0


@pytest.mark.parametrize("variant, can_do", [("three", 300.0), ("four", 400.0)])
def test_how_far_it_falls_behind_and_when_it_has_caught_up(variant: str, can_do: float) -> None:
    backlog = BURST_S * (BURST - can_do)
    for run in results("stream-lag", 2).of(variant):
        waiting, oldest_s = series(run)
        assert waiting.max() == pytest.approx(backlog, rel=0.1)
        assert oldest_s.max() == pytest.approx(backlog / can_do, rel=0.1)
        caught_up_s = run.windows.start_s[waiting > 20.0].max()
        assert caught_up_s == pytest.approx(START_S + BURST_S + backlog / (can_do - USUAL), abs=8.0)


def test_enough_processors_never_fall_behind() -> None:
    for run in results("stream-lag", 2).of("six"):
        assert series(run)[0].max() < 10.0


def series(run: Run) -> tuple[np.ndarray, np.ndarray]:
    columns = dict(run.windows.of("queue"))["stream.readings"]
    return columns["queue"], columns["oldest_s"]
