"""Merge the servers of one store that are declared separately: a primary and its replicas, or a cluster."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, MutableMapping
from dataclasses import fields
from difflib import SequenceMatcher

from sim.importers.known import Basis, Fact, SystemPart
from sim.importers.manifests.calls.calls import address_stem
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.store_settings import is_quorum_product
from sim.systems.stores import STORES

MAX_CANDIDATES = 20
_REPLICA_OPTION = re.compile(r"--(?:replicaof|slaveof)[ =]+[\"']?([\w.-]*)")
_REPLICA_NAME = re.compile(r".+[-_](replicas?|slaves?|standby|read)([-_]?[0-9]+)?")
_OPTION = re.compile(r"--([\w.-]+)[ =]([^\s-]\S*)")
_PEERS = re.compile(r"(?i)(initial.cluster|seed.hosts|seeds|join|routes|cluster.address|nodes|peers)$")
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
            count = first.instance_count + part.instance_count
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
    merged |= _merge_listed_members({name: part for name, part in parts.items() if name not in merged}, containers)
    merged = {name: merged.get(target, target) for name, target in merged.items()}
    for name, target in merged.items():
        parts[target].also += [name, *parts[name].also]
        parts.pop(name).role = "tool"
    return merged


def _merge_listed_members(parts: Mapping[str, SystemPart], containers: Mapping[str, Container]) -> dict[str, str]:
    """Merge the servers of one product that a setting lists together, as in `etcd1:2379,etcd2:2379`."""
    stores = [part for part in parts.values() if part.role in ("database", "broker") and part.product]
    hosts, merged = {host: part.name for part in stores for host in (part.name, *part.also)}, dict[str, str]()
    for owner in (part for part in parts.values() if part.role != "tool" and part.name in containers):
        for words, where in _host_lists(containers[owner.name], owner.name):
            named = {merged.get(hosts[word], hosts[word]) for word in words if word in hosts}
            members = [part for part in stores if part.name in named] if len(named) > 1 else []
            if len({part.product for part in members}) == 1:
                first, count = members[0], sum(part.instance_count for part in members)
                first.keys["instances"] = Fact(count, f"{where} lists the members of one cluster")
                merged = {name: first.name if target in named else target for name, target in merged.items()}
                merged |= {part.name: first.name for part in members[1:]}
    for part in (parts[name] for name in dict.fromkeys(merged.values()) if not parts[name].store):
        retry = {"attempts": part.instance_count, "backoff": "none", "on": ["refused", "reset"], "server": "untried"}
        part.called["retry"] = Fact(retry, "assumed: clients try the next member", Basis.ASSUMED)
        part.caveats.append("its members share the calls; their replication, quorum and elections are not modelled")
    return merged


def _host_lists(container: Container, own_name: str) -> Iterator[tuple[list[str], str]]:
    """Yield the words of each list of addresses, with its location. A server's list of peers includes the server."""
    settings = [(name, *variable) for name, variable in (container.file_settings | container.variables).items()]
    settings += [(name, value, container.where) for name, value in _OPTION.findall(container.command)]
    for name, value, where in settings:
        words = re.findall(r"(?<![\w.-])[\w-]+", value or "")
        if _PEERS.search(name):
            yield [own_name, *words], where
        elif "," in (value or "") and address_stem(name) is not None and "WAIT" not in name.upper():
            yield words, where


def _has_equal_servers(part: SystemPart) -> bool:
    """Return whether a part is a store whose servers have no fixed primary."""
    return part.role == "broker" or (part.role == "database" and is_quorum_product(part.product))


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
    keys["replicas"] = keys.get("replicas", 0) + replica.instance_count
    primary.caveats.append(f"{replica.name} counts as its replicas, with the default failover settings")
    return True
