"""Jobs that are killed when their instance stops have an outcome, a cause and a fix."""

import re
from pathlib import Path

import pytest

import sim
from sim.answer.judgements.outcome import outcome_sentence
from tests.ui.cli.command import Command

JOBS = """
scenario: jobs
run: {duration: 20min, replications: 2, drain: 10min}
stores: {mq: {rabbitmq: {queues: {tasks: {}}}}}
services:
  api: {steps: [{publish: mq.tasks}]}
  worker: {instances: 4, io: 90s, consume: {mq.tasks: {prefetch: 1}}}
traffic: {users: {to: api, arrivals: poisson(2/min)}}
"""
SCALED = "services.worker.autoscale={keda: {min: 1, max: 10, queue: 1, polling: 10s, cooldown: 30s}}"
ROLLOUT = "rollouts.v2={at: 10min, service: worker}"
GRACE = "services.worker.stop={grace: 3s}"
STOPS = {
    "scale-in": (SCALED, GRACE),
    "scale-in without stop": (SCALED,),
    "rollout": (ROLLOUT, GRACE),
    "exit on SIGTERM": (ROLLOUT, "services.worker.stop={on_sigterm: exit, grace: 10min}"),
    "SIGTERM is ignored": (ROLLOUT, "services.worker.stop={on_sigterm: ignore}"),
}


def outcome(*changes: str) -> str:
    results = sim.run(sim.load_text(JOBS, "s.yaml", changes), workers=1)
    return outcome_sentence(results, results.variants[0])


@pytest.mark.parametrize("stop", STOPS)
def test_killed_jobs_are_explained_and_fixed(stop: str, tmp_path: Path) -> None:
    (path := tmp_path / "s.yaml").write_text(JOBS)
    options = [part for change in STOPS[stop] for part in ("--change", change)]
    text = " ".join(Command("run")(str(path), "--workers", "1", "--why", *options).stdout.split())
    outcome_text, _, rest = text.partition(" Why ")
    why, _, fix = rest.partition(" Fix ")
    assert "of a consumer's jobs are killed" in outcome_text
    assert re.search(r"→ 0 % services\.worker\.stop", why) and "autoscale" not in why
    assert fix.startswith("1 With a grace period") and "services.worker.stop.grace=" in fix


def test_a_long_grace_period_kills_nothing() -> None:
    assert "killed" not in outcome(SCALED, "services.worker.stop={grace: 2min}")


def test_a_crash_is_no_stop() -> None:
    crash = "failures.x={at: 5min, crash: [worker-1, worker-2, worker-3, worker-4], for: 1s}"
    assert "killed" not in outcome(ROLLOUT, "services.worker.stop={grace: 2min}", crash)


def test_killed_requests_are_no_jobs() -> None:
    endpoints = "services.worker.endpoints={main: [{io: 1ms}], poll: [{io: 1min}]}"
    polls = "traffic.polls={to: worker.poll, arrivals: constant(0.1/s)}"
    assert "jobs are killed" not in outcome(ROLLOUT, GRACE, "services.worker.io=null", endpoints, polls)
