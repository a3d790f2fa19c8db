"""`link_down`: a link carries no messages.

A routed network reroutes messages along the fastest remaining path, and back when the link is up again (as link-state
routing converges, RFC 2328, but everywhere at the same time: after `network.convergence`). Until then, in other
networks, or if no path remains, messages are lost. So are messages in flight on the link.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.systems.failures.form import fault
from sim.systems.failures.links import LinkFault, LinksForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource


@fault(
    "link_down",
    LinksForm,
    "the link drops all messages; in a graph, they are rerouted. `{switch: NAME}`: all links of a vertex",
    "{between: [a, b]}",
)
@dataclass(frozen=True, slots=True)
class LinkDown(LinkFault):
    """The targeted links drop all messages."""

    condition = "down"

    def change(self) -> Mapping[str, Any]:
        return {"down": True}

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"link_down": dice.choice(places.links)} if places.links else None
