"""The searches agree with each other and with direct simulation, on designs with several traffic classes."""

from pathlib import Path

import numpy as np
import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.answer.findings.trends import find_no_recovery
from sim.engine.observed.collapse import find_final_failure, has_collapsed
from sim.experiment.verdicts.judging import judge_claim
from sim.scenario.sections.expectations import parse_claims
from sim.search.confirmation import summarize_confirmation_runs
from sim.ui.report.commands.capacity import capacity_sentences

LATE = Path(__file__).parent / "cases" / "late.yaml"
LOOSE = "p50 < 200ms"
pytestmark = pytest.mark.usefixtures("short_confirmations")


def design(number, *, attempts=1, stalls=False):
    """Return a system in which one or two of three classes use a database at about half of its capacity."""
    rng = np.random.default_rng([57, number])
    work_ms, busy = int(rng.integers(15, 40)), rng.uniform(0.4, 0.5)
    retry = f"{{attempts: {attempts}}}" if attempts > 1 else "none"
    text = f"""
run: {{duration: 100s, warmup: 5s, replications: 3}}
services:
  web: {{cores: 8, endpoints: {{page: [{{cpu: 1ms}}], order: [{{call: db}}]}}}}
  db: {{concurrency: {{threads: {{workers: 1}}}}, cpu: exponential({work_ms}ms)}}
traffic:
  buyers: {{to: web.order, arrivals: poisson({1000 * busy / work_ms:.0f}/s), timeout: 1s, retry: {retry}}}
  readers: {{to: web.page, arrivals: poisson({rng.choice([5, 150])}/s)}}
  staff:
    to: web.{rng.choice(["page", "order"])}
    arrivals: {{closed: {{users: 8, think: exponential(4s)}}}}
    timeout: 2s
{f"failures: {{stall: {{at: {rng.integers(60, 74)}s, pause: db-1, for: 6s}}}}" if stalls else ""}
"""
    return sim.load_text(text, "design.yaml")


def simulate(scenario, changes, replications=20, seed=777):
    return sim.run(scenario.changed(changes), replications=replications, seed=seed, workers=1)


def judged(results, claim):
    return judge_claim(results, parse_claims(claim)[0], "baseline")


def collapse_verdicts(scenario):
    """Return whether each command finds that the design collapses."""
    results, sizes = sim.run(scenario, workers=1), "services.db.instances=1..5"
    return {
        "run": any("does not recover" in alert for alert in remarks_on(results, "baseline").alerts),
        "confirmation": summarize_confirmation_runs(results, "baseline").collapsed > 0,
        "capacity": sim.capacity(scenario, LOOSE, replications=2, workers=1).found[0].load.value < 1.0,
        "capacity --over": sim.least(scenario, LOOSE, sizes, workers=1).enough.value != "1",
        "advise": bool(sim.advise(scenario, LOOSE, sizes, replications=10, workers=1).best.changes),
        "break": bool(sim.break_(scenario, LOOSE, budget=40, replications=2, workers=1).collapses),
        "lint": bool(sim.lint(scenario, rules=["retry_collapse"], workers=1).findings),
    }


def test_a_late_collapse_of_every_run_rejects_a_size():
    found = sim.least(LATE, "p50 < 100ms", "services.db.instances=1..2", replications=2, workers=1)
    assert found.enough.value == "2" and "but it does not recover" in found.sentences[1]


@pytest.mark.parametrize("fault", ["{at: 90s, pause: db-1, for: 5s}", "{at: 1s, crash: db-1}"])
def test_failures_during_a_fault_neither_prove_nor_rule_out_a_collapse(fault):
    results = simulate(sim.load(LATE), {"failures.stall": fault}, 1)
    fresh = summarize_confirmation_runs(results, "baseline")
    assert (fresh.collapsed, fresh.still_failing) == (0, 1) and "not ruled out" in fresh.sentence
    assert find_no_recovery(results, "baseline") is None


@pytest.mark.parametrize("rate", [200, 1000])
def test_a_small_class_can_collapse_alone(rate):
    others = {"services.web": "{io: 1ms}", "traffic.many": f"{{to: web, arrivals: poisson({rate}/s)}}"}
    collapse = find_no_recovery(simulate(sim.load(LATE), others, 1), "baseline")
    assert collapse.sentence == (
        "It does not recover within the run, which ends 30 s after the last incident: "
        "from 65 s on no request of users succeeds"
    )


def test_a_run_that_works_off_its_backlog_has_not_collapsed():
    changes = {"traffic.users.retry": "none", "traffic.users.arrivals": "constant(90/s)"}
    results = simulate(sim.load(LATE), changes, 1)
    (run,), (outline,) = results.runs, results.models.values()
    assert find_final_failure(run, outline).good_share == 0.0 and not has_collapsed(run, outline)


@pytest.mark.slow
def test_all_commands_see_the_late_collapse():
    verdicts = collapse_verdicts(sim.load(LATE))
    assert verdicts == dict.fromkeys(verdicts, True)


@pytest.mark.slow
@pytest.mark.parametrize("number", range(8))
def test_all_commands_agree_with_theory_on_collapse(number):
    """Four attempts load the database to at least 160 %, so a stall is fatal. With one attempt its queue drains."""
    attempts = 4 if number % 2 else 1
    verdicts = collapse_verdicts(design(number, attempts=attempts, stalls=True))
    assert len(verdicts) == 7 and verdicts == dict.fromkeys(verdicts, attempts == 4)


@pytest.mark.slow
@pytest.mark.parametrize("number", range(6))
def test_capacity_is_the_load_of_a_direct_run_at_the_limit(number):
    scenario, claim = design(number), "buyers.p95 < 300ms"
    found = sim.capacity(scenario, claim, workers=1)
    (capacity,) = found
    loads = (0.9 * capacity.load.low, capacity.load.value, 1.1 * capacity.load.high)
    below, at, above = (simulate(scenario, {"run.load": f"{100 * load:.2f}%"}) for load in loads)
    assert (judged(below, claim).status, judged(above, claim).status) == ("holds", "fails")
    printed = float(capacity_sentences(found)[0].split()[2].removesuffix("/s"))
    # Three standard errors of the 10,000 or more requests behind the figure.
    assert printed == pytest.approx(judged(at, "offered > 0/s").value.value, rel=0.03)


@pytest.mark.slow
@pytest.mark.parametrize("number", range(6))
def test_the_advised_size_holds_and_a_smaller_one_has_no_margin(number):
    scenario, key = design(number).changed({"run.load": "400%"}), "services.db.instances"
    size = int(sim.advise(scenario, "buyers.p95 < 250ms", f"{key}=1..8", replications=10, workers=1).best.changes[key])
    assert judged(simulate(scenario, {key: str(size)}, 10), "buyers.p95 < 250ms").status == "holds"
    assert judged(simulate(scenario, {key: str(size - 1)}, 10), "buyers.p95 < 200ms").status != "holds"


@pytest.mark.slow
def test_direct_runs_repeat_the_findings_of_break():
    violations = collapses = 0
    for number in range(6):
        scenario, claim = design(number, attempts=1 + 3 * (number % 2)), "buyers.errors < 1%"
        for finding in sim.break_(scenario, claim, budget=60, replications=3, workers=1).findings:
            stuck = find_no_recovery(simulate(scenario, finding.changes, None, None), "baseline")
            assert (stuck.runs if stuck else 0) == finding.collapsed_runs
            if stuck:  # a collapse seen in one of three runs may be rare
                others = (simulate(scenario, finding.changes, 1, seed) for seed in range(2, 42))
                assert any(find_no_recovery(results, "baseline") for results in others)
            else:
                assert judged(simulate(scenario, finding.changes, 6), claim).status != "holds"
            violations, collapses = violations + 1, collapses + bool(stuck)
    assert violations >= 10 and collapses >= 3


@pytest.mark.slow
@pytest.mark.parametrize("number, metric", list(enumerate(["mean", "buyers.mean", "buyers.p95"] * 2)))
def test_the_largest_effect_of_rank_is_that_of_direct_runs(number, metric):
    scenario = design(number)
    effect = sim.rank(scenario, metric, workers=1).effects[0]
    ends = (simulate(scenario, {effect.key: value}, 40) for value in (effect.low, effect.high))
    low, high = (judged(results, f"{metric} < 1s").value.value for results in ends)
    numbers = [float("".join(c for c in text if c in "0123456789.")) for text in (effect.low, effect.high)]
    direct = (high - low) * np.log(1.1) / np.log(numbers[1] / numbers[0])
    assert effect.is_significant and abs(direct - effect.change.value) < 2.0 * effect.change.half_width
