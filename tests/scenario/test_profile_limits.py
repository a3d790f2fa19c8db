"""Every built-in profile has the timeouts, the size limits and the order of queues of its product."""

import pytest

import sim
from sim.engine import simulate
from sim.scenario.sections.profile_names import BUILT_IN
from tests.engine.single_request import simulate_request

FILE = """
scenario: s
run: {duration: 1000s, warmup: 0s}
nodes: {back: {}}
services: {files: {nodes: back, io: 10ms}}
traffic: {users: {to: files, arrivals: {once: 1s}, from: {zone: default}}}
"""
STORE_CLIENTS = {"redis-py": ("redis", "db.get", 5.0), "sqlalchemy": ("postgres", "db.read", 8.0)}
"""The store of each client library, a call, and how long one attempt waits if the store is paused for 8 s."""
HTTP_CLIENTS = [profile for profile in BUILT_IN if profile not in STORE_CLIENTS]
SILENT_S = 900.0
NO_LIMIT = ("caddy", "celery", "go-net-http", "gunicorn", "gunicorn-gthread", "haproxy", "object-store", "sidekiq")
GRPC = ("grpc-go", "grpc-python")
SILENT_SERVER_S = dict.fromkeys((*NO_LIMIT, "uvicorn", *GRPC), SILENT_S) | {"nginx": 60.0, "cdn": 90.0, "envoy": 15.0}
"""How long each product waits for one server that answers only after `SILENT_S`. CloudFront makes three attempts."""
CONNECTING_S = {"nginx": 60.0, "cdn": 30.0, "envoy": 5.0, "caddy": 3.0, "go-net-http": 30.0} | dict.fromkeys(GRPC, 20.0)
"""How long the products that have a connect timeout try to reach a dead host."""


def request_of(profile: str, changes: dict[str, str]) -> tuple[str, float]:
    request = simulate_request(FILE, {"traffic.users.profile": profile, **changes})
    return request.outcome, request.latency_s


@pytest.mark.quick
@pytest.mark.parametrize("profile", HTTP_CLIENTS)
def test_how_long_a_profile_waits_for_a_silent_server(profile: str) -> None:
    waited_s = request_of(profile, {"services.files.io": f"{SILENT_S}s"})[1]
    assert waited_s == pytest.approx(SILENT_SERVER_S[profile], abs=0.1)


@pytest.mark.quick
@pytest.mark.parametrize("profile", CONNECTING_S)
def test_how_long_a_profile_tries_to_reach_a_dead_host(profile: str) -> None:
    waited_s = request_of(profile, {"failures.x": "{at: 500ms, crash: back-1}"})[1]
    assert waited_s == pytest.approx(CONNECTING_S[profile], abs=0.1)


@pytest.mark.parametrize("message", ["response", "request"])
@pytest.mark.parametrize("profile", HTTP_CLIENTS)
def test_only_a_limit_on_the_whole_call_ends_a_steady_transfer(profile: str, message: str) -> None:
    outcome, waited_s = request_of(profile, {f"services.files.{message}": "4MB", "services.files.bandwidth": "400kbps"})
    assert (outcome, round(waited_s)) == (("timeout", 15) if profile == "envoy" else ("ok", 80))


@pytest.mark.parametrize("timeout, outcome", [("none", "ok"), ("10min", "ok"), ("5s", "timeout")])
@pytest.mark.parametrize("profile", HTTP_CLIENTS)
def test_a_timeout_replaces_the_limits_of_a_profile(profile: str, timeout: str, outcome: str) -> None:
    changes = {"services.files.io": "400s", "traffic.users.timeout": timeout, "traffic.users.retry": "none"}
    assert request_of(profile, changes) == (outcome, pytest.approx(400.0 if outcome == "ok" else 5.0, abs=0.1))


PAUSED_STORE = """
scenario: s
run: {duration: 30s, warmup: 0s}
stores: {db: KIND}
services: {api: {steps: [{call: CALL}], calls: {db: {profile: PROFILE, retry: none}}}}
traffic: {users: {to: api, arrivals: {once: 1s}}}
failures: {x: {at: 1s, pause: db-1, for: 8s}}
"""


@pytest.mark.quick
@pytest.mark.parametrize("profile", STORE_CLIENTS)
def test_how_long_a_client_waits_for_a_silent_store(profile: str) -> None:
    kind, call, waited_s = STORE_CLIENTS[profile]
    text = PAUSED_STORE.replace("KIND", kind).replace("CALL", call).replace("PROFILE", profile)
    assert simulate_request(text, {}).latency_s == pytest.approx(waited_s, abs=0.1)
    assert simulate_request(text, {"services.api.calls.db.timeout": "7s"}).latency_s == pytest.approx(7.0, abs=0.1)


@pytest.mark.quick
def test_a_timeout_leaves_a_read_timeout_of_the_scenario_alone() -> None:
    changes = {"services.files.io": "400s", "traffic.users.timeout": "10min", "traffic.users.read_timeout": "7s"}
    assert request_of("nginx", changes | {"traffic.users.retry": "none"}) == ("timeout", pytest.approx(7.0, abs=0.1))


@pytest.mark.quick
@pytest.mark.parametrize("per_try, attempts", [({}, 1), ({"traffic.users.timeout": "10s"}, 2)])
def test_the_route_timeout_of_envoy_covers_all_attempts(per_try: dict[str, str], attempts: int) -> None:
    changes = {"services.files.io": "20s", "services.files.instances": "2", "traffic.users.retry": "envoy"}
    request = simulate_request(FILE, {"traffic.users.profile": "envoy", **changes, **per_try})
    assert (request.attempts, request.latency_s) == (attempts, pytest.approx(15.0))


@pytest.mark.parametrize("profile", HTTP_CLIENTS)
def test_only_grpc_refuses_large_messages(profile: str) -> None:
    expected = "error" if profile in GRPC else "ok"
    assert request_of(profile, {"services.files.response": "10MB"})[0] == expected
    if profile not in ("cdn", "object-store"):  # these have handlers of their own
        server = {"services.files.request": "10MB", "services.files.profile": profile}
        assert request_of("go-net-http", server)[0] == expected


PROXIED = """
scenario: s
run: {duration: 200s, warmup: 0s}
services:
  proxy: PROXY
  files: {io: 10ms, response: 1GB, bandwidth: 100Mbps}
traffic: {users: {to: proxy, arrivals: {once: 1s}, timeout: 150s}}
"""


@pytest.mark.parametrize(
    "proxy",
    [
        "{profile: nginx, steps: [{call: files}]}",
        "{profile: haproxy, steps: [{call: files}], calls: {files: {read_timeout: 30s}}}",
        "{profile: cdn, origin: files, hits: 0%}",
        "{profile: cdn, origin: inner, hits: 0%}\n  inner: {profile: nginx, steps: [{call: files}]}",
    ],
)
def test_a_download_of_80_seconds_passes_a_proxy(proxy: str) -> None:
    run = simulate(sim.load_text(PROXIED.replace("PROXY", proxy), "s.yaml").resolve("baseline"))
    assert run.scope("source", "users").total.outcomes["ok"] == 1


QUEUES = """
scenario: s
run: {duration: 60s, warmup: 0s}
stores: {jobs: {rabbitmq: {queues: {urgent: {}, bulk: {}}}}}
services:
  worker:
    profile: sidekiq
    consume: {jobs.FIRST: {endpoint: FIRST}, jobs.SECOND: {endpoint: SECOND}}
    endpoints: {urgent: [{io: 1s}], bulk: [{io: 1s}]}
traffic:
  urgent: {to: jobs.urgent, arrivals: constant(4/s)}
  bulk: {to: jobs.bulk, arrivals: constant(4/s)}
"""


@pytest.mark.parametrize("queues, has_note", [("jobs.a: {}", False), ("jobs.a: {}, jobs.b: {}", True)])
def test_a_broker_without_an_order_of_queues_is_named_if_there_are_several(queues: str, has_note: bool) -> None:
    text = f"""
stores: {{jobs: {{sqs: {{queues: {{a: {{}}, b: {{}}}}}}}}}}
services: {{worker: {{profile: sidekiq, io: 1ms, consume: {{{queues}}}}}}}
traffic: {{users: {{to: jobs.a, arrivals: poisson(1/s)}}}}
"""
    assert ("sqs has no queue_order" in " ".join(map(str, sim.load_text(text, "s.yaml").notes))) == has_note


@pytest.mark.parametrize("first, second", [("urgent", "bulk"), ("bulk", "urgent")])
@pytest.mark.parametrize("fault", [{}, {"failures.x": "{at: 10s, crash: worker-1, for: 100ms}"}])
def test_sidekiq_empties_its_first_queue_first(first: str, second: str, fault: dict[str, str]) -> None:
    text = QUEUES.replace("FIRST", first).replace("SECOND", second)
    results = sim.run(sim.load_text(text, "s.yaml", fault), replications=1, workers=1)
    wait_s = {name: results.select(flow=f"worker.{name}").table("wait").value.item() for name in (first, second)}
    assert wait_s[first] < 1.0 and wait_s[second] > 10.0  # the first waits at most for one running job
