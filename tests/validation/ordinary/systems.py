"""Ordinary systems, as people describe their own: a web tier, some services, a database, a cache, a queue, faults.

Each is drawn from a seed. Features come together as they do in practice; nothing is drawn that only a test would write.

python -m tests.validation.ordinary.systems 7        # prints system 7
"""

import copy
import random
import sys
from typing import Any

import yaml

from tests.validation.ordinary import data_tier

Tree = dict[str, Any]
NAMES = ("catalog", "stock", "cart", "orders", "users", "search", "prices", "reviews", "shipping", "offers", "media")
OUTSIDE = ("payment", "geocoder", "fraud-check")
REGISTRIES = ("kubernetes", "kubernetes", "dns", "consul", "etcd", "eureka", "redis", "go_micro")
OF_CALLS: tuple[Tree, ...] = (
    {"deadline": "1s", "on_timeout": "cancel"},
    {"subset": {"random": {"size": 2}}},
    {"stick": "cookie"},
    {"balance": "ring_hash"},
    {"balance": "prequal"},
    {"balance_by": "connection", "transport": "grpc-go"},
    {"limit": {"fixed": {"concurrent": 50, "queue": 50, "wait": "1s"}}},
    {"limit": "envoy"},
    {"locality": "zone_aware", "health": "haproxy"},
    {"retry": {"attempts": 3, "budget": "finagle", "backoff": {"initial": "2s"}}},
)
OF_SERVICES: tuple[Tree, ...] = (
    {"limit": ["codel", "priorities"]},
    {"limit": ["deadline", "adaptive_lifo"]},
    {"memory": {"limit": "512MB", "base": "200MB", "per_request": "1MB"}},
    {"cores": 4},
    {"registry": "static"},
)
CACHES: tuple[tuple[str, Tree], ...] = (
    ("redis", {"memory": "1GB", "evict": "allkeys-lru"}),
    ("memcached", {"memory": "2MiB"}),
    (
        "redis",
        {"memory": "2MB", "evict": "allkeys-lfu", "replicas": 1, "down_after": "1s", "wait": {"timeout": "50ms"}},
    ),
    ("redis", {"memory": "2MB", "evict": "allkeys-random", "shards": 3, "replicas": 1, "node_timeout": "1s"}),
    ("redis", {"memory": "20MB", "replicas": 2, "down_after": "1s", "failover_at": "5s"}),
)
CANARY = {"flagger": {"step": "50%", "interval": "10s", "while": "errors < 1%"}}

SELDOM = 20
"""Requests a second."""


class System:
    """One system under construction; methods add to `tree` in the order in which a person would write."""

    def __init__(self, seed: int) -> None:
        self.dice = random.Random(f"ordinary {seed}")
        self.lock_dice = random.Random(f"locks {seed}")
        self.cache = CACHES[seed % len(CACHES)]
        self.zones = ["a", "b", "c"][: self.dice.choice((1, 2, 2, 3))]
        self.regions = self._regions() if len(self.zones) > 1 and self.chance(0.35) else {}
        self.rate = self.pick(SELDOM, 50, 100, 200)
        self.tree: Tree = {
            "scenario": f"system-{seed}",
            "run": {"duration": self.pick("10s", "12s", "15s"), "warmup": "2s", "replications": 2},
        }
        self.services: dict[str, Tree] = {}

    def chance(self, share: float) -> bool:
        return self.dice.random() < share

    def pick(self, *values: Any) -> Any:
        return copy.deepcopy(self.dice.choice(values))

    def some(self, among: list[str], least: int, most: int) -> list[str]:
        return self.dice.sample(among, min(len(among), self.dice.randint(least, most)))

    def _regions(self) -> dict[str, list[str]]:
        return {"eu": self.zones[:-1], "us": self.zones[-1:]}

    # Machines and network

    def place(self) -> None:
        spread = {} if len(self.zones) == 1 else {"zones": list(self.zones)}
        if self.chance(0.85):
            self.tree["nodes"] = {"app": {"count": self.pick(2, 3, 4, 6), **spread, "cores": self.pick(2, 4, 8)}}
            if self.chance(0.5):
                disk = {"disk": {"fsync": self.pick("1ms", "exponential(2ms)")}} if self.chance(0.7) else {}
                self.tree["nodes"]["data"] = {"count": 2, **spread, "cores": 4, **disk}
        if len(self.zones) == 1 or "nodes" not in self.tree:
            self.regions = {}
            return
        network: Tree = {"regions": self.regions} if self.regions else {}
        if self.chance(0.4):
            network["same_zone"] = {"latency": "0.2ms"}
        network["across_zones"] = {"latency": self.pick("1ms", "exponential(1ms)")}
        if self.regions:
            network["across_regions"] = {"latency": "40ms"}
        if self.chance(0.15):
            network["across_zones"]["bandwidth"] = "10Gbps"
        if self.chance(0.2):
            self.tree["nodes"]["app"]["racks"] = 2
        self.tree["network"] = network

    def on(self, group: str) -> Tree:
        nodes = self.tree.get("nodes", {})
        return {"nodes": group if group in nodes else "app"} if nodes else {}

    # Stores and registry

    def keep(self) -> None:
        stores: Tree = {}
        if self.chance(0.6):
            more = {"read_cpu": "exponential(1ms)"} if self.chance(0.5) else {}
            more |= {"synchronous": self.pick("on", "remote_apply")} if self.chance(0.4) else {}
            more |= {"ttl": "4s", "loop_wait": "1s", "retry_timeout": "1s"} if self.chance(0.5) else {}
            stores["db"] = {"postgres": {**self.on("data"), **more}}
        if self.chance(0.45):
            kind, more = self.cache
            stores["cache"] = {kind: {**self.on("data"), **more}}
        if self.chance(0.55):
            queues: Tree = {"mail": {}}
            if self.chance(0.4):
                queues = {"mail": {"dead_letters": "failed"}, "failed": {}}
            stores["jobs"] = {"rabbitmq": {**self.on("data"), "queues": queues}}
        if self.chance(0.3) and self.rate == SELDOM:  # nobody takes hundreds of locks a second
            stores["locks"] = self.pick("etcd", "consul", "redlock")
        if stores:
            self.tree["stores"] = stores
        if self.chance(0.65):
            self.tree["registry"] = self.pick(*REGISTRIES)

    # Services

    def work(self) -> Tree:
        time = self.pick("1ms", "2ms", "3ms", "exponential(2ms)", {"lognormal": {"mean": "3ms", "cv": 1}})
        return {"cpu": time}

    def serve(self) -> None:
        names = self.some(list(NAMES), 2, 7)
        outside = self.some(list(OUTSIDE), 0, 1)
        layers = [["web"], names[: len(names) // 2], names[len(names) // 2 :], outside]
        for depth, layer in enumerate(layers):
            below = [name for later in layers[depth + 1 :] for name in later]
            for name in layer:
                self.services[name] = self._outside() if name in outside else self._service(below, name == "web")
        if "jobs" in self.tree.get("stores", {}):
            self._consume()
        self._reach_all(names, outside)
        self.tree["services"] = self.services
        if self.chance(0.3):
            self.tree["defaults"] = {"calls": {"timeout": "2s", **self.pick(*OF_CALLS)}}

    def _outside(self) -> Tree:
        return {"io": self.pick("80ms", "exponential(100ms)", {"lognormal": {"mean": "120ms", "cv": 0.5}})}

    def _service(self, below: list[str], is_front: bool) -> Tree:
        found: Tree = self.on("app")
        found["instances"] = self.pick(2, 3, 4) if is_front else self.pick(1, 2, 2, 3, 4)
        steps = [self.work()]
        called = self.some(below, 1, 2) if below else []
        if len(called) == 2 and self.chance(0.3):
            steps.append({"parallel": [{"call": name} for name in called]})
        else:
            steps += [{"call": name} for name in called]
        steps += self._uses(is_front)
        if self.chance(0.2):
            found["concurrency"] = "event_loop"
        elif self.chance(0.35):
            found["concurrency"] = {"threads": {"workers": self.pick(16, 50, 200), "queue": self.pick(100, 1000)}}
        found["steps"] = steps
        if called and self.chance(0.6):
            found["calls"] = {self.pick(*called): self._policy()}
        self._grow(found)
        if self.chance(0.15) and found.get("concurrency") != "event_loop":
            found["limit"] = self.pick(
                {"fixed": {"concurrent": 200}}, "aimd", {"token_bucket": {"rate": "1000/s", "burst": 100}}
            )
        if self.chance(0.2):
            found |= self.pick(*OF_SERVICES)
        if self.chance(0.08):
            found["channels"] = {"work": {"buffer": 10}}
            found["workers"] = {"pool": {"count": 64, "range": "work", "steps": steps}}
            found["steps"] = [{"send": "work", "reply": True}]
        elif self.tree.get("stores", {}).get("locks") in ("etcd", "consul") and self.chance(0.15):
            found["leader_elected"] = "locks"
        return found

    def _uses(self, is_front: bool) -> list[Tree]:
        stores, steps = self.tree.get("stores", {}), []
        if "db" in stores and self.chance(0.45):
            read: Tree = {"call": self.pick("db.read", "db.read", "db.read_stale")}
            if "cache" in stores and self.chance(0.6):
                read["cache"] = {"shared": {"in": "cache", "ttl": self.pick("10s", "5min")}}
            elif self.chance(0.2):
                read["cache"] = {"local": {"entries": "1k", "ttl": "10s"}}
            steps.append(read)
        if "db" in stores and self.chance(0.3):
            steps += self._write()
        if "jobs" in stores and (is_front or self.chance(0.3)):
            steps.append({"publish": "jobs.mail"})
        if "locks" in stores and self.chance(0.3):
            held = [{"io": "1ms"}, {"guard": {"resource": "ledger", "fencing": True}}][: self.pick(1, 2)]
            steps.append({"lock": {"store": "locks", "key": "job", "wait": "1s", "steps": held}})
        return steps

    def _write(self) -> list[Tree]:
        """Return a plain write or, at a low rate, sometimes a transaction or a write after a mutex."""
        write = {"call": "db.write"}
        kind = self.lock_dice.choice(("plain", "row", "optimistic", "mutex")) if self.rate == SELDOM else "plain"
        if kind == "plain":
            return [write]
        if kind == "mutex":
            return [{"mutex": {"key": "ids", "wait": "1s", "steps": [{"io": "1ms"}]}}, write]
        return [{"lock": {"store": "db", "key": "orders", "mode": kind, "rows": 50, "wait": "1s", "steps": [write]}}]

    def _grow(self, found: Tree) -> None:
        if self.chance(0.2):
            found["autoscale"] = {
                "kubernetes": {"min": found["instances"], "max": found["instances"] + 4, "cpu": "60%"}
            }
        if self.chance(0.35):
            found["start"] = {"boot": self.pick("2s", "5s", "20s")}
        if self.chance(0.25):
            found["drain"] = self.pick("2s", "10s")

    def _policy(self) -> Tree:
        policy: Tree = {"timeout": self.pick("200ms", "500ms", "1s", "2s")}
        if self.chance(0.5):
            policy["retry"] = self.pick({"attempts": 2}, {"attempts": 3, "backoff": "20ms"}, "envoy", "istio", "grpc")
        elif self.chance(0.2):
            policy["hedge"] = {"after": self.pick("50ms", "p95"), "attempts": 2}
        if self.chance(0.3):
            policy["balance"] = self.pick(
                "random", "power_of_two", "envoy_least_request", "haproxy_leastconn", "pick_first"
            )
        if self.chance(0.15):
            policy["breaker"] = self.pick("resilience4j", "gobreaker", "polly")
        if self.chance(0.15):
            policy["eject"] = self.pick("envoy", "grpc")
        if self.chance(0.15):
            policy["transport"] = self.pick("go-net-http", "grpc-go", "nginx")
        if self.chance(0.1) and len(self.zones) > 1:
            policy["locality"] = self.pick("prefer_close", "envoy")
        if self.chance(0.1):
            policy["health"] = "haproxy"
        if self.chance(0.3) and not policy.keys() & {"hedge", "locality"}:
            policy |= self.pick(*OF_CALLS)
        return policy

    def _consume(self) -> None:
        how = self.pick({}, {"prefetch": 10}, {"prefetch": 50, "failed": "discard"})
        work: Tree = {**self.on("app"), "instances": self.pick(1, 2, 3), "io": self.pick("10ms", "exponential(20ms)")}
        if self.chance(0.4):
            work["fail"] = "1%"
        self.services["mailer"] = work | {"consume": {"jobs.mail": how}}

    def _reach_all(self, names: list[str], outside: list[str]) -> None:
        """Nobody describes a service that nobody calls."""
        called = str([(service.get("steps"), service.get("workers")) for service in self.services.values()])
        left = [name for name in (*names, *outside) if f"'{name}'" not in called]
        self.services["web"]["steps"] += [{"call": name} for name in left]

    # Traffic, changes and faults

    def ask(self) -> None:
        source: Tree = {"to": "web"}
        if self.regions and self.chance(0.8):
            source["from"] = {"region": self.pick("eu", {"eu": "70%", "us": "30%"})}
        elif len(self.zones) > 1 and "nodes" in self.tree and self.chance(0.2):
            source["from"] = {"zone": "a"}
        source["arrivals"] = self.pick(f"poisson({self.rate}/s)", f"poisson({self.rate}/s)", f"constant({self.rate}/s)")
        if self.chance(0.1):
            source["arrivals"] = {"closed": {"users": self.rate // 2, "think": "exponential(500ms)"}}
        elif self.chance(0.15):
            source["arrivals"] = self._varying()
        if self.chance(0.2):
            source["priority"] = {0: "90%", 2: "10%"}
        if self.chance(0.7):
            source["timeout"] = self.pick("2s" if self.regions else "1s", "2s", "5s")  # calls across regions add up
        if self.chance(0.5) or "cache" in str(self.services):
            source["key"] = self.pick("zipf(10000)", "uniform(1000)")
        if self.chance(0.4):
            source["slo"] = {"latency": self.pick("200ms", "500ms")}
        self.tree["traffic"] = {"users": source}
        if self.chance(0.2):
            robots = {"to": self.pick(*(n for n in self.services if n not in ("mailer", *OUTSIDE)))}
            self.tree["traffic"]["robots"] = robots | {"arrivals": f"poisson({self.pick(5, 20)}/s)"}

    def _varying(self) -> Tree:
        low, high = f"{self.rate // 2}/s", f"{self.rate}/s"
        return self.pick(
            {"spike": {"base": low, "peak": high, "at": "4s", "for": "2s"}},
            {"ramp": {"from": low, "to": high, "over": "10s"}},
            {"mmpp": {"states": [{"rate": low, "for": "2s"}, {"rate": high, "for": "1s"}]}},
        )

    def change(self) -> None:
        if self.chance(0.25):
            service = self.pick(*(name for name in self.services if name not in OUTSIDE))
            change = self.pick({"drain": "1s"}, {"start": {"boot": "1s"}}, {"cpu": "4ms"}, {"fail": "2%"})
            by = self.pick("kubernetes", {"kubernetes": {"surge": 1, "unavailable": 0}}, CANARY)
            self.tree["rollouts"] = {"version 2": {"at": "3s", "service": service, "change": change, "by": by}}

    def fail(self) -> None:
        faults: Tree = {}
        for _ in range(self.pick(0, 0, 1, 1, 2)):
            what = self._fault()
            faults[f"fault {len(faults) + 1}"] = {
                "at": self.pick("3s", "5s", "7s"),
                "for": self.pick("1s", "2s"),
                **what,
            }
        if faults:
            self.tree["failures"] = faults
        if self.chance(0.08):
            self.tree["chaos"] = {"every": "exponential(4s)", "lasting": "1s"}

    def _fault(self) -> Tree:
        inside = [name for name in self.services if name not in OUTSIDE]
        one = f"{self.pick(*inside)}-1"
        found: list[Tree] = [{"crash": {"instance": one}}, {"pause": {"instance": one}}, {"latency": "20ms"}]
        found += [{"slow": self.pick(*self.services), "factor": 0.2}, {"loss": "2%"}]
        found.append({"rolling_restart": self.pick(*inside), "every": "3s", "graceful": True})
        if "nodes" in self.tree:
            found += [{"crash": {"node": "app-1"}}, {"slow": {"node": "app-2"}, "factor": 0.3}]
        if len(self.zones) > 1 and "nodes" in self.tree:
            found += [{"outage": {"zone": "b"}}, {"partition": [{"zone": "a"}, {"zone": "b"}]}]
            found.append({"link_down": {"between": ["a", "b"]}})
        if self.regions:
            found += [{"outage": {"region": "eu"}}] * 2
        for store in self.tree.get("stores", {}):
            found.append({"crash": {"instance": f"{store}-1"}})
        if "db" in self.tree.get("stores", {}):
            found += [{"crash": {"leader": "db"}, "for": "9s"}, {"pause": {"leader": "db"}, "for": "6s"}]
        return self.pick(*found)


def system(seed: int) -> Tree:
    """What a person might write."""
    found = System(seed)
    for part in (found.place, found.keep, found.serve, found.ask, found.change, found.fail):
        part()
    _use_kafka(found.tree, random.Random(f"kafka {seed}"))
    data_tier.use_sqs(found.tree, random.Random(f"sqs {seed}"))
    _contain(found.tree, random.Random(f"containers {seed}"))
    data_tier.protect_caches(found.tree, random.Random(f"stampedes {seed}"))
    data_tier.add_batches_and_slowdowns(found.tree, random.Random(f"batches {seed}"), NAMES)
    data_tier.use_cassandra(found.tree, random.Random(f"cassandra {seed}"), found.rate)
    data_tier.use_functions(found.tree, random.Random(f"functions {seed}"), ("web", *NAMES))
    data_tier.add_quotas(found.tree, random.Random(f"quotas {seed}"), OUTSIDE, found.rate)
    data_tier.track_freshness(found.tree, random.Random(f"freshness {seed}"))
    data_tier.add_shards(found.tree, random.Random(f"shards {seed}"))
    return found.tree


def _use_kafka(tree: Tree, dice: random.Random) -> None:
    """Half of the brokers are Kafka. Its consumers do one message at a time, so there are more of them."""
    if "jobs" not in tree.get("stores", {}) or dice.random() < 0.5:
        return
    nodes = {key: value for key, value in tree["stores"]["jobs"]["rabbitmq"].items() if key == "nodes"}
    writing: Tree = dice.choice(({}, {"min_insync": 2}, {"acks": 1}, {"acks": 0, "partitioner": "sticky"}))
    topic = {"partitions": dice.choice((24, 48)), **writing}
    tree["stores"]["jobs"] = {"kafka": {**nodes, "session_timeout": "1s", "topics": {"mail": topic}}}
    how = {"consumers": 24, "session_timeout": "2s", "heartbeat": "500ms"}
    how |= {"assignor": dice.choice(("range", "cooperative", "consumer"))}
    how |= {"commit": dice.choice(("auto", "after", "before"))}
    tree["services"]["mailer"]["consume"] = {"jobs.mail": how}
    if dice.random() < 0.3:
        tree["services"]["audit"] = {**nodes, "cpu": "100us", "consume": {"jobs.mail": {}}}
    if dice.random() < 0.4:
        fault = {"at": "4s", "for": "3s", dice.choice(("crash", "pause")): {"leader": "jobs"}}
        tree.setdefault("failures", {})["the leader fails"] = fault


def _contain(tree: Tree, dice: random.Random) -> None:
    """In every third system, services have CPU limits and take turns."""
    for service in tree["services"].values() if dice.random() < 1 / 3 else ():
        if "cores" not in service and dice.random() < 0.6:
            service["cores"] = dice.choice(("500m", {"request": "250m", "limit": 1}, {"request": 1}))
        if service.get("concurrency") != "event_loop" and dice.random() < 0.6:
            service["scheduler"] = dice.choice(("go", "linux", "cpython", {"go": {"gomaxprocs": 4}}))


def text_of(tree: Tree) -> str:
    return yaml.safe_dump(tree, sort_keys=False, default_flow_style=None, width=120)


if __name__ == "__main__":
    print(text_of(system(int(sys.argv[1]))))
