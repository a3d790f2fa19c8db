"""The cells of a scorecard and its verdict, on figures that are known."""

import itertools
from collections.abc import Sequence
from statistics import fmean

import numpy as np
import pytest
from scipy import stats

from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.evidence import adjusted_p_values
from sim.experiment.verdicts.scorecard.readings import Reading, Topic, VariantReadings
from sim.experiment.verdicts.scorecard.verdict import judge, verdict_word

STEADY, NOISY = [1.0, 1.01, 0.99, 1.0, 1.02], [1.0, 1.1, 0.9, 1.0, 9.0]


def reading(name: str, by_run: Sequence[float], topic: Topic = "other") -> Reading:
    return Reading("", name, name, "count", topic, fmean(by_run), tuple(by_run))


def variant(*readings: Reading) -> VariantReadings:
    return VariantReadings([], readings, [], has_stopped=False, design={})


def cell(state: str, direction: str, *, is_large: bool = True) -> Cell:
    return Cell("", "m", "m", "time", "latency", 1.0, 2.0, state, direction, is_large)


KINDS = {
    "+": cell("better", "better"),
    "-": cell("worse", "worse"),
    "+?": cell("open", "better"),
    "-?": cell("open", "worse"),
    "=": cell("same", "worse", is_large=False),
    "slight+": cell("better", "better", is_large=False),
    "slight-": cell("worse", "worse", is_large=False),
    "wide": cell("open", "worse", is_large=False),
    "void+": cell("not counted", "better"),
}


@pytest.mark.quick
@pytest.mark.parametrize(
    "cells, word",
    [
        ("=", "equal"),
        ("+ =", "better"),
        ("+ +?", "better"),
        ("+ -", "trade-off"),
        ("+ - +? -?", "trade-off"),
        ("+ -?", "undecided"),
        ("-?", "undecided"),
        ("+ slight-", "better"),
        ("slight-", "worse"),
        ("slight+ slight-", "trade-off"),
        ("slight- +?", "undecided"),
        ("- void+", "worse"),
        ("= wide", "undecided"),
        ("+ wide", "better"),
        ("slight+ wide", "better"),
        ("", "undecided"),
    ],
)
def test_the_verdict_is_a_function_of_the_cells(cells: str, word: str) -> None:
    assert verdict_word([KINDS[name] for name in cells.split()]) == word


@pytest.mark.quick
def test_a_decided_verdict_stands_however_its_large_open_cells_turn_out() -> None:
    endings, checked = {"+?": ("+", "="), "-?": ("-", "=")}, 0
    for names in itertools.combinations(["+", "-", "+?", "-?", "=", "void+"], 3):
        if (word := verdict_word([KINDS[name] for name in names])) != "undecided":
            for resolved in itertools.product(*(endings.get(name, [name]) for name in names)):
                assert verdict_word([KINDS[name] for name in resolved]) == word, (names, resolved)
                checked += 1
    assert checked >= 10


@pytest.mark.quick
def test_an_open_cell_is_named_beside_the_decided_one() -> None:
    before = variant(reading("hits", STEADY), reading("waits", STEADY))
    verdict = judge(before, variant(reading("hits", np.divide(STEADY, 2)), reading("waits", NOISY)))
    assert (verdict.word, verdict.text) == ("undecided", "hits fall from 1 to 0.502, but waits may rise from 1 to 2.6")
    assert verdict.leading_cells[1].state_text.startswith("open: about ") and verdict.needs_more_runs


@pytest.mark.quick
def test_harm_to_data_in_one_variant_is_decided_at_once() -> None:
    never, once, twice = (variant(reading("lost", [count, 0, 0], "data")) for count in (0, 1, 2))
    assert [judge(*pair).word for pair in ((never, once), (once, never), (once, twice))] == [
        "worse",
        "better",
        "undecided",
    ]


@pytest.mark.slow
def test_the_error_rate_holds_over_all_cells() -> None:
    """Each of 30 independent cells would be false in 5 % of the comparisons, and so some cell in 79 %."""
    generator, trials = np.random.default_rng(1), 200

    def draw() -> VariantReadings:
        return variant(*(reading(f"m{n}", generator.lognormal(5.0, 0.5, 5)) for n in range(30)))

    false = sum(any(one.state in ("better", "worse") for one in judge(draw(), draw()).cells) for _ in range(trials))
    assert false <= 0.05 * trials + 3 * (0.05 * 0.95 * trials) ** 0.5


@pytest.mark.quick
def test_the_estimated_further_runs_usually_decide_a_cell() -> None:
    generator, decided = np.random.default_rng(2), []
    while len(decided) < 40:
        old, new = generator.lognormal(5.0, 0.3, 2000), generator.lognormal(5.3, 0.3, 2000)
        (first,) = judge(variant(reading("m", old[:5])), variant(reading("m", new[:5]))).cells
        if first.state == "open" and first.more_runs and first.direction == "worse":
            runs = 5 + first.more_runs
            decided.append(judge(variant(reading("m", old[:runs])), variant(reading("m", new[:runs]))).word == "worse")
    assert fmean(decided) >= 0.8 - 3 * (0.8 * 0.2 / 40) ** 0.5


@pytest.mark.quick
def test_the_discoveries_are_those_of_scipy() -> None:
    generator = np.random.default_rng(3)
    for _ in range(20):
        p_values = generator.uniform(0.0, 1.0, 12) ** 4
        adjusted = adjusted_p_values(p_values.tolist())
        assert [adjusted[p] for p in p_values] == pytest.approx(stats.false_discovery_control(p_values))
