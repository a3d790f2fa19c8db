"""Cases for service discovery through Consul."""

from tests.scenario.language.inert_cases import Case, case

FOUND = """\
scenario: s
run: {duration: 40s, warmup: 0s, drain: 1s, window: 500ms}
nodes: {app: {count: 2}, infra: {count: 3}}
network: {same_zone: {latency: 1ms}, same_node: {latency: 100us}}
services:
  api: {nodes: app, instances: 2, steps: [{call: db}]}
  db: {instances: 2, io: exponential(5ms)}
registry:
  consul: {nodes: infra, leader: consul-1, interval: 2s, timeout: 1s}
traffic: {users: {to: api, from: {zone: default}, arrivals: poisson(20/s)}}
failures:
  silent: {at: 1s, pause: db-2, for: 8s}
  dies: {at: 14500ms, crash: db-1, for: 15s}
  leads: {at: 14s, crash: consul-1, for: 17s}
  client: {at: 22s, crash: api-1, for: 1s}
"""
# A reply that is sent during the partition backs off, and holds up the later ones on its connection.
CUT = FOUND.replace("at: 14s, crash: consul-1, for: 17s", "at: 11s, partition: [{nodes: infra}, {nodes: app}], for: 8s")
WIDE = FOUND.replace("app: {count: 2}", "app: {count: 4}").replace("instances: 2, steps", "instances: 4, steps")
LONG = (
    FOUND.replace("duration: 40s", "duration: 120s")
    .replace("at: 22s, crash: api-1", "at: 100s, restart: db-2, graceful: true")
    .replace("for: 15s}", "for: 100s}")
    .replace("timeout: 1s}", "timeout: 1s, deregister_critical_after: 1min}")
)
CONSUL = "registry.consul"

BY_DNS = f"{CONSUL}.dns={{}}"
UNTIMED = f"{CONSUL}.interval=null;{CONSUL}.timeout=null"
CASES: dict[str, Case] = {
    "Consul.servers": case(FOUND, f"{CONSUL}.servers", "1", "5"),
    "Consul.nodes": case(FOUND, f"{CONSUL}.nodes", "[app]"),
    "Consul.check": case(FOUND, f"{CONSUL}.check", "false", also=UNTIMED),
    "Consul.interval": case(FOUND, f"{CONSUL}.interval", "1s", "3s"),
    "Consul.timeout": case(FOUND, f"{CONSUL}.timeout", "500ms", "3s"),
    "Consul.success_before_passing": case(FOUND, f"{CONSUL}.success_before_passing", "2", "3"),
    "Consul.failures_before_critical": case(FOUND, f"{CONSUL}.failures_before_critical", "2", "3"),
    "Consul.deregister_critical_after": case(LONG, f"{CONSUL}.deregister_critical_after", "80s", "none"),
    "Consul.consistency": case(WIDE, f"{CONSUL}.consistency", "stale", "consistent", also="run.seed=4"),
    "Consul.wait": case(CUT, f"{CONSUL}.wait", "1s", "4s"),
    "Consul.raft_multiplier": case(FOUND, f"{CONSUL}.raft_multiplier", "1", "2"),
    "Consul.sync_interval": case(LONG, f"{CONSUL}.sync_interval", "5s", "20s"),
    "Consul.check_ttl": case(FOUND, f"{CONSUL}.check_ttl", "3s", "6s", also=UNTIMED),
    "Consul.check_heartbeat": case(FOUND, f"{CONSUL}.check_heartbeat", "1s", also=f"{UNTIMED};{CONSUL}.check_ttl=6s"),
    "Consul.dns": case(FOUND, f"{CONSUL}.dns", "{ttl: 5s}"),
    "ConsulDns.ttl": case(FOUND, f"{CONSUL}.dns.ttl", "3s", "10s", also=BY_DNS),
    "ConsulDns.allow_stale": case(FOUND, f"{CONSUL}.dns.allow_stale", "false", also=BY_DNS),
    "ConsulDns.udp_answer_limit": case(FOUND, f"{CONSUL}.dns.udp_answer_limit", "1", also=BY_DNS),
    "Consul.reap_interval": case(LONG, f"{CONSUL}.reap_interval", "1s", "7s"),
}
