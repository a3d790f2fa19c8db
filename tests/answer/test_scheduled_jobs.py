"""A job that runs once or on a schedule is judged by its duration, apart from the other traffic."""

import pickle

import pytest

import sim
from sim.engine.observed.outline import build_outline
from sim.scenario.description import describe_model
from tests.answer.printed import lines_of

USERS = "users: {to: api, arrivals: constant(2/s), slo: {latency: 1s}}"


def scenario(job: str = "io: 20s", arrivals: str = "{once: 30s}", run: str = "", users: str = USERS) -> sim.Scenario:
    return sim.load_text(
        f"""
scenario: s
run: {{duration: 150s, replications: 2, {run}}}
stores: {{jobs: {{rabbitmq: {{queues: {{rows: {{}}}}}}}}}}
services:
  api: {{io: 10ms}}
  report: {{{job}}}
  worker: {{consume: {{jobs.rows: {{prefetch: 1}}}}, io: 10s}}
traffic: {{nightly: {{to: report, arrivals: {arrivals}}}, {users}}}
""",
        "s.yaml",
    )


def lines_for(given: sim.Scenario) -> dict[str, str]:
    return lines_of(sim.run(given, workers=1))


@pytest.mark.parametrize(
    "arrivals, is_scheduled",
    [
        ("{once: 30s}", True),
        ("once(30s)", True),
        ('{cron: "* * * * *"}', True),
        ('{cron: {schedule: "* * * * *", requests: 2}}', False),
        ("every(10s)", False),
        ("poisson(1/s)", False),
    ],
)
def test_the_model_and_its_outline_agree(arrivals: str, is_scheduled: bool) -> None:
    model = scenario(arrivals=arrivals).resolve("baseline")
    outline = pickle.loads(pickle.dumps(build_outline(describe_model(model))))
    assert model.sources[0].is_scheduled == outline.sources[0].is_scheduled == is_scheduled


QUEUED = "steps: [{repeat: {times: 50, steps: [{publish: jobs.rows}]}}]"
LATE = "it ended after run.duration"


@pytest.mark.parametrize(
    "job, arrivals, run, said",
    [
        ("io: 20s", "{once: 30s}", "", ["nightly took 20.0 s"]),
        ("io: 20s", "{once: 30s}", "load: 300%", ["nightly took 20.0 s"]),
        ("io: 20s", "{once: 0s}", "warmup: 0s", ["nightly took 20.0 s"]),
        ("io: 20s", '{cron: "* * * * *"}', "", ["nightly took 20.0 s"]),
        ("io: 2h", "{once: 30s}", "", ["nightly took 7,200 s", LATE]),
        ("io: 2h", '{cron: "* * * * *"}', "", ["nightly took 7,200 s", LATE]),
        (QUEUED, "{once: 30s}", "", ["nightly took 5.00 ms", "with its queued work, it took 500 s", LATE]),
        ("io: 2h", "{once: 30s}", "drain: 10s", ["nightly was unfinished", "the simulation ended at"]),
        (QUEUED, "{once: 30s}", "drain: 10s", ["nightly took", "with its queued work, it was unfinished", "the sim"]),
        ("io: 20s", "{once: 30s}, timeout: 5s", "", ["nightly failed (timeout)"]),
        ("io: 20s", "{once: 1s}", "", ["nightly started during the warm-up", "start it later"]),
        ("io: 20s", "{once: 1h}", "", ["nightly did not start"]),
    ],
)
def test_the_answer_says_how_the_job_ended(job: str, arrivals: str, run: str, said: list[str]) -> None:
    clauses = lines_for(scenario(job, arrivals, run))["Jobs"].split("; ")
    assert [clause[: len(start)] for clause, start in zip(clauses, said, strict=True)] == said


def test_requests_keep_arriving_unmeasured_while_a_late_job_runs() -> None:
    users = "users: {to: api, arrivals: constant(2/s)}"
    results = sim.run(scenario("io: 140s", run="warmup: 0s", users=users), workers=1)
    requests = results.runs[0].scope("source", "users")
    assert requests.cohort.offered == pytest.approx(2 * 150, abs=1)
    assert requests.total.offered >= 2 * (30 + 140) - 1
    assert f"{LATE}, when new requests were no longer measured" in lines_of(results, "baseline")["Jobs"]


def test_a_long_job_leaves_the_headline_alone() -> None:
    lines = lines_for(scenario("io: 100s", run="warmup: 20s", users=USERS.replace("2/s", "0.3/s")))
    assert lines["Outcome"].startswith("availability 100 %, p50 10") and " s" not in lines["Outcome"]
    assert lines["Jobs"].startswith("nightly took 100 s")


def test_a_job_alone_has_no_percentiles() -> None:
    lines = lines_for(scenario(users=""))
    assert lines["Jobs"] == "nightly took 20.0 s"
    assert not any("p99" in text or "p50" in text for text in lines.values())


def test_a_short_job_leaves_the_drain_alone() -> None:
    assert scenario("io: 1s").resolve("baseline").run == scenario("io: 1s", "poisson(1/s)").resolve("baseline").run
