"""Canary releases and A/B tests as in Flagger 1.44, in examples whose times are worked out by hand."""

from collections import deque
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest

from sim.engine import simulate
from sim.systems.rollouts.prometheus import ScrapedCounters, error_rate, make_quantile_estimator
from tests.systems.rollouts.stories import WORSE, got, model_of, released, story
from tests.validation.reference.kernel_mutants import Mutant, planted

CANARY = "{flagger: {step: 20%, max: 40%, interval: 20s, threshold: 2, while: errors < 5%}}"
TEST = "{flagger: {match: beta, iterations: 3, interval: 20s, while: errors < 5%}}"


def check_a_good_version() -> None:
    """Released at 10 s. The canaries get 20 % at 30 s, 40 % at 50 s. At 70 s the check at the highest share passes: the
    old pods are replaced. At 90 s they get all requests, at 110 s the canaries stop."""
    run = released(CANARY)
    assert story(run) == [
        (10.0, "released", "two"),
        (30.0, "canary", "20 %"),
        (50.0, "canary", "40 %"),
        (70.0, "promoting", ""),
        (110.0, "completed", ""),
    ]
    assert got(run, "canary") == pytest.approx(0.2 * 800 + 0.4 * 1600, abs=80)
    assert got(run, "new") == pytest.approx(0.6 * 800 + 2400, abs=60)


def check_a_bad_version() -> None:
    """It keeps its 20 % while 2 checks fail, at 50 s and 70 s, and until the next look, at 90 s: for 3 intervals."""
    run = released(CANARY, WORSE)
    events = [(at_s, event) for at_s, event, _ in story(run)]
    assert events == [(10, "released"), (30, "canary"), (50, "check_failed"), (70, "check_failed"), (90, "rolled_back")]
    assert got(run, "canary") == pytest.approx(0.2 * 40 * 60, abs=60) and got(run, "new") == 0
    assert run.faults == [("two", 10.0, 90.0)]


def check_pods_that_are_not_ready() -> None:
    """A pod is dead at 50 s: nothing is checked, and nothing counts as a failed check."""
    run = released(CANARY, more="failures: {x: {at: 35s, crash: [{instance: api-1}], for: 20s}}\n")
    assert story(run)[1:3] == [(30.0, "canary", "20 %"), (70.0, "canary", "40 %")]


def check_a_test_by_label() -> None:
    """All requests with the label go to the canaries for 3 checks, from 30 s to 90 s, and until the others are replaced
    too, at 110 s."""
    run = released(TEST, traffic__testers="{to: api, labels: [beta], arrivals: constant(10/s)}")
    assert [(at_s, event) for at_s, event, _ in story(run)][-2:] == [(90.0, "promoting"), (130.0, "completed")]
    assert got(run, "canary") == pytest.approx(10 * 80, abs=2)


def check_what_counters_tell() -> None:
    """A counter exists from its first request on. Of 30 good answers the first 10 are not seen, nor is the first bad
    one. What the second instance said before the window does not count."""
    said = [[(1, 0, 0), (6, 10, 0), (11, 30, 1)], [(-9, 5, 5), (6, 7, 5), (11, 9, 6)]]
    scrapes = object.__new__(ScrapedCounters)
    scrapes._cluster, scrapes._window_s = SimpleNamespace(env=SimpleNamespace(now=12.0)), 12.0
    scrapes._first_bins = np.zeros(1)
    scrapes._samples = {
        str(k): deque((at_s, np.array([*counts, 0])) for at_s, *counts in samples) for k, samples in enumerate(said)
    }
    assert scrapes.counter_increase().tolist() == [20 + 2, 0 + 1, 0]


CHECKS = [
    check_a_good_version,
    check_a_bad_version,
    check_pods_that_are_not_ready,
    check_a_test_by_label,
    check_what_counters_tell,
]


@pytest.mark.parametrize("check", CHECKS)
def test_the_rules_of_flagger(check: Callable[[], None]) -> None:
    check()


MISTAKES = [
    ("flagger", "Flagger._analyse", "share >= self.params", "share > self.params", check_a_good_version),
    ("flagger", "Flagger._analyse", "failed >= self.params", "failed > self.params", check_a_bad_version),
    ("flagger", "Flagger._are_all_pods_ready", "*scheduler.pods_of(self.service), ", "", check_pods_that_are_not_ready),
    ("flagger", "Flagger._analyse", "passed >= self", "passed > self", check_a_test_by_label),
    ("prometheus", "ScrapedCounters.counter_increase", "exists.any(axis=0)", "False", check_what_counters_tell),
    ("prometheus", "ScrapedCounters.counter_increase", "if at_s >= since_s", "", check_what_counters_tell),
]


@pytest.mark.parametrize("module, where, right, wrong, check", MISTAKES)
def test_flagger_mutants_are_caught(module: str, where: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant(f"sim.systems.rollouts.{module}", where, right, wrong)), pytest.raises(AssertionError):
        check()


def test_retries_stay_with_their_version() -> None:
    """From 110 s to 150 s half of the requests go to a version that fails all: three attempts do not help them."""
    by, change = "{flagger: {step: 50%, interval: 100s, while: errors < 5%}}", "{steps: [{io: 10ms}, {fail: 100%}]}"
    run = released(by, change, traffic__users__retry="{attempts: 3}")
    assert run.scope("source", "users").total.outcomes["error"] == pytest.approx(0.5 * 40 * 40, abs=60)


def test_a_higher_share_moves_only_few_requests(tmp_path: Path) -> None:
    """Whoever meets the new version at 20 % meets it at 40 % too. (It fails all, so failures tell who met it.)"""
    met = []
    for share in ("20%", "40%"):
        by = f"{{flagger: {{step: {share}, interval: 100s, while: errors < 5%}}}}"
        model = model_of(by, "{steps: [{fail: 100%}]}", run__record="all")
        rows = pd.read_parquet(simulate(model, requests_path=tmp_path / f"{share}.parquet").requests)
        met.append(set(rows["index"][rows["outcome"] == "error"]))
    assert met[0] < met[1] and len(met[0]) == pytest.approx(0.2 * 40 * 40, abs=50)


@pytest.mark.parametrize("registry", ["static", "kubernetes"])
def test_metrics_without_requests_fail_a_check(registry: str) -> None:
    """Nobody calls the canaries: Prometheus has no values, and Flagger takes that for a failure. A registry's probes do
    not count."""
    late = "{to: api, labels: [beta], arrivals: {ramp: {from: 0/s, to: 1/s, at: 140s, over: 5s}}}"
    assert story(released(TEST, traffic__late=late, registry=registry))[2:] == [
        (50.0, "check_failed", "errors < 5%: no values"),
        (70.0, "rolled_back", "after 1 failed check"),
    ]


def test_a_slow_version_is_noticed_by_its_latency() -> None:
    by = "{flagger: {step: 50%, interval: 20s, while: p99 < 15ms}}"
    assert story(released(by, "{steps: [{io: 30ms}]}"))[2][1] == "check_failed"
    assert story(released(by, "{steps: [{io: 9ms}]}"))[2][1] == "canary"


def test_quantiles_are_those_of_histogram_quantile() -> None:
    """99 answers between 50 and 100 ms, 1 between 100 and 250 ms: the 99.5th percentile is half way between these."""
    increase = np.zeros(22)
    increase[2 + 6], increase[2 + 7] = 99, 1
    assert make_quantile_estimator(0.99)(increase) == pytest.approx(0.1)
    assert make_quantile_estimator(0.995)(increase) == pytest.approx(0.175)
    assert np.isnan(error_rate(np.zeros(22)))
