"""How a new version replaces the old one: rolling updates and canaries. One file each, registered by name."""

from sim.systems.rollouts import kubernetes  # the first is the default

from sim.systems.rollouts import flagger  # isort: skip
from sim.systems.rollouts.strategy import STRATEGIES, Rollout, Strategy, register

__all__ = ["STRATEGIES", "Rollout", "Strategy", "flagger", "kubernetes", "register"]
