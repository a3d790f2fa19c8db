"""Base class for faults that run a resource at a fraction of its speed."""

from dataclasses import dataclass

from sim.core.parameters import required_setting
from sim.model import Fault
from sim.systems.failures.random_draws import ChaosRandomSource


@dataclass(frozen=True, slots=True)
class Slowness(Fault):
    """A fault that runs a resource at `factor` times its speed, in (0, 1). Factors of overlapping faults multiply."""

    factor: float = required_setting(
        "number", "the target runs at this fraction of its speed", above=0.0, below=1.0, example="0.2"
    )


def random_slowdown_factor(dice: ChaosRandomSource) -> float:
    return round(dice.between(0.05, 0.5), 2)
