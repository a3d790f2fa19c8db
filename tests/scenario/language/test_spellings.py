"""Alternative spellings of quantities and names: unambiguous ones are accepted, ambiguous ones are rejected."""

import re

import numpy as np
import pytest

from sim.core.errors import ScenarioErrors
from sim.core.units import COUNT, MEASURES, UnitError
from sim.scenario import load_text

SCENARIO = """
scenario: spelt
nodes: {app: {cores: 4, memory: 8GB}}
network: {across_zones: {latency: 1ms, bandwidth: 1Gbps}}
services: {api: {cpu: exponential(2ms), fail: 1%, instances: 2, memory: {base: 10MB, limit: 1GB}}}
traffic: {users: {to: api, arrivals: {poisson: 50/s}, timeout: 1s, balance: round_robin, transport: {tcp: {tls: true}}}}
"""
TIMEOUT, RATE, FAIL = "traffic.users.timeout", "traffic.users.arrivals.poisson", "services.api.fail"
MEMORY, BANDWIDTH, CORES = "services.api.memory.limit", "network.across_zones.bandwidth", "nodes.app.cores"
INSTANCES, TLS = "services.api.instances", "traffic.users.transport.tcp.tls"
CPU, ARRIVALS, BALANCE = "services.api.cpu", "traffic.users.arrivals", "traffic.users.balance"


@pytest.mark.parametrize(
    "key, written, usual",
    [
        (TIMEOUT, "2m15s", "135s"),
        (TIMEOUT, "3 Minutes", "3min"),
        (TIMEOUT, "PT2M0.5S", "120.5s"),
        (TIMEOUT, "2,5\u00a0sec", "2500ms"),
        (TIMEOUT, "12\u202f500 ms", "12.5s"),
        (TIMEOUT, "0:02:15", "135s"),
        (TIMEOUT, "‘300ms’", "300ms"),
        (TIMEOUT, "Never", "none"),
        (TIMEOUT, "off", "none"),
        (RATE, "300/10s", "30/s"),
        (RATE, "90 orders per minute", "1.5/s"),
        (RATE, "70 req/s", "70/s"),
        (RATE, "120 Requests per Minute", "2/s"),
        (RATE, "2k QPS", "2k/s"),
        (RATE, "30r/m", "0.5/s"),
        (RATE, "2,000/s", "2k/s"),
        (RATE, "1 million per day", "1M/d"),
        (FAIL, "0", "0%"),
        (FAIL, "2,5 percent", "2.5%"),
        (FAIL, "1 in 200", "0.5%"),
        (FAIL, "25", "25%"),
        (MEMORY, "768Mi", "768MiB"),
        (MEMORY, "805306368", "768MiB"),
        (MEMORY, "1.5 gigabytes", "1500MB"),
        (BANDWIDTH, "2.5 Gbit/s", "2500Mbps"),
        (BANDWIDTH, "50MB/s", "400Mbps"),
        (CORES, "2500m", "2.5"),
        (CORES, "'8'", "8"),
        (CORES, "1,5", "1.5"),
        (INSTANCES, "4.0", "4"),
        (INSTANCES, "1,200", "1200"),
        (CPU, "Exp(3ms)", "exponential(3ms)"),
        (CPU, "exponential(average = 0,5ms)", "exponential(0.5ms)"),
        (CPU, "Log-Normal(mean=5ms; cv=2)", "{lognormal: {mean: 5ms, cv: 2}}"),
        (CPU, "gauss(9ms,1ms)", "{normal: {mean: 9ms, sd: 1ms}}"),
        (CPU, "{Normal: {Mean: 9ms, std: 1ms}}", "{normal: {mean: 9ms, sd: 1ms}}"),
        (CPU, "uniform(2ms, 4ms)", "{uniform: {low: 2ms, high: 4ms}}"),
        (CPU, "uniform(2ms..4ms)", "{uniform: {low: 2ms, high: 4ms}}"),
        (CPU, "{lognormal: {mean: 4ms, std: 2ms}}", "{lognormal: {mean: 4ms, cv: 0.5}}"),
        (CPU, "{lognormal: {median: 4ms, p99: 9ms}}", "{p50: 4ms, p99: 9ms}"),
        (CPU, "{50%: 4ms, p999: 9ms, p100: 1s}", "{p50: 4ms, p99.9: 9ms, max: 1s}"),
        ("services.api.concurrency", "{Threads: 4}", "{threads: {workers: 4}}"),
        ("services.api.concurrency", "Event Loop", "event_loop"),
        ("traffic.users.retry", "{max_attempts: 3, retry-on: timeout}", "{attempts: 3, on: [timeout]}"),
        ("registry", "k8s", "kubernetes"),
        ("failures", "{x: {at: 1s, crash: app-1, duration: 2s}}", "{x: {at: 1s, crash: app-1, for: 2s}}"),
        (ARRIVALS, "Constant 30/s", "constant(30/s)"),
        (ARRIVALS, "POISSON(1,000 rps)", "poisson(1000/s)"),
        (BALANCE, "ROUND_ROBIN", "round_robin"),
        (BALANCE, "Power-of-Two", "power_of_two"),
        (BALANCE, "LEAST_REQUEST", "envoy_least_request"),
        (BALANCE, "leastconn", "haproxy_leastconn"),
        (BALANCE, "least_conn", "nginx_least_conn"),
        (BALANCE, "{Least Request: {Choices: 3}}", "{envoy_least_request: {choices: 3}}"),
        ("services.api.Replicas", "3", "3"),
        ("Traffic.users.on-timeout", "Cancel", "cancel"),
        (TLS, "OFF", "false"),
        (TLS, "'True'", "true"),
    ],
)
def test_unambiguous_spellings_are_accepted(key: str, written: str, usual: str) -> None:
    usual_key = {"services.api.Replicas": INSTANCES, "Traffic.users.on-timeout": "traffic.users.on_timeout"}.get(
        key, key
    )
    model = load_text(SCENARIO, "f.yaml", [f"{key}={written}"]).models
    assert model == load_text(SCENARIO, "f.yaml", [f"{usual_key}={usual}"]).models


@pytest.mark.parametrize(
    "key, written, meanings",
    [
        (TIMEOUT, "2,250ms", "2250ms or 2.25ms"),
        (TIMEOUT, "2:15", "2m15s or 2h15m"),
        (TIMEOUT, "30", "30ms or 30s"),
        (RATE, "5.000/s", "5000/s or 5/s"),
        (RATE, "70", "70/s or 70/min"),
        (FAIL, "0.2", "0.2% or 20%"),
        (MEMORY, "256m", "256MB or 256MiB"),
        (BANDWIDTH, "40 mb/s", "40Mbps or 320Mbps"),
        (CPU, "gamma(5ms, 4)", "{gamma: {mean: 5ms, cv: 4}} or {gamma: {mean: 5ms, cv: 0.5}} for a shape"),
        (CPU, "weibull(8ms, 2)", "{weibull: {mean: 8ms, shape: 2}} or {weibull: {mean: 7.09ms, shape: 2}} for a scale"),
        (CPU, "9ms +/- 1ms", "{uniform: {low: 8ms, high: 10ms}} or {normal: {mean: 9ms, sd: 1ms}}"),
        (CPU, "2-4ms", "{uniform: {low: 2ms, high: 4ms}} for random times, or try several"),
        (ARRIVALS, "70 rps", "poisson(70/s) for random times, or constant(70/s) for even ones"),
        ("traffic.users.retry", "2", "{attempts: 2} for 2 tries in all, or {attempts: 3} for 2 more"),
        ("traffic.users.retry", "{retries: 1}", "{attempts: 2} for 1 more after the first"),
        (CPU, "{mean: 4ms, p99: 9ms}", "p50 instead"),
        (INSTANCES, "3,run.seed=4", f"--set {INSTANCES}=3 --set run.seed=4"),
        (BALANCE, "Least Connections", "envoy_least_request, haproxy_leastconn or nginx_least_conn"),
        (BALANCE, "least-conn", "envoy_least_request, haproxy_leastconn or nginx_least_conn"),
    ],
)
def test_ambiguous_spellings_ask_for_clarification(key: str, written: str, meanings: str) -> None:
    with pytest.raises(ScenarioErrors, match=re.escape(f"; write {meanings}")):
        load_text(SCENARIO, "f.yaml", [f"{key}={written}"])


KEYS = """
Scenario: spelt
Nodes: {app: {Cores: 4}}
services:
  api: {CPU: exponential(2ms), replicas: 2, Concurrency: {threads: {Workers: 8}}}
  web: {Steps: [{Call: api}], calls: {api: {TimeOut: 90ms, on-timeout: cancel}}}
traffic: {users: {To: web, arrivals: {Poisson: {RATE: 50/s}}}}
failures: {a node dies: {At: 9s, Crash: app-1, FOR: 2s}}
expect: [P99 < 2 seconds]
variants: {few: {}, many: {Services: {api: {Replicas: 5}}}}
"""


def test_keys_ignore_case_and_separators() -> None:
    usual = KEYS.replace("replicas", "instances").replace("Replicas", "instances").replace("on-timeout", "on_timeout")
    usual = re.sub(r"\b[A-Z]\w*(?=: )", lambda key: key[0].lower(), usual)
    assert load_text(KEYS, "f.yaml").models == load_text(usual, "f.yaml").models
    changed = load_text(KEYS, "f.yaml", ["services.api.instances=7", "SERVICES.web.calls.api.timeout=1s"])
    assert (
        changed.models
        == load_text(usual, "f.yaml", [*changed.overrides[:1], "services.web.calls.api.timeout=1s"]).models
    )


@pytest.mark.parametrize("key", ["Instances", "replicas", "in-stances"])
def test_two_keys_that_normalize_to_the_same_are_an_error(key: str) -> None:
    text = SCENARIO.replace("instances: 2", f"instances: 2, {key}: 3")
    with pytest.raises(ScenarioErrors, match=f"f.yaml:5: services.api.{key}: is an alias of the key instances"):
        load_text(text, "f.yaml")


def test_several_zones_in_one_outage() -> None:
    text = SCENARIO.replace("cores: 4,", "count: 3, zones: [a, b, c],") + "failures: {x: {at: 1s, outage: AREAS}}"
    one, each = (text.replace("AREAS", areas) for areas in ("{zone: [a, b]}", "[{zone: a}, {zone: b}]"))
    assert load_text(one, "f.yaml").models == load_text(each, "f.yaml").models


@pytest.mark.parametrize("written", ["[P99.9 < 1 sec, 'availability ≥ 99,5 %']", "p999 < 1s and availability >= 99.5%"])
def test_claims_as_people_write_them(written: str) -> None:
    [expectation] = load_text(f"{SCENARIO}expect: [{{that: {written}}}]", "f.yaml").expectations
    read = [(claim.metric, claim.op, claim.limit) for claim in expectation.claims]
    assert read == [("p999", "<", 1.0), ("availability", ">=", 0.995)]


@pytest.mark.parametrize("name", ["größe", "2fa", "支付", "3d-secure"])
def test_names_have_letters_of_any_language_and_may_begin_with_a_digit(name: str) -> None:
    text = SCENARIO.replace("api", name) + f"failures: {{x: {{at: 1s, crash: {name}-2}}}}"
    [model] = load_text(text, "f.yaml", [f"services.{name}.instances=3"]).models.values()
    assert [(service.name, len(service.instances)) for service in model.services] == [(name, 3)]


def test_a_scenario_is_named_by_its_file_or_in_words() -> None:
    assert load_text(SCENARIO.replace("scenario: spelt", ""), "my shop.yaml").name == "my_shop"
    in_words = load_text(SCENARIO.replace("spelt", "Our shop"), "f.yaml")
    assert (in_words.name, in_words.texts["title"]) == ("Our_shop", "Our shop")


UNITS = {
    "duration": {"ms": ("ms", "MS", "msec", "milliseconds"), "s": ("s", "sec", "Seconds"), "h": ("h", "hrs", "HOURS")},
    "rate": {"/s": ("/s", "/sec", "rps", "QPS", "requests per second", "r/s"), "/min": ("/min", "rpm", " per minute")},
    "size": {"MB": ("MB", "mb", "megabytes", "Megabyte"), "GiB": ("GiB", "Gi", "gibibytes", "gib")},
    "bit_rate": {"Mbps": ("Mbps", "mbps", "Mbit/s", "Mb/s", "megabit per second")},
    "percentage": {"%": ("%", "percent", "pct", "per cent")},
}
"""Spellings of some units, none of which any other kind has."""


def as_people_write(number: str, rng: np.random.Generator) -> str:
    """Digits in groups, or with a decimal comma, where that has one reading."""
    whole, point, part = number.partition(".")
    groups = f"{int(whole):,}"
    ways = [number]
    if "," in groups:
        ways += [groups.replace(",", mark) + point + part for mark in (" ", "\u00a0", "\u202f", "'", "_")]
    if "," in groups and part:
        ways += [groups + point + part, groups.replace(",", ".") + "," + part]
    if part and len(part) != 3:
        ways.append(f"{whole},{part}")
    return str(rng.choice(ways))


@pytest.mark.slow
def test_every_way_to_write_a_quantity_reads_as_the_same_number() -> None:
    """And as nothing else: no other kind of quantity reads it."""
    rng = np.random.default_rng(20)
    for _ in range(3000):
        kind = str(rng.choice(list(UNITS)))
        unit = str(rng.choice(list(UNITS[kind])))
        number = f"{rng.integers(1, 10 ** rng.integers(1, 7))}" + (
            f".{rng.integers(1, 99)}" if rng.random() < 0.5 else ""
        )
        text = as_people_write(number, rng) + str(rng.choice(["", " ", "\u00a0"])) + str(rng.choice(UNITS[kind][unit]))
        assert MEASURES[kind].parse(text) == MEASURES[kind].parse(number + unit), text
        for other in [COUNT, *(measure for name, measure in MEASURES.items() if name not in (kind, "byte_rate"))]:
            with pytest.raises(UnitError):
                print(text, other.noun, other.parse(text))


def test_times_of_several_parts_add_up() -> None:
    rng = np.random.default_rng(21)
    parse = MEASURES["duration"].parse
    for hours, minutes, seconds in rng.integers(1, 60, (300, 3)):
        expected = 3600 * hours + 60 * minutes + seconds
        for text in (
            f"{hours}h{minutes}m{seconds}s",
            f"PT{hours}H{minutes}M{seconds}S",
            f"{hours} h {minutes} min {seconds} s",
        ):
            assert parse(text) == expected
