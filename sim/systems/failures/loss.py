"""`loss`: messages are lost at random, everywhere or between some places.

Each is lost with the probability given, independently (Gilbert's model, Capacity of a burst-noise channel, Bell System
Technical Journal 39, 1960, with the burst on a schedule or as an alternating renewal process). It adds to what links
lose anyway. A transport that retransmits turns it into delay.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.core.parameters import required_setting
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.units import format_share
from sim.systems.failures.form import fault
from sim.systems.failures.impairment import Impairment, ImpairmentForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource


@fault("loss", ImpairmentForm)
@dataclass(frozen=True, slots=True)
class Loss(Impairment):
    """A network fault that drops each message with `probability`, in (0, 1]."""

    probability: float = required_setting(
        "percentage", "each is lost with this probability", key="loss", above=0.0, at_most=1.0, example="5%"
    )

    @property
    def condition(self) -> str:
        return f"losing {format_share(self.probability, 3)} of messages"

    def harm(self) -> Mapping[str, Any]:
        return {"loss": self.probability}

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a random packet loss fault for `chaos`: between two groups of nodes or, with
        probability 1/3, everywhere."""
        groups = places.apart(dice)
        share = {"loss": f"{dice.between(1, 30):.0f}%"}
        return share if groups is None or dice.number() < 1 / 3 else {**share, "between": groups}


MODEL_FIELDS[Loss] = stored_names("probability")
