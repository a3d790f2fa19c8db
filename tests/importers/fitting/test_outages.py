"""Failures that a fitted scenario does not reproduce are reported with their cause."""

import re
from dataclasses import replace

import numpy as np
import pytest

from sim.importers.fitting.from_traces.outages import find_outage
from tests.importers.fitting.recorded import simulated
from tests.importers.fitting.test_broken_traces import fitted

SYSTEM = """
services: {shop: {steps: [{io: 1ms}, CALLS]}, db: {steps: [{io: exponential(3ms)}, {fail: SHARE}]}}
traffic: {users: {to: shop, arrivals: poisson(20/s)}}
"""


def recorded(calls, share):
    return simulated(SYSTEM.replace("CALLS", calls).replace("SHARE", share), "40s", 1)


@pytest.mark.slow
@pytest.mark.parametrize("calls", ["{call: db, retry: {attempts: 3}}", "{parallel: {times: 3, of: [{call: db}]}}"])
@pytest.mark.usefixtures("all_agreement_runs")
def test_an_outage_is_named_as_the_cause_of_a_wrong_error_rate(tmp_path, calls) -> None:
    later = [replace(span.moved(38_000_000), trace=span.trace[::-1]) for span in recorded(calls, "100%")]
    latest = [replace(span.moved(76_000_000), trace=span.trace[9:] + span.trace[:9]) for span in recorded(calls, "0%")]
    fit = fitted(tmp_path, [*recorded(calls, "0%"), *later, *latest])
    assert fit.warnings[0].startswith("db.main failed 100 % of its requests for 38 s, and 0 % otherwise. The scenario")
    assert "the outage of db.main" in fit.agreements[0].difference


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_partly_optional_callee_is_named_as_the_cause(tmp_path) -> None:
    fit = fitted(tmp_path, recorded("{call: db, optional: true}, {call: db}", "20%"))
    assert "Only some failed calls to db.main" in fit.agreements[0].difference
    assert "outage" not in " ".join(fit.warnings)


@pytest.mark.parametrize("share", [0.0, 0.01, 0.2, 0.99, 1.0])
def test_independent_failures_are_not_an_outage(share) -> None:
    random = np.random.default_rng(1)
    assert not any(find_outage(random.random(3000), random.random(3000) < share) for _ in range(200))


@pytest.mark.parametrize("begin_s", [0.0, 100.0, 270.0])
def test_a_partial_outage_is_found_among_other_failures(begin_s) -> None:
    random = np.random.default_rng(2)
    start_s = random.uniform(0.0, 300.0, 30_000)
    shares = np.where((begin_s < start_s) & (start_s < begin_s + 30.0), 0.3, 0.01)
    assert find_outage(start_s, random.random(30_000) < shares) == pytest.approx((900, 30.0, 0.3, 0.01), rel=0.2)


def test_a_stall_is_an_outage_although_the_server_answers_later(tmp_path) -> None:
    text = SYSTEM.replace("CALLS", "{call: db, timeout: 1s}").replace("SHARE", "0%")
    fit = fitted(tmp_path, simulated(text + "failures: {stall: {at: 20s, pause: db, for: 10s}}", "40s", 1))
    found = re.match(r"db.main failed 100 % of its requests for (\S+) s", fit.warnings[0])
    assert float(found[1]) == pytest.approx(9.0, abs=0.5)


def test_the_stalled_service_is_named_before_its_callers(tmp_path) -> None:
    text = """
    services:
      edge: {steps: [{call: shop, timeout: 1s}]}
      shop:
        concurrency: {threads: {workers: 8}}
        steps: [{choose: [{weight: 1, steps: [{io: 1ms}]}, {weight: 1, steps: [{call: db, timeout: 2s}]}]}]
      db: {io: exponential(3ms)}
    traffic: {users: {to: edge, arrivals: poisson(30/s)}}
    failures: {stall: {at: 20s, pause: db, for: 15s}}
    """
    warning = fitted(tmp_path, simulated(text, "60s", 1)).warnings[0]
    assert warning.startswith("db.main failed") and "also concentrated in shop.main" in warning
    assert "If this was an outage rather than overload" in warning


def test_failures_just_above_a_round_latency_are_not_tail_sampling(tmp_path) -> None:
    fit = fitted(tmp_path, recorded("{parallel: {times: 3, of: [{call: db}]}}", "90%"))
    assert "tail-sampled" not in " ".join(fit.warnings)


@pytest.mark.parametrize(
    "failed",
    [
        [1, 0] * 500 + [1, 0, 0, 0] * 250,
        [1] * 100 + ([0] * 99 + [1]) * 150,
        [1, 0, 0, 0] * 20 + [0] * 40,
    ],
    ids=["small rise", "few of the failures", "possibly chance"],
)
def test_weak_evidence_is_not_an_outage(failed) -> None:
    assert find_outage(np.arange(float(len(failed))), np.array(failed, bool)) is None
