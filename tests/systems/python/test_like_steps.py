"""Under every key of a service, a process gets the same numbers as the equivalent steps."""

from functools import cache

import pytest
import yaml

import sim
from sim.engine import Simulation
from sim.scenario.sections.services import ServiceForm

LAB = """
run: {duration: 1s, warmup: 0s, drain: 2s}
network: {same_zone: {latency: 1ms}, across_zones: {latency: 3ms}}
services: {p: {}, db: {io: 1ms}}
traffic: {users: {to: p.main, arrivals: poisson(300/s), timeout: 200ms, from: {zone: default}, key: uniform(50)}}
"""
TCP, SLOW_LINK = "traffic.users.transport: tcp", "network.same_zone.bandwidth: 100Mbps"
CRASH = "failures.x: {crash: p-1, at: 0.3s, for: 0.1s}"
STOP = "failures.x: {restart: p-1, at: 0.3s, for: 0.1s, graceful: true}"
THREADS, PROBE = "concurrency: {threads: {workers: 3}}", "{period: 200ms, timeout: 2ms, failures: 1, endpoint: main}"
WORKERS = "channels: {jobs: {buffer: 2}}, workers: {all: {count: 1, range: jobs, steps: [{cpu: 0.5ms}]}}"
REGIONS = "network.regions: {far: [x]}"
FREE_ETCD = "{etcd: {read_cpu: 0s, watch_cpu: 0s, message_cpu: 0s}}"
"""Its work would otherwise cost CPU time only with a process, which may call it."""
CASES = [
    "nodes: app, nodes.app: {count: 1, cores: 2}",
    "zone: far",
    f"region: far, {REGIONS}",
    f"edge: true, provider: true, stored: 1GB, free_egress_within: aws, {REGIONS}, traffic.users.from: {{region: far}}",
    "origin: db, hits: 0%",
    f"origin: db, hits: 100%, refills_in: 1000h, {CRASH}",
    f"{THREADS}, threads_per_process: 1",
    "instances: 2",
    "shards: 2",
    "spare: 1, autoscale: {kubernetes: {cpu: 1%, max: 2}}, run.duration: 40s, traffic.users.arrivals: poisson(10/s)",
    "cores: 2",
    "cores: {limit: 500m}",
    "scheduler: none",
    "scheduler: go, cpu_scale: 120%",
    "concurrency: event_loop, cpu_scale: 160%",
    THREADS,
    "steps: [{io: 1ms}]",
    "endpoints: {main: [{io: 2ms}]}",
    "cpu: 0.5ms, io: 1ms, fail: 10%",
    "cpu_scale: 160%",
    "io: 1ms, io_scale: 300%",
    "cpu_share: 40%",
    "cpu_share: 0%, failures.x: {slow: p-1, factor: 0.5, at: 0.5s}",
    "cores: 2, core_contention: {each: 0.3}",
    f"cores: 2, {THREADS}, cpu_wait: 50%",
    "speed_variation: {cv: 0.2, over: 200ms}",
    "calls: {db: {timeout: 1.5ms, retry: {attempts: 2, backoff: none}}}",
    "calls: {db: {cache: {local: {entries: 20}}}}",
    "consume: {bus.jobs: {prefetch: 2}}, stores.bus: {rabbitmq: {queues: {jobs: {}}}}, traffic.users.to: web, "
    "services.web: {steps: [{publish: bus.jobs}]}",
    SLOW_LINK,
    f"request: 20kB, response: 10kB, {SLOW_LINK}",
    f"forwards_sizes: true, calls: {{db: {{}}}}, services.db.response: 10kB, {SLOW_LINK}",
    "request: 20kB, response: 30kB, bandwidth: 200Mbps",
    f"request: 20kB, response: 30kB, bandwidth: 200Mbps, buffering: false, {THREADS}",
    "request: 20kB, bandwidth: 200Mbps, streams_uploads: true, proxy_buffer: 1MiB",
    "memory: {per_request: 1MB, limit: 6MB}",
    f"start: {{boot: 100ms, warm_up: {{requests: 50, speed: 0.5}}}}, {CRASH}",
    f"stop: {{pre_stop: 100ms, grace: 200ms}}, {STOP}",
    f"drain: 100ms, {STOP}",
    "instances: 2, nodes: app, nodes.app: {count: 3, cores: 1}, disruption_budget: {max_unavailable: 1}, "
    "failures.x: {drain: app, for: 0.1s, at: 0.2s}",
    "stateful: true, instances: 2, nodes: app, nodes.app: {count: 2}, .registry: {kubernetes: {reschedule: true}}, "
    "failures.x: {crash: app-1, at: 0.3s}",
    f"readiness_probe: {PROBE}, .registry: kubernetes",
    f"liveness_probe: {PROBE}",
    f"startup_probe: {PROBE}, {CRASH}",
    "limit: {fixed: {concurrent: 2, queue: 1}}",
    "slowdown: [{requests: 1, times: 1}, {requests: 9, times: 1.5}]",
    f"slowdown: [{{requests: 9, times: 1.5}}], slowdown_counts: running, {THREADS}",
    "batch: {size: 4, wait: 5ms, takes: 1ms}",
    f"max_connections: 2, backlog: 1, accept_cpu: 1ms, {TCP}",
    f"keep_alive: 5ms, max_connection_age: 100ms, max_requests_per_connection: 5, {TCP}",
    f"registry: static, .registry: {FREE_ETCD}, {CRASH}",
    "instances: 2, leader_elected: {store: locks, lease: 10s}, stores.locks: etcd",
    f"{WORKERS}, steps: [{{send: jobs}}]",
    "message_cpu: 0.213ms",
    "profile: gunicorn",
    "max_request_size: 500B",
    f"when_caller_leaves: skip_queued, traffic.users.timeout: 6ms, {THREADS}",
    f"when_caller_leaves: stop, traffic.users.timeout: 6ms, {THREADS}",
]
"""Keys of the service and, with a dot, of the scenario."""


@cache
def numbers(case, is_process):
    class Work(sim.Process):
        async def main(self):
            await self.cpu(0.002)
            await self.call("db")

    keys = yaml.safe_load(f"{{{case}}}")
    own = {key: keys.pop(key) for key in list(keys) if "." not in key}
    if is_process:
        keys["services.p.process"] = Work
    else:
        around = [{"cpu": own.pop("message_cpu")}] if "message_cpu" in own else []
        before = [{key: own.pop(key)} for key in ("cpu", "io", "fail") if key in own]
        before += own.pop("endpoints", {}).get("main", own.get("steps", []))
        own["steps"] = [*before, {"cpu": "2ms"}, *around, {"call": "db"}, *around]
    changes = {"services.p": own} | {key.lstrip("."): value for key, value in keys.items()}
    run = Simulation(sim.load_text(LAB, "lab.yaml", changes).resolve("baseline")).run()
    scopes = [run.scope("source", "users"), run.scope("service", "db")]
    gauges = [gauge for gauge in run.gauges if gauge.kind == "instance" and gauge.name.startswith("p-")]
    return [
        *(count for scope in scopes for count in scope.cohort.outcomes.values()),
        scopes[0].latency.mean_s,
        *(value for gauge in gauges for value in (gauge.busy_cores_mean, gauge.in_system_mean, gauge.queue_mean)),
    ]


def test_each_key_has_a_case():
    covered = {key for case in CASES for key in yaml.safe_load(f"{{{case}}}")}
    assert set(ServiceForm.model_fields) - covered == {"process"}


@pytest.mark.parametrize("case", ["", *CASES])
def test_a_process_gets_the_numbers_of_its_steps(case):
    assert numbers(case, True) == pytest.approx(numbers(case, False), rel=1e-6, nan_ok=True)
    assert not case or numbers(case, False) != numbers("", False)
