"""Apply network faults to a running simulation: partitions, loss, latency and changed links."""

from __future__ import annotations

from collections.abc import Callable
from math import prod
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions import Distribution
from sim.core.errors import DsimError
from sim.engine._tables.network import LinkChange, LinkTables, has_constant_latency
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY
from sim.kernel.transport.packets import RECEIVES, SENDS
from sim.model import Undo

if TYPE_CHECKING:
    from sim.engine._tables.lowered import KernelTables


class NetworkFaults:
    """The network faults of a running simulation."""

    def __init__(self, tables: KernelTables, set_speed: Callable[[int, float], object]) -> None:
        self._tables = tables
        self._set_speed = set_speed
        self._is_steady = has_constant_latency(tables.model.network)
        self._in_force = self.changes = 0
        """The number of active faults, and the topology version: how often a fault has begun or ended."""
        self.is_constant = self._is_steady
        """True while no fault is active and nothing is random, so that a message's latency depends only on its two
        ends."""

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
        links = self._begin_fault()
        if change.link not in links.rows:
            raise DsimError(f"there is no link from {change.link[0]} to {change.link[1]}")
        links.changes.append(change)
        self._recompute_link(links, change.link)

        def undo() -> None:
            self._adjust_active_fault_count(-1)
            links.changes.remove(change)
            self._recompute_link(links, change.link)

        return undo

    def _recompute_link(self, links: LinkTables, pair: tuple[str, str]) -> None:
        """Recompute a link from all its active changes, so that it returns to its original state when they end."""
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
        if pair in links.stations:
            bytes_per_s = (self._tables.model.network.links[pair].bandwidth_bps or 0.0) / 8.0
            node = int(self._tables.state.instance[links.stations[pair]].node)
            self._set_speed(node, bytes_per_s * prod(change.bandwidth_factor for change in active))
        if self._tables.model.network.routed and (bool(link.down) != was_down or link.slowness != slowness):
            links.compute_routes()

    def _begin_fault(self) -> LinkTables:
        """Count a newly active network fault. At the first one, switch from latency-only delivery to simulated links.
        Return the link tables."""
        self._adjust_active_fault_count(1)
        return self._tables.wires or self._tables.enable_links()

    def _adjust_active_fault_count(self, by: int) -> None:
        self._in_force += by
        self.changes += 1
        self.is_constant = self._is_steady and self._in_force == 0
