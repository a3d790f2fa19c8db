"""Each built-in profile resolves to the defaults of its product, and a profile overrides those that it builds on.

The comments name the product's own settings. The `sources` of a profile say where they are documented.
"""

import json
from dataclasses import fields, is_dataclass

import pytest

import sim
from sim.model import EventLoop, Threads
from sim.model.steps.step import calls_in
from sim.scenario.profiles.catalog import built_in_profile, written_client_keys, written_service_keys
from sim.scenario.sections.profile_names import BUILT_IN
from sim.scenario.yaml.reader import parse_yaml_value

pytestmark = pytest.mark.quick

SCENARIO = """\
services:
  subject: {steps: [{call: web}]}
  web: {instances: 3, cpu: 20ms}
traffic: {users: {to: subject, arrivals: poisson(40/s)}}
"""
MINUTE_S, HOUR_S, MIB = 60.0, 3600.0, 2.0**20
FORWARDS_SIZES = {"forwarded": ("request", "response")}
FINISHES_ON_SIGTERM = {"stop.on_sigterm": "finish", "stop.grace_s": 30.0}
GO_TIME_SLICE_S, CPYTHON_SWITCH_INTERVAL_S = 0.010, 0.005
GRPC = {
    "max_request_bytes": 4 * MIB,
    "call.max_response_bytes": 4 * MIB,
    "call.balance.policy": "pick_first",
    "call.recalls": True,  # a timeout cancels the call
    "call.transport.streams": None,
    "call.transport.max_connections": 1,
    "call.transport.idle_timeout_s": 30 * MINUTE_S,
    "call.transport.connect_timeout_s": 20.0,  # MinConnectTimeout
    "call.transport.keep_alive_s": 2 * HOUR_S,  # net.ipv4.tcp_keepalive_time
    "call.transport.reconnect_backoff_s": 1.0,
    "call.transport.max_reconnect_backoff_s": 120.0,
}
GUNICORN = {
    "concurrency": Threads(1),
    "when_caller_leaves": "continue",
    "accepting.backlog": 2048,
    **FINISHES_ON_SIGTERM,  # graceful_timeout
}
SERVICES = {
    "caddy": {
        **FORWARDS_SIZES,
        "when_caller_leaves": "stop",
        "accepting.keep_alive_s": 5 * MINUTE_S,
        "call.balance.policy": "random",
        "call.transport.max_idle": 32,
        "call.transport.idle_timeout_s": 2 * MINUTE_S,
        "call.transport.connect_timeout_s": 3.0,
    },
    "cdn": {
        **FORWARDS_SIZES,
        "call.read_timeout_s": 30.0,  # the origin response timeout
        "call.retry.attempts": 3,
        "call.retry.on": ("timeout", "refused"),
        "call.transport.connect_timeout_s": 10.0,
    },
    "celery": {"concurrency": Threads(4), **FINISHES_ON_SIGTERM},
    "envoy": {
        **FORWARDS_SIZES,
        "when_caller_leaves": "stop",
        "accepting.keep_alive_s": HOUR_S,
        "call.balance.policy": "envoy_round_robin",
        "call.total_timeout_s": 15.0,  # the route's timeout
        "call.read_timeout_s": 5 * MINUTE_S,  # stream_idle_timeout
        "call.limit": {"connections": 1024, "streams": 1, "pending": 1024, "requests": 1024, "retries": 3},
        "call.transport.connect_timeout_s": 5.0,
        "call.transport.idle_timeout_s": HOUR_S,
    },
    "go-net-http": {
        "scheduler.slice_s": GO_TIME_SLICE_S,
        "when_caller_leaves": "stop",  # Request.Context
        "call.transport.max_idle": 2,  # DefaultMaxIdleConnsPerHost
        "call.transport.idle_timeout_s": 90.0,
        "call.transport.connect_timeout_s": 30.0,
        "call.transport.keep_alive_s": 30.0,
        "call.transport.keep_alive_every_s": 15.0,
    },
    "grpc-go": {**GRPC, "scheduler.slice_s": GO_TIME_SLICE_S, "when_caller_leaves": "stop"},
    "grpc-python": {
        **GRPC,
        "concurrency": Threads(10),
        "scheduler.slice_s": CPYTHON_SWITCH_INTERVAL_S,
        "when_caller_leaves": "skip_queued",
    },
    "gunicorn": {**GUNICORN, "accepting.max_requests": 1},
    "gunicorn-gthread": {**GUNICORN, "accepting.keep_alive_s": 2.0},
    "haproxy": {
        **FORWARDS_SIZES,
        "when_caller_leaves": "continue",  # no option abortonclose
        "call.balance.policy": "haproxy_roundrobin",
        "call.retry.attempts": 1 + 3,  # retries 3
        "call.retry.initial_s": 1.0,
        "call.retry.on": ("refused", "connect_timeout"),
        "call.retry.server": "same",  # no option redispatch
        "call.transport.idle_timeout_s": 5.0,  # pool-purge-delay
        "call.transport.connect_timeout_s": None,
    },
    "nginx": {
        **FORWARDS_SIZES,
        "when_caller_leaves": "stop",  # proxy_ignore_client_abort off
        "accepting.keep_alive_s": 75.0,  # keepalive_timeout
        "accepting.max_requests": 1000,  # keepalive_requests
        "accepting.backlog": 511,
        "call.balance.policy": "nginx_round_robin",
        "call.balance.params.max_fails": 1,
        "call.balance.params.fail_timeout": 10.0,
        "call.read_timeout_s": 60.0,  # proxy_read_timeout
        "call.retry.initial_s": 0.0,
        "call.retry.on": ("timeout", "refused", "reset"),  # proxy_next_upstream error timeout
        "call.retry.server": "once",
        "call.transport.max_idle": 0,
        "call.transport.connect_timeout_s": 60.0,  # proxy_connect_timeout
    },
    "sidekiq": {"concurrency": Threads(5), **FINISHES_ON_SIGTERM},
    "uvicorn": {
        "concurrency": EventLoop(),
        "when_caller_leaves": "continue",
        "accepting.keep_alive_s": 5.0,  # timeout_keep_alive
        "accepting.backlog": 2048,
        **FINISHES_ON_SIGTERM,
    },
}
CONSUMERS = {
    "celery": {"ack": "before", "failed": "acknowledge", "prefetch": 4 * 4, "on_stop": "requeue_at_exit"},
    "sidekiq": {
        "ack": "before",
        "prefetch": 0,
        "queue_order": "strict",
        "on_stop": "requeue",
        "stop_timeout_s": 25.0,
        "retry.attempts": 1 + 25,
        "retry.backoff.initial_s": 15.0,  # the delay is count**4 + 15 + rand(10) * (count + 1)
        "retry.backoff.factor": 1.0,
        "retry.backoff.power": 4,
        "retry.backoff.spread_s": 10.0,
    },
}
STORE_CALLS = {"redis-py": ("redis", "db.get"), "sqlalchemy": ("postgres", "db.read")}
STORE_CLIENTS = {
    "redis-py": {
        "call.read_timeout_s": 5.0,  # socket_timeout
        "call.limit": {"concurrent": 100, "queue": 0, "wait": 0.0},  # max_connections
        "call.retry.attempts": 1 + 10,
        "call.retry.on": ("timeout", "refused", "reset"),
        "call.retry.initial_s": 0.02,
        "call.retry.max_s": 1.0,
        "call.transport.connect_timeout_s": 5.0,  # socket_connect_timeout
        "call.transport.keep_alive_s": 30.0,
    },
    "sqlalchemy": {
        "call.limit": {"concurrent": 5 + 10, "queue": 10_000, "wait": 30.0},  # pool_size, max_overflow, pool_timeout
        "call.transport.max_idle": 5,
        "call.transport.connect_timeout_s": 130.0,
    },
}
PROVIDERS = {
    "cdn": {"provider": True, "edge": True, "free_egress_within": "aws", "io": "15ms"},
    "object-store": {
        "provider": True,
        "free_egress_within": "aws",
        "endpoints": {
            name: {"steps": [{"io": {"uniform": {"min": "100ms", "max": "200ms"}}}]} for name in ("get", "put")
        },
    },
}


def flattened(value: object, path: str) -> dict[str, object]:
    """Return a value and all its nested fields, by dotted path."""
    parts = {field.name: getattr(value, field.name) for field in fields(value)} if is_dataclass(value) else value
    found = {path: value}
    if isinstance(parts, dict):
        for name, part in parts.items():
            found |= flattened(part, f"{path}.{name}".lstrip("."))
    return found


def resolved_subject(changes: dict[str, object]):
    model = sim.load_text(SCENARIO, "shop.yaml", changes).resolve("baseline")
    return next(service for service in model.services if service.name == "subject")


def settings(changes: dict[str, object]) -> dict[str, object]:
    """Return the resolved settings of the service `subject`, and under `call` the policy of its call."""
    service = resolved_subject(changes)
    policy = next(calls_in(service.steps)).policy
    found = flattened(service, "") | flattened(policy, "call") | flattened(service.instances[0].scheduler, "scheduler")
    limit = policy.filters["limit"][0].params if "limit" in policy.filters else None
    return found | {"call.limit": limit, "forwarded": service.endpoints[0]._forwarded}


@pytest.fixture(scope="module")
def defaults() -> dict[str, object]:
    """The settings that a profile must leave alone unless they are listed for it."""
    plain = settings({})
    service = ("concurrency", "when_caller_leaves", "forwarded", "max_request_bytes", "stop", "scheduler")
    accepting = ("keep_alive_s", "max_requests", "backlog")
    call = ("timeout_s", "read_timeout_s", "total_timeout_s", "deadline_s", "retry", "health", "limit", "recalls")
    paths = [*service, *(f"accepting.{key}" for key in accepting), *(f"call.{key}" for key in call)]
    return {path: plain[path] for path in (*paths, "call.balance.policy")}


def check(found: dict[str, object], expected: dict[str, object], defaults: dict[str, object]) -> None:
    unlisted = {path: value for path, value in defaults.items() if not any(key.startswith(path) for key in expected)}
    assert {path: found[path] for path in expected | unlisted} == expected | unlisted


def test_every_built_in_profile_is_listed() -> None:
    assert {*SERVICES, *STORE_CLIENTS, *PROVIDERS} == set(BUILT_IN)


@pytest.mark.parametrize("profile", SERVICES)
def test_a_service_has_the_defaults_of_its_product(profile: str, defaults: dict[str, object]) -> None:
    check(settings({"services.subject.profile": profile}), SERVICES[profile], defaults)


@pytest.mark.parametrize("profile", STORE_CLIENTS)
def test_a_call_to_a_store_has_the_defaults_of_its_library(profile: str, defaults: dict[str, object]) -> None:
    store, call = STORE_CALLS[profile]
    found = settings({"stores.db": store, "services.subject.steps": [{"call": call, "profile": profile}]})
    check(found, STORE_CLIENTS[profile], {path: defaults[path] for path in defaults if path != "call.balance.policy"})


@pytest.mark.parametrize("profile", CONSUMERS)
def test_a_consumer_has_the_defaults_of_its_product(profile: str) -> None:
    changes = {"stores.broker": {"rabbitmq": {"queues": {"jobs": {}}}}, "services.subject.profile": profile}
    [consumption] = resolved_subject(changes | {"services.subject.consume": {"broker.jobs": {}}}).consumes
    check(flattened(consumption.how, ""), CONSUMERS[profile], {})


@pytest.mark.parametrize("profile", PROVIDERS)
def test_a_managed_product_is_a_provider(profile: str) -> None:
    check(built_in_profile(profile).service, PROVIDERS[profile], {})


LAYERS = {
    "company": {
        "service": {"profile": "nginx", "backlog": 64, "keep_alive": "20s"},
        "client": {"read_timeout": "9s", "balance": "random", "retry": {"attempts": 4}},
    },
    "team": {"service": {"profile": "company", "backlog": 32}, "client": {"read_timeout": "3s"}},
}


@pytest.mark.parametrize(
    "profile, own_keys, backlog, read_timeout_s",
    [
        ("company", {}, 64, 9.0),
        ("team", {}, 32, 3.0),
        ("team", {"services.subject.backlog": 16, "defaults.calls.read_timeout": "1s"}, 16, 1.0),
    ],
)
def test_the_most_specific_layer_wins_and_inherits_the_other_keys(
    profile: str, own_keys: dict[str, object], backlog: int, read_timeout_s: float
) -> None:
    overridden = {"accepting.backlog": backlog, "call.read_timeout_s": read_timeout_s}
    from_company = {"accepting.keep_alive_s": 20.0, "call.balance.policy": "random", "call.retry.attempts": 4}
    from_nginx = {"accepting.max_requests": 1000, "call.retry.server": "once", "call.transport.max_idle": 0}
    found = settings({"profiles": LAYERS, "services.subject.profile": profile, **own_keys})
    check(found, overridden | from_company | from_nginx, {})


def test_the_client_of_a_call_overrides_the_one_that_it_builds_on() -> None:
    own = {"ours": {"client": {"profile": "redis-py", "read_timeout": "250ms"}}}
    steps = [{"call": "db.get", "profile": "ours"}]
    found = settings({"profiles": own, "stores.db": "redis", "services.subject.steps": steps})
    check(found, STORE_CLIENTS["redis-py"] | {"call.read_timeout_s": 0.25}, {})


def test_the_written_keys_follow_the_same_order() -> None:
    document, _ = parse_yaml_value(json.dumps({"profiles": LAYERS}), "shop.yaml")
    service = {"backlog": 32, "keep_alive": "20s", "max_requests_per_connection": 1000}
    check(written_service_keys("team", document), service, {})
    check(written_client_keys("team", document), {"read_timeout": "3s", "balance": "random", "transport": "nginx"}, {})


@pytest.mark.parametrize("profile", SERVICES)
@pytest.mark.parametrize("timeout, limits_s", [("none", {}), ("2h", {"timeout": 2 * HOUR_S})])
def test_no_limit_of_a_profile_undercuts_a_written_timeout(profile: str, timeout: str, limits_s: dict) -> None:
    changes = {"services.subject.profile": profile, "services.subject.calls.web.timeout": timeout}
    model = sim.load_text(SCENARIO, "profile.yaml", changes).models["baseline"]
    (call,) = calls_in(next(one for one in model.services if one.name == "subject").steps)
    assert call.policy.time_limits == limits_s
