"""How far the calls of one client can avoid an instance at which work piles up.

The balancing policy is only one part of that. Connections, subsets and localities decide among which instances it
chooses, and whether it is asked at all.
"""

import math
from typing import NamedTuple

import numpy as np

from sim.model import CallPolicy, Model, Service, Source, Tcp
from sim.model.balancing import POLICIES
from sim.model.policies.clients import closes_spare_connections
from sim.scenario.analysis.connections import max_reachable_servers
from sim.scenario.analysis.latency import usable_cores
from sim.scenario.analysis.spread import compared_instance_count, draws_with_replacement, minimum_share

FIXED_GROUPS = ("shards", "cells")
"""The kinds of `subset` that assign each key to one of several disjoint groups of instances."""


class Steering(NamedTuple):
    """The choice that the calls of one client have."""

    compared: int = 1
    """The number of instances whose load decides where a call goes; 1 if the load has no effect."""
    repeats: bool = False
    """Whether these instances are drawn with replacement."""
    load_bound: float = 0.0
    """For hashing with bounded loads, the most requests at an instance as a multiple of the mean; otherwise 0."""
    groups: tuple[np.ndarray, ...] = ()
    """The sets of instances within which load can move. Each set keeps the share that it has at low load."""

    def minimum_shares(self, count: int) -> dict[int, float]:
        """Return, by k, the share of a group's calls that any k of its `count` instances get even if they are
        overloaded. Shares of 0 are left out."""
        if self.load_bound:  # so many instances can hold the whole backlog without reaching the bound
            return {k: k / count for k in range(math.ceil(count / self.load_bound), count)}
        compared = self.compared if self.repeats else min(self.compared, count)
        sizes = range(1 if self.repeats else compared, count)
        return {k: minimum_share(k, compared, count, self.repeats) for k in sizes}


def steering_of(
    model: Model, policy: CallPolicy, service: Service, source: Source | None, shares: np.ndarray
) -> Steering:
    """Return the steering of some calls. `shares` has each instance's share of the calls of each caller at low load,
    with shape (instances,) or (callers, instances)."""
    steering = _choice_of_instance(model, policy, service, source)
    if steering.compared == 1:
        return steering
    keys = np.atleast_2d(shares > 0.0).T.astype(int)  # instances with the same callers can replace each other
    is_used = keys.any(axis=1)
    for subset in policy.filters.get("subset", ()):
        if subset.name in FIXED_GROUPS:
            groups = subset.params.get("count") or max(len(keys) // subset.params["size"], 1)
            keys = np.column_stack([keys, np.arange(len(keys)) % groups])
        elif (size := subset.params.get("size", math.inf)) < steering.compared:
            steering = steering._replace(compared=size)
    members: dict[bytes, list[int]] = {}
    for instance in np.flatnonzero(is_used).tolist():
        members.setdefault(keys[instance].tobytes(), []).append(instance)
    if all(len(group) == 1 for group in members.values()):
        return Steering()
    return steering._replace(groups=tuple(map(np.array, members.values())))


def _choice_of_instance(model: Model, policy: CallPolicy, service: Service, source: Source | None) -> Steering:
    count, balance, tcp = len(service.instances), policy.balance, policy.transport
    if source and (source.long_lived or source.over):
        return Steering()  # a client stays with the instance that it has connected to
    if policy.by_connection and isinstance(tcp, Tcp):
        if tcp.streams != 1 or max_reachable_servers(policy, 1) < count or POLICIES[balance.policy].takes_first:
            return Steering()  # the calls stay on a few connections
        if not closes_spare_connections(tcp.streams, tcp.max_idle, tcp.max_connections):
            return Steering(count)  # a connection gets a request only when it is free, so a slow instance gets fewer
    if POLICIES[balance.policy]._needs_idle_servers:
        # An instance with several cores is hardly ever without a request, so these policies then pick at random.
        cores = {node.name: node.cores for node in model.nodes}
        most_cores = max(min(usable_cores(service, one.cores), cores[one.node]) for one in service.instances)
        return Steering(count if most_cores <= 1 else 1)
    if load_bound := balance.params.get("balance_factor"):
        return Steering(count, load_bound=load_bound)
    if balance.params.get("bias") and np.ptp(balance.params["weights"]) > 0.0:
        return Steering(count)  # Envoy then divides each weight by the requests in flight
    return Steering(compared_instance_count(balance, count), draws_with_replacement(balance))
