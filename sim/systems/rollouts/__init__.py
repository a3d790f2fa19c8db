"""How a new version replaces the old one: rolling updates and canaries. One file each, registered by name."""

from sim.systems.rollouts import kubernetes  # the first is the default

from sim.systems.rollouts import flagger, in_place  # isort: skip
from sim.systems.rollouts.strategy import STRATEGIES, Rollout

__all__ = ["STRATEGIES", "Rollout", "flagger", "in_place", "kubernetes"]
