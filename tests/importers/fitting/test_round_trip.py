"""Simulating, tracing and fitting a scenario recovers that scenario."""

from dataclasses import replace

import pytest

import sim
from tests.importers.fitting.systems import fitted, load, mistakes, system
from tests.marks import slow_except


@pytest.mark.parametrize("seed", slow_except(range(1, 200), [1, 17, 31, 37, 45, 46, 58, 89, 101, 125, 148, 166]))
@pytest.mark.usefixtures("all_agreement_runs")
def test_a_random_system_is_recovered(seed: int) -> None:
    tree = system(seed)
    assert not list(mistakes(tree, fitted(load(tree))))


@pytest.mark.slow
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
