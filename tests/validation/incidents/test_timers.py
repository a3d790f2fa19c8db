"""The output names the timers and limits that acted, with their origins."""

import re

import pytest

import sim
from sim.answer.overview.acted_timers import MOST_NAMED
from sim.scenario.analysis.timers import Timers
from tests.validation.incidents.doubling import DESIGNS, findings

RUN = "run: {duration: 120s, warmup: 5s, replications: 2}"
USERS = "traffic: {users: {to: gateway, arrivals: poisson(20/s), timeout: 60s}}"
STANDBY = """
nodes: {data: {count: 2}}
stores: {ledger: {postgres: {nodes: data, replicas: 1, synchronous: "on"SETTINGS}}}
services: {gateway: {steps: [{call: ledger.write, timeout: 1s}]}}
"""


def scenario(*lines: str) -> sim.Scenario:
    return sim.load_text("\n".join([RUN, *lines]), "case.yaml")


def printed(*lines: str) -> str:
    return " ".join(str(sim.run(scenario(*lines), workers=1)).split())


@pytest.mark.parametrize(
    "settings, fault, named",
    [
        ("", "crash: data-2", "ledger-2 (ttl 30 s, loop_wait 10 s, Patroni's defaults)"),
        (", ttl: 40s", "crash: data-2", "ledger-2 (ttl 40 s, as written; loop_wait 10 s, Patroni's default)"),
        (", ttl: 30s", "crash: data-2", "ledger-2 (ttl 30 s, as written;"),
        ("", "crash: ledger-2", "ledger-2 (loop_wait 10 s, Patroni's default)"),
    ],
)
def test_a_lost_standby_names_the_timer_that_found_it(settings: str, fault: str, named: str) -> None:
    output = printed(STANDBY.replace("SETTINGS", settings), USERS, f"failures: {{loss: {{at: 20s, {fault}}}}}")
    assert f"ledger-1 commits without {named}" in output


def test_a_graceful_handover_names_no_timer_that_did_not_run_out() -> None:
    fault = "failures: {patch: {at: 20s, restart: ledger-1, graceful: true, for: 30s}}"
    output = printed(STANDBY.replace("SETTINGS", ""), USERS, fault)
    assert "ledger-2 is elected leader" in output and "ttl" not in output


@pytest.mark.parametrize(
    "gateway, fault, named",
    [
        ("profile: envoy", "pause: api", "total_timeout 15 s, from the profile envoy"),
        ("profile: haproxy", "crash: pool-1", "no transport.connect_timeout, from the profile haproxy"),
        ("instances: 1", "crash: pool-1", "no timeout in gateway, dsim's default"),
    ],
)
def test_why_names_a_time_limit_or_its_absence(gateway: str, fault: str, named: str) -> None:
    services = f"services: {{gateway: {{{gateway}, steps: [{{call: api}}]}}, api: {{nodes: pool, cpu: 1ms}}}}"
    assert named in printed("nodes: {pool: {count: 1}}", services, USERS, f"failures: {{loss: {{at: 20s, {fault}}}}}")


@pytest.mark.parametrize("settings, is_assumed", [("", True), (", refills_in: 20s", False)])
@pytest.mark.parametrize(
    "cache",
    [
        "stores: {cache: {redis: {}}}\nservices: {db: {cpu: 100ms},"
        " gateway: {steps: [{cached: {in: cache, hits: 95%SETTINGS, steps: [{call: db}]}}]}}",
        "services: {db: {cpu: 100ms}, cache: {origin: db, hits: 95%SETTINGS}, gateway: {steps: [{call: cache}]}}",
    ],
    ids=["cached block", "origin"],
)
def test_an_empty_cache_names_the_assumed_time_of_its_refill(cache: str, settings: str, is_assumed: bool) -> None:
    users = USERS.replace("timeout: 60s", "timeout: 1s")
    output = printed(cache.replace("SETTINGS", settings), users, "failures: {loss: {at: 20s, crash: cache, for: 1s}}")
    assert "cache-1 starts with an empty cache" in output
    assert ("empty cache (refills_in 1 min, dsim's default)" in output) == is_assumed


def test_long_lived_clients_name_their_heartbeat() -> None:
    output = printed(
        "nodes: {pool: {count: 2}}\nservices: {chat: {nodes: pool, instances: 2, cpu: 1ms}}",
        "traffic: {phones: {to: chat, arrivals: {closed: {users: 200, think: exponential(1h)}},",
        "  long_lived: {}, timeout: 1s}}",
        "failures: {loss: {at: 20s, crash: pool-1, for: 60s}}",
    )
    assert "heartbeat 30 s" in output and "disconnected" in output.partition("Incident")[2]


def test_a_queue_names_its_limit_of_deliveries() -> None:
    output = printed(
        "stores: {mq: {rabbitmq: {queues: {jobs: {}}}}}",
        "services: {gateway: {steps: [{publish: mq.jobs}]}, worker: {cpu: 1ms, consume: {mq.jobs: {}}}}",
        USERS,
        "failures: {bug: {at: 20s, for: 5s, errors: worker}}",
    )
    assert re.search(r"mq.jobs has given up \d+ messages \(delivery_limit 20, RabbitMQ's default\)", output)


def test_an_output_names_at_most_five_and_saved_results_name_the_same(tmp_path) -> None:
    services = "services: {gateway: {steps: [{call: api, timeout: 1s}]}, api: {instances: 12, cpu: 1ms}}"
    case = scenario("registry: eureka", services, USERS, "failures: {loss: {at: 10s, crash: api-1}}")
    results = sim.run(case.changed(["run.duration=6min"]), workers=1)
    events = " ".join(str(results).partition("\nEvents")[2].split())
    assert len(re.findall(r"[( ][a-z_]+ \d+ (?:s|min),", events)) == MOST_NAMED and "lease 90 s" in events
    results.save(tmp_path)
    assert events == " ".join(str(sim.load_results(tmp_path)).partition("\nEvents")[2].split())


@pytest.mark.parametrize(
    "lines, key, origin",
    [
        ("", "timeout", "dsim's default"),
        ("defaults: {calls: {timeout: 2s}}", "timeout", "as written"),
        ("defaults: {calls: {health: haproxy}}", "health.fall", "from the preset haproxy"),
        ("defaults: {calls: {health: {haproxy: {fall: 3}}}}", "health.fall", "as written"),
        ("defaults: {calls: {health: {haproxy: {fall: 3}}}}", "health.interval", "from the preset haproxy"),
        ("defaults: {calls: {retry: {attempts: 2}}}", "retry.backoff", "dsim's default"),
        ("defaults: {calls: {retry: {attempts: 2, backoff: 25ms}}}", "retry.backoff", "as written"),
        ("defaults: {calls: {transport: tcp}}", "transport.rto_min", "Linux's default"),
        ("defaults: {calls: {transport: {tcp: {rto_min: 5ms}}}}", "transport.rto_min", "as written"),
        ("network: {transport: grpc-go}", "transport.connect_timeout", "from the preset grpc-go"),
    ],
)
def test_the_origin_of_a_value(lines: str, key: str, origin: str) -> None:
    case = scenario("services: {gateway: {steps: [{call: api}]}, api: {cpu: 1ms}}", USERS, lines)
    assert Timers(case.forms["baseline"], case.models["baseline"]).of("gateway", "api")[key].origin == origin


def test_explain_has_the_same_values_and_origins() -> None:
    system = sim.explain(scenario(STANDBY.replace("SETTINGS", ", ttl: 40s"), USERS)).system
    assert system.default_timers["ledger"].startswith("loop_wait 10 s, retry_timeout 10 s, Patroni's defaults")


@pytest.mark.slow
def test_a_default_whose_doubling_moves_the_cost_was_named() -> None:
    found = [finding for seed in range(3 * len(DESIGNS)) for finding in findings(seed)]
    assert len(found) >= 30 and sum(one.is_named for one in found) >= 0.8 * len(found)
