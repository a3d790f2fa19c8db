"""One way to plant each mechanism in a healthy system. A plant changes the service of its `Site`, or its caller."""

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random


@dataclass
class Site:
    """A service without callees that gets one call per user request, `rate` a second."""

    tree: dict
    name: str
    caller: str
    rate: int
    dice: Random
    faults: list[str] = field(default_factory=list)

    def serve(self, **keys) -> None:
        self.tree["services"][self.name] = keys

    def policy(self, **keys) -> None:
        self.tree["services"][self.caller].setdefault("calls", {})[self.name] = keys

    def add(self, section: str, suffix: str, value) -> str:
        self.tree.setdefault(section, {})[f"{self.name}_{suffix}"] = value
        return f"{self.name}_{suffix}"

    def fault(self, length: str | None = "10s", **keys) -> None:
        self.add(
            "failures", "fault", {"at": f"{self.dice.randint(8, 12)}s", **keys} | ({"for": length} if length else {})
        )

    def rollout(self, **keys) -> None:
        self.add("rollouts", "v2", {"at": "8s", "service": self.name, **keys})

    def time(self, utilization: float) -> str:
        """Return the time per request that keeps this many servers busy."""
        return f"{1000 * utilization / self.rate:.2f}ms"

    def overload(self, servers: float = 1) -> str:
        return self.time(servers * self.dice.uniform(1.03, 1.35))

    def link(self, **keys) -> str:
        """Return a new zone behind a link of its own."""
        self.tree["network"].setdefault("between", []).append({"zones": ["default", f"{self.name}_zone"], **keys})
        return f"{self.name}_zone"

    def keys(self, distribution) -> None:
        for source in self.tree["traffic"].values():
            source["key"] = distribution

    def surge(self, kind: str = "steps") -> None:
        rate = self.rate
        steps = {"steps": [{"at": "0s", "rate": f"{rate}/s"}, {"at": "12s", "rate": f"{3 * rate}/s"}]}
        spike = {"base": f"{rate}/s", "peak": f"{3 * rate}/s", "at": "12s", "for": "5s"}
        self.tree["traffic"]["users"]["arrivals"] = {kind: steps if kind == "steps" else spike}

    def queue(self, broker: dict, consume: dict, **worker) -> str:
        queue = self.add("stores", "mq", broker) + ".jobs"
        self.serve(steps=[{"publish": queue}])
        return self.add("services", "worker", {"consume": {queue: consume}, **worker})

    def store(self, settings: dict, operation: str) -> str:
        self.serve(steps=[{"call": f"{self.name}_db.{operation}"}])
        return self.add("stores", "db", settings)


@dataclass(frozen=True)
class Plant:
    apply: Callable[[Site], None]
    also: tuple[str, ...]
    """The other mechanisms that this plant needs in order to do harm. Naming them is neither required nor false."""
    is_local: bool
    """Whether it leaves the rest of the system alone and harms requests, so that it can be one of a pair."""


PLANTS: dict[str, Plant] = {}
CPU = "CPU saturation"


def plant(mechanism: str, *also: str, is_local: bool = True):
    return lambda apply: PLANTS.setdefault(mechanism, Plant(apply, also, is_local))


def threads(workers: int) -> dict:
    return {"threads": {"workers": workers}}


@plant("fault")
def fault(at: Site) -> None:
    at.serve(instances=2, io="5ms")
    both = [f"{at.name}-1", f"{at.name}-2"]
    at.fault(**at.dice.choice([{"crash": both}, {"pause": both}, {"slow": at.name, "factor": 0.005}]))


@plant("rollout")
def rollout(at: Site) -> None:
    at.serve(instances=2, io="5ms", start={"boot": "8s"})
    at.rollout(by="recreate")


@plant("simultaneous replacement", "rollout")
def simultaneous_replacement(at: Site) -> None:
    at.serve(instances=3, io="5ms", start={"boot": "6s"})
    at.rollout(by=at.dice.choice(["recreate", {"kubernetes": {"surge": 0, "unavailable": "100%"}}]))


@plant("bad release", "rollout")
def bad_release(at: Site) -> None:
    at.serve(instances=2, io="5ms")
    at.rollout(change=at.dice.choice([{"fail": "60%"}, {"io": "700ms"}]))


@plant("load surge", CPU, is_local=False)
def load_surge(at: Site) -> None:
    at.serve(cpu=at.time(0.6))
    at.surge("spike")


@plant("CPU saturation")
def cpu_saturation(at: Site) -> None:
    instances, cores = at.dice.randint(1, 2), at.dice.randint(1, 2)
    at.serve(instances=instances, cores=cores, cpu=f"exponential({at.overload(instances * cores)})")


@plant("CPU throttling")
def cpu_throttling(at: Site) -> None:
    at.serve(cores={"limit": "200m"}, cpu=f"exponential({at.overload(0.2)})")


@plant("single-threaded runtime")
def single_threaded_runtime(at: Site) -> None:
    at.serve(cores=4, scheduler=at.dice.choice(["cpython", {"go": {"gomaxprocs": 1}}]), cpu=at.overload())


@plant("slowdown under concurrency", CPU)
def slowdown_under_concurrency(at: Site) -> None:
    at.serve(cpu=at.time(0.5), io="100ms", slowdown=[{"requests": 2, "times": 1}, {"requests": 10, "times": 4}])


@plant("contention between cores", CPU)
def contention_between_cores(at: Site) -> None:
    at.serve(cores=8, cpu=at.time(2.0), core_contention={"each": 0.6})


@plant("varying machine speed", CPU)
def varying_machine_speed(at: Site) -> None:
    at.serve(cores=1, cpu=at.time(0.6), speed_variation={"cv": 1, "over": "5s"})


@plant("node contention")
def node_contention(at: Site) -> None:
    node = at.add("nodes", "node", {"cores": 2})
    at.serve(nodes=node, cores=1, cpu=at.time(0.6))
    batch = at.add("services", "batch", {"nodes": node, "instances": 4, "cores": 1, "cpu": "500ms"})
    at.add("traffic", "jobs", {"to": batch, "arrivals": {"closed": {"users": 12, "think": "1ms"}}})


@plant("out of memory")
def out_of_memory(at: Site) -> None:
    at.serve(io=at.time(6), memory={"limit": "300MB", "base": "100MB", "per_request": "20MB"})


@plant("disk")
def disk(at: Site) -> None:
    node = at.add(
        "nodes", "node", {"cores": 4, "disk": {"fsync": "0.1ms", at.dice.choice(["fsync", "access"]): at.overload()}}
    )
    at.serve(nodes=node, steps=[{"cpu": "1ms"}, {"disk": {"bytes": "4kB", "sync": True}}])


@plant("thread pool")
def thread_pool(at: Site) -> None:
    workers = at.dice.randint(1, 4)
    at.serve(concurrency=threads(workers), io=f"exponential({at.overload(workers)})")


@plant("channel")
def channel(at: Site) -> None:
    workers = {"pool": {"count": 2, "range": "jobs", "steps": [{"io": at.overload(2)}]}}
    at.serve(
        channels={"jobs": {"buffer": 10}}, workers=workers, steps=[{"send": "jobs", "reply": at.dice.random() < 0.5}]
    )


@plant("batching")
def batching(at: Site) -> None:
    at.serve(
        batch=at.dice.choice([{"size": 200, "wait": "700ms", "takes": "5ms"}, {"size": 2, "takes": at.overload(2)}])
    )


@plant("mutex contention")
def mutex_contention(at: Site) -> None:
    at.serve(cores=4, steps=[{"mutex": {"key": "state", "steps": [{at.dice.choice(["io", "cpu"]): at.overload()}]}}])


@plant("database lock")
def database_lock(at: Site) -> None:
    db = at.add("stores", "db", "postgres")
    at.serve(steps=[{"lock": {"store": db, "key": "stock", "rows": 1, "steps": [{"io": at.overload()}]}}])


@plant("distributed lock")
def distributed_lock(at: Site) -> None:
    lock = {"store": at.add("stores", "locks", "etcd"), "key": "job", "wait": "1s", "steps": [{"io": at.overload()}]}
    at.serve(steps=[{"lock": lock}])


@plant("no fencing", "fault", is_local=False)
def no_fencing(at: Site) -> None:
    ledger = at.add("services", "ledger", {"steps": [{"guard": {"resource": "ledger", "fencing": False}}]})
    steps = [{"io": "1s"}, {"call": ledger}]
    lock = {"store": at.add("stores", "locks", "etcd"), "key": "job", "lease": "2s", "steps": steps}
    worker = at.add("services", "worker", {"instances": 2, "steps": [{"lock": lock}]})
    at.add("traffic", "jobs", {"to": worker, "arrivals": "constant(0.5/s)"})
    for number in (1, 2):
        at.add(
            "failures", f"pause{number}", {"at": f"{10 * number - 3.5}s", "pause": f"{worker}-{number}", "for": "6s"}
        )
    at.serve(io="1ms")
    at.tree["invariants"] = ["fencing"]


@plant("rate limit")
def rate_limit(at: Site) -> None:
    rate = int(at.rate * at.dice.uniform(0.5, 0.8))
    limits = [
        {"token_bucket": {"rate": f"{rate}/s", "burst": 10}},
        {"leaky_bucket": {"rate": f"{rate}/s", "burst": 50}},
        {"fixed_window": {"requests": rate, "per": "1s"}},
    ]
    at.serve(io="3ms", limit=at.dice.choice(limits))


@plant("concurrency limit")
def concurrency_limit(at: Site) -> None:
    at.serve(io=at.overload(3), limit={"fixed": {"concurrent": 3, "queue": at.dice.choice([0, 50])}})


@plant("admission control")
def admission_control(at: Site) -> None:
    at.serve(io=at.time(5), limit={"aimd": {"limit": 4, "min": 2, "timeout": "10ms"}})


@plant("client-side limit")
def client_side_limit(at: Site) -> None:
    at.serve(io=at.overload(5))
    at.policy(
        limit=at.dice.choice(
            [
                {"fixed": {"concurrent": 1, "queue": 20}},
                {"resilience4j_rate": {"calls": 8, "period": "1s", "wait": "0s"}},
            ]
        )
    )


@plant("circuit breaker", "fault")
def circuit_breaker(at: Site) -> None:
    at.serve(io="3ms")
    at.policy(breaker={"resilience4j": {"window": 10, "minimum": 10}})
    at.fault("2s", crash=f"{at.name}-1")


@plant("connection pool")
def connection_pool(at: Site) -> None:
    at.serve(io=at.overload(at.tree["services"][at.caller]["instances"]))
    at.policy(transport={"tcp": {"max_connections": 1}})


@plant("connection limit")
def connection_limit(at: Site) -> None:
    at.serve(io=at.time(5), max_connections=4)
    at.policy(transport="tcp")


@plant("connection pooler")
def connection_pooler(at: Site) -> None:
    node = at.add("nodes", "node", {"cores": 16})
    pooler = {"pool_mode": "transaction", "default_pool_size": 2, "max_client_conn": 5000}
    at.store({"postgres": {"nodes": node, "replicas": 0, "read_cpu": at.overload(2), "pgbouncer": pooler}}, "read")


@plant("connection setup", "network latency")
def connection_setup(at: Site) -> None:
    at.serve(io="3ms", zone=at.link(latency="70ms"))
    at.policy(transport={"tcp": {"tls": True, "max_idle": 0}})


@plant("connection churn", CPU)
def connection_churn(at: Site) -> None:
    at.serve(cores=1, cpu=at.time(0.2), accept_cpu=at.overload(0.85))
    at.policy(transport={"tcp": {"max_idle": 0}})


@plant("port exhaustion")
def port_exhaustion(at: Site) -> None:
    at.serve(io="3ms")
    at.policy(transport={"tcp": {"max_idle": 0, "local_ports": 3 * at.rate}})


@plant("accept queue")
def accept_queue(at: Site) -> None:
    at.serve(io=at.time(0.7), concurrency={"threads": {"workers": 1}}, backlog=1)
    at.policy(transport={"tcp": {"max_idle": 0}})


@plant("TCP window", "network latency")
def tcp_window(at: Site) -> None:
    at.serve(io="3ms", zone=at.link(latency="30ms"), response="30kB")
    at.policy(transport={"tcp": {"receive_window": "4kB"}})


@plant("keep-alive race", "network latency")
def keep_alive_race(at: Site) -> None:
    at.serve(io="3ms", zone=at.link(latency="20ms"), keep_alive="100ms")
    at.policy(transport="tcp", retry="none")


@plant("half-open connection", "fault")
def half_open_connection(at: Site) -> None:
    at.serve(instances=2, io="3ms")
    at.policy(transport="grpc-go", balance_by="connection", timeout="300ms", health={"haproxy": {"interval": "500ms"}})
    at.fault(None, crash=f"{at.name}-host-1")


@plant("reconnect back-off", "fault")
def reconnect_backoff(at: Site) -> None:
    at.serve(instances=2, io="3ms")
    at.policy(transport={"grpc-go": {"reconnect_backoff": "15s"}})
    at.fault("800ms", crash=[f"{at.name}-1", f"{at.name}-2"])


@plant("network bandwidth")
def network_bandwidth(at: Site) -> None:
    at.serve(
        io="3ms",
        response="10kB",
        zone=at.link(latency="1ms", bandwidth=f"{int(80 * at.rate * at.dice.uniform(0.7, 0.95))}kbps"),
    )


@plant("call bandwidth")
def call_bandwidth(at: Site) -> None:
    at.serve(io="3ms", response="100kB")
    at.policy(bandwidth=f"{at.dice.randint(1200, 1800)}kbps")


@plant("unbuffered transfers", "thread pool", "call bandwidth")
def unbuffered_transfers(at: Site) -> None:
    at.serve(io="3ms", response="100kB", concurrency=threads(2), buffering=False)
    at.policy(bandwidth="10Mbps")


@plant("slow route convergence", "fault", is_local=False)
def slow_route_convergence(at: Site) -> None:
    links = [{"between": pair} for pair in (["a", "b"], ["a", "c"], ["c", "b"])]
    at.tree["network"] = {"topology": {"graph": {"latency": "0.25ms", "links": links}}, "convergence": "3s"}
    near, far = (at.add("nodes", site, {"at": site, "cores": 32}) for site in "ab")
    for service in at.tree["services"].values():
        service["nodes"] = near
    at.serve(io="3ms", nodes=far)
    at.fault(link_down={"between": ["a", "b"]})


@plant("packet loss")
def packet_loss(at: Site) -> None:
    at.serve(io="3ms", zone=at.link(latency="1ms", loss=f"{at.dice.randint(20, 35)}%"))


@plant("network latency")
def network_latency(at: Site) -> None:
    at.serve(io="3ms", zone=at.link(latency=f"{at.dice.randint(200, 300)}ms"))


@plant("geographic distance", is_local=False)
def geographic_distance(at: Site) -> None:
    at.serve(io="3ms", zone="far")
    at.tree["network"] |= {"locations": {"default": "Madrid", "far": "Auckland"}, "route_factor": 2.5}


@plant("cache purges", "service time", is_local=False)
def cache_purges(at: Site) -> None:
    at.keys("uniform(20)")
    at.serve(steps=[{"call": at.add("services", "db", {"io": "450ms"}), "cache": {"local": {"entries": 100}}}])
    editor = at.add("services", "editor", {"steps": [{"purge": at.name}]})
    at.add("traffic", "edits", {"to": editor, "arrivals": f"poisson({at.rate}/s)", "key": "uniform(20)"})


@plant("stale cache entries", is_local=False)
def stale_cache_entries(at: Site) -> None:
    db = at.store({"postgres": {"replicas": 0}}, "read")
    at.serve(steps=[{"call": f"{db}.read", "cache": {"local": {"entries": 100, "ttl": "10s"}}}])
    at.add("traffic", "edits", {"to": f"{db}.write", "arrivals": "poisson(2/s)"})
    at.keys("uniform(10)")
    at.tree["judge_by"] = "stale"


@plant("short timeout")
def short_timeout(at: Site) -> None:
    at.serve(io="exponential(30ms)")
    at.policy(**{at.dice.choice(["timeout", "deadline"]): "20ms"})


@plant("message size limit")
def message_size_limit(at: Site) -> None:
    at.policy(max_response_size="500B")


@plant("retry storm", "fault", is_local=False)
def retry_storm(at: Site) -> None:
    at.serve(concurrency=threads(2), io=at.time(1.2))
    at.policy(timeout="300ms", retry={"attempts": 3})
    at.fault("1500ms", pause=f"{at.name}-1")


@plant("retry backoff", "application errors")
def retry_backoff(at: Site) -> None:
    at.serve(io="3ms", fail="20%")
    at.policy(retry={"attempts": 4, "backoff": "500ms"})


@plant("duplicated load", CPU)
def duplicated_load(at: Site) -> None:
    at.serve(instances=2, cpu=at.time(1.2))
    at.policy(**at.dice.choice([{"mirror": {"to": at.name}}, {"hedge": {"after": "0s", "attempts": 3}}]))


@plant("abandoned work", "fault", is_local=False)
def abandoned_work(at: Site) -> None:
    at.serve(concurrency=threads(1), io=at.time(0.85))
    at.policy(timeout="300ms", retry="none")
    at.fault("2s", slow=at.name, factor=0.05)


@plant("load imbalance", CPU, is_local=False)
def load_imbalance(at: Site) -> None:
    at.serve(instances=4, cpu=at.time(1.7))
    at.keys({"hot": {"keys": 1000, "few": 1, "share": "60%"}})
    at.policy(balance=at.dice.choice(["ring_hash", "maglev", {"weighted_round_robin": {"weights": [8, 1, 1, 1]}}]))


@plant("cache misses", "service time", is_local=False)
def cache_misses(at: Site) -> None:
    at.serve(io="450ms")
    at.keys("uniform(20)")
    at.policy(cache={"local": at.dice.choice([{"entries": 4}, {"entries": 1000, "ttl": "300ms"}])})


@plant("cache stampede", CPU, is_local=False)
def cache_stampede(at: Site) -> None:
    at.serve(cores=8, cpu="250ms")
    at.keys("uniform(1)")
    at.policy(cache={"shared": {"in": at.add("stores", "cache", "redis"), "ttl": "4s"}})


@plant("stale registry view", "fault", is_local=False)
def stale_registry_view(at: Site) -> None:
    at.tree["registry"] = at.dice.choice(["eureka", "kubernetes", "go_micro"])
    at.serve(instances=2, io="3ms")
    at.tree["run"]["duration"] = "60s"
    at.fault(None, crash=f"{at.name}-host-1")


@plant("lease expiry", "fault", is_local=False)
def lease_expiry(at: Site) -> None:
    at.serve(instances=1, io="3ms", nodes="far", registry={"etcd": {"lease": "3s", "nodes": "control"}})
    at.tree.setdefault("nodes", {}).update(far={"zones": ["y"]}, control={"count": 3, "zones": ["z"]})
    at.fault("12s", partition=[{"zone": "y"}, {"zone": "z"}])


@plant("slow failure detection", "fault")
def slow_failure_detection(at: Site) -> None:
    at.serve(instances=3, io="3ms")
    at.policy(timeout="500ms", health=at.dice.choice(["none", {"haproxy": {"interval": "10s"}}]))
    at.fault(None, crash=f"{at.name}-host-1")


@plant("no redundancy", "fault")
def no_redundancy(at: Site) -> None:
    at.serve(io="3ms")
    at.fault(crash=f"{at.name}-1")


@plant("long timeout", "fault")
def long_timeout(at: Site) -> None:
    extra = at.add("services", "extra", {"io": "5ms"})
    at.serve(steps=[{"call": extra, "optional": True, "timeout": at.dice.choice(["none", "5s"])}])
    at.fault(slow=extra, factor=0.002)


@plant("ejection of live instances")
def ejection_of_live_instances(at: Site) -> None:
    at.serve(instances=2, io="exponential(50ms)")
    at.policy(health={"haproxy": {"endpoint": "main", "interval": "300ms", "timeout": "20ms"}})


@plant("autoscaling lag", "load surge", CPU, is_local=False)
def autoscaling_lag(at: Site) -> None:
    at.serve(instances=1, cpu=at.time(0.45), start={"boot": "10s"}, autoscale={"kubernetes": {"max": 8, "cpu": "60%"}})
    at.surge()


@plant("autoscaling limit")
def autoscaling_limit(at: Site) -> None:
    at.serve(io=at.time(5), autoscale={"lambda": {"max": 3}})


@plant("slow start", "fault", CPU)
def slow_start(at: Site) -> None:
    start = at.dice.choice([{"boot": "12s"}, {"warm_up": {"for": "12s", "speed": 0.1}}])
    at.serve(cpu=at.time(0.2), start=start)
    at.fault("500ms", restart=f"{at.name}-1")


@plant("probe restarts")
def probe_restarts(at: Site) -> None:
    probe = {"period": "2s", "timeout": "50ms", "failures": 2, "endpoint": "main"}
    at.serve(io="100ms", start={"boot": "3s"}, liveness_probe=probe)


@plant("abrupt shutdown", "rollout", is_local=False)
def abrupt_shutdown(at: Site) -> None:
    at.serve(instances=2, io="5ms", stop={"on_sigterm": "exit"})
    at.tree["registry"] = {"kubernetes": {"period": "1s", "endpoint_batch": "4s"}}
    at.policy(retry="none")
    at.rollout()


@plant("partition limit", is_local=False)
def partition_limit(at: Site) -> None:
    at.keys("uniform(1)")
    at.store({"cassandra": {"partition_capacity": {"writes": f"{at.rate // 2}/s"}}}, "write")


@plant("hot shard", CPU, is_local=False)
def hot_shard(at: Site) -> None:
    at.keys({"hot": {"keys": 1000, "few": 1, "share": "70%"}})
    at.store({"redis": {"shards": 4, "command": at.time(1.5)}}, "get")


@plant("uneven shards", CPU, is_local=False)
def uneven_shards(at: Site) -> None:
    at.keys("sequential(1000)")
    at.serve(shards={"count": 4, "by": "range"}, cpu=at.overload())


@plant("scatter-gather", "service time")
def scatter_gather(at: Site) -> None:
    leaf = {"shards": at.dice.randint(12, 20), "io": {"bimodal": {"low": "3ms", "high": "500ms", "share": "2%"}}}
    at.serve(steps=[{"scatter": at.add("services", "leaf", leaf)}])


@plant("resharding load", "rollout", CPU)
def resharding_load(at: Site) -> None:
    at.serve(shards=1, cpu=at.time(0.3), concurrency=threads(1))
    at.rollout(reshard={"shards": 2, "data": "10GB", "chunk": "5GB", "rate": "1MB/s", "cpu": "500ms", "pause": "0s"})


@plant("cut-over pause", "rollout")
def cut_over_pause(at: Site) -> None:
    at.serve(shards=1, io="5ms")
    at.rollout(reshard={"shards": 2, "data": "10MB", "pause": "8s"})


@plant("synchronous replication", "network latency")
def synchronous_replication(at: Site) -> None:
    node = at.add("nodes", "node", {"count": 2, "zones": ["default", at.link(latency="220ms")]})
    at.store({"postgres": {"nodes": node, "synchronous": "on"}}, "write")


@plant("slow failover", "fault", is_local=False)
def slow_failover(at: Site) -> None:
    at.tree["run"]["duration"] = "60s"
    at.fault(None, crash=at.store(*at.dice.choice([("postgres", "write"), ({"redis": {"replicas": 1}}, "set")])) + "-1")


@plant("store concurrency")
def store_concurrency(at: Site) -> None:
    at.store({"cassandra": {"concurrency": 1, "write_io": at.overload()}}, "write")


@plant("consumer concurrency", is_local=False)
def consumer_concurrency(at: Site) -> None:
    at.queue({at.dice.choice(["rabbitmq", "sqs"]): {"queues": {"jobs": {}}}}, {"prefetch": 2}, io=at.overload(2.3))


@plant("topic partitions", is_local=False)
def topic_partitions(at: Site) -> None:
    at.queue({"kafka": {"topics": {"jobs": {"partitions": 2}}}}, {}, instances=6, io=at.overload(2.3))


@plant("batched jobs", "topic partitions", is_local=False)
def batched_jobs(at: Site) -> None:
    batch = {"size": 4, "wait": "200ms"}
    at.queue({"kafka": {"topics": {"jobs": {"partitions": 1}}}}, {"batch": batch}, io=at.overload(4.6))


@plant("concurrent handlers", "topic partitions", is_local=False)
def concurrent_handlers(at: Site) -> None:
    at.queue({"kafka": {"topics": {"jobs": {"partitions": 1}}}}, {"concurrent": 4}, io=at.overload(4.6))


@plant("redelivery", "consumer concurrency", is_local=False)
def redelivery(at: Site) -> None:
    queue = {"visibility_timeout": "1s", "old_receipts": "ignore"}
    at.queue({"sqs": {"queues": {"jobs": queue}}}, {"prefetch": 3 * at.rate}, io="1500ms")


@plant("consumer rebalancing", "fault", is_local=False)
def consumer_rebalancing(at: Site) -> None:
    worker = at.queue({"kafka": {"topics": {"jobs": {"partitions": 4}}}}, {}, instances=2, io="2ms")
    at.fault(None, crash=f"{worker}-1")


@plant("producer batching")
def producer_batching(at: Site) -> None:
    at.queue({"kafka": {"topics": {"jobs": {"linger": "700ms", "batch": "1MB"}}}}, {}, io="1ms")


@plant("sequential calls")
def sequential_calls(at: Site) -> None:
    db, times = at.add("services", "db", {"io": "30ms"}), at.dice.randint(14, 20)
    at.serve(
        steps=at.dice.choice(
            [[{"repeat": {"times": times, "steps": [{"call": db}]}}], [{"call": db} for _ in range(times)]]
        )
    )


@plant("fan-out", "service time")
def fan_out(at: Site) -> None:
    shard = at.add(
        "services", "shard", {"instances": 3, "io": {"bimodal": {"low": "3ms", "high": "500ms", "share": "2%"}}}
    )
    at.serve(steps=[{"parallel": {"times": at.dice.randint(12, 25), "of": [{"call": shard}]}}])


@plant("service time")
def service_time(at: Site) -> None:
    at.serve(instances=2, io=f"exponential({at.dice.randint(250, 600)}ms)")


@plant("application errors")
def application_errors(at: Site) -> None:
    at.serve(instances=2, io="3ms", fail=f"{at.dice.randint(40, 80)}%")


@plant("store memory")
def store_memory(at: Site) -> None:
    at.store({"redis": {"memory": "1.5MB"}}, "set")


@plant("placement", "fault")
def placement(at: Site) -> None:
    node = at.add("nodes", "node", {"count": 1, "cores": 4})
    at.serve(nodes=node, instances=at.dice.randint(2, 3), io="3ms")
    at.policy(timeout="100ms", retry={"attempts": 2, "server": "another"})
    at.fault(crash=f"{node}-1")


@plant("slow node", CPU, "node contention", is_local=False)
def slow_node(at: Site) -> None:
    at.serve(nodes=at.add("nodes", "node", {"cores": 1, "speed": 0.25}), cpu=at.overload(0.25))


@plant("cross-zone routing", "network latency", is_local=False)
def cross_zone_routing(at: Site) -> None:
    nodes = at.add("nodes", "node", {"count": 2, "zones": ["default", at.link(latency="220ms")]})
    at.serve(nodes=nodes, instances=2, io="3ms")


@plant("convoy", CPU, "thread pool", is_local=False)
def convoy(at: Site) -> None:
    at.serve(cpu=at.time(0.2))
    arrivals = {"every": {"period": "5s", "requests": 4 * at.rate}}
    at.add("traffic", "pollers", {"to": at.name, "arrivals": arrivals, "slo": {"latency": "400ms"}})


@plant("bursty arrivals", CPU, is_local=False)
def bursty_arrivals(at: Site) -> None:
    at.serve(cpu=at.time(0.2))
    states = [{"rate": "1/s", "for": "4s"}, {"rate": f"{8 * at.rate}/s", "for": "700ms"}]
    at.add("traffic", "bursts", {"to": at.name, "arrivals": {"mmpp": {"states": states}}, "slo": {"latency": "400ms"}})


@plant("competing traffic", "thread pool", is_local=False)
def competing_traffic(at: Site) -> None:
    at.tree["defaults"]["calls"].pop("retry", None)  # they would add a retry storm
    at.serve(concurrency=threads(2), io=at.time(0.8))
    at.add("traffic", "jobs", {"to": at.name, "arrivals": {"closed": {"users": 2 * at.rate, "think": "1ms"}}})


@plant("ineffective retries", "application errors", is_local=False)
def ineffective_retries(at: Site) -> None:
    at.serve(io="3ms", fail="50%")
    at.policy(retry={"attempts": 4, **at.dice.choice([{"on": ["timeout"]}, {"budget": "grpc"}])})


@plant("heavy-tailed service time", "thread pool", is_local=False)
def heavy_tail(at: Site) -> None:
    at.serve(concurrency=threads(1), io={"bimodal": {"low": "1ms", "high": "900ms", "share": "0.5%"}})


@plant("lock order")
def lock_order(at: Site) -> None:
    db = at.add("stores", "db", "postgres")

    def locked(key: str, *steps: dict) -> dict:
        return {"lock": {"store": db, "key": key, "rows": 10, "steps": [{"io": "15ms"}, *steps]}}

    at.serve(
        steps=[{"choose": [{"weight": "50%", "steps": [locked(one, locked(other))]} for one, other in ("ab", "ba")]}]
    )


@plant("cache eviction", "cache misses", "competing traffic", "service time", is_local=False)
def cache_eviction(at: Site) -> None:
    at.keys("uniform(15)")
    at.serve(steps=[{"call": at.add("services", "db", {"io": "450ms"}), "cache": {"local": {"entries": 60}}}])
    at.add("traffic", "scan", {"to": at.name, "arrivals": f"poisson({2 * at.rate}/s)", "key": "uniform(1000000)"})


@plant("cache fragmentation", "cache misses", "service time", is_local=False)
def cache_fragmentation(at: Site) -> None:
    at.keys("uniform(30)")
    call = {"call": at.add("services", "db", {"io": "450ms"}), "cache": {"local": {"entries": 12}}}
    at.serve(instances=4, steps=[call])


@plant("missing retry", "fault", is_local=False)
def missing_retry(at: Site) -> None:
    at.tree["defaults"]["calls"].pop("retry", None)
    at.serve(instances=3, io="3ms")
    at.fault("2s", rolling_restart=at.name, every="5s")


@plant("unbounded queue", "fault", "thread pool", is_local=False)
def unbounded_queue(at: Site) -> None:
    at.serve(concurrency=threads(2), io=at.time(1.65))
    at.policy(timeout="none", retry="none")
    at.fault("2s", slow=at.name, factor=0.1)


@plant("synchronized expiry", CPU, "thread pool", "cache misses", "cache stampede", is_local=False)
def synchronized_expiry(at: Site) -> None:
    at.serve(cpu="90ms")
    at.keys("uniform(12)")
    at.policy(cache={"shared": {"in": at.add("stores", "cache", "redis"), "ttl": "10s", "single_flight": True}})


@plant("large prefetch", "node contention", CPU, is_local=False)
def large_prefetch(at: Site) -> None:
    nodes = [at.add("nodes", name, {"cores": 1, "speed": speed}) for name, speed in (("fast", 1), ("slow", 0.1))]
    at.queue({"rabbitmq": {"queues": {"jobs": {}}}}, {"prefetch": 500}, nodes=nodes, instances=2, cpu=at.time(0.5))


def database(at: Site) -> str:
    return at.add("stores", "db", {"postgres": {"replicas": 0}})


def commit(store: str, *steps: dict) -> dict:
    return {"transaction": {"store": store, "steps": list(steps)}}


@plant("no safe idempotency key", "short timeout", is_local=False)
def no_idempotency_key(at: Site) -> None:
    charge = {"effect": "charge"}
    step = at.dice.choice([charge, {"idempotent": {"steps": [charge]}}])
    at.serve(instances=3, steps=[step, {"io": "exponential(20ms)"}])
    at.policy(timeout="50ms", retry={"attempts": 4})


@plant("rejected duplicates", "short timeout")
def rejected_duplicates(at: Site) -> None:
    at.serve(steps=[{"idempotent": {"concurrent": "reject", "steps": [{"io": "exponential(40ms)"}]}}])
    at.policy(timeout="80ms", retry={"attempts": 4, "on": ["timeout"]})


@plant("dual write", "fault", is_local=False)
def dual_write(at: Site) -> None:
    at.queue({"rabbitmq": {"queues": {"jobs": {}}}}, {"prefetch": 10}, steps=[{"effect": "ship"}])
    at.serve(steps=[commit(database(at), {"effect": "order"}), {"publish": f"{at.name}_mq.jobs", "optional": True}])
    at.tree["effects"] = {"all_or_none": ["order", "ship"]}
    at.fault("3s", crash=f"{at.name}_mq-1")


@plant("outbox relay", is_local=False)
def outbox_relay(at: Site) -> None:
    relay = {"relay": {"store": database(at), "every": "2s", "steps": [{"effect": "ship"}]}}
    at.serve(steps=[commit(database(at), {"outbox": at.add("services", "relay", {"steps": [relay]})})])
    at.tree["effects"] = {"within": "1s"}


@plant("incomplete compensation", "application errors", is_local=False)
def incomplete_compensation(at: Site) -> None:
    reserve = {"steps": [{"effect": "reserve"}], "compensate": [{"fail": "50%"}, {"undo": "reserve"}]}
    stages = [reserve, {"steps": [{"fail": "10%"}, {"effect": "charge"}]}]
    at.serve(steps=[{"saga": {"attempts": 1, "backoff": "10ms", "stages": stages}}])
    at.tree["defaults"]["calls"].pop("retry", None)  # a late compensation would undo the work of a repeated saga
    at.tree |= {"effects": {"all_or_none": ["reserve", "charge"]}, "judge_by": "violations"}


@plant("blocking two-phase commit", "database lock")
def two_phase_commit(at: Site) -> None:
    lock = {"lock": {"store": database(at), "key": "items", "rows": 1, "steps": [{"call": f"{at.name}_db.write"}]}}
    at.serve(steps=[{"two_phase_commit": {"stores": [database(at)], "steps": [lock, {"io": at.overload()}]}}])


@plant("poisonous request")
def poisonous_request(at: Site) -> None:
    at.serve(instances=3, steps=[{"io": "5ms"}, {"crash": "0.8%"}])


@plant("no tenant isolation", "poisonous request", is_local=False)
def no_tenant_isolation(at: Site) -> None:
    at.serve(instances=8, endpoints={"main": [{"io": "5ms"}], "bad": [{"crash": "100%"}]})
    at.tree["traffic"]["users"]["tenants"] = "uniform(100)"
    at.add("traffic", "culprit", {"to": f"{at.name}.bad", "arrivals": "poisson(4/s)", "key": "uniform(1)"})


@plant("reconnect storm", "fault", CPU, is_local=False)
def reconnect_storm(at: Site) -> None:
    at.serve(cpu=at.time(0.3))
    gateway = at.add("services", "gateway", {"steps": [{"call": at.name}]})
    clients = {"closed": {"users": 15 * at.rate, "think": "exponential(10h)"}}
    at.add("traffic", "sockets", {"to": gateway, "arrivals": clients, "timeout": "2s", "long_lived": {}})
    at.fault("1ms", crash=f"{gateway}-1")


@plant("slow reconnects", "fault", is_local=False)
def slow_reconnects(at: Site) -> None:
    gateway = at.add("services", "gateway", {"cpu": "0.1ms"})
    clients = {"closed": {"users": 200, "think": "exponential(10h)"}}
    held = {"backoff": {"initial": "30s", "jitter": "full"}}
    sockets = at.add("traffic", "sockets", {"to": gateway, "arrivals": clients, "timeout": "2s", "long_lived": held})
    at.add("traffic", "typing", {"to": gateway, "arrivals": "poisson(50/s)", "over": sockets})
    at.fault("1ms", crash=f"{gateway}-1")


@plant("no backoff in consumers", "fault", is_local=False)
def impatient_consumers(at: Site) -> None:
    provider = at.add("services", "provider", {"io": "2ms"})
    at.queue({"kafka": {"topics": {"jobs": {"partitions": 4}}}}, {}, steps=[{"call": provider, "retry": "none"}])
    at.fault("5s", crash=f"{provider}-1")


@plant("asynchronous replication", "network latency", is_local=False)
def asynchronous_replication(at: Site) -> None:
    node = at.add("nodes", "node", {"count": 3, "zones": ["default", at.link(latency="30ms")]})
    db = at.store({"cassandra": {"nodes": node, "read_consistency": "one", "write_consistency": "one"}}, "write")
    at.serve(steps=[{"call": f"{db}.write"}, {"call": f"{db}.read"}])
    at.keys("uniform(2)")


@plant("reads at the leader", CPU)
def leader_reads(at: Site) -> None:
    at.store({"consul": {"read_cpu": at.overload()}}, "get")


@plant("DNS lookups", "packet loss", "connection setup", is_local=False)
def dns_lookups(at: Site) -> None:
    names = at.add("nodes", "names", {"zones": [at.link(latency="0.3ms", loss="1%")]})
    at.tree["registry"] = {"dns": {"nodes": names, "ndots": 5}}
    at.serve(io="5ms")
    at.policy(transport={"tcp": {"max_idle": 0}})


@plant("distant leader", "network latency")
def distant_leader(at: Site) -> None:
    zone = at.link(latency="120ms")
    nodes = at.add("nodes", "members", {"count": 3, "zones": ["default", zone]})
    at.store({"consul": {"nodes": nodes, "leader_zone": zone}}, "put")


@plant("expensive health checks", CPU)
def expensive_health_checks(at: Site) -> None:
    at.serve(endpoints={"main": [{"cpu": at.time(0.5)}], "status": [{"cpu": "400ms"}]}, concurrency=threads(1))
    at.policy(health={"haproxy": {"interval": "1s", "timeout": "20s", "endpoint": "status"}})


@plant("cache lock", is_local=False)
def cache_lock(at: Site) -> None:
    at.serve(io="80ms")
    at.keys({"hot": {"keys": 100000, "few": 1, "share": "95%", "moves_after": at.rate // 3}})
    at.policy(cache={"shared": {"in": at.add("stores", "cache", "redis"), "single_flight": "nginx"}})


@plant("calls to standbys", is_local=False)
def calls_to_standbys(at: Site) -> None:
    at.serve(instances=4, io="2ms", leader_elected=at.add("stores", "locks", "etcd"))
    at.policy(balance="random")
