"""Simulating, tracing and fitting a scenario recovers that scenario."""

from __future__ import annotations

from dataclasses import replace

import pytest

import sim
from tests.importers.fitting.systems import fitted, load, mistakes, system


@pytest.mark.parametrize("seed", range(1, 200))
@pytest.mark.usefixtures("all_agreement_runs")
def test_a_random_system_is_recovered(seed: int) -> None:
    tree = system(seed)
    assert not list(mistakes(tree, fitted(load(tree))))


def test_the_comparison_finds_an_injected_error() -> None:
    tree = next(
        tree for tree in map(system, range(1, 99)) if "'workers': 1" in str(tree) and len(tree["services"]) == 3
    )
    found = fitted(load(tree))
    text = found.text.replace("{workers: 1}", "{workers: 4}").replace("cores: 1 ", "cores: 4 ")
    wrong = list(mistakes(tree, replace(found, text=text, scenario=sim.load_text(text, "wrong.yaml"))))
    assert any("Threads" in sentence for sentence in wrong) and any(
        "at a higher load" in sentence for sentence in wrong
    )
