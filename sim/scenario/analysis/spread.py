"""Model how balancing policies distribute attempts over a service's instances.

Policies that ignore load distribute evenly or by weight. Policies that compare outstanding attempts avoid an instance
whose work piles up, as far as they have a choice. A client that draws d of n instances and takes the least loaded must
send at least C(k, d) / C(n, d) of its attempts to any k of them, and needs no more: that is the stability region of
join-the-shortest-of-d (Foss & Chernova, Queueing Systems 29, 1998; Bramson, Annals of Applied Probability 21(4), 2011).
d = n is `least_outstanding`.
"""

import math

import numpy as np

from sim.model import BalancerChoice
from sim.model.balancing import POLICIES


def has_known_distribution(balance: BalancerChoice) -> bool:
    """Return whether a policy's distribution is known. Others, such as a plugin's, are assumed to distribute evenly."""
    policy = POLICIES[balance.policy]
    return policy.compares is not None or policy._follows_load or bool(balance.params.get("balance_factor"))


def is_hashed(balance: BalancerChoice) -> bool:
    """Return whether a policy sends all requests with the same key to one instance."""
    pick = getattr(getattr(POLICIES[balance.policy], "pick", None), "__code__", None)
    takes_key = pick is not None and "key" in pick.co_varnames[: pick.co_argcount]
    return takes_key and not balance.params.get("balance_factor")


def low_load_instance_shares(balance: BalancerChoice, count: int) -> np.ndarray:
    """Return each instance's share of the attempts, with shape (count,), while none is near saturation."""
    if POLICIES[balance.policy].takes_first and not balance.params.get("shuffle"):
        return np.asarray(np.eye(1, count)[0])
    weights = np.resize(np.asarray(balance.params.get("weights", 1.0), dtype=np.float64), count)  # of the old version
    return np.asarray(weights / weights.sum())


def compared_instance_count(balance: BalancerChoice, count: int) -> int:
    """Return the number of instances whose load an attempt compares; 1 for a policy that ignores load."""
    if POLICIES[balance.policy]._follows_load:
        return count
    compares = POLICIES[balance.policy].compares
    number = balance.params[compares] if isinstance(compares, str) else compares
    return 1 if number is None else min(number or count, count)


def draws_with_replacement(balance: BalancerChoice) -> bool:
    """Return whether a policy draws its candidate instances with replacement."""
    policy = POLICIES[balance.policy]
    return policy.repeats and balance.params[str(policy.compares)] != 0


def minimum_share(k: int, d: int, n: int, repeats: bool = False) -> float:
    """Return the smallest share of the load that any k of n instances must get when a balancer picks the best of d
    random instances. With `repeats`, candidates are drawn with replacement."""
    return (k / n) ** d if repeats else math.comb(k, d) / math.comb(n, d)
