"""What manifests tell about quorum stores (Cassandra, ScyllaDB, DynamoDB) and about the locks of PostgreSQL."""

import re
from typing import Any

from sim.core.units import format_duration
from sim.importers.known import Basis, Fact, SystemPart
from sim.importers.products import product_pattern
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.stores import STORES, Store

QUORUM_STORE = next(name for name, kind in STORES.items() if kind.is_partitioned and not kind.has_queues)
"""The kind of store that keeps partitioned, replicated rows."""
LOCKING_STORE = next(name for name, kind in STORES.items() if kind.has_transactions)
"""The kind of store in which `lock` steps are transactions."""
LOCKING_STORE_IMAGES = next(
    kind.images for kind in STORES.values() if issubclass(kind, Store) and kind.has_transactions
)
REPLICATION_FACTOR = 3
"""The assumed number of replicas. It is set in the schema, which neither manifests nor traces show."""
EVEN_KEYS = "keys are assumed to be evenly spread (for hot keys, write key: zipf(1000) in the traffic)"
MAX_LOCK_TIMEOUT_S = 2_147_483.647
_LOCK_TIMEOUT = re.compile(
    r"(?:(?<![a-z_-])|(?<=--)|(?<=sql_))lock[_-]timeout[ =]+['\"]?"
    r"([0-9]{1,10}(?:\.[0-9]+)?) ?(us|ms|s|min|h|d)?\b",
    re.IGNORECASE,
)
_UNITS_S = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "min": 60.0, "h": 3600.0, "d": 86400.0}


def is_quorum_product(product: str) -> bool:
    """Return whether an image name or a `db.system.name` is that of a product that the quorum store models."""
    return bool(product_pattern("images", "quorum_stores").fullmatch(product))


def is_dynamodb(product: str) -> bool:
    return "dynamodb" in product


def default_quorum_keys(product: str) -> dict[str, Any]:
    """Return the store's keys for a product. DynamoDB reads one replica by default, which takes half of one of the
    3,000 read units that a partition has each second."""
    if is_dynamodb(product):
        return {"read_consistency": "one", "write_consistency": "quorum", "partition_capacity": {"reads": "6000/s"}}
    return {"read_consistency": "quorum", "write_consistency": "quorum"}


def describe_quorum_store(part: SystemPart, product: str, where: str) -> None:
    """Make a part a quorum store. Its size is added later, when numbered servers have been merged."""
    part.store = Fact({QUORUM_STORE: default_quorum_keys(product)}, where, Basis.ASSUMED)
    assumed = "members, replication_factor" if is_dynamodb(product) else "replication_factor"
    if "instances" in part.keys and part.keys["instances"].value > MAX_SERVERS:
        part.caveats.append(f"the scenario has only {MAX_SERVERS} of its servers")
    part.caveats.append(
        f"{assumed}, read_consistency and write_consistency are assumed, calls are reads, and {EVEN_KEYS}"
    )


def cluster_size_keys(part: SystemPart) -> dict[str, int]:
    """Return the size of a quorum store. A local DynamoDB stands for the managed service, whatever its own size."""
    members = REPLICATION_FACTOR
    if part.program and not is_dynamodb(part.product):
        members = min(int(part.keys["instances"].value), MAX_SERVERS) if "instances" in part.keys else 1
    return {"members": members, "replication_factor": min(members, REPLICATION_FACTOR)}


def parse_lock_timeout(settings: str, where: str) -> Fact | None:
    """Return PostgreSQL's `lock_timeout`, or None if it is off (0) or invalid. A bare number is milliseconds."""
    found = _LOCK_TIMEOUT.search(settings)
    timeout_s = float(found[1]) * _UNITS_S[(found[2] or "ms").lower()] if found else 0.0
    return Fact(format_duration(timeout_s), f"{where} lock_timeout") if 0.0 < timeout_s <= MAX_LOCK_TIMEOUT_S else None
