"""`dsim fit` gives Celery and Sidekiq workers their profiles, and the settings that override them."""

import math

import pytest
import yaml

import sim
from sim.importers.fitting.products import add_worker_profiles
from sim.importers.known import Basis, Fact, ObservedConcurrency, QueueConsumer, SystemFacts, SystemPart
from tests.importers.manifests.test_compose import fitted


def compose(command: str, broker: str = "redis", **worker) -> str:
    address = {"BROKER_URL": "broker:1234"}
    services = {
        "web": {"image": "app", "ports": [80], "environment": address},
        "worker": {"image": "app", "command": command} | worker,
        "broker": {"image": broker},
    }
    services["worker"]["environment"] = address | worker.get("environment", {})
    return yaml.safe_dump({"services": services})


def consumer(found):
    [worker] = [one for one in found.scenario.resolve("baseline").services if one.name == "worker"]
    return worker.consumes[0].how


@pytest.mark.parametrize("variables", [{}, {"CELERY_TASK_ACKS_LATE": "True"}], ids=["default", "acks late"])
def test_a_failed_celery_task_runs_once(tmp_path, variables: dict) -> None:
    found = fitted(tmp_path, compose("celery -A app worker -c 8", environment=variables))
    assert yaml.safe_load(found.text)["services"]["worker"]["profile"] == "celery"
    assert consumer(found).ack == ("after" if variables else "before") and not found.scenario.notes
    changes = {
        "run": {"duration": "100s", "warmup": "0s", "replications": 1},
        "unknowns": None,
        "services.worker.steps": [{"io": "1ms"}, {"fail": "10%"}],
    }
    [jobs] = (
        sim.run(sim.load_text(found.text, "s.yaml", changes), workers=1).flows().query("kind == 'job'").itertuples()
    )
    assert jobs.failed / jobs.offered == pytest.approx(0.1, abs=4 * math.sqrt(0.09 / jobs.offered))
    assert jobs.redelivered == 0


@pytest.mark.parametrize(
    "command, variables, expected",
    [
        ("celery -A app worker -c 3", {"CELERY_ACKS_LATE": "false"}, (12, "before", None)),
        ("celery -A app worker -c 3 --prefetch-multiplier=1", {}, (3, "before", None)),
        ("bundle exec sidekiq", {}, (0, "before", 25.0)),
        ("bundle exec sidekiq -t 8", {}, (0, "before", 8.0)),
        ("rq worker", {}, (1, "after", None)),
    ],
)
def test_options_override_the_profile(tmp_path, command: str, variables: dict, expected: tuple) -> None:
    how = consumer(fitted(tmp_path, compose(command, environment=variables)))
    assert (how.prefetch, how.ack, how.stop_timeout_s) == expected


def test_settings_in_the_code_and_in_files(tmp_path) -> None:
    files = {"app/Dockerfile": "FROM python:3", "app/settings.py": "task_acks_late = True\n"}
    found = fitted(tmp_path, compose("celery -A app worker", build="app"), **files)
    assert consumer(found).ack == "after" and "guessed: app/settings.py:1" in found.text
    mount = {"volumes": ["./sidekiq.yml:/app/config/sidekiq.yml"]}
    found = fitted(tmp_path, compose("bundle exec sidekiq", **mount), **{"sidekiq.yml": ":timeout: 9\r\n"})
    assert consumer(found).stop_timeout_s == 9.0


def test_a_worker_behind_kafka_gets_no_profile(tmp_path) -> None:
    assert "profile:" not in fitted(tmp_path, compose("celery -A app worker", "apache/kafka")).text


def test_a_traced_worker_keeps_its_observed_prefetch_and_repeats_no_job() -> None:
    """Each retry is already a job of its own in the traces."""
    queues = {"bus.mail": {"prefetch": 5, "failed": "discard"}}
    keys = {"concurrency": Fact({"threads": {"workers": 5}}, ""), "consume": Fact(queues, "", Basis.OBSERVED)}
    worker = SystemPart("worker", "", keys=keys, observed=ObservedConcurrency(5, {}, {}, True, "", True, {}))
    described = SystemFacts(parts={"worker": worker}, sections={("stores", "bus"): Fact({"rabbitmq": {}}, "")})
    configured = SystemPart("worker", "", consumer=QueueConsumer(Fact("Sidekiq", ""), profile="sidekiq"))
    add_worker_profiles(described, SystemFacts(parts={"worker": configured}))
    assert worker.keys["profile"].value == "sidekiq"
    assert worker.keys["consume"].value == {"bus.mail": {"prefetch": 5, "retry": "none"}}
