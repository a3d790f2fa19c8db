"""Cases for tenants, poisonous requests, long-lived connections and the load on registries."""

from tests.scenario.language.inert_cases import Case, case
from tests.scenario.language.inert_registry_effects import cases

SYSTEM = """\
scenario: s
run: {duration: 4s, warmup: 0s, drain: 1s}
services: {api: {instances: 2, drain: 1s, steps: [{crash: 0%}, {io: 1ms}]}}
traffic:
  sockets: {to: api, timeout: 50ms, arrivals: {closed: {users: 40, think: 1h}}, long_lived: {heartbeat: 1s}}
  chat: {to: api, timeout: 50ms, arrivals: poisson(40/s)}
failures: {x: {crash: api-host-1, at: 100ms, for: 2s}, y: {restart: api-2, at: 1s, for: 1s, graceful: true}}
"""
PROXIED = SYSTEM.replace("to: api", "to: lb").replace("{api:", "{lb: {steps: [{cpu: 1ms}, {call: api}]}, api:")
HELD = "traffic.sockets.long_lived"
CASES: dict[str, Case] = {
    **cases("CrashStepForm", SYSTEM, "services.api.steps.0", "numbers", crash="10%"),
    **cases("TrafficForm", SYSTEM, "traffic.chat", "numbers", tenants="uniform(5)", over="sockets"),
    **cases("TrafficForm", SYSTEM, "traffic.sockets", "numbers", long_lived="null"),
    **cases("LongLivedForm", SYSTEM, HELD, "numbers", backoff="{initial: 2s}", heartbeat="2s", close_over="1s"),
    **cases("LongLivedForm", PROXIED, HELD, "numbers", backend="api"),
    **cases("ReconnectForm", SYSTEM, f"{HELD}.backoff", "numbers", initial="2s", factor="1", max="1s", jitter="none"),
}
READ = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s}
nodes: {srv: {count: 3, zones: [a, b, c]}}
registry: {KIND: {nodes: srv}}
services: {api: {instances: 2, drain: 1s, steps: [{call: KIND.READ}]}}
traffic: {users: {to: api, arrivals: poisson(40/s)}}
failures: {x: {restart: api-2, at: 100ms, for: 1s, graceful: true}}
"""
COSTS = {"read_cpu": "1ms", "watch_cpu": "1ms", "message_cpu": "1ms"}
for form, kind, read in (
    ("Etcd", "etcd", "get"),
    ("ConsensusRegistry", "etcd", "get"),
    ("Consul", "consul", "get_consistent"),
):
    CASES |= cases(form, READ.replace("KIND", kind).replace("READ", read), f"registry.{kind}", "numbers", **COSTS)
    system = READ.replace("KIND", kind).replace("READ", read)
    for key, places in ("leader", ("srv-1", "srv-2")), ("leader_zone", ("a", "b")):
        CASES[f"{form}.{key}"] = case(system, f"registry.{kind}.{key}", *places, as_is=False)
