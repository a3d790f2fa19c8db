"""Consumers and jobs share the cores and the settings of the service whose processes run them."""

import json
from dataclasses import replace

import pytest

import sim
from tests.importers.fitting.recorded import CONSUMER, INTERNAL, PRODUCER, SERVER, otlp, simulated, tree
from tests.importers.monitoring.written import histogram

WORK = "{lognormal: {mean: 10ms, cv: 0.5}}"
SYSTEM = f"""
nodes: {{host: {{count: 2, cores: 1}}}}
stores: {{mq: {{rabbitmq: {{queues: {{mail: {{}}}}}}}}}}
services:
  shop: {{nodes: host, instances: 2, scheduler: none, steps: [{{cpu: {WORK}}}, {{publish: mq.mail}}]}}
  mailer: {{nodes: host, instances: 2, scheduler: none, cpu: {WORK}, consume: {{mq.mail: {{}}}}}}
traffic: {{users: {{to: shop, balance: random, arrivals: poisson(30/s)}}}}
"""
CAPACITY_PER_S = 2 / 0.020
COMPOSE = "services: {shop: {image: me/shop, cpus: 1, deploy: {replicas: 2}}}"


def recorded(text=SYSTEM, one_in=1, instance=lambda name: name.replace("mailer", "shop")):
    """Return the spans of the two services as those of one."""
    return [
        replace(span, service="shop", instance=instance(span.instance)) if span.service in ("shop", "mailer") else span
        for span in simulated(text, "60s", one_in)
    ]


def fitted(folder, spans, compose=COMPOSE):
    (folder / "traces.json").write_text(json.dumps(otlp(spans)))
    (folder / "compose.yaml").write_text(compose, "utf-8")
    return sim.fit(folder)


@pytest.mark.slow
@pytest.mark.parametrize("one_in", [1, 5])
def test_a_consumer_shares_the_cores(tmp_path, one_in) -> None:
    fit = fitted(tmp_path, recorded(one_in=one_in))
    assert [(row.name, row.instances, row.calls) for row in fit.services] == [("shop", 2, ())]
    assert fit.saturation.value == pytest.approx(CAPACITY_PER_S, rel=0.15)
    assert "services.shop.consume.broker.shop-mail.prefetch" in tree(fit)["unknowns"]
    assert "The request rates of shop include messages and jobs." in fit.notes
    fit.scenario.check_unknowns()


def test_a_job_shares_the_cores(tmp_path) -> None:
    spans = [
        replace(span, kind=INTERNAL, parent="", about={}, name="sync") if span.kind == CONSUMER else span
        for span in recorded(one_in=5)
        if span.kind != PRODUCER
    ]
    fit = fitted(tmp_path, spans)
    assert tree(fit)["traffic"]["sync"]["to"] == "shop.sync"
    assert fit.saturation.value == pytest.approx(2 * CAPACITY_PER_S, rel=0.15)  # Jobs count as traffic.


def test_measured_cpu_time_and_requests_count_once(tmp_path) -> None:
    latencies = [('job="shop"', (one.end_us - one.start_us) / 1e6) for one in recorded() if one.kind == SERVER]
    cpu = f'container_cpu_usage_seconds_total{{pod="shop-0",container="shop"}} {0.02 * len(latencies)}\n'
    metrics = histogram("http_request_duration_seconds", latencies) + "process_uptime_seconds 58\n" + cpu
    (tmp_path / "metrics.prom").write_text(metrics, "utf-8")
    fit = fitted(tmp_path, recorded(one_in=5))
    assert fit.saturation.value == pytest.approx(CAPACITY_PER_S, rel=0.05)
    assert not [warning for warning in fit.warnings if "in the traces" in warning]


def test_a_consumer_keeps_its_own_limit(tmp_path) -> None:
    text = SYSTEM.replace(
        f"cpu: {WORK}, consume: {{mq.mail: {{", "io: exponential(40ms), consume: {mq.mail: {prefetch: 1"
    )
    fit = fitted(tmp_path, recorded(text.replace("{cpu:", "{io:")))
    assert tree(fit)["services"]["shop"]["consume"] == {"broker.shop-mail": {"endpoint": "mail", "prefetch": "1"}}
    assert fit.saturation.value == pytest.approx(2 / 0.040, rel=0.1)


WORKER = COMPOSE[:-1] + ", tasks: {image: me/shop, command: celery worker}}"
FEW_THREADS = COMPOSE.replace("cpus", "command: gunicorn --threads 4, cpus")


@pytest.mark.parametrize(
    "has_ids, compose, count, message",
    [
        (True, COMPOSE, 2, "their own processes"),
        (False, COMPOSE, 1, "assumed to share one process"),
        (False, WORKER, 2, "their own processes"),
        (False, FEW_THREADS, 2, "times too high"),
    ],
)
def test_doubtful_and_separate_consumers_are_reported(tmp_path, has_ids, compose, count, message) -> None:
    fit = fitted(tmp_path, recorded(one_in=5, instance=lambda name: name if has_ids else ""), compose)
    assert len(fit.services) == count and message in " ".join(fit.notes + fit.warnings)


@pytest.mark.parametrize("wait, one_in", [("30ms", 1), ("300ms", 5)])
def test_a_consumer_that_waits_does_not_hide_the_cpu_time(tmp_path, wait, one_in) -> None:
    fit = fitted(tmp_path, recorded(SYSTEM.replace(f"cpu: {WORK}, consume", f"io: {wait}, consume"), one_in))
    assert len(fit.services) == 2 and "CPU shares may differ" in " ".join(fit.notes)
    assert one_in > 1 or fit.saturation.value == pytest.approx(2 / 0.010, rel=0.15)


@pytest.mark.slow
@pytest.mark.parametrize("key, value", [("timeout", "100ms"), ("limit", "{fixed: {concurrent: 1, queue: 1000}}")])
def test_a_call_policy_stays_with_its_caller(tmp_path, key, value) -> None:
    text = SYSTEM.replace("mq.mail}]", f"mq.mail}}, {{call: db}}], calls: {{db: {{{key}: {value}}}}}")
    text = text.replace(f"cpu: {WORK}, consume", f"steps: [{{cpu: {WORK}}}, {{call: db}}], consume")
    fit = fitted(tmp_path, recorded(text.replace("traffic:", "  db: {io: exponential(45ms)}\ntraffic:")))
    assert tree(fit)["services"]["shop"]["calls"]["db"][key] != "none"
    assert "own call policies" in " ".join(fit.warnings)


def test_a_consumer_on_one_replica_keeps_one_instance(tmp_path) -> None:
    text = SYSTEM.replace("mailer: {nodes: host, instances: 2", "mailer: {nodes: host, instances: 1")
    assert [row.instances for row in fitted(tmp_path, recorded(text, 5)).services] == [2, 1]


def test_a_cpu_counter_reveals_a_consumer_that_waits(tmp_path) -> None:
    cpu = 'container_cpu_usage_seconds_total{pod="shop-0",container="shop"} 30\n'
    (tmp_path / "metrics.prom").write_text("process_uptime_seconds 100\n" + cpu)
    fit = fitted(tmp_path, recorded(SYSTEM.replace(f"cpu: {WORK}, consume", "io: 30ms, consume"), 5))
    assert len(fit.services) == 2 and "CPU shares may differ" in " ".join(fit.notes)


def test_the_limit_of_all_replicas_is_not_given_to_each(tmp_path) -> None:
    limited = "io: exponential(50ms), consume: {mq.mail: {prefetch: 1"
    text = SYSTEM.replace(f"cpu: {WORK}, consume: {{mq.mail: {{", limited).replace("{cpu:", "{io:")
    fit = fitted(tmp_path, recorded(text, instance=lambda _: ""), COMPOSE.replace("cpus: 1", "cpus: 4"))
    assert fit.saturation.value == pytest.approx(2 / 0.050, rel=0.1)
    assert "own thread limits" in " ".join(fit.warnings)


def test_a_queue_named_health_does_not_receive_probes(tmp_path) -> None:
    text = SYSTEM.replace("mq.mail", "mq.health").replace("{mail:", "{health:")
    assert set(tree(fitted(tmp_path, recorded(text, 5)))["services"]["shop"]["endpoints"]) == {"main", "health_2"}


def test_a_consumer_does_not_scale_with_the_requests_of_knative(tmp_path) -> None:
    manifest = (
        "apiVersion: serving.knative.dev/v1\nkind: Service\nmetadata: {name: shop}\n"
        "spec: {template: {spec: {containers: [{image: me/shop}]}}}"
    )
    fit = fitted(tmp_path, recorded(one_in=5), manifest)
    assert len(fit.services) == 2 and "own autoscaling" in " ".join(fit.warnings)


def test_a_consumer_does_not_get_the_retries_of_its_service(tmp_path) -> None:
    text = SYSTEM.replace("mq.mail}]", "mq.mail}, {call: db}], calls: {db: {retry: {attempts: 3}}}")
    text = text.replace(f"cpu: {WORK}, consume", f"steps: [{{cpu: {WORK}}}, {{call: db}}], consume")
    fit = fitted(tmp_path, recorded(text.replace("traffic:", "  db: {steps: [{io: 1ms}, {fail: 20%}]}\ntraffic:"), 5))
    services = tree(fit)["services"]
    assert "attempts" in str(services["shop"]) and "attempts" not in str(services["shop-mail"])
