"""`link_slow`: a link has a higher latency, a lower bandwidth, or both.

A degraded link (Zhuo et al., Understanding and Mitigating Packet Corruption in Data Center Networks, SIGCOMM 2017, and
Gunawi et al., FAST 2018: NICs that fall back from 10 Gbps to 100 Mbps). Routes see its latency: a routed network goes
around a link that has become the slower path.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.core.parameters import setting
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.words import listed
from sim.model import Link
from sim.model.forms.base import validate_form
from sim.systems.failures.form import fault
from sim.systems.failures.links import LinkFault, LinkNameForm, LinksForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex


@fault("link_slow", LinksForm, "it is slower", "{between: [a, b]}")
@dataclass(frozen=True, slots=True)
class LinkSlow(LinkFault):
    """Multiplies a link's latency by `latency_factor` (at least 1) and its bandwidth by `bandwidth_factor` (in (0,
    1])."""

    latency_factor: float = setting("number", "times its latency", 1.0, above=1.0, example="10")
    bandwidth_factor: float = setting("number", "times its bandwidth", 1.0, above=0.0, below=1.0, example="0.1")

    some_of = ("latency_factor", "bandwidth_factor")

    @property
    def condition(self) -> str:
        parts = [
            *([f"{self.latency_factor:g} times its latency"] if self.latency_factor != 1.0 else []),
            *([f"{self.bandwidth_factor:g} of its bandwidth"] if self.bandwidth_factor != 1.0 else []),
        ]
        return f"slowed to {listed(parts)}"

    def change(self) -> Mapping[str, Any]:
        return {"latency_factor": self.latency_factor, "bandwidth_factor": self.bandwidth_factor}

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        found = places.system.network.links
        links = [
            link
            for link in places.links
            if all(_has_delay(found[pair]) for pair in validate_form(LinkNameForm, link, {}).pairs())
        ]
        return {"link_slow": dice.choice(links), "latency_factor": round(dice.between(2, 20), 1)} if links else None

    def unfelt(self, system: FaultTargetIndex) -> str:
        links = [system.network.links[pair] for pair in self.pairs]
        slower = self.latency_factor != 1.0 and any(_has_delay(link) for link in links)
        narrower = self.bandwidth_factor != 1.0 and any(link.bandwidth_bps is not None for link in links)
        if slower or narrower:
            return ""
        missing = "latency to lengthen" if self.latency_factor != 1.0 else "bandwidth to take from"
        return f"the link {self.target} has no {missing}; give it one in network, or remove this key"


def _has_delay(link: Link) -> bool:
    """Return whether the link has latency or jitter; `latency_factor` scales both."""
    return link.latency.mean() > 0.0 or (link.jitter is not None and link.jitter.mean() > 0.0)


MODEL_FIELDS[LinkSlow] = stored_names("bandwidth_factor")
