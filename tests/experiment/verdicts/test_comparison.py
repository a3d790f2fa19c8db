"""Comparisons of known results: their numbers, verdicts and wording."""

import math
import re
from pathlib import Path

import numpy as np
import pytest
from scipy import stats

import sim
from sim.answer import not_compared, verdicts
from sim.answer.findings.bimodal import bimodal_sentence
from sim.core.errors import DsimError
from sim.experiment.metrics.estimates import scope_estimates
from sim.experiment.running.warmup import Warmup
from sim.experiment.verdicts.comparison import Comparison, compare
from sim.experiment.verdicts.differences import Difference
from tests.experiment import made
from tests.experiment.made import Made, common_luck

ROOT = Path(__file__).resolve().parents[3]
P99 = "latency_p99_s"


def compared(other: made.Make, base: made.Make | None = None, **options: object) -> Comparison:
    return compare(made.results({"base": base or common_luck(), "other": other}, **options))  # type: ignore[arg-type]


def said(comparison: Comparison, metric: str = P99) -> str:
    """The verdict on a primary metric, or why there is none."""
    name = {P99: "p99", "throughput_per_s": "throughput"}.get(metric, metric)
    texts = [verdict.text for verdict in verdicts(comparison)] + list(not_compared(comparison))
    return next(text for text in texts if name in text)


@pytest.mark.quick
def test_every_metric_is_compared() -> None:
    comparison = compared(common_luck(1.2))
    metrics = [difference.metric for difference in comparison.differences]
    estimates = scope_estimates([made.run_of("base", 0, {"users": common_luck()})], "source", "users")
    assert metrics == list(estimates.estimates_for_tables("traffic", "windows"))
    assert {d.metric for d in comparison.differences if d.primary} == {"throughput_per_s", P99, "availability"}
    assert (comparison.baseline, comparison.replications) == ("base", made.REPLICATIONS)


@pytest.mark.quick
def test_differences_are_other_minus_base_in_pairs() -> None:
    results = made.results({"base": common_luck(), "other": common_luck(1.2)})
    scopes = [[run.scope("source", "users") for run in results.of(variant)] for variant in ("base", "other")]
    means = [np.array([scope.latency.mean_s for scope in variant_scopes]) for variant_scopes in scopes]
    difference = compare(results).of("other", "users", "latency_mean_s")
    low, high = stats.ttest_rel(means[1], means[0]).confidence_interval(0.95)
    assert (difference.difference.low, difference.difference.high) == (pytest.approx(low), pytest.approx(high))
    low, high = stats.ttest_ind(means[1], means[0], equal_var=False).confidence_interval(0.95)
    assert (difference.unpaired.low, difference.unpaired.high) == (pytest.approx(low), pytest.approx(high))
    assert difference.base == results._estimates("base", "users")["latency_mean_s"]
    assert difference.correlation == pytest.approx(stats.pearsonr(*means).statistic)
    back = compare(results, "other").of("base", "users", "latency_mean_s")
    assert back.difference.value == pytest.approx(-difference.difference.value)


@pytest.mark.quick
def test_p_values_are_adjusted_over_the_cells_of_each_variant() -> None:
    slower = {"users": common_luck(1.01), "robots": common_luck(1.1)}
    results = made.results({"base": dict.fromkeys(slower, common_luck()), "one": slower, "two": slower})
    comparison = compare(results)
    primary = [difference for difference in comparison.differences if difference.primary]
    assert len(primary) == 2 * 2 * 3
    cells = [cell for cell in comparison.overall["one"].cells if cell.before != cell.after]
    tested = [comparison.of("one", cell.flow, cell.metric) for cell in cells]
    assert len(tested) == 2 * 3
    expected = stats.false_discovery_control([entry.p_value for entry in tested])
    assert [entry.adjusted_p for entry in tested] == pytest.approx(expected, abs=0.0, rel=1e-9)


@pytest.mark.quick
@pytest.mark.parametrize(
    "factor, verdict, words",
    [
        (1.4, "differs", r"p99 rises from 47.8 ms to 67.0 ms"),
        (0.7, "differs", r"p99 falls from 47.8 ms to 33.5 ms"),
        (1.01, "equal", "no relevant difference"),
        (1.0, "equal", "no relevant difference"),
    ],
)
def test_latency_in_words(factor: float, verdict: str, words: str) -> None:
    comparison = compared(common_luck(factor))
    assert comparison.of("other", "users", P99).verdict == verdict
    assert comparison.overall["other"].text == words


@pytest.mark.quick
def test_the_words_say_what_the_numbers_say() -> None:
    comparison = compared(common_luck(0.7, failed=100), common_luck(failed=40))
    available = comparison.of("other", "users", "availability")
    assert available.verdict == "differs"
    assert available.difference.value == pytest.approx(2000 / 2100 - 2000 / 2040)
    both, loss = (one.text for one in verdicts(comparison) if "availability" in one.text)
    assert loss == "availability falls from 98.0 % to 95.2 %"
    assert re.fullmatch(rf"{loss}, but p50 falls from 7\.\d+ ms to 5\.\d+ ms", both)


@pytest.mark.quick
def test_an_undecided_verdict_estimates_the_runs_still_needed() -> None:
    noise = np.random.default_rng(3).normal(0.0, 0.3, made.REPLICATIONS)

    def noisy(replication: int) -> Made:
        return Made((1.3 + noise[replication]) * common_luck()(replication).latencies_s)

    comparison = compared(noisy)
    difference = comparison.of("other", "users", P99)
    assert difference.verdict == "undecided"
    assert difference.more_replications is not None and difference.more_replications > 5
    pattern = r"p99 may rise from 47.8 ms to \S+ ms; about \d+ more runs may decide it"
    assert re.fullmatch(pattern, said(comparison)), said(comparison)


@pytest.mark.quick
def test_without_failures_there_is_a_bound_never_plus_minus_zero() -> None:
    comparison = compared(common_luck(1.2))
    difference = comparison.of("other", "users", "availability")
    assert difference.difference.value == 0.0
    assert difference.difference.low < 0.0 < difference.difference.high
    assert (difference.verdict, difference.more_replications) == ("equal", None)
    many = compared(common_luck(requests=10_000), common_luck(requests=10_000))
    assert many.of("other", "users", "availability").verdict == "equal"


@pytest.mark.quick
def test_margins() -> None:
    """5 % of the baseline's value; of shares, 5 % of what was bad, and at least one request in 10,000."""
    comparison = compared(common_luck(), common_luck(failed=200))
    base = comparison.of("other", "users", "latency_mean_s").base.value
    assert comparison.of("other", "users", "latency_mean_s").margin == pytest.approx(0.05 * base)
    assert comparison.of("other", "users", "availability").margin == pytest.approx(0.05 * 200 / 2200)
    assert compared(common_luck()).of("other", "users", "availability").margin == pytest.approx(1e-4)
    assert compared(common_luck()).of("other", "users", "window_availability").margin == pytest.approx(0.01)
    wide = compare(made.results({"base": common_luck(), "other": common_luck(1.4)}), margin=0.5)
    assert wide.of("other", "users", P99).verdict == "equal"


@pytest.mark.quick
@pytest.mark.parametrize("margin", [-0.1, 1.0, math.nan])
def test_a_margin_is_a_share(margin: float) -> None:
    with pytest.raises(DsimError, match=r"margin: got .*; must be a share from 0 to below 1"):
        compare(made.results({"base": common_luck(), "other": common_luck()}), margin=margin)


@pytest.mark.quick
def test_one_replication_gives_an_explanation() -> None:
    comparison = compared(common_luck(1.4), replications=1)
    difference = comparison.of("other", "users", P99)
    assert (difference.verdict, difference.more_replications) == ("undecided", None)
    assert (verdicts(comparison), not_compared(comparison)) == ((), ())
    assert math.isfinite(difference.difference.value) and not difference.difference.has_interval


@pytest.mark.quick
def test_a_variant_that_stopped_is_not_compared() -> None:
    for stopped in ({"other": [1, 4]}, {"base": range(8)}):
        comparison = compare(made.results({"base": common_luck(), "other": common_luck(1.4)}, stopped=stopped))
        difference = comparison.of("other", "users", P99)
        assert difference.verdict == "undecided" and math.isnan(difference.difference.value)
        (unstable,) = stopped
        assert f"{unstable} is unstable, {'all 8' if unstable == 'base' else '2 of 8'}" in difference.difference.reason
        assert f"{'all 8' if unstable == 'base' else '2 of 8'} replications stopped at a limit" in said(comparison)
        assert not difference.other.has_interval or unstable == "base"
        assert "nan" not in said(comparison)


@pytest.mark.quick
def test_the_estimates_of_a_variant_that_stopped_say_so() -> None:
    results = made.results({"base": common_luck(requests=1000)}, stopped={"base": [2]})
    for metric, estimate in results._estimates("base", "users").items():
        assert not estimate.has_interval
        withheld = metric.startswith("latency_p999")
        assert estimate.reason.startswith("p99.9 needs" if withheld else "1 of 8 replications stopped at a limit")


@pytest.mark.quick
def test_sources_that_one_variant_lacks_are_explained() -> None:
    results = made.results(
        {
            "base": {"users": common_luck(), "robots": common_luck()},
            "other": {"users": common_luck(), "bots": common_luck()},
        }
    )
    comparison = compare(results)
    assert {difference.source for difference in comparison.differences} == {"users"}
    assert comparison.notes == (
        "source robots is compared only where both variants have it: other lacks it",
        "source bots is compared only where both variants have it: base has no source bots",
    )
    with pytest.raises(DsimError, match=r"got other, robots, latency_p99_s; must be .*users.*other lacks it"):
        comparison.of("other", "robots", P99)


@pytest.mark.quick
def test_withheld_and_infinite_quantiles_are_explained() -> None:
    short = compared(common_luck(1.4, requests=900))
    assert not_compared(short) == ()
    (sentence,) = not_compared(compared(common_luck(1.4, requests=90)))
    assert sentence.startswith("Not compared: p99 in other, since p99 needs at least 1,000 requests")
    assert said(short).startswith("p99 rises")  # all runs together have enough requests
    comparison = compared(common_luck(failed=100))
    infinite = comparison.of("other", "users", P99)
    assert verdicts(comparison)[0].text.startswith("availability falls") and "∞" not in str(comparison)
    assert (infinite.difference.value, infinite.verdict) == (math.inf, "differs")


def stuck(replications: tuple[int, ...], failed: int = 1500) -> made.Make:
    """These replications fail from the middle on."""

    def make(replication: int) -> Made:
        if replication not in replications:
            return common_luck(failed=replication % 3)(replication)
        generator = np.random.default_rng([6, replication])
        latencies_s = common_luck()(replication).latencies_s[: 2000 - failed + int(generator.integers(0, 300))]
        return Made(latencies_s, 2000 - len(latencies_s), (0,) * 5 + (100 - int(generator.integers(0, 5)),) * 5)

    return make


@pytest.mark.quick
def test_bimodal_outcomes_are_counted_and_no_verdict_averages_over_them_silently() -> None:
    comparison = compared(stuck((1, 4, 6)))
    (fates,) = comparison.fates
    assert (fates.variant, fates.source, fates.metric) == ("other", "users", "availability")
    assert [group.count for group in fates.groups] == [3, 5]
    assert fates.groups[0].high < 0.45 < 0.99 < fates.groups[1].low
    assert re.fullmatch(
        r"3 of 8 runs did not recover \(availability \d+ % to \d+ %; the other 5: 99\.9\d* % to 100 %\)",
        sentence := bimodal_sentence(fates, several=False),
    ), sentence
    assert compared(common_luck(1.4)).fates == ()


@pytest.mark.quick
def test_nobody_is_stuck_while_a_fault_lasts() -> None:
    results = made.results({"other": stuck((1, 4, 6))})
    for run in results.runs:
        run.faults.append(("db dies", 0.8 * run.duration_s, run.duration_s))
    (fates,) = results.fates()
    assert fates.happened == "had lower availability"


@pytest.mark.quick
def test_bimodal_outcomes_of_the_baseline_and_of_latency() -> None:
    comparison = compared(common_luck(), stuck((0, 2, 3, 5, 6, 7)))
    assert comparison.fates[0].variant == "base"
    assert comparison.fates[0].groups[0].count == 6
    (slow,) = compared(lambda r: common_luck(40.0 if r in (2, 3) else 1.0)(r)).fates
    assert slow.metric == "latency_mean_s"
    assert re.fullmatch(
        r"2 of 8 runs were much slower \(mean latency \d+ ms to \d+ ms; the other 6: [\d.]+ ms to [\d.]+ ms\)",
        sentence := bimodal_sentence(slow, several=False),
    ), sentence


@pytest.mark.quick
def test_no_steady_state_is_noted() -> None:
    warmup = Warmup(6.0, False, "no steady state shown: it grows")
    results = made.results({"base": common_luck(), "other": common_luck()}, warmup=warmup)
    assert compare(results).notes == ("no steady state shown: it grows",)
    assert "no steady state shown" in compare(results).of("other", "users", P99).base.reason


@pytest.mark.quick
def test_the_frame_has_one_row_per_difference() -> None:
    comparison = compared(common_luck(1.4))
    frame = comparison.to_frame()
    assert len(frame) == len(comparison.differences)
    row = frame.set_index("metric").loc[P99]
    difference = comparison.of("other", "users", P99)
    assert row["difference"] == difference.difference.value == pytest.approx(row["other"] - row["base"])
    assert (row["difference_low"], row["unpaired_high"]) == (difference.difference.low, difference.unpaired.high)
    assert row["verdict"] == difference.verdict
    assert bool(row["primary"]) and row["adjusted_p"] == difference.adjusted_p


@pytest.mark.quick
def test_what_cannot_be_compared_at_all() -> None:
    with pytest.raises(DsimError, match="variant base alone; must be at least two"):
        compare(made.results({"base": common_luck()}))
    results = made.results({"base": common_luck(), "other": common_luck()})
    with pytest.raises(DsimError, match="baseline: got third; must be one of base, other"):
        compare(results, "third")
    results.runs = [run for run in results.runs if (run.variant, run.replication) != ("other", 3)]
    with pytest.raises(DsimError, match="got 7 replications of other and 8 of base; must be the same ones"):
        compare(results)


@pytest.mark.slow
def test_common_random_numbers_reduce_the_variance() -> None:
    """Two policies that look at the servers: their paired interval is at most a third as wide as that of as many
    independent runs, in throughput, p99 and mean. The spread of `random` is many times that of the others, and what
    is added to it is its own luck: pairing gains little there."""
    scenario = sim.load(ROOT / "scenarios" / "balancers.yaml", {"run.duration": "1min", "run.warmup": "10s"})
    variants = ["power_of_two", "least_outstanding", "random"]
    comparison = compare(sim.run(scenario, variants=variants))
    for metric in ("throughput_per_s", P99, "latency_mean_s"):
        difference = comparison.of("least_outstanding", "users", metric)
        print(f"{metric}: correlation {difference.correlation:.3f}, {_ratio(difference):.2f} as wide")
        assert difference.correlation > 0.9
        assert _ratio(difference) <= 1 / 3
        assert difference.verdict in ("differs", "equal")
    assert _ratio(comparison.of("random", "users", P99)) > 1 / 3


def _ratio(difference: Difference) -> float:
    return difference.difference.half_width / difference.unpaired.half_width
