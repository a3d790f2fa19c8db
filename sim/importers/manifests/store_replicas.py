"""Merge the servers of one store that are declared separately: a primary and its replicas, or numbered servers."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, MutableMapping
from dataclasses import fields
from difflib import SequenceMatcher

from sim.importers.known import Fact, SystemPart
from sim.importers.manifests.containers import Container
from sim.importers.manifests.store_settings import is_quorum_product
from sim.systems.stores import STORES

MAX_CANDIDATES = 20
_REPLICA_OPTION = re.compile(r"--(?:replicaof|slaveof)[ =]+[\"']?([\w.-]*)")
_REPLICA_NAME = re.compile(r".+[-_](replicas?|slaves?|standby|read)([-_]?[0-9]+)?")
_PRIMARY_VARIABLE = re.compile(r"\w+_(MASTER|PRIMARY)_HOST")


def merge_store_servers(parts: MutableMapping[str, SystemPart], containers: Mapping[str, Container]) -> dict[str, str]:
    """Remove the parts that are further servers of another store, and return that store's name for each of them.

    `containers` has the main container of each part.
    """
    merged: dict[str, str] = {}
    firsts, primaries = dict[tuple[str, str], SystemPart](), defaultdict[str, list[SystemPart]](list)
    for part in [part for part in parts.values() if _has_equal_servers(part) and part.name in containers]:
        first = firsts.setdefault((part.name.rstrip("-_0123456789"), containers[part.name].image), part)
        if first is not part and part.name[-1].isdigit():
            count = _instance_count(first) + _instance_count(part)
            noun = "brokers" if part.role == "broker" else "servers"
            first.keys["instances"] = Fact(count, f"{first.origin} and the similarly named {noun}")
            merged[part.name] = first.name
    stores = [part for part in parts.values() if part.role == "database" and part.store and part.name in containers]
    replicas = {part.name: part for part in stores if _is_replica(part, containers[part.name])}
    for part in stores:
        if part.name not in replicas:
            primaries[part.product].append(part)
    hosts = {host: part for group in primaries.values() for part in group for host in (part.name, *part.also)}
    for name, replica in replicas.items():
        primary = _named_primary(containers[name], hosts) or _similar_primary(replica, primaries[replica.product])
        if primary and _add_replicas(primary, replica):
            merged[name] = primary.name
    for name, target in merged.items():
        parts[target].also += [name, *parts[name].also]
        parts.pop(name).role = "tool"
    return merged


def _has_equal_servers(part: SystemPart) -> bool:
    """Return whether a part is a store whose servers have no fixed primary."""
    return part.role == "broker" or (part.role == "database" and is_quorum_product(part.product))


def _instance_count(part: SystemPart) -> int:
    return int(part.keys["instances"].value) if "instances" in part.keys else 1


def _is_replica(part: SystemPart, container: Container) -> bool:
    modes = (value for name, (value, _) in container.variables.items() if name.endswith("_REPLICATION_MODE"))
    is_configured = any(mode in ("slave", "replica") for mode in modes) or _REPLICA_OPTION.search(container.command)
    return bool(is_configured or _REPLICA_NAME.fullmatch(part.name))


def _named_primary(replica: Container, primaries: Mapping[str, SystemPart]) -> SystemPart | None:
    """Return the primary that a replica's variables or options name, also as the first pod of a StatefulSet."""
    hosts = [value or "" for name, (value, _) in replica.variables.items() if _PRIMARY_VARIABLE.fullmatch(name)]
    names = (host.partition(".")[0] for host in (*hosts, *_REPLICA_OPTION.findall(replica.command)))
    return next(filter(None, (primaries.get(name) or primaries.get(name.removesuffix("-0")) for name in names)), None)


def _similar_primary(replica: SystemPart, primaries: list[SystemPart]) -> SystemPart | None:
    """Return the primary whose name is most like a replica's, or None if there are too many to guess."""
    if not 0 < len(primaries) <= MAX_CANDIDATES:
        return None
    return max(primaries, key=lambda part: SequenceMatcher(None, part.name, replica.name).ratio())


def _add_replicas(primary: SystemPart, replica: SystemPart) -> bool:
    """Count a part's servers as replicas of a primary. Return whether that kind of store has replicas."""
    assert primary.store
    ((kind, keys),) = primary.store.value.items()
    if all(setting.name != "replicas" for setting in fields(STORES[kind])):
        return False
    keys["replicas"] = keys.get("replicas", 0) + _instance_count(replica)
    primary.caveats.append(f"{replica.name} counts as its replicas, with the default failover settings")
    return True
