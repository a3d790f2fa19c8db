"""The answer reports the bottleneck, the causes of failures and hidden bimodality, in small systems with known
answers."""

from __future__ import annotations

import re
from textwrap import dedent

import pytest

import sim
from sim.answer import Answer, answer
from sim.answer.bimodal import bimodal_sentence
from sim.experiment import Results
from sim.experiment.bottleneck import stations

HEAD = "scenario: s\nrun: {duration: 40s, warmup: 4s, replications: 4, seed: 3}\n"


def run(text: str, *changes: str) -> Results:
    return sim.run(sim.load_text(HEAD + text, "s.yaml", changes))


def answered(text: str, *changes: str) -> Answer:
    return answer(run(text, *changes), "baseline")


POOL = """
services: {api: {concurrency: {threads: {workers: 4}}, cpu: 1ms, io: 9ms}}
traffic: {users: {to: api, arrivals: poisson(200/s), slo: {latency: 300ms}}}
"""


@pytest.mark.quick
def test_a_pool_of_workers_is_the_bottleneck_though_the_cores_are_idle() -> None:
    found = answered(POOL)
    assert found.bottleneck is not None
    assert found.bottleneck.what == "4 workers of api"
    assert found.bottleneck.busy == pytest.approx(0.5, rel=0.03)
    assert found.bottleneck.full_at_per_s == pytest.approx(400.0, rel=0.01)  # 4 workers / 10 ms
    (service,) = found.services
    assert service.workers_busy == pytest.approx(0.5, rel=0.03)
    assert service.cores_busy < 0.25


@pytest.mark.quick
def test_the_lines_are_the_answer() -> None:
    lines = answered(POOL).lines
    assert list(lines) == ["Load", "Latency", "Availability", "Bottleneck"]
    assert re.fullmatch(r"\d+ requests a second", lines["Load"])
    assert re.fullmatch(r"p50 10\.\d+ ±\S+ ms, p99 [\d.]+ ±\S+ ms", lines["Latency"])
    assert lines["Availability"] == "> 99.98 % answered within 300 ms"
    assert re.fullmatch(r"4 workers of api: 5\d % utilization.*, saturates at 400/s", lines["Bottleneck"])


@pytest.mark.quick
def test_calls_rejected_by_a_breaker_are_not_attributed_to_server_load() -> None:
    """100 calls fail, and the breaker refuses the rest for a minute."""
    text = """
    services: {db: {fail: 100%}}
    traffic: {users: {to: db, arrivals: constant(50/s), breaker: resilience4j}}
    """
    found = answered(dedent(text), "run.warmup=0s")
    assert found.failures.sentence == "100 %: 7,600 blocked before db by an open circuit breaker (total of 4 runs)"
    assert found.lines["Latency"] == "no request succeeded"


FAN_OUT = """
services:
  search: {steps: [{parallel: {times: 20, of: [{call: shard}]}}]}
  shard: {instances: 20, cpu: 5ms}
traffic: {users: {to: search, arrivals: poisson(100/s)}}
"""


@pytest.mark.slow
def test_saturation_is_given_in_user_load_whatever_users_call() -> None:
    """Each request makes 20 calls of 5 ms, on 20 cores. That also holds where most requests fail."""
    found = answered(FAN_OUT).bottleneck
    assert found is not None
    assert found.full_at_per_s == pytest.approx(200.0, rel=0.02)
    found = answered(FAN_OUT, "services.search.calls.shard.timeout=6ms").bottleneck
    assert found is not None
    assert found.full_at_per_s == pytest.approx(200.0, rel=0.02)
    assert "calls/s" not in found.sentence


@pytest.mark.quick
@pytest.mark.parametrize(
    "changes, most",
    [
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}"], 4),
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}", "registry=kubernetes"], 4),
        (["rollouts.two={at: 10s, service: api, change: {start: {boot: 5s}}}"], 2),
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}", "rollouts.two={at: 40s, service: api}"], 4),
    ],
)
def test_instances_that_come_and_go_count_while_they_run(changes: list[str], most: int) -> None:
    """There is work for 1.6 cores. Two instances become four, or two others."""
    text = "services: {api: {instances: 2, cpu: 8ms}}\ntraffic: {users: {to: api, arrivals: poisson(200/s)}}\n"
    results = run(text, *changes)
    (service,), bottleneck = answer(results, "baseline").services, stations(results, "baseline")[0]
    assert bottleneck is not None and bottleneck.what == "CPU of api" and 2 <= service.instances <= most + 0.5
    assert service.cores_busy == pytest.approx(1.6 / service.instances, rel=0.05)
    assert bottleneck.busy == (pytest.approx(1.6 / most, rel=0.05) if bottleneck.period else service.cores_busy)
    assert bottleneck.full_at_per_s == pytest.approx(most / 0.008, rel=0.05)


@pytest.mark.quick
def test_a_node_with_more_instances_than_the_others_is_the_bottleneck() -> None:
    """Two of four instances are on db-1. In the rush its core gets 120 requests of 10 ms a second, the others 60."""
    text = """
    nodes: {db: {count: 3}}
    services: {api: {nodes: db, instances: 4, cpu: 10ms}, other: {nodes: db, instances: 3, io: 1ms}}
    traffic:
      users: {to: api, arrivals: {spike: {base: 40/s, peak: 240/s, at: 20s, for: 5s}}, timeout: 10s}
      others: {to: other, arrivals: poisson(10/s)}
    """
    found = answered(dedent(text)).bottleneck
    assert found is not None
    assert found.what == "CPU of db-1 alone"
    assert found.busy < 0.5 and found.full_s > 3.0


@pytest.mark.quick
def test_all_traffic_is_counted_together() -> None:
    both = POOL.replace("traffic: {", "traffic: {robots: {to: api, arrivals: poisson(100/s)}, ")
    found = answered(both)
    rates = [traffic.estimates["offered_per_s"].value for traffic in found.classes]
    assert found.all_traffic.estimates["offered_per_s"].value == pytest.approx(sum(rates))
    assert found.all_traffic.success_criterion_text == "answered in time"  # the two have different objectives
    users, robots = (traffic.estimates["latency_p50_s"].value for traffic in found.classes)
    assert min(users, robots) <= found.all_traffic.estimates["latency_p50_s"].value <= max(users, robots)


@pytest.mark.quick
def test_a_growing_queue_is_overload() -> None:
    found = answered(POOL, "traffic.users.arrivals=poisson(500/s)")
    assert found.growth is not None
    assert found.growth.service == "api"
    assert found.growth.last - found.growth.first == pytest.approx(
        100 * 27, rel=0.15
    )  # 100/s too many, for 3/4 of 36 s
    assert found.alerts == (found.growth.sentence,)
    assert answered(POOL).alerts == ()


DEEP = """
services:
  shop: {steps: [{call: stock}], calls: {stock: {timeout: 50ms}}}
  stock: {steps: [{call: db}], calls: {db: {timeout: 20ms}}}
  db: {io: 5ms}
traffic: {users: {to: shop, arrivals: poisson(100/s)}}
failures: {db stalls: {pause: db-1, at: 20s, for: 5s}}
"""


@pytest.mark.quick
def test_an_error_is_attributed_to_the_deepest_failed_call() -> None:
    failures = answered(DEEP).failures
    assert [(reason.ended, list(reason.at)) for reason in failures.reasons] == [("timeout", ["db"])]
    assert failures.failed_count == pytest.approx(4 * 500, rel=0.1)
    assert failures.during == {"db stalls": 1.0}
    assert re.fullmatch(r"1\d %: [\d,]+ timed out waiting for db \(total of 4 runs\)", failures.sentence), (
        failures.sentence
    )


STORM = """
services:
  shop: {cores: 8, steps: [{call: db}], calls: {db: {timeout: 500ms, retry: {attempts: 4}}}}
  db: {concurrency: {threads: {workers: 4}}, cpu: 10ms}
traffic: {users: {to: shop, arrivals: {spike: {base: 200/s, peak: 2000/s, at: 10s, for: 2s}}}}
"""


@pytest.mark.quick
def test_a_system_that_never_recovers_says_so_first() -> None:
    found = answered(STORM)
    assert found.stuck is not None
    assert (found.stuck.runs, found.stuck.of) == (4, 4)
    assert 10.0 <= found.stuck.since_s <= 12.0
    assert found.alerts[0].startswith("It does not recover within the run: from 1")
    assert answered(STORM, "services.shop.calls.db.retry=none").stuck is None


@pytest.mark.quick
def test_a_busy_moment_at_the_end_is_no_outage() -> None:
    """One server at 96 % utilization: users wait long now and then, in one of these runs during its last 9 s."""
    busy = """
    services: {api: {concurrency: {threads: {workers: 1}}, cpu: exponential(8ms)}}
    traffic: {users: {to: api, arrivals: poisson(120/s), slo: {latency: 100ms}}}
    """
    plan = ("run.duration=2min", "run.warmup=20s", "run.replications=5", "run.seed=1")
    assert answered(dedent(busy), *plan).stuck is None


@pytest.mark.quick
def test_bimodal_outcomes_are_counted() -> None:
    results = run(STORM, "traffic.users.arrivals.spike.peak=620/s", "run.replications=12")
    for fates in results.fates():
        worse, better = fates.groups
        assert bimodal_sentence(fates, several=False).startswith(
            f"{worse.count} of {worse.count + better.count} runs did"
        )


@pytest.mark.quick
@pytest.mark.parametrize("consumer, what", [("io: 10ms", "prefetch of jobs.mail"), ("cpu: 10ms", "CPU of mailer")])
def test_consumers_saturate_at_their_processing_rate_not_the_publish_rate(consumer: str, what: str) -> None:
    """Two messages a request, and 100/s or 200/s of them for one consumer with 10 ms a message, and a prefetch of 1."""
    text = f"""
    stores: {{jobs: {{rabbitmq: {{queues: {{mail: {{}}}}}}}}}}
    services:
      api: {{steps: [{{publish: jobs.mail}}, {{publish: jobs.mail}}]}}
      mailer: {{{consumer}, consume: {{jobs.mail: {{prefetch: 1}}}}}}
    traffic: {{users: {{to: api, arrivals: poisson(80/s)}}}}
    """
    found = answered(dedent(text))
    assert found.bottleneck is not None and found.bottleneck.what == what
    assert found.bottleneck.full_at_per_s == pytest.approx(50.0, rel=0.02)
