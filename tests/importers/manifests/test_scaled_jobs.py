"""KEDA's ScaledJob becomes a consumer, with a warning about what that approximates."""

import pytest
import yaml

import sim
from sim.scenario.analysis import saturation_range
from tests.importers.manifests.clusters import deployment, fitted, service, thing
from tests.importers.manifests.test_diff import diff, written

JOB = thing(
    "ScaledJob",
    "thumbs",
    jobTargetRef={"parallelism": 2, "template": {"spec": {"containers": [{"name": "a", "image": "thumbs"}]}}},
    maxReplicaCount=6,
    triggers=[{"type": "rabbitmq", "metadata": {"mode": "QueueLength", "value": "1"}}],
)
SYSTEM = (
    JOB,
    deployment("web", env={"AMQP_URL": "amqp://mq"}),
    deployment("mq", main={"image": "rabbitmq"}),
    service("mq"),
)


def test_a_scaled_job_consumes_its_queue(tmp_path) -> None:
    fit = fitted(tmp_path, *SYSTEM)
    thumbs = yaml.safe_load(fit.text)["services"]["thumbs"]
    assert thumbs["autoscale"] == {"keda": {"min": 0, "max": 6, "queue": 1}}
    assert thumbs["consume"] == {"mq.thumbs": {"prefetch": 1}}
    assert "at most 0.2/s" in fit.warnings[0] and "parallelism at" in " ".join(fit.notes)
    run = sim.run(fit.changed(["run.duration=30s"]), replications=1).runs[0]
    assert run.scope("endpoint", "thumbs.main").cohort.outcomes["ok"] > 0


def test_a_scaled_job_is_not_patched_like_a_deployment(tmp_path) -> None:
    file = written(tmp_path, SYSTEM, "\n  better: {services: {thumbs: {cores: 2}}}\n")
    assert "cannot patch a ScaledJob" in diff(file, "--variant", "better", "--as", "kubernetes")


@pytest.mark.parametrize(
    "old, new", [("rabbitmq", "cron"), ("image: thumbs", "image: postgres"), ("Count: 6", "Count: 0")]
)
def test_other_jobs_are_left_out(tmp_path, old: str, new: str) -> None:
    fit = fitted(tmp_path, yaml.safe_load(yaml.safe_dump(JOB).replace(old, new)), *SYSTEM[1:])
    assert "thumbs:" not in fit.text and "ScaledJob thumbs runs no application" in fit.warnings[0]


def test_the_range_includes_one_message_per_job(tmp_path) -> None:
    fit = fitted(tmp_path, *SYSTEM)
    assert saturation_range(fit.scenario).low == pytest.approx(6 / 30, rel=0.02)
    fit.scenario.check_unknowns()


@pytest.mark.parametrize("kind, target", [("aws-sqs-queue", 5), ("redis-streams", 5), ("kafka", 10)])
def test_a_trigger_without_a_target_has_kedas_default(tmp_path, kind: str, target: int) -> None:
    job = JOB | {"spec": JOB["spec"] | {"triggers": [{"type": kind, "metadata": {}}]}}
    services = yaml.safe_load(fitted(tmp_path, job, *SYSTEM[1:]).text)["services"]
    assert services["thumbs"]["autoscale"]["keda"]["queue"] == target
