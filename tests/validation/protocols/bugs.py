"""Classic bugs and their correct versions: edits and variants of the examples, and the switches of `planted/`."""

import json
from pathlib import Path
from typing import Any, NamedTuple

import sim

SCENARIOS, PLANTED = Path(__file__).parents[3] / "scenarios", Path(__file__).with_name("planted")
FOLDER = SCENARIOS / "protocols"
BROKERS = {
    "kafka": {"topics": {"events": {"partitions": 2}}},
    "rabbitmq": {"queues": {"events": {}}},
    "sqs": {"queues": {"events": {}}},
}


class Case(NamedTuple):
    scenario: str
    source: str
    options: dict[str, Any]
    """The arguments of `sim.break_`."""

    def edited(self, right: str, wrong: str) -> Case:
        assert self.source.count(right) == 1
        return self._replace(source=self.source.replace(right, wrong))

    def load(self, folder: Path) -> Any:
        scenario, plugin = folder / "case.yaml", folder / "planted_case.py"
        plugin.write_text(self.source)
        scenario.write_text(self.scenario)
        return sim.load(scenario, plugins=[plugin])


def example(name: str, variant: str, claim: str | None = None) -> Case:
    scenario, source = ((SCENARIOS / f"{name}.{suffix}").read_text("utf-8") for suffix in ("yaml", "py"))
    return Case(scenario, source, {"variant": variant, "claim": claim})


def planted(process: str, faults: str | None = None, **switches: Any) -> Case:
    file, workload = {
        "abd": ("abd.py", {"key_value": {"keys": 2, "settle": "2s"}}),
        "paxos": ("paxos.py", {"proposals": {"settle": "1s"}}),
        "small_raft": ("smallraft.py", {"raft_rules": {"keys": 2, "settle": "2s"}}),
        "bank": ("bank.py", {"transfers": {"settle": "2s"}}),
        "single_primary": ("primary.py", {"key_value": {"keys": 2, "reads": "80%", "settle": "1s"}}),
    }[process]
    scenario = {
        "scenario": process,
        "run": {"duration": "5s", "warmup": "0s", "replications": 1},
        "network": {"same_zone": {"latency": "3ms", "jitter": "exponential(2ms)"}},
        "nodes": {"data": {"count": 3, "disk": {"fsync": "1ms"}}},
        "services": {"kv": {"instances": 3, "nodes": "data", "process": {process: switches}}},
        "traffic": {"clients": {"to": "kv", "arrivals": "poisson(30/s)", "timeout": "1s", "workload": workload}},
    }
    return Case(json.dumps(scenario), (PLANTED / file).read_text("utf-8"), {"faults": faults})


def on_stores(is_fixed: bool) -> dict[str, Case]:
    """Return the applications of `planted/on_stores.py`. The stores and workloads keep their default times."""
    tables = {"tables": {"totals": {"rows": 1, "columns": {"sum": 0}}}}
    replication = {"synchronous": "on", "strict": True} if is_fixed else {"replicas": 1}

    def case(process: str, workload: str, stores: dict[str, Any], consumer: str = "", **options: str) -> Case:
        services = {"api": {"instances": 2, "process": {process: {"is_fixed": is_fixed}}}}
        if consumer:
            settings = {"is_fixed": is_fixed or process != "publisher"}
            services["books"] = {"instances": 2, "process": {consumer: settings}, "consume": {"bus.events": {}}}
        scenario = {
            "run": {"duration": "10s"},
            "stores": {"db": {"postgres": tables}} | stores,
            "services": services,
            "traffic": {"users": {"to": "api", "arrivals": "poisson(5/s)", "timeout": "1s", "workload": workload}},
        }
        return Case(json.dumps(scenario), (PLANTED / "on_stores.py").read_text("utf-8"), options)

    cases = {}
    for kind, queues in BROKERS.items():
        bus = {"bus": {kind: queues}}
        cases[f"{kind}, acknowledges first"] = case("publisher", "delivery", bus, "acknowledges_first")
        cases[f"{kind}, marks first"] = case("publisher", "delivery", bus, "marks_then_books")
        cases[f"{kind}, checks first"] = case(
            "publisher", "delivery", bus, "checks_then_books", claim="no_duplicate_messages"
        )
    for kind in "etcd", "consul", "redis", "memcached":
        cases[f"{kind}, lock expires"] = case(f"{kind}_total", "counter", {"locks": kind})
    cases |= {
        "sqs, outbox": case("outbox", "delivery", {"bus": {"sqs": BROKERS["sqs"]}}, "acknowledges_first"),
        "redis, endless lock": case("endless_lock", "counter", {"locks": "redis"}, claim="live"),
        "redis, failover": case("redis_ids", "unique_ids", {"db": {"redis": {"replicas": 2}}}),
        "postgres, failover": case("postgres_ids", "unique_ids", {"db": {"postgres": tables | {"replicas": 2}}}),
        "postgres, asynchronous": case("plain_total", "counter", {"db": {"postgres": tables | replication}}),
    }
    return {f"store: {name}": one for name, one in cases.items()}


RAFT, CRDT = example("protocols/raft", "logged_reads"), example("protocols/conflicts", "crdt")
PRIMARY_BACKUP, CHAIN = (example("protocols/replication", variant) for variant in ("primary_backup", "chain"))
CORRECT = {
    "raft": RAFT,
    "primary-backup": PRIMARY_BACKUP,
    "chain": CHAIN,
    "crdt": CRDT,
    "gossip": example("protocols/broadcast", "gossip"),
    "single primary": planted("single_primary", "crash"),
    "abd": planted("abd"),
    "small raft": planted("small_raft"),
    "monotonic lease": planted("small_raft", lease="140ms"),
    "two-phase commit": planted("bank"),
    "app: leased fill": example("applications/stale_fill", "leases"),
    "app: serializable": example("applications/overselling", "serializable_counting"),
    "app: for update": example("applications/overselling", "for_update"),
    "app: fenced": example("applications/fencing", "fenced"),
    "app: deduplicated": example("applications/deduplication", "deduplicated"),
    "app: write-through": example("applications/write_behind", "write_through"),
    "paxos": planted("paxos"),
    **on_stores(is_fixed=True),
}
BUGS = {
    "unsynced vote": RAFT.edited("await self.disk.sync()  # a member", "# a member"),
    "read at a deposed leader": RAFT.edited(
        '"read" and self.local_reads', '"read" and self.log[self.committed].term == self.term'
    ),
    "vote for an outdated log": RAFT.edited(" and log_position >= self._log_position()", ""),
    "acknowledgement before sync": RAFT.edited("await self.disk.sync()  # the leader", "# the leader"),
    "commit without a majority": RAFT.edited("[(len(self.members) - 1) // 2]", "[-1]"),
    "duplicate applied again": PRIMARY_BACKUP.edited('("version", write_id)', '("version", len(self.disk))'),
    "late write overwrites a newer one": CHAIN.edited("version > self.visible.get(key, (0, None))[0]", "True"),
    "counter restarts from zero": CRDT.edited('self.disk.get("state", self.initial)', "self.initial"),
    "read of an unsynced value": planted("single_primary", "crash", reads_unsynced=True),
    "no write-back": planted("abd", no_write_back=True),
    "shared tag": planted("abd", shared_tag=True),
    "figure 8": planted("small_raft", commits_old_terms=True),
    "always truncate": planted("small_raft", always_truncates=True),
    "stale votes": planted("small_raft", counts_old_votes=True),
    "wall-clock lease": planted("small_raft", lease="140ms", wall_lease=True),
    "abort alone": planted("bank", aborts_alone=True),
    "locked for ever": planted("bank", never_asks=True),
    "app: stale fill": example("applications/stale_fill", "cache_aside", "read_your_writes"),
    "app: lost update": example("applications/overselling", "read_committed"),
    "app: write skew": example("applications/overselling", "repeatable_read_counting"),
    "app: expired lock": example("applications/fencing", "lock_only", "no_lost_writes"),
    "app: booked twice": example("applications/deduplication", "at_least_once", "no_duplicate_messages"),
    "app: commit first": example("applications/deduplication", "commit_first", "no_lost_messages"),
    "app: write-behind": example("applications/write_behind", "write_behind", "no_lost_writes"),
    "paxos: adopts any value": planted("paxos", adopts_any_value=True),
    "paxos: accepts without promising": planted("paxos", accepts_without_promising=True),
    **on_stores(is_fixed=False),
}
HARD_BUGS = {"paxos: forgets promises": planted("paxos", forgets_promises=True)}
"""The search does not reliably find these. Only the benchmark has them."""
