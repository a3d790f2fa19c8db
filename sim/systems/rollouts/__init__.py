"""How a new version replaces the old one: rolling updates and canaries. The first listed here is the default."""

from sim.systems.rollouts.strategy import STRATEGIES, Rollout

__all__ = ["STRATEGIES", "Rollout"]

STRATEGIES.declare({"kubernetes@1.35": f"{__name__}.kubernetes", "flagger@1.44": f"{__name__}.flagger"})
STRATEGIES.declare(dict.fromkeys(("recreate@1.35", "statefulset@1.35"), f"{__name__}.in_place"))
