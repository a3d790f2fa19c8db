"""Lint rules for the consistency levels of a quorum store.

With N replicas, a read of R of them sees the last write to W of them only if R + W > N. A request fails if fewer
replicas are up than its level needs.
"""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from sim.core.words import listed
from sim.model import Node
from sim.search.disturbances import Disturbance, instance_targets
from sim.search.linting.figures import AVAILABILITY, STALE_READS, TrialMetric
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import disturbance_trial, fault_changes, unmodified_scenario_trial
from sim.search.system import LintedSystem
from sim.systems.roles import TunableQuorums

Level = int | str
DOWN_S = 60.0
SAFE_REPLICAS = 3
"""The smallest replication factor at which a quorum survives the loss of a replica."""


@dataclass(frozen=True)
class _QuorumStore:
    """A quorum store, with the node of each data server and the level of each operation that is called."""

    settings: TunableQuorums
    nodes: dict[str, Node]
    levels: dict[str, Level]

    @property
    def name(self) -> str:
        return self.settings.name

    @property
    def key(self) -> str:
        """The dotted key of the store's settings."""
        return f"stores.{self.name}.{self.settings.kind}"

    @property
    def regions(self) -> int:
        return len({node.region for node in self.nodes.values()})

    @property
    def replicas(self) -> int:
        """The number of replicas of a key in all regions."""
        return self.settings.replication_factor * self.regions

    def counted_replicas(self, level: Level) -> int:
        """Return the number of replicas whose responses count for a consistency level."""
        return self.settings.replication_factor if _is_local(level) else self.replicas

    def required_replicas(self, level: Level) -> int:
        """Return the number of responses that a consistency level needs."""
        if isinstance(level, int):
            return level
        if level.endswith("quorum"):
            return self.counted_replicas(level) // 2 + 1
        return self.replicas if level == "all" else 1

    def operations_failing_without(self, lost_replicas: int) -> list[str]:
        """Return the operations that fail if a key loses this many replicas in one region."""
        return [
            operation
            for operation, level in self.levels.items()
            if self.required_replicas(level) > self.counted_replicas(level) - lost_replicas
        ]

    def level_fix(self, system: LintedSystem, level: str, operations: list[str]) -> LintFix:
        levels = {f"{operation}_consistency": level for operation in operations}
        text = f"{listed([f'{operation}s' for operation in operations])} at {level}"
        return LintFix(text, system.component_overrides(f"stores.{self.name}", **levels))


@rule
def weak_quorum(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag levels with R + W <= N. Local quorums on both sides are accepted, since they overlap within a region."""
    for store in _quorum_stores(system):
        if len(store.levels) < 2 or set(store.levels.values()) == {"local_quorum"}:
            continue
        reads, writes = (store.required_replicas(store.levels[operation]) for operation in ("read", "write"))
        if reads + writes > store.replicas:
            continue
        levels = ("local_quorum", "quorum") if store.regions > 1 else ("quorum",)
        yield LintSuspicion(
            store.name,
            f"Reads of {store.name} can miss a confirmed write",
            f"A read asks {reads} and a write waits for {writes} of {store.replicas} replicas, so the two sets need "
            "not overlap (R + W <= N). Ignore this finding if stale reads are acceptable.",
            system.source_location(f"{store.key}.read_consistency"),
            (
                unmodified_scenario_trial(system, STALE_READS),
                _server_crash_trial(system, store, f"returns after an outage of {DOWN_S:g} s", STALE_READS),
            ),
            tuple(store.level_fix(system, level, ["read", "write"]) for level in levels),
            system.dependent_request_share(store.name),
        )


@rule
def fragile_quorum(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag levels that cannot be met after the loss of one server or, failing that, of one zone."""
    for store in _quorum_stores(system):
        zone, lost = _zone_with_most_replicas(store)
        if operations := store.operations_failing_without(1):
            lost, loss = 1, "one server"
            trial = _server_crash_trial(system, store, f"is down for {DOWN_S:g} s", AVAILABILITY)
        elif zone and (operations := store.operations_failing_without(lost)):
            loss, trial = (
                f"zone {zone}",
                disturbance_trial(system, Disturbance("zone_outage", zone, DOWN_S), Urgency.TROUBLE),
            )
        else:
            continue
        level = store.levels[operations[0]]
        needed, counted = store.required_replicas(level), store.counted_replicas(level)
        if len(store.nodes) > 1 and (cures := tuple(_availability_fixes(system, store, operations, lost))):
            yield LintSuspicion(
                store.name,
                f"{listed([f'{one}s' for one in operations]).capitalize()} of {store.name} fail without {loss}",
                f"A {operations[0]} needs {needed} of {counted} replicas, and {loss} can hold {lost}.",
                system.source_location(f"{store.key}.{operations[0]}_consistency"),
                (trial,),
                cures,
                system.dependent_request_share(store.name),
            )


def _is_local(level: Level) -> bool:
    return str(level).startswith("local_")


def _server_crash_trial(system: LintedSystem, store: _QuorumStore, predicate: str, figure: TrialMetric) -> LintTrial:
    """Return the trial that crashes the first data server. Its text is the server's name followed by `predicate`."""
    server = next(iter(store.nodes))
    outage = fault_changes(system, f"crash: {instance_targets([server])}", DOWN_S)
    return LintTrial(f"{server} {predicate}", outage, Urgency.ROUTINE, figure)


def _quorum_stores(system: LintedSystem) -> Iterator[_QuorumStore]:
    """Yield the quorum stores that get requests. Those of a fitted scenario are skipped unless their replication
    factor is known."""
    nodes = {node.name: node for node in system.model.nodes}
    node_of = {one.name: nodes[one.node] for service in system.model.services for one in service.instances}
    for store in (component for component in system.model.components if isinstance(component, TunableQuorums)):
        origin = system.scenario.origins.lookup(f"stores.{store.name}.{store.kind}.replication_factor")
        levels = {"read": store.read_consistency, "write": store.write_consistency}
        used = {
            one: level
            for one, level in levels.items()
            if (load := system.endpoints.get(f"{store.name}.{one}")) and load.rate_per_s > 0.0
        }
        if used and not (origin and origin.basis == "assumed"):
            yield _QuorumStore(store, {host: node_of[host] for host in store.data_hosts}, used)


def _zone_with_most_replicas(store: _QuorumStore) -> tuple[str, int]:
    """Return the zone that can hold the most replicas of a key, and their number; ("", 0) if there is only one zone.

    A region uses a zone a second time only after it has used all its zones.
    """
    servers = Counter((node.region, node.zone) for node in store.nodes.values())
    zones = Counter(region for region, _ in servers)
    held = {
        zone: min(math.ceil(store.settings.replication_factor / zones[region]), count)
        for (region, zone), count in servers.items()
    }
    return max(held.items(), key=lambda entry: entry[1]) if len(held) > 1 else ("", 0)


def _availability_fixes(
    system: LintedSystem, store: _QuorumStore, operations: list[str], lost: int
) -> Iterator[LintFix]:
    """Yield the fixes for operations that fail without `lost` replicas. Each keeps reads and writes at a quorum."""
    key, both, factor = f"stores.{store.name}", ["read", "write"], store.settings.replication_factor
    if store.required_replicas("quorum") <= store.replicas - lost:
        yield store.level_fix(system, "quorum", both)
    if store.regions > 1 and not all(_is_local(store.levels[one]) for one in operations):
        yield store.level_fix(system, "local_quorum", both)
    if factor < SAFE_REPLICAS:
        members = max(len(store.nodes), SAFE_REPLICAS * store.regions)
        levels = {f"{one}_consistency": "local_quorum" if store.regions > 1 else "quorum" for one in both}
        changes = system.component_overrides(key, replication_factor=SAFE_REPLICAS, members=members, **levels)
        yield LintFix(f"{SAFE_REPLICAS} replicas and quorums", changes)
    zones = list(dict.fromkeys(node.zone for node in store.nodes.values()))
    if lost > 1 and store.regions == 1 and len(zones) == 2 and len(store.settings.nodes or ()) == 1:
        (group,) = store.settings.nodes or ()
        others = (node.zone for node in system.model.nodes if node.region == next(iter(store.nodes.values())).region)
        third = next((zone for zone in others if zone not in zones and zone != "default"), "third")
        count = max(system.form.nodes[group].count, SAFE_REPLICAS)
        changes = {f"nodes.{group}.zones": f"[{', '.join([*zones, third])}]", f"nodes.{group}.count": str(count)}
        yield LintFix("the servers in three zones", changes)
