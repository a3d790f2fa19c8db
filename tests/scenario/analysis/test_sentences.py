"""What an explanation says in words, and how it prints."""

import pytest

import sim
from sim.core.numbers import format_configured_duration
from sim.scenario import load_text
from sim.scenario.analysis import Explanation, explain, words
from tests.scenario.analysis.simulate import model_from, model_of

SHOP = """
scenario: shop
title: A shop with [brackets]
nodes: {app: {count: 2, cores: 4, zones: [a, b]}}
network: {same_zone: {latency: 0.25ms}, across_zones: {latency: 1ms}}
services:
  web: {nodes: app, instances: 2, endpoints: {page: [{cpu: 2ms}, {call: store, timeout: 20ms}]}}
  store: {concurrency: {threads: {workers: 8, queue: 4}}, io: 40ms, fail: 1%}
traffic: {users: {to: web.page, from: {zone: a}, arrivals: poisson(100/s), slo: {latency: 40ms}}}
failures: {web dies: {at: 10s, crash: web-1, for: 5s}}
variants: {one: {}, more: {traffic: {users: {arrivals: poisson(500/s)}}}}
"""


@pytest.fixture
def shop() -> Explanation:
    return explain(model_from(SHOP))


def said(found: Explanation) -> str:
    return " ".join((*found.verdict, *found.limits))


def test_the_first_resource_to_saturate_and_its_load_are_named(shop: Explanation) -> None:
    assert shop.verdict[0] == "Bottleneck: the 8 workers of store-1, 50 % utilization at the declared load."
    assert shop.verdict[1] == "Throughput saturates at 200/s, 2 times the declared 100/s."


def test_an_overload_is_called_an_overload() -> None:
    scenario = load_text(SHOP, "shop.yaml")
    found = sim.explain(scenario, "more")
    assert found.variant == "more"
    assert "The 8 workers of store-1 are overloaded: the declared load demands 250 % of them." in found.verdict
    assert "Throughput saturates at 200/s, 0.4 times the declared 500/s." in found.verdict


def test_one_worker_is_one() -> None:
    text = "scenario: s\nservices: {a: {concurrency: {threads: {workers: 1}}, io: 10ms}}\n"
    text += "traffic: {users: {to: a, arrivals: poisson(RATE/s)}}"
    few, many = (explain(model_from(text.replace("RATE", rate))).verdict[0] for rate in ("50", "200"))
    assert few == "Bottleneck: the only worker of a-1, 50 % utilization at the declared load."
    assert many == "The only worker of a-1 is overloaded: the declared load demands 200 % of it."


def test_latencies_too_high_at_any_load_are_reported(shop: Explanation) -> None:
    assert any("longer than its timeout of 20 ms" in text and "web.page → store.main" in text for text in shop.verdict)
    assert any("above the objective of 40 ms" in text for text in shop.verdict)


@pytest.mark.parametrize(
    "guard, reason",
    [
        ("breaker: polly", "breaker: polly@8.7 never acts: it needs 100 calls in 30s, and gets about 30"),
        ("breaker: {polly: {minimum: 40}}", ""),
        (
            "breaker: {hystrix: {minimum: 40}}",
            "breaker: hystrix@1.5 never acts: it needs 40 calls in 10s, and gets about 10",
        ),
        ("eject: envoy", "eject: envoy never acts: 10 % of 9 servers is less than one; write share: 12%"),
        ("eject: {envoy: {share: 12%}}", ""),
        ("eject: {grpc: {servers: 10}}", "eject: grpc never acts: it needs at least 10 servers, but there are only 9"),
        (
            "limit: resilience4j_rate",
            "limit: resilience4j_rate@2.4 never acts: it allows 100,000,000 calls/s, and gets about 1",
        ),
        ("limit: {resilience4j_rate: {calls: 3, period: 1s}}", ""),
        ("subset: random", "subset: random never acts: a client may use 20 servers, and there are 9"),
        ("subset: {random: {size: 3}}", ""),
        ("stick: haproxy", "stick: haproxy never acts: no request has a key; write e.g. key: zipf(10000) in traffic"),
        ("timeout: 1s, deadline: 100ms", "the timeout of 1 s never fires: the deadline of 100 ms ends the call first"),
        ("timeout: 1s, total_timeout: 100ms", "the timeout of 1 s never fires: total_timeout is shorter"),
        ("timeout: 1s, read_timeout: 2s", "read_timeout never fires: the timeout of 1 s ends each attempt first"),
        ("timeout: 2s, read_timeout: 1s", ""),
        ("eject: grpc", "eject: grpc never acts: it needs 100 calls to a server in 10s, and gets about 1"),
        (
            "timeout: 1s, hedge: {after: 2s}",
            "hedge sends no copy of slow requests: the timeout of 1 s ends them first; write e.g. after: 250 ms",
        ),
    ],
)
def test_guards_that_never_act(guard: str, reason: str) -> None:
    """Two callers make one call a second each."""
    text = (
        f"scenario: s\nservices: {{a: {{instances: 2, steps: [{{call: b, {guard}}}]}}, b: {{instances: 9, io: 1ms}}}}\n"
    )
    found = explain(model_from(text + "traffic: {users: {to: a, arrivals: poisson(2/s)}}"))
    assert found.idle == ((f"a.main → b.main: {reason}.",) if reason else ())


def test_uncounted_work_is_reported(shop: Explanation) -> None:
    assert "Queueing, timeouts, full queues and crashes" in said(shop)
    assert "Failures that the scenario declares (fail) are counted" in said(shop)
    assert "they may saturate at a lower load than this" in said(shop)
    assert "closed users" not in said(shop)
    assert "Steering" not in said(shop)
    assert "Load-aware balancing is assumed perfect" in said(explain(model_of("two_choices")))


def test_python_handlers_are_not_analysed() -> None:
    scenario = sim.load("tests/kernel/everything/everything.yaml", plugins=["tests/kernel/everything/shop.py"])
    text = said(sim.explain(scenario))
    assert (
        "orders.place: the work of shop:handle and how often it calls store.write is not known and not counted" in text
    )
    assert "How rendezvous_hash and shortest_true_queue spread requests is unknown" in text


def test_closed_users_in_words() -> None:
    text = "scenario: s\nservices: {a: {cpu: 10ms}}\n"
    text += "traffic: {users: {to: a, arrivals: {closed: {users: N, think: 90ms}}}}"
    few, many = (explain(model_from(text.replace("N", count))) for count in ("5", "30"))
    assert few.verdict[0] == "Bottleneck: the cores of a-host-1, 50 % utilization at the declared load."
    assert many.verdict[0] == "The cores of a-host-1 are saturated: the declared users demand more."
    assert few.verdict[1] == (
        "users: 5 users ask for at most 50/s; 100/s is the most that can be served. "
        "Beyond 10 users, additional users add waiting time but no throughput."
    )


def test_several_sources_grow_alike() -> None:
    traffic = "{b: {to: a, arrivals: poisson(100/s)}, c: {to: a, arrivals: poisson(300/s)}}"
    text = f"scenario: s\nservices: {{a: {{cpu: 1ms}}}}\ntraffic: {traffic}"
    assert explain(model_from(text)).verdict[1] == (
        "With all sources growing alike, throughput saturates at 1,000/s in all, 2.5 times the load: b at 250/s and c "
        "at 750/s."
    )


def test_the_text_has_every_part(shop: Explanation) -> None:
    text = str(shop)
    assert "A shop with [brackets]" in text
    for part in ("Traffic", "Stations", "Endpoints", "Calls", "Placement", "Network", "web dies", "any two zones"):
        assert part in text, part
    assert "\x1b" not in text
    assert max(map(len, text.splitlines())) <= 120


def test_long_tables_are_cut_and_say_so() -> None:
    text = "scenario: s\nnodes: {app: {count: 40, cores: 2}}\nservices: {a: {nodes: app, instances: 40, cpu: 1ms}}\n"
    printed = str(explain(model_from(text + "traffic: {users: {to: a, arrivals: poisson(1/s)}}")))
    assert "and 24 more nodes" in printed
    assert "app-1…40" in printed


@pytest.mark.parametrize(
    "given, text",
    [
        (words.format_rate(2664.4), "2,664/s"),
        (words.format_rate(12.3456), "12.3/s"),
        (words.format_rate(0.0), "0/s"),
        (words.format_rate(float("inf")), "∞/s"),
        (format_configured_duration(0.01523), "15.2 ms"),
        (format_configured_duration(90.0), "90 s"),
        (format_configured_duration(float("nan")), "–"),
        (words.format_percentage(0.15), "15 %"),
        (words.format_percentage(0.9876), "98.8 %"),
        (words.format_percentage(1e-12), "< 0.0001 %"),
        (words.compact_name_list(["a", "b", "c"]), "a, b and c"),
        (words.compact_name_list(["a-1", "a-2", "a-3", "a-4"]), "a-1…4"),
        (words.compact_name_list(["old-1", "old-2", "old-3", "new-1", "new-2"]), "old-1…3, new-1 and new-2"),
        (words.compact_name_list(["a-1", "b-1", "c-1", "d-1"]), "a-1 and 3 more"),
        (words.join_first_few(list("abcdefg")), "a, b, c, d and 3 more"),
    ],
)
def test_numbers_and_names(given: str, text: str) -> None:
    assert given == text


def test_the_handover_of_a_lock_is_named_as_a_lower_bound() -> None:
    text = """
scenario: s
services:
  job: {steps: [{lock: {store: locks, key: orders, steps: [{io: 300ms}, {call: ledger}]}}]}
  ledger: {cpu: 5ms}
stores: {locks: etcd}
traffic: {users: {to: job, arrivals: poisson(1/s)}}
"""
    found = explain(load_text(text, "s.yaml").resolve("baseline"))
    assert "job.main: a handover of the lock orders counts as one round trip and one commit" in said(found)
    assert [load.rate_per_s for load in found.endpoints if load.name == "ledger.main"] == [1.0]
    assert found.sources[0].latency_s == pytest.approx(0.305)


@pytest.mark.parametrize(
    "service, call, traffic, sentence",
    [
        ("", "balance: ring_hash", "", "a.main → b.main: balance: ring_hash picks at random: no request has a key"),
        ("", "balance: ring_hash", "key: uniform(100)", ""),
        ("instances: 1", "hedge: {after: 9ms}", "", "hedge cannot help: there is only one server"),
        ("limit: deadline", "timeout: 1s", "", "b: limit: deadline never acts: no call has a deadline."),
        ("limit: deadline", "deadline: 1s", "", ""),
        (
            "limit: priorities",
            "timeout: 1s",
            "",
            "b: limit: priorities never acts: all requests have the same priority",
        ),
        ("limit: priorities", "timeout: 1s", "priority: {0: 90%, 2: 10%}", ""),
    ],
)
def test_policies_that_lack_what_they_need(service: str, call: str, traffic: str, sentence: str) -> None:
    b = ", ".join(filter(None, ["io: 1ms, concurrency: {threads: {workers: 9}}", service or "instances: 3"]))
    users = ", ".join(filter(None, ["to: a, arrivals: poisson(2/s)", traffic]))
    text = (
        f"scenario: s\nservices: {{a: {{steps: [{{call: b, {call}}}]}}, b: {{{b}}}}}\ntraffic: {{users: {{{users}}}}}"
    )
    found = explain(model_from(text)).idle
    assert (sentence in found[0]) if sentence else not found


def test_envoy_keeps_calls_in_their_zone_only_with_enough_servers() -> None:
    for servers, reason in (
        (5, ["a.main → b.main: locality: zone_aware never acts: it needs 6 servers, but there are only 5."]),
        (6, []),
    ):
        text = "scenario: s\nnodes: {n: {count: 6, zones: [x, y]}}\nservices:\n"
        text += "  a: {nodes: n, instances: 2, steps: [{call: b, locality: zone_aware}]}\n"
        text += (
            f"  b: {{nodes: n, instances: {servers}, io: 1ms}}\ntraffic: {{users: {{to: a, arrivals: poisson(2/s)}}}}"
        )
        assert list(explain(model_from(text)).idle) == reason


@pytest.mark.parametrize("rollouts", ["", "rollouts: {two: {at: 30s, service: api}}"])
def test_an_autoscaler_may_start_instances_also_where_a_new_version_is_released(rollouts: str) -> None:
    text = f"""
scenario: scaled
services: {{api: {{instances: 2, cpu: 10ms, autoscale: {{kubernetes: {{min: 2, max: 5}}}}}}}}
traffic: {{users: {{to: api, arrivals: poisson(50/s)}}}}
{rollouts}
"""
    found = sim.explain(load_text(text, "scaled.yaml"))
    assert "Throughput saturates at 500/s, 10 times the declared 50/s." in said(found)
    assert "All instances that an autoscaler may start are counted: api-3…5." in said(found)
