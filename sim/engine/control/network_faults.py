"""Apply network faults to a running simulation: partitions, loss, latency and changed links."""

from collections.abc import Callable, Sequence
from functools import cached_property
from math import prod
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions import Distribution
from sim.core.errors import DsimError
from sim.engine.tables.network import LinkChange, LinkTables, has_random_delays
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY, annex
from sim.kernel.transport.packets import RECEIVES, SENDS
from sim.model import Undo

if TYPE_CHECKING:
    from sim.engine.tables.lowered import KernelTables


class NetworkFaults:
    """The network faults of a running simulation."""

    def __init__(self, tables: KernelTables, set_speed: Callable[[int, float], object]) -> None:
        self._tables = tables
        self._set_speed = set_speed
        self.set_capacity: Callable[[int, float], object] = lambda resource, bytes_per_s: None
        self.change_later: Callable[[float, Callable[[], None]], object] = lambda delay_s, change: change()
        """The cluster sets these two: they change a fairly shared bandwidth, and change the routes after a delay."""
        self._is_steady = not has_random_delays(tables.model.network)
        self._in_force = self.changes = 0
        """The number of active faults, and the topology version: how often a fault has begun or ended."""
        self.is_constant = self._is_steady
        """True while no fault is active and nothing is random, so that a message's latency on an idle network depends
        only on its two ends and its size."""

    @cached_property
    def is_deterministic(self) -> bool:
        """Whether each message between two places has the same fate: faults at most cut some places off."""
        if self.is_constant or not self._is_steady or self._tables.model.network.routed:
            return self.is_constant
        links, state = self._tables.wires, self._tables.state
        assert links, "a fault has begun"
        impairments = state["impairment"][: int(state["impairments"])]
        is_partial = (impairments["used"] != 0) & (impairments["loss"] < 1.0)
        return not is_partial.any() and not any(change.loss for change in links.changes)

    def was_route_cut_since(self, sender: str | None, receiver: str | None, changes: int) -> bool:
        """Return whether a link on the route between two sites has gone down since network change number `changes`."""
        links = self._tables.wires
        assert links, "a fault has begun"
        return bool(links.cuts[links.sites.get(sender or "", -1), links.sites.get(receiver or "", -1)] > changes)

    def impair(
        self, senders: frozenset[str], receivers: frozenset[str], loss: float, latency: Distribution | None
    ) -> Undo:
        """Drop or delay messages from some locations (nodes, or `source:NAME`) to others."""
        self._begin_fault()
        S = self._tables.state
        free = np.flatnonzero(S.impairment["used"] == 0)
        if not len(free):
            raise DsimError(
                f"more than {CAPACITY['impairment']} network faults at once; schedule fewer overlapping faults"
            )
        slot = int(free[0])
        S.side[slot] = 0
        for places, bit in ((senders, SENDS), (receivers, RECEIVES)):
            for place in places:
                S.side[slot][self._tables.location_rows[place]] |= bit
        to = S.impairment[slot]
        to.latency = NONE if latency is None else self._tables.add_distribution(latency)
        to.loss, to.used = loss, 1
        S.impairments = max(int(S.impairments), slot + 1)
        return lambda: self._remove_impairment(slot)

    def _remove_impairment(self, slot: int) -> None:
        S = self._tables.state
        self._adjust_active_fault_count(-1)
        S.impairment[slot].used = 0
        used = np.flatnonzero(S.impairment["used"])
        S.impairments = int(used[-1]) + 1 if len(used) else 0

    def change_link(self, change: LinkChange) -> Undo:
        """Take one direction of a link down, or change its latency, bandwidth or loss."""
        return self._change_links([change])

    def _change_links(self, changes: Sequence[LinkChange]) -> Undo:
        """Apply several changes at the same time, so that the routes are computed once."""
        links = self._begin_fault()
        for sender, receiver in (change.link for change in changes if change.link not in links.rows):
            raise DsimError(f"there is no link from {sender} to {receiver}")
        links.changes.extend(changes)
        self._recompute_links(links, changes)

        def undo() -> None:
            self._adjust_active_fault_count(-1)
            for change in changes:
                links.changes.remove(change)
            self._recompute_links(links, changes)

        return undo

    def _recompute_links(self, links: LinkTables, changes: Sequence[LinkChange]) -> None:
        network = self._tables.model.network
        affect_routes = [self._recompute_link(links, change.link) for change in changes]
        if not network.routed or not any(affect_routes):
            return
        if network.convergence_s == 0.0:
            links.compute_routes()
            return

        def converge() -> None:
            self._adjust_active_fault_count(-1)
            links.compute_routes()

        self._adjust_active_fault_count(1)
        self.change_later(network.convergence_s, converge)

    def _recompute_link(self, links: LinkTables, pair: tuple[str, str]) -> bool:
        """Recompute a link from all its active changes, so that it returns to its original state when they end. Return
        whether that can change a route."""
        active = [change for change in links.changes if change.link == pair]
        row = links.rows[pair]
        link = self._tables.state.link[row]
        was_down, slowness = bool(link.down), float(link.slowness)
        link.down = sum(change.down for change in active)
        link.slowness = prod(change.latency_factor for change in active)
        link.loss = 1.0 - (1.0 - float(link.kept_loss)) * prod(1.0 - change.loss for change in active)
        if link.down and not was_down:
            link.cuts += 1
            links.record_link_cut(row, self.changes)
        if link.resource != NONE:
            self._recompute_bandwidth(links, pair)
        return bool(link.down) != was_down or float(link.slowness) != slowness

    def _recompute_bandwidth(self, links: LinkTables, pair: tuple[str, str]) -> None:
        """Set the rate of a link. If racks share it, it has the lowest that any pair of them has been slowed to.

        A trunk is as fast as the fastest pair of zones on it. So a fault of two regions slows their trunk, and a fault
        of two zones slows only their own traffic.
        """
        S = self._tables.state
        link, factors = S.link[links.rows[pair]], _bandwidth_factors(links)
        bytes_per_s = (self._tables.model.network.links[pair].bandwidth_bps or 0.0) / 8.0
        rows = S["link"][: len(links.rows)]
        on_trunk = [link.resource] if link.trunk == NONE else rows["resource"][rows["trunk"] == link.trunk]
        own_factors = {int(resource): factors.get(int(resource), 1.0) for resource in on_trunk}
        fastest = max(own_factors.values())
        for resource, factor in own_factors.items() if link.trunk != NONE else ():
            annex(S)["resource"]["is_passive"][resource] = factor == fastest
            self.set_capacity(resource, bytes_per_s * factor)
        if link.station == NONE:
            self.set_capacity(int(link.resource if link.trunk == NONE else link.trunk), bytes_per_s * fastest)
        else:
            self._set_speed(int(S.instance[link.station].node), bytes_per_s * fastest)

    def _begin_fault(self) -> LinkTables:
        """Count a newly active network fault. At the first one, switch from latency-only delivery to simulated links.
        Return the link tables."""
        self._adjust_active_fault_count(1)
        return self._tables.wires or self._tables.enable_links()

    def _adjust_active_fault_count(self, by: int) -> None:
        self._in_force += by
        self.changes += 1
        vars(self).pop("is_deterministic", None)
        self.is_constant = self._is_steady and self._in_force == 0


def _bandwidth_factors(links: LinkTables) -> dict[int, float]:
    """Return the factor on the bandwidth of each resource that a fault has changed."""
    by_pair: dict[tuple[str, str], float] = {}
    for change in links.changes:
        by_pair[change.link] = by_pair.get(change.link, 1.0) * change.bandwidth_factor
    by_resource: dict[int, float] = {}
    for pair, factor in by_pair.items():
        resource = int(links.state.link[links.rows[pair]].resource)
        by_resource[resource] = min(by_resource.get(resource, factor), factor)
    return by_resource
