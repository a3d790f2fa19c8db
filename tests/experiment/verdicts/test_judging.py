"""Claims are judged by their confidence interval: they hold, fail, or are undecided."""

from collections.abc import Iterable
from dataclasses import replace

import numpy as np
import pytest

from sim.engine.observed.run import Run, combine_scopes
from sim.experiment import Results
from sim.experiment.verdicts.judging import ClaimJudgement, judge_all_claims, judge_claim
from sim.scenario.sections.expectations import parse_claims
from tests.experiment import fakes

pytestmark = pytest.mark.quick

P99_S = 0.01 * np.log(100)
"""Of `users`; `robots` take 20 ms, always."""


def results(runs: Iterable[Run]) -> Results:
    made = list(runs)
    return Results({run.variant: fakes.outlined(run.variant) for run in made}, made, 0.1)


def judged(claim: str, measured: Results | None = None, variant: str = "base") -> ClaimJudgement:
    measured = measured or results(fakes.run("base", replication) for replication in range(8))
    return judge_claim(measured, parse_claims(claim)[0], variant)


@pytest.mark.parametrize("metric", ["p99", "p99_ok"])
def test_a_quantile_is_decided_away_from_its_truth_only(metric: str) -> None:
    statuses = [judged(f"users.{metric} < {factor * P99_S:.6f}s").status for factor in (0.8, 1.0, 1.2)]
    assert statuses == ["fails", "undecided", "holds"]
    assert judged(f"users.{metric} > {0.8 * P99_S:.6f}s").status == "holds"


def test_the_interval_of_an_undecided_claim_reaches_the_limit() -> None:
    value = judged(f"users.p99 < {1.02 * P99_S:.6f}s").value
    assert value.low < P99_S < 1.02 * P99_S <= value.high


def test_one_run_decides_nothing() -> None:
    alone = results([fakes.run()])
    assert {judged(claim, alone).status for claim in ("users.p99 < 9s", "mean > 0s")} == {"undecided"}


def test_failures_rank_as_infinitely_slow() -> None:
    failing = results(fakes.run("base", replication, failed=60) for replication in range(5))
    assert judged("users.p99 < 9s", failing).status == "fails"
    assert judged("users.p95 < 9s", failing).status == "holds"
    assert judged("users.p99_ok < 9s", failing).status == "holds"


def test_late_responses_are_not_errors() -> None:
    late = results(fakes.run("base", replication, late=100 + replication) for replication in range(5))
    assert judged("users.errors < 0.1%", late).status == "holds"
    assert judged("users.availability < 96%", late).status == "holds"


def test_without_a_source_all_requests_count_as_one() -> None:
    """2000 exponential ones of 10 ms, 1000 of 20 ms: a third takes 20 ms, so the mean is 13.3 ms."""
    made = judged("mean < 14ms")
    assert made.value.value == pytest.approx(0.04 / 3, rel=0.02)
    assert judged("throughput > 299/s").value.value == pytest.approx(300.0)
    scopes = fakes.run().scopes
    latencies_s = np.append(np.random.default_rng([0, 4]).exponential(0.01, 2000), np.full(1000, 0.02))
    together = combine_scopes(scopes).latency
    assert together.quantile_s(0.5) == pytest.approx(np.quantile(latencies_s, 0.5), rel=0.002)
    assert together.mean_s == pytest.approx(latencies_s.mean())
    assert (together.min_s, together.max_s) == (latencies_s.min(), latencies_s.max())


def faster(run: Run, factor: float) -> Run:
    """The same run of a variant `other`, whose users wait `factor` times as long."""
    latencies_s = factor * np.random.default_rng([run.replication, 4]).exponential(0.01, 2000)
    return replace(run, variant="other", scopes=[fakes.scope("source", "users", latencies_s), run.scopes[1]])


def test_another_variant_is_compared_in_pairs() -> None:
    base = [fakes.run("base", replication) for replication in range(8)]
    both = results([*base, *(faster(run, 0.45) for run in base)])
    for metric in ("mean", "p50", "p99"):
        statuses = [judged(f"users.{metric} < {share}% of base", both, "other").status for share in (40, 45, 50)]
        assert statuses[::2] == ["fails", "holds"], metric
    assert judged("users.p99 < 50% of missing", both).reason.startswith("missing was not run")


def test_twice_as_many_errors() -> None:
    base = [fakes.run("base", replication, failed=20 + replication) for replication in range(8)]
    other = [
        replace(fakes.run("base", base_run.replication, failed=60 + base_run.replication), variant="other")
        for base_run in base
    ]
    both = results([*base, *other])
    assert judged("users.errors > 200% of base", both, "other").status == "holds"
    assert judged("users.errors > 300% of base", both, "other").status == "fails"


def test_a_variant_that_was_overloaded_or_broke_an_invariant_fails() -> None:
    stopped = results([fakes.run(), fakes.run(replication=1, stopped="stopped at 3 s: too much")])
    made = judged("users.p99 > 0s", stopped)
    assert (made.status, made.reason) == ("fails", "1 of 2 runs did not end: stopped at 3 s: too much")
    broken = results([fakes.run(), replace(fakes.run(replication=1), violations=["two leaders"])])
    assert judged("users.p99 > 0s", broken).reason == "1 of 2 runs broke an invariant: two leaders"


def test_two_infinite_quantiles_are_not_compared() -> None:
    runs = [replace(fakes.run("base", n, failed=100), variant=v) for v in ("base", "other") for n in range(5)]
    assert judged("users.p99 < 50% of base", results(runs), "other").status == "fails"


def test_every_claim_of_a_scenario_is_judged() -> None:
    made = results(fakes.run(variant, n) for variant in ("base", "other") for n in range(5))
    made.origin = replace(made.origin, expectations=fakes.FakeScenario().expectations)
    assert [(judgement.variant, judgement.status) for judgement in judge_all_claims(made)] == [
        ("base", "holds"),
        ("other", "holds"),
    ]
