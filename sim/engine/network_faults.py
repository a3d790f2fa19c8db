"""Apply network faults to a running simulation: partitions, loss, latency and changed links."""

from __future__ import annotations

from collections.abc import Callable
from math import prod
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions import Distribution
from sim.core.errors import DsimError
from sim.engine.network import Change, Wires, is_steady
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY
from sim.kernel.transport.packets import RECEIVES, SENDS
from sim.model import Undo

if TYPE_CHECKING:
    from sim.engine.lowered import Lowered


class Interference:
    """The faults of the network in a running simulation."""

    def __init__(self, tables: Lowered, set_speed: Callable[[int, float], object]) -> None:
        self._tables = tables
        self._set_speed = set_speed
        self._is_steady = is_steady(tables.model.network)
        self._in_force = self.changes = 0
        """Faults that are in force, and how often one has begun or ended so far."""
        self.is_calm = self._is_steady
        """True while no fault is in force and nothing is random: only the two ends of a message decide how long it
        takes."""

    def has_cut(self, sender: str | None, receiver: str | None, changes: int) -> bool:
        """Has a link gone down on the way from one site to another, after so many changes?"""
        wires = self._tables.wires
        assert wires, "a fault has begun"
        return bool(wires.cuts[wires.sites.get(sender or "", -1), wires.sites.get(receiver or "", -1)] > changes)

    def impair(
        self, senders: frozenset[str], receivers: frozenset[str], loss: float, latency: Distribution | None
    ) -> Undo:
        """Let messages from some places (nodes, and `source:NAME`) to others be lost, or take longer."""
        self._begin()
        S = self._tables.state
        free = np.flatnonzero(S.impairment["used"] == 0)
        if not len(free):
            raise DsimError(f"more than {CAPACITY['impairment']} faults of the network at once; let them overlap less")
        slot = int(free[0])
        S.side[slot] = 0
        for places, bit in ((senders, SENDS), (receivers, RECEIVES)):
            for place in places:
                S.side[slot][self._tables.place_row[place]] |= bit
        to = S.impairment[slot]
        to.latency = NONE if latency is None else self._tables.add_distribution(latency)
        to.loss, to.used = loss, 1
        S.impairments = max(int(S.impairments), slot + 1)
        return lambda: self._mend(slot)

    def _mend(self, slot: int) -> None:
        S = self._tables.state
        self._count(-1)
        S.impairment[slot].used = 0
        used = np.flatnonzero(S.impairment["used"])
        S.impairments = int(used[-1]) + 1 if len(used) else 0

    def change_link(self, change: Change) -> Undo:
        """Let one direction of a link be down, or slower, or lose more."""
        wires = self._begin()
        if change.link not in wires.rows:
            raise DsimError(f"there is no link from {change.link[0]} to {change.link[1]}")
        wires.changes.append(change)
        self._apply(wires, change.link)

        def undo() -> None:
            self._count(-1)
            wires.changes.remove(change)
            self._apply(wires, change.link)

        return undo

    def _apply(self, wires: Wires, pair: tuple[str, str]) -> None:
        """From all changes in force, so that the link is what it was when they are gone."""
        in_force = [change for change in wires.changes if change.link == pair]
        row = wires.rows[pair]
        link = self._tables.state.link[row]
        was_down, slowness = bool(link.down), float(link.slowness)
        link.down = sum(change.down for change in in_force)
        link.slowness = prod(change.latency_factor for change in in_force)
        link.loss = 1.0 - (1.0 - float(link.kept_loss)) * prod(1.0 - change.loss for change in in_force)
        if link.down and not was_down:
            link.cuts += 1
            wires.cut(row, self.changes)
        if pair in wires.stations:
            bytes_per_s = (self._tables.model.network.links[pair].bandwidth_bps or 0.0) / 8.0
            node = int(self._tables.state.instance[wires.stations[pair]].node)
            self._set_speed(node, bytes_per_s * prod(change.bandwidth_factor for change in in_force))
        if self._tables.model.network.routed and (bool(link.down) != was_down or link.slowness != slowness):
            wires.find_ways()

    def _begin(self) -> Wires:
        """Of a fault. From the first on messages take the wire."""
        self._count(1)
        return self._tables.wires or self._tables.enable_links()

    def _count(self, by: int) -> None:
        self._in_force += by
        self.changes += 1
        self.is_calm = self._is_steady and self._in_force == 0
