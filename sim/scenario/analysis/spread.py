"""How balancing policies spread attempts over a service's instances.

Policies that do not look spread evenly or by weight. Policies that look at outstanding attempts steer: an instance
whose work piles up is avoided, as far as the policy has a choice. A client that draws d of n instances and takes the
least loaded cannot help sending at least C(k, d) / C(n, d) of its attempts to any k of them, and it needs no more: that
is the stability region of join-the-shortest-of-d (Foss & Chernova, Queueing Systems 29, 1998; Bramson, Annals of
Applied Probability 21(4), 2011). d = n is `least_outstanding`.
"""

from __future__ import annotations

import math

import numpy as np

from sim.model import Balance
from sim.model.balancing import POLICIES


def is_known(balance: Balance) -> bool:
    """Is it known how the policy spreads? Others, such as a plugin's, are taken to spread evenly."""
    return POLICIES[balance.policy].compares is not None


def shares(balance: Balance, count: int) -> np.ndarray:
    """The share of each instance, shape (count,), while none of them is nearly full."""
    if POLICIES[balance.policy].takes_first and not balance.params.get("shuffle"):
        return np.asarray(np.eye(1, count)[0])
    weights = np.resize(np.asarray(balance.params.get("weights", 1.0), dtype=np.float64), count)  # of the old version
    return np.asarray(weights / weights.sum())


def choices(balance: Balance, count: int) -> int:
    """Among how many instances an attempt may choose by their load; 1 for a policy that does not look."""
    compares = POLICIES[balance.policy].compares
    number = balance.params[compares] if isinstance(compares, str) else compares
    return 1 if number is None else min(number or count, count)


def may_repeat(balance: Balance) -> bool:
    """May the instances among which an attempt chooses be one and the same?"""
    policy = POLICIES[balance.policy]
    return policy.repeats and balance.params[str(policy.compares)] != 0


def least_share(k: int, d: int, n: int, repeats: bool = False) -> float:
    """What any k of n instances get at least when the best of d drawn ones is taken; drawn with replacement or not."""
    return (k / n) ** d if repeats else math.comb(k, d) / math.comb(n, d)
