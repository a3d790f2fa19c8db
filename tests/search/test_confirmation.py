"""Searches confirm their result on fresh runs, and step back where that fails."""

import json
import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from scipy import stats

import sim
from sim.experiment.verdicts.judging import judge_claim
from sim.scenario import Scenario
from sim.scenario.sections.expectations import parse_claims
from sim.search.confirmation import EVENTS, FEWEST_RUNS, MOST_RUNS, Confirmation, runs_to_confirm
from sim.ui.report.commands.capacity import capacity_caveats
from tests.ui.cli.command import Command

LUCKY = """
scenario: lucky
run: {duration: 60s, warmup: 30s}
services:
  db: {concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
traffic:
  users: {to: db, arrivals: poisson(170/s), timeout: 400ms, retry: {attempts: 3}}
"""
TWO_SERVICES = """
scenario: two-overs
run: {duration: 20s, warmup: 2s}
services:
  a: {concurrency: {threads: {workers: 1}}, steps: [{cpu: exponential(15ms)}, {call: b, timeout: 1s}]}
  b: {concurrency: {threads: {workers: 1}}, cpu: exponential(15ms)}
traffic: {users: {to: a, arrivals: poisson(100/s)}}
"""

dsim = Command("capacity")


@pytest.mark.slow
def test_a_size_that_collapses_now_and_then_is_not_enough(tmp_path: Path) -> None:
    """Two instances pass the three runs of the search, and collapse in about one run of twenty."""
    (file := tmp_path / "lucky.yaml").write_text(LUCKY)
    found = json.loads(dsim(str(file), "errors < 0.1%", "--over", "services.db.instances=1..4", "--json").stdout)
    assert found["enough"] == "3"
    assert (found["confirmation"]["runs"], found["confirmation"]["collapsed"]) == (60, 0)
    assert re.match(
        r"2 was not confirmed on \d+ fresh runs \(--seed 1000004\), of which 1 collapsed", found["answer"][2]
    )
    assert "none collapsed, so the risk of a collapse is below 5 % per run" in found["answer"][3]


@pytest.mark.slow
def test_the_last_value_of_a_range_has_to_be_confirmed_too() -> None:
    found = sim.least(sim.load_text(LUCKY, "lucky.yaml"), "errors < 0.1%", "services.db.instances=1..2", workers=1)
    assert found.enough is None and "even 2 is not enough" in found.sentences[0]


@pytest.mark.slow
def test_a_load_at_which_fresh_runs_collapse_is_lowered() -> None:
    found = sim.capacity(sim.load_text(LUCKY, "lucky.yaml"), "errors < 0.1%", workers=1)
    (capacity,) = found
    assert capacity.refuted_load is not None and capacity.confirmation is not None
    assert capacity.load.value < capacity.load.high <= capacity.refuted_load
    assert (capacity.at.load, capacity.at.replications) == (capacity.load.value, 60)
    assert all(point.holds == (point.load <= capacity.load.value) for point in capacity.curve)
    assert "but fresh runs failed there" in " ".join(capacity_caveats(found))


def test_a_second_key_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (file := tmp_path / "two.yaml").write_text(TWO_SERVICES)
    keys = ["--over", "services.b.instances=1..8", "--over", "services.a.instances=1..8"]
    assert "got 2 keys (services.b.instances and services.a.instances)" in dsim.refused(str(file), "p99 < 400ms", *keys)


@pytest.mark.parametrize("runs, collapsed", [(10, 0), (60, 0), (60, 2), (200, 90)])
def test_the_risk_of_a_collapse_is_the_clopper_pearson_bound(runs: int, collapsed: int) -> None:
    expected = stats.beta.ppf(0.95, collapsed + 1, runs - collapsed)
    assert Confirmation(runs, collapsed, 1, 60.0).collapse_probability_high == pytest.approx(expected)


def test_expensive_runs_are_repeated_less_often() -> None:
    (run,) = sim.run(sim.load_text(TWO_SERVICES, "two.yaml"), replications=1, workers=1).runs
    counts = [
        runs_to_confirm([replace(run, events=events, control_events=0)], None) for events in (1, EVENTS // 20, EVENTS)
    ]
    assert counts == [MOST_RUNS, 20, FEWEST_RUNS] and runs_to_confirm([run], 200) == 200


def sizing_question(number: int) -> tuple[str, str]:
    """Return a small scenario and a claim: a pool behind timeouts, often with retries or a crash."""
    rng = np.random.default_rng([40, number])
    work_ms, workers, busy = int(rng.integers(10, 40)), int(rng.choice([1, 1, 2, 4])), rng.uniform(1.2, 4.0)
    work = rng.choice([f"exponential({work_ms}ms)", f"lognormal(mean={work_ms}ms, cv=1.5)"])
    timeout_ms = work_ms * int(rng.choice([20, 40, 80]))
    retry = rng.choice(["none", "{attempts: 2}", "{attempts: 3}"])
    crashes = retry != "none" and rng.random() < 0.3
    text = f"""
run: {{duration: 40s, warmup: 10s}}
services:
  db: {{concurrency: {{threads: {{workers: {workers}}}}}, io: '{work}'}}
traffic:
  users: {{to: db, arrivals: poisson({1000 * busy * workers / work_ms:.0f}/s), timeout: {timeout_ms}ms, retry: {retry}}}
{"failures: {x: {at: 15s, crash: db-1, for: 2s}}" if crashes else ""}
"""
    claims = ["errors < 0.1%", "errors < 1%", f"p99 < {15 * work_ms}ms", f"p95 < {8 * work_ms}ms"]
    return text, str(rng.choice(claims))


def misses(scenario: Scenario, claim: str, instances: str) -> bool:
    """Return whether a size misses the claim over 40 runs that neither the search nor its confirmation saw."""
    results = sim.run(scenario.changed({"services.db.instances": instances}), replications=40, seed=777, workers=1)
    judged = judge_claim(results, parse_claims(claim)[0], "baseline")
    return not judged.value.value < judged.claim.limit


@pytest.mark.slow
def test_sizes_that_are_called_enough_hold_over_other_runs() -> None:
    """At most 5 of 100 sizes may miss their claim, and fewer than of the sizes that only passed the search."""
    answered = missed = missed_unconfirmed = 0
    for number in range(100):
        text, claim = sizing_question(number)
        scenario = sim.load_text(text, "question.yaml")
        found = sim.least(scenario, claim, "services.db.instances=1..12", workers=1)
        if found.enough is None:
            continue
        unconfirmed = next(tried for tried in found.tried if tried.confirmation)
        is_missed = misses(scenario, claim, found.enough.value)
        answered, missed = answered + 1, missed + is_missed
        missed_unconfirmed += is_missed if unconfirmed is found.enough else misses(scenario, claim, unconfirmed.value)
        print(f"{answered} of {number + 1} answered; {missed} missed, {missed_unconfirmed} without confirmation")
    assert answered >= 90 and missed <= 5 and missed < missed_unconfirmed
