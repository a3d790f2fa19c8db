"""Every claim has a long-run answer, or is undecided."""

import math

import pytest
from typer.testing import CliRunner

import sim
from sim.answer.judgements.claims import claim_lines
from sim.ui.cli import app, progress
from sim.ui.report.commands.sweep import sweep_sentences

SLOW = """
scenario: slow-provider
services: {api: {io: 10ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 5s}}
failures: {slow: {slow: api, factor: 0.01, mtbf: 1d, mttr: 2h}}
"""
"""A call takes 1 s for 2 of 26 hours, which is 7.7 % of the time."""
SLOW_SHARE = 2 / 26
SERVERS = """
scenario: servers
prices: {currency: EUR, core: 25/month}
services: {api: {instances: 2, cores: 1, cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 1s, retry: {attempts: 2, server: another}}}
failures: {dies: {crash: api-*, mtbf: 1d, mttr: 2h}}
"""
BACKLOG = """
scenario: backlog
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  web: {instances: 2, steps: [{cpu: 5ms}, {publish: jobs.mail}]}
  worker: {concurrency: {threads: {workers: 3}}, consume: {jobs.mail: {prefetch: 3}}, io: 400ms}
traffic:
  users: {to: web, arrivals: poisson(5/s), timeout: 2s, slo: {availability: 99.9%, per: 30d}}
failures:
  the worker is down: {crash: worker-1, mtbf: 7d, mttr: 2h}
  the broker is down: {crash: jobs, mtbf: 60d, mttr: 10min}
"""


def scenario(text, *claims, changes=()):
    return sim.load_text(f"{text}expect: [{', '.join(claims)}]", "s.yaml", changes)


def judged(text, *claims, changes=()):
    return sim.check(scenario(text, *claims, changes=changes), budget="10runs", workers=1).judged


def test_each_kind_of_measure_has_its_long_run_value():
    values = {
        "p99 < 100ms": ("fails", 1.0),
        "p90 < 100ms": ("holds", 0.01),
        "p99_ok < 2s": ("holds", 1.0),
        "users.p95 < 100ms": ("fails", 1.0),
        "api.main.p95 < 100ms": ("fails", 1.0),
        "mean < 50ms": ("fails", 0.01 + 0.99 * SLOW_SHARE),
        "within_100ms > 99%": ("fails", 1.0 - SLOW_SHARE),
        "throughput > 4/s": ("holds", 5.0),
    }
    found = judged(SLOW, *values)
    assert all(one.is_long_run for one in found)
    assert {one.claim.text: (one.status, pytest.approx(one.value.value, rel=0.03)) for one in found} == values


def test_failures_rank_as_infinite_and_are_no_throughput():
    claims = "p99 < 10s", "p99_ok < 100ms", "throughput > 4.8/s", "late_share < 1%"
    found = judged(SERVERS, *claims, changes=["services.api.instances=1", "traffic.users.slo={latency: 100ms}"])
    assert [one.status for one in found] == ["fails", "holds", "fails", "holds"] and found[0].value.value == math.inf


def test_a_percentile_is_compared_with_that_of_another_variant():
    text = f"{SLOW}variants: {{often: {{}}, seldom: {{failures.slow.mtbf: 30d}}}}\n"
    (found,) = judged(text, "{variant: seldom, that: p99 < 5% of often}")
    assert found.status == "holds" and found.base.value == pytest.approx(1.0, rel=0.02)


def test_a_comparison_is_decided_by_a_claimed_percentile_that_rare_faults_change():
    text = f"{SLOW}variants: {{often: {{}}, seldom: {{failures.slow.mtbf: 30d}}}}\n"
    shown = " ".join(str(sim.compare(sim.run(scenario(text, "p99 < 100ms"), workers=1))).split())
    assert "better seldom long-run p99 falls from 1.01 s to 10" in shown


def test_a_deadline_of_jobs_counts_the_outage_and_the_drain_of_its_backlog():
    """The backlog drains in twice the outage. So (2 h − t) × 3 in 170 h are later than t, and 1 % later than 86 min."""
    available, done, deadline = judged(BACKLOG, "availability >= 99.9%", "done >= 99.9%", "done_p99 < 5min")
    assert (available.status, done.status, deadline.status) == ("holds", "holds", "fails")
    assert deadline.value.value == pytest.approx(86 * 60, rel=0.1)


@pytest.mark.parametrize(
    "changes, statuses",
    [
        ([], ["undecided", "fails", "holds", "holds", "holds"]),
        (["run.long_run=none"], ["undecided", "fails", "holds", "holds", "undecided"]),
        (["failures=null"], ["holds", "fails", "holds", "holds", "holds"]),
        (["failures.dies={crash: api-1, mtbf: 20s, mttr: 1s}"], ["holds", "fails", "holds", "holds", "holds"]),
    ],
)
def test_a_claim_without_a_long_run_value_is_undecided_unless_the_runs_meet_the_faults(changes, statuses):
    claims = "api.utilization < 50%", "api.utilization < 0.1%", "cost < 99", "{that: p99 < 1s, after: 30s}", "p95 < 1s"
    assert [one.status for one in judged(SERVERS, *claims, changes=changes)] == statuses


def test_a_saved_folder_keeps_its_answers(tmp_path):
    results = sim.run(scenario(SLOW, "p99 < 100ms", "amplification < 2"), workers=1)
    results.save(tmp_path / "saved")
    lines = claim_lines(sim.load_results(tmp_path / "saved"))
    assert lines == claim_lines(results) and lines[0].startswith("✗ long-run p99 1")
    assert lines[1].startswith("? amplification 1 in the runs") and "too few of the random faults" in lines[1]


def test_advise_keeps_the_server_that_a_percentile_needs():
    advice = sim.advise(sim.load_text(SERVERS, "s.yaml"), "p99 < 200ms", "services.api.instances=1..2", workers=1)
    assert advice.best and not advice.best.changes


def test_a_sweep_has_the_long_run_value_of_a_claimed_percentile():
    sweep = sim.sweep(scenario(SLOW, "p99 < 100ms"), ["failures.slow.mtbf=[1d,30d]"], replications=2, workers=1)
    assert sweep.to_frame()["long_run_latency_p99_s"].tolist() == pytest.approx([1.0, 0.01], rel=0.02)
    assert any("long-run p99" in sentence for sentence in sweep_sentences(sweep))


def test_a_sweep_judges_a_latency_objective_in_the_long_run():
    with_objective = sim.load_text(SLOW, "s.yaml", ["traffic.users.slo={latency: 100ms}"])
    sweep = sim.sweep(with_objective, ["failures.slow.mtbf=[1d,30d]"], replications=2, workers=1)
    (sentence,) = (text for text in sweep_sentences(sweep) if "objective" in text)
    assert "long-run p99" in sentence and "every point" not in sentence


@pytest.mark.parametrize(
    "arguments, status",
    [
        (["check"], 4),
        (["run"], 0),
        (["advise", "amplification < 2", "--vary", "services.api.instances=1..2"], 4),
        (["capacity", "amplification < 2", "--over", "services.api.instances=1..2"], 4),
    ],
)
def test_the_exit_status_when_nothing_is_decided(tmp_path, arguments, status):
    (file := tmp_path / "s.yaml").write_text(f"{SERVERS}expect: [amplification < 2]", "utf-8")
    options = ["--set", "failures.dies.mtbf=300d", "--workers", "1", "--replications", "5"]
    assert CliRunner().invoke(app, [arguments[0], str(file), *arguments[1:], *options]).exit_code == status


@pytest.mark.parametrize("command", ["run", "check"])
def test_long_work_reports_its_progress_without_a_terminal(tmp_path, monkeypatch, capfd, command):
    monkeypatch.setattr(progress, "LOGGED_EVERY_S", 0.0)
    monkeypatch.setattr(progress, "SHOWN_AFTER_S", 0.0)
    (file := tmp_path / "s.yaml").write_text(f"{SLOW}expect: [p50 < {len(command)}s]", "utf-8")
    assert CliRunner().invoke(app, [command, str(file), "--workers", "1"]).exit_code == 0
    assert "Working: long run of baseline: excerpt" in capfd.readouterr().err
