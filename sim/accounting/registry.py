"""The list of all mechanisms, and the ranking of the resources that they report."""

import math
from collections.abc import Callable, Iterable, Sequence
from importlib import import_module
from typing import NamedTuple

from sim.accounting.account import Account
from sim.accounting.resource import Resource, Role
from sim.core.station_kinds import INSTANCE_CAPACITIES
from sim.model import Service

Reporter = Callable[[Account], Iterable[Resource]]
Capacity = Callable[[Service], float | None]


class Mechanism(NamedTuple):
    """A way in which requests are delayed or rejected; the fields are the arguments of `mechanism`."""

    name: str
    role: Role
    keys: Sequence[str]
    report: Reporter
    stations: Sequence[str] = ()

    @property
    def is_built_in(self) -> bool:
        return self.report.__module__.startswith("sim.")


class Candidate(NamedTuple):
    """A resource as a possible cause. `score` is its priority, weighted by the harmed requests that met it."""

    mechanism: Mechanism
    resource: Resource
    score: float

    @property
    def identity(self) -> tuple[str, str]:
        """A key that is equal for the same resource in a run and in its reruns."""
        return self.mechanism.name, self.resource.name or " ".join(self.resource.services)


_MECHANISMS: dict[str, Mechanism] = {}


def mechanism(
    name: str, role: Role = "limit", *, keys: str = "", stations: Sequence[str] = (), capacity: Capacity | None = None
) -> Callable[[Reporter], Reporter]:
    """Register a function that yields the resources of one mechanism.

    Args:
        name: the field's term for it, which is `Factor.mechanism`. For a plugin, it also begins its line in `Why`.
        keys: the scenario keys that it accounts for, separated by spaces: `service.memory call.timeout`.
        stations: the kinds of `STATION_KINDS` under which `select` and `dsim explain` show its limit on throughput.
        capacity: for a new limit on throughput, a function that returns the requests a second that one instance of a
            service can pass, or None if the limit does not apply. `select` and `explain` then include it.
    """

    def register(report: Reporter) -> Reporter:
        _MECHANISMS[name] = Mechanism(name, role, keys.split(), report, (*stations, name) if capacity else stations)
        if capacity:
            INSTANCE_CAPACITIES[name] = capacity
        return report

    return register


def mechanisms() -> list[Mechanism]:
    """Return the built-in mechanisms and those of plugins, by name."""
    import_module("sim.accounting.mechanisms")
    return [_MECHANISMS[name] for name in sorted(_MECHANISMS)]


def rank_candidates(account: Account) -> list[Candidate]:
    """Return the resources that show any sign of doing harm, the most suspect first."""
    found = [
        Candidate(kind, resource, resource.priority * math.sqrt(account.exposure(resource.services)))
        for kind in mechanisms()
        for resource in kind.report(account)
        if resource.priority > 0.0
    ]
    return sorted(found, key=lambda candidate: -candidate.score)
