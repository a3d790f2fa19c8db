"""The profiles `celery` and `sidekiq` against the sources that they name."""

import pytest

import sim

DEPLOY = """
scenario: deploy
run: {duration: 200s, warmup: 0s, replications: 1}
stores: {celery: {rabbitmq: {queues: {default: {}}}}}
services:
  web: {steps: [{publish: celery.default}]}
  worker:
    profile: celery
    instances: 2
    concurrency: {threads: {workers: 2}}
    consume: {celery.default: {}}
    io: 12s
    stop: {grace: 30s}
traffic: {users: {to: web, arrivals: {every: {period: 1000s, at: 1s, requests: 24}}}}
failures: {deploy: {restart: worker-1, graceful: true, at: 5s, for: 1s}}
"""
QUEUE = "services.worker.consume.celery.default"
SIDEKIQ = {"services.worker.profile": "sidekiq", "services.worker.concurrency": None}


def jobs(overrides: dict):
    [found] = sim.run(sim.load_text(DEPLOY, "s.yaml", overrides), workers=1).flows().query("kind == 'job'").itertuples()
    return found


@pytest.mark.parametrize("ack, returned", [("before", 8), ("after", 6)])
def test_celery_finishes_its_running_jobs_and_returns_the_others(ack: str, returned: int) -> None:
    """A real Celery 5.7 worker with `task_acks_late` held 8 jobs, finished 2 and returned 6."""
    found = jobs({f"{QUEUE}.ack": ack})
    assert (found.ok, found.killed, found.redelivered) == (24, 0, returned)


def test_without_its_rule_for_stops_the_jobs_are_killed() -> None:
    assert jobs({f"{QUEUE}.on_stop": "finish"}).killed == 2


@pytest.mark.parametrize("overrides, lost", [({}, 2), ({f"{QUEUE}.ack": "after"}, 0), (SIDEKIQ, 5)])
def test_a_crash_loses_the_running_jobs(overrides: dict, lost: int) -> None:
    found = jobs(overrides | {"failures.deploy.graceful": False})
    assert (found.lost_jobs, found.ok) == (lost, 24 - lost)


@pytest.mark.parametrize("workers", [1, 6])
def test_the_prefetch_of_celery_follows_its_concurrency(workers: int) -> None:
    model = sim.load_text(DEPLOY, "s.yaml", {"services.worker.concurrency": {"threads": workers}}).resolve("baseline")
    assert model.services[1].consumes[0].how.prefetch == 4 * workers


@pytest.mark.parametrize("grace, lost", [("30s", 0), ("10s", 5)])
def test_sidekiq_requeues_long_jobs_if_the_grace_period_outlasts_its_timeout(grace: str, lost: int) -> None:
    found = jobs(SIDEKIQ | {"services.worker.io": "40s", "services.worker.stop.grace": grace})
    assert (found.killed, found.lost_jobs, found.ok) == (5, lost, 24 - lost)


def test_sidekiq_retries_25_times_in_about_20_days() -> None:
    failing = {"services.worker.io": None, "services.worker.fail": "100%", "failures": None}
    once = {"traffic.users.arrivals": {"once": "1s"}, "run.window": "6h"}
    least_s = sum(count**4 + 15 for count in range(25))
    most_s = least_s + sum(10 * (count + 1) for count in range(25)) + 2
    before, after = (
        jobs(SIDEKIQ | failing | once | {"run.duration": f"{end_s}s", "run.drain": "1s"}) for end_s in (least_s, most_s)
    )
    assert (before.retried, before.unfinished, after.retried, after.failed) == (25, 1, 25, 1)


def test_kafka_names_the_keys_of_the_profile_that_it_lacks() -> None:
    kafka = {"stores.celery": {"kafka": {"topics": {"default": {}}}}}
    scenario = sim.load_text(DEPLOY, "s.yaml", kafka)
    assert "kafka has no ack, prefetch_per_worker or on_stop" in " ".join(map(str, scenario.notes))
    assert scenario.resolve("baseline").services[1].consumes[0].how.max_attempts == 1
