"""Cases for service discovery through Kubernetes."""

from tests.scenario.language.inert_cases import Case, case

FOUND = """\
scenario: s
run: {duration: 60s, warmup: 0s, drain: 1s, window: 1s}
nodes: {app: {count: 2}, data: {count: 4}, infra: {count: 2}}
network: {same_zone: {latency: 1ms}, same_node: {latency: 100us}}
services:
  api: {nodes: app, instances: 2, steps: [{call: db}]}
  db: {nodes: data, instances: 8, io: exponential(5ms)}
registry:
  kubernetes: {nodes: infra, servers: 2, period: 1s, timeout: 500ms, failures: 2, grace: 4s, lease: 1s, monitor: 1s}
traffic: {users: {to: api, from: {zone: default}, arrivals: poisson(20/s)}}
failures:
  silent: {at: 1s, pause: [db-1, db-2, db-3], for: 4s}
  host: {at: 10s, crash: data-4, for: 8s}
  server: {at: 19s, crash: kubernetes-2, for: 3s}
  dies: {at: 20s, crash: [db-1, db-2, db-3], for: 4s}
  servers: {at: 30s, crash: [kubernetes-1, kubernetes-2], for: 2s}
  unseen: {at: 30100ms, crash: [db-4, db-5], for: 25s}
"""
LOST = """\
scenario: s
run: {duration: 20s, warmup: 0s, drain: 1s, window: 1s}
nodes: {app: {count: 2}}
services: {api: {nodes: app, instances: 2, cpu: 50ms}}
registry: {kubernetes: {servers: 1, grace: 2s, lease: 1s, monitor: 1s, period: 1s, reschedule: true}}
traffic: {users: {to: api, arrivals: poisson(15/s)}}
failures: {host: {at: 1s, crash: app-2}}
"""
SOON = LOST.replace("reschedule: true", "reschedule: true, toleration: 2s")
KUBERNETES = "registry.kubernetes"

CASES: dict[str, Case] = {
    "Kubernetes.servers": case(FOUND, f"{KUBERNETES}.servers", "3", "4"),
    "Kubernetes.nodes": case(FOUND, f"{KUBERNETES}.nodes", "[data]", also="failures.late={at: 40s, crash: data-2}"),
    "Kubernetes.leader": case(
        FOUND,
        f"{KUBERNETES}.leader",
        "kubernetes-1",
        "kubernetes-2",
        as_is=False,
        also=f"{KUBERNETES}.servers=3;failures.server={{at: 1s, crash: kubernetes-1}}",
    ),
    "Kubernetes.period": case(FOUND, f"{KUBERNETES}.period", "500ms", "2s"),
    "Kubernetes.timeout": case(FOUND, f"{KUBERNETES}.timeout", "100ms", "900ms"),
    "Kubernetes.failures": case(FOUND, f"{KUBERNETES}.failures", "1", "3"),
    "Kubernetes.successes": case(FOUND, f"{KUBERNETES}.successes", "2", "3"),
    "Kubernetes.relist": case(FOUND, f"{KUBERNETES}.relist", "500ms", "200ms"),
    "Kubernetes.status_sync": case(FOUND, f"{KUBERNETES}.status_sync", "30s", "1h"),
    "Kubernetes.lease": case(FOUND, f"{KUBERNETES}.lease", "3500ms", "3s"),
    "Kubernetes.monitor": case(FOUND, f"{KUBERNETES}.monitor", "500ms", "3s"),
    "Kubernetes.grace": case(FOUND, f"{KUBERNETES}.grace", "2s", "6s"),
    "Kubernetes.endpoint_batch": case(FOUND, f"{KUBERNETES}.endpoint_batch", "500ms", "2s"),
    "Kubernetes.reschedule": case(SOON, f"{KUBERNETES}.reschedule", "false"),
    "Kubernetes.toleration": case(LOST, f"{KUBERNETES}.toleration", "2s", "6s"),
    "ServiceForm.stateful": case(SOON, "services.api.stateful", "true"),
    "Kubernetes.proxy_sync": case(FOUND, f"{KUBERNETES}.proxy_sync", "0s", "4s"),
}
