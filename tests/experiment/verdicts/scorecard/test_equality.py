"""`equal` needs evidence that the difference is small. Too little data gives `undecided`, with a bound."""

import re
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

import sim
from sim.core.statistics import Averages, Shares
from sim.engine.measures import MEASURES
from sim.experiment.verdicts.comparison import compare_samples
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict
from sim.ui.cli import app

SEEDS, RUNS = 200, 5
TWICE_THE_MARGIN = 1.0 / 0.9
"""The factor between two values that differ by 10 % of the larger one."""
RARE, DOUBLED = "{io: 10ms}, {fail: 0.2%}", "{io: 10ms}, {fail: 0.4%}"


def scenario_text(old: str, new: str, rate_per_s: int) -> str:
    return f"""
services: {{web: {{steps: [{old}]}}}}
traffic: {{users: {{to: web, arrivals: poisson({rate_per_s}/s)}}}}
variants: {{a: {{}}, b: {{services.web.steps: [{new}]}}}}
"""


def verdicts(old: str, new: str, rate_per_s: int, seeds: int) -> list[OverallVerdict]:
    scenario = sim.load_text(scenario_text(old, new, rate_per_s), "s.yaml")
    return [sim.run(scenario, seed=seed, workers=1).compare().overall["b"] for seed in range(1, seeds + 1)]


def equal_share(found: list[OverallVerdict]) -> float:
    share = sum(verdict.word == "equal" for verdict in found) / len(found)
    print(f"\nequal in {share:.1%} of {len(found)}")
    return share


@pytest.mark.slow
def test_a_doubled_error_rate_is_not_equal_for_want_of_data() -> None:
    found = verdicts(RARE, DOUBLED, 5, seeds=20)
    assert equal_share(found) <= 0.05
    bounded = [verdict for verdict in found if verdict.least_certain_cell]
    assert bounded
    for verdict in bounded:
        assert verdict.word == "undecided" and verdict.needs_more_runs
        assert re.fullmatch(r"no difference seen; availability may differ by up to [\d.]+ points", verdict.text)


@pytest.mark.slow
@pytest.mark.parametrize(
    "old, new, rate_per_s",
    [
        ("{io: exponential(9ms)}", "{io: exponential(10ms)}", 5),
        ("{io: 10ms}, {fail: 9%}", "{io: 10ms}, {fail: 10%}", 5),
        ("{io: 10ms}, {fail: 0.18%}", "{io: 10ms}, {fail: 0.2%}", 100),
    ],
    ids=["latency", "failures", "rare failures"],
)
def test_twice_the_margin_is_seldom_equal(old: str, new: str, rate_per_s: int) -> None:
    assert equal_share(verdicts(old, new, rate_per_s, SEEDS)) <= 0.05


@pytest.mark.parametrize("requests", [300, 3_000, 30_000, 300_000])
@pytest.mark.parametrize("is_paired", [False, True])
def test_twice_the_margin_in_rare_failures_is_seldom_equal_unless_the_runs_are_identical(
    requests: int, is_paired: bool
) -> None:
    generator, share, false = np.random.default_rng(1), 0.002, 0
    for _ in range(SEEDS):
        new = generator.binomial(requests, share * TWICE_THE_MARGIN, RUNS)
        old = (
            generator.binomial(new, 1.0 / TWICE_THE_MARGIN) if is_paired else generator.binomial(requests, share, RUNS)
        )
        samples = {
            name: [("users", MEASURES["availability"], Shares((requests - failed).tolist(), [requests] * RUNS))]
            for name, failed in (("a", old), ("b", new))
        }
        false += compare_samples(samples).overall["b"].word == "equal" and not np.array_equal(old, new)
    assert false <= 0.05 * SEEDS


@pytest.mark.parametrize("spread", [0.02, 0.05, 0.3])
def test_the_interval_covers_the_true_difference(spread: float) -> None:
    generator, covered = np.random.default_rng(2), 0
    for _ in range(SEEDS):
        samples = {
            name: [("users", MEASURES["latency_mean_s"], Averages(generator.normal(mean_s, spread, RUNS).tolist()))]
            for name, mean_s in (("a", 1.8), ("b", 2.0))
        }
        interval = compare_samples(samples).of("b", "users", "mean").difference
        covered += interval.low <= 0.2 <= interval.high
    assert covered / SEEDS >= 0.95 - 3 * (0.95 * 0.05 / SEEDS) ** 0.5


@pytest.mark.slow
def test_a_change_of_one_percent_in_a_healthy_system_is_equal() -> None:
    assert equal_share(verdicts("{cpu: exponential(10ms)}", "{cpu: exponential(10.1ms)}", 20, SEEDS)) >= 0.8


def test_identical_variants_are_known_to_be_equal(tmp_path: Path) -> None:
    file = tmp_path / "s.yaml"
    file.write_text(scenario_text(RARE, RARE, 5), encoding="utf-8")
    outcome = CliRunner().invoke(app, ["compare", str(file), "--until-known", "--workers", "1"])
    assert outcome.exit_code == 0, outcome.output
    assert re.search(r"Compared with a:\s+equal +b +no relevant difference", outcome.output)
