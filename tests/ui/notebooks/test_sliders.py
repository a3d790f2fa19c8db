"""Sliders show their result as an ordinary output, and replace it when they are moved."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest
from ipywidgets import IntSlider

from sim.ui.report.sliders import interact


def test_moving_a_slider_replaces_the_text_and_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    shown: list[Any] = []

    def display(value: Any, **_: Any) -> SimpleNamespace:
        place = len(shown)
        shown.append(value)
        update: Callable[..., None] = lambda new, **_: shown.__setitem__(place, new)  # noqa: E731
        return SimpleNamespace(update=update)

    def inverse(load: int) -> float:
        print(f"load {load}")
        return 1 / load

    monkeypatch.setattr("IPython.display.display", display)
    slider = IntSlider(2, min=0, max=4)
    interact(inverse, load=slider)
    assert shown[1:] == [{"text/plain": "load 2"}, 0.5]
    slider.value = 4
    assert shown[1:] == [{"text/plain": "load 4"}, 0.25]
    slider.value = 0
    assert shown[1:] == [{"text/plain": "ZeroDivisionError: division by zero"}, {"text/plain": ""}]
