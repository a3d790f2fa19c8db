"""Intervals stay inside the possible range, lines agree, and simplifications are mentioned if they matter."""

from dataclasses import replace

import pytest

import sim
from sim.answer import Overview
from sim.answer.findings.remarks import Remarks, remarks_on
from sim.core.numbers import Kind, format_estimate
from sim.core.statistics import Averages, Estimate
from sim.experiment import Results
from sim.ui.report import results_html
from tests.experiment import fakes

SYSTEM = """
scenario: s
run: {duration: 10s, warmup: 0s, replications: 2}
nodes: {app: {count: 2, zones: [a, b]}}
services: {api: {nodes: app, instances: 2, io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(40/s), timeout: 1s}}
"""


def run(*changes: str) -> Results:
    return sim.run(sim.load_text(SYSTEM, "s.yaml", changes), workers=1)


def answered(*changes: str) -> Remarks:
    return remarks_on(run(*changes), "baseline")


@pytest.mark.quick
@pytest.mark.parametrize(
    "estimate, kind, text",
    [
        (Estimate(0.354, 0.12, 1.474), "time", "354 ms (120 ms to 1.5 s)"),
        (Estimate(0.8, 0.16, 1.0), "share", "80 % (16 to 100 %)"),
        (Estimate(0.003, 0.0, 0.02), "share", "0.3 % (0 to 2.0 %)"),
        (Estimate(2.0, 0.0, 9.0), "count", "2 (0 to 9)"),
        (Estimate(2.0, -5.0, 9.0), "count", "2 ±7"),
    ],
)
def test_an_interval_is_written_by_its_ends_if_plus_minus_is_impossible(
    estimate: Estimate, kind: Kind, text: str
) -> None:
    assert format_estimate(estimate, kind) == text


@pytest.mark.quick
def test_the_mean_of_values_that_are_never_negative_has_no_negative_end() -> None:
    assert Averages([0.0, 0.0, 90.0]).estimate().low == 0.0
    assert Averages([-1.0, 0.0, 90.0]).estimate().low < 0.0


def bimodal(bad_runs: int, replications: int) -> Results:
    runs = [fakes.run("base", number) for number in range(replications)]
    runs += [fakes.run("other", number, failed=1900 if number < bad_runs else 0) for number in range(replications)]
    return Results({variant: fakes.outlined(variant) for variant in ("base", "other")}, runs, wall_s=0.1)


@pytest.mark.quick
def test_the_data_of_a_difference_of_shares_stays_within_100_points() -> None:
    interval = bimodal(1, 2).compare().of("other", "users", "availability").difference
    assert (interval.low, interval.high) == (-1.0, 1.0)


@pytest.mark.slow
def test_the_number_of_bad_runs_is_tested_where_the_means_cannot_decide() -> None:
    """McNemar's mid-p is 1/32 for five pairs that differ in one direction, and 1/16 for four."""
    ((meaning, _, text),) = bimodal(5, 20).compare().changes
    assert meaning == "worse" and text.startswith("5 of 20 runs ") and text.endswith("for users, instead of 0")
    assert not bimodal(4, 20).compare().changes
    assert [bimodal(bad, 20).compare().overall["other"].word for bad in (1, 8)] == ["undecided", "worse"]


@pytest.mark.quick
def test_few_successes_are_not_reported_as_none() -> None:
    figures = Overview(run("services.api.fail=98%")).headline.aside
    assert figures.startswith("availability ") and not figures.startswith(("availability 0 %", "availability <"))
    assert "p99" not in figures


@pytest.mark.quick
def test_a_lost_zone_mentions_that_nothing_is_rescheduled() -> None:
    results = run("failures.zone={at: 2s, outage: {zone: a}, for: 4s}")
    (sentence,) = remarks_on(results, "baseline").simplifications
    assert "not rescheduled" in sentence and sentence in results_html(results)


@pytest.mark.quick
def test_a_busy_broker_mentions_that_its_throughput_is_an_upper_bound() -> None:
    results = run(
        "stores.log={kafka@4.0: {topics: {orders: {}}}}",
        "traffic.users.to=log.orders",
        "services.api.consume={log.orders: {}}",
    )
    assert remarks_on(results, "baseline").simplifications == ()
    results = replace(results, runs=list(map(replace, results.runs)))  # a run's measures are cached once they are read
    for replication in results.runs:
        ((_, columns),) = replication.windows.columns_of_scopes("instance", ["log-1"])
        columns["utilization"][:] = 0.9
    assert "upper bound" in remarks_on(results, "baseline").simplifications[0]


@pytest.mark.quick
@pytest.mark.parametrize("kind, work", [("link", "io: 1ms, response: 30MB"), ("disk", "steps: [{disk: 30MB}]")])
def test_a_resource_that_is_full_for_a_short_time_mentions_its_simplification(kind: str, work: str) -> None:
    text = f"""
    run: {{duration: 30s, replications: 1}}
    nodes: {{store: {{bandwidth: 80Mbps, disk: {{throughput: 10MB/s}}}}}}
    services: {{blob: {{nodes: store, {work}}}}}
    traffic: {{backup: {{to: blob, arrivals: {{once: 10s}}}}}}
    """
    (sentence,) = remarks_on(sim.run(sim.load_text(text, "f.yaml"), workers=1), "baseline").simplifications
    assert sentence.startswith(f"A busy {kind}")


@pytest.mark.quick
def test_a_simplification_that_does_not_matter_is_not_mentioned() -> None:
    assert answered("failures.reboot={at: 2s, crash: app-1, for: 1s}").simplifications == ()
    assert answered("failures.gone={at: 2s, crash: app-1}").simplifications


@pytest.mark.quick
def test_an_interval_within_the_last_digit_of_a_share_is_one_bound() -> None:
    assert format_estimate(Estimate(1 - 2e-7, 1 - 9e-7, 1 - 1e-8), "share").endswith("% (> 99.999 %)")
    assert format_estimate(Estimate(2e-7, 1e-8, 9e-7), "share").endswith("% (< 0.001 %)")
