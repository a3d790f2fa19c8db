"""Base class for faults that run a resource at a fraction of its speed."""

from __future__ import annotations

from dataclasses import dataclass

from sim.core.parameters import required_setting
from sim.model import Fault
from sim.model.forms.fields import form_fields_from_dataclass, make_form_subclass
from sim.systems.failures.random_draws import ChaosRandomSource
from sim.systems.failures.targets import NodesForm


@dataclass(frozen=True, slots=True)
class Slowness(Fault):
    """A fault that runs a resource at `factor` times its speed, in (0, 1). Factors of overlapping faults multiply."""

    factor: float = required_setting(
        "number", "the target runs at this fraction of its speed", above=0.0, below=1.0, example="0.2"
    )


SlownessForm = make_form_subclass(
    form_fields_from_dataclass(Slowness), "SlownessForm", NodesForm, {"__module__": __name__}
)
"""The pydantic class that parses a fault which slows a node's resource by the scenario key `factor`."""


def random_slowdown_factor(dice: ChaosRandomSource) -> float:
    return round(dice.between(0.05, 0.5), 2)
