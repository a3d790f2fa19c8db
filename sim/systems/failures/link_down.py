"""`link_down`: a link carries no messages.

In a routed network messages go round it from then on, along the fastest way that is left, and back again when it is up
(as link-state routing converges, RFC 2328, here at once and without loops); elsewhere, and where no way is left, they
are lost. What is on the link is lost.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.systems.failures.form import fault
from sim.systems.failures.links import LinkFault, LinksForm
from sim.systems.failures.random_draws import Dice, Places


@fault("link_down", LinksForm, "it carries nothing; in a graph, messages take another path", "{between: [a, b]}")
@dataclass(frozen=True, slots=True)
class LinkDown(LinkFault):
    """Links carry nothing."""

    condition = "down"

    def change(self) -> Mapping[str, Any]:
        return {"down": True}

    @staticmethod
    def drawn(dice: Dice, places: Places) -> dict[str, Any] | None:
        return {"link_down": dice.choice(places.links)} if places.links else None
