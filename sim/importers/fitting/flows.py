"""How many requests go where: what was measured, and what follows from it for the rest."""

from __future__ import annotations

from collections import defaultdict

from sim.core.numbers import write
from sim.importers.fitting.graph import Graph
from sim.importers.known import Basis, MeasuredLoad, ServiceLink
from sim.importers.monitoring.loads import size_of, together

USUAL_PER_S = 10.0
MOST_CALLS = 50.0
"""For each request, by a call that is only guessed."""
APART = 1.3


class Flows:
    """Counts without a time stand for rates, in their proportions.

    Args:
        per_s: the rate of all requests, if the user knows it.
    """

    def __init__(self, graph: Graph, per_s: float | None) -> None:
        self.graph, parts = graph, {name: graph.parts[name] for name in graph.order}
        self.served = {name: together(list(of.routes.values())) for name, of in parts.items() if of.routes}
        self.into: dict[str, list[ServiceLink]] = defaultdict(list)
        for link in (link for name in parts for link in graph.calls[name]):
            self.into[link.callee].append(link)
        self.has_rates = any(of.per_s for of in self.served.values())
        self.users: dict[str, float] = {}
        """Requests a second from outside, by the part that gets them."""
        self.basis: dict[str, MeasuredLoad] = {}
        """What says so."""
        self._users()
        self.rates, self.each = dict[str, float](), dict[tuple[str, str], float]()
        for name in parts:
            self._arrive(name)
        total = sum(self.users.values())
        self.scale = (
            per_s or (total if self.has_rates else USUAL_PER_S * max(len(self.users) * (not self.basis), 1))
        ) / total
        self.users = {name: rate * self.scale for name, rate in self.users.items()}
        self.rates = {name: rate * self.scale for name, rate in self.rates.items()}

    def _size(self, load: MeasuredLoad | None) -> float:
        """0 where it cannot be set beside the others."""
        return size_of(load) if load and (load.per_s is not None) == self.has_rates else 0.0

    def _users(self) -> None:
        """An entry that nobody measured gets as many as reach those behind it."""
        wanted: dict[str, tuple[float, MeasuredLoad]] = {}
        for name in reversed(self.graph.order):
            behind = [
                (self._size(of.load), of.load) for of in self.graph.calls[name] if of.load and self._size(of.load)
            ]
            behind = behind or [wanted[of.callee] for of in self.graph.calls[name] if self._is_open(of, wanted)]
            if size := self._size(self.served.get(name)):
                wanted[name] = size, self.served[name]
            elif behind:
                most, load = max(behind, key=lambda of: of[0])
                wanted[name] = sum(size for size, _ in behind) if self.graph.picks_one(name) else most, load
        for name in self.graph.order:
            outside = self.graph.parts[name].outside
            if name in self.graph.entries and name in wanted:
                self.users[name], self.basis[name] = wanted[name]
            elif outside and self._size(outside):
                self.users[name], self.basis[name] = self._size(outside), outside
        usual = min(USUAL_PER_S, 0.01 * sum(self.users.values())) or USUAL_PER_S
        self.users = {name: self.users.get(name, usual) for name in (*self.graph.entries, *self.users)}

    def _is_open(self, link: ServiceLink, wanted: dict[str, tuple[float, MeasuredLoad]]) -> bool:
        """Is nothing else known to send the requests that the callee has?"""
        is_told = self.graph.parts[link.callee].outside or any(of.load for of in self.into[link.callee])
        return link.callee in wanted and not is_told

    def _arrive(self, name: str) -> None:
        """Calls that were not counted share what the callee served beyond those that were."""
        counted = {link.caller: each for link in self.into[name] if (each := self._counted(link)) is not None}
        guessed = {link.caller: self._guessed(link) for link in self.into[name] if link.caller not in counted}
        sure = self.users.get(name, 0.0) + sum(self.rates[of] * each for of, each in counted.items())
        open_, measured = sum(self.rates[of] * each for of, each in guessed.items()), self._size(self.served.get(name))
        factor = min(max(measured - sure, 0.0) / open_, MOST_CALLS) if measured and open_ else 1.0
        self.each |= {(of, name): each for of, each in counted.items()}
        self.each |= {(of, name): each * factor for of, each in guessed.items()}
        self.rates[name] = sure + factor * open_
        if name in self.graph.consumes:
            self.rates[name] += self.rates.get(self.graph.consumes[name], min(self.users.values()))
        elif self.has_rates and measured and not 1.0 / APART < self.rates[name] / measured < APART:
            self.graph.known.warnings.append(
                f"{name} served {write(measured, 'rate')} ({self.served[name].why}), and its callers are known to send "
                f"{write(self.rates[name], 'rate')}. The scenario has what they send."
            )

    def _counted(self, link: ServiceLink) -> float | None:
        if link.each is not None:
            return link.each
        return (
            self._size(link.load) / self.rates[link.caller]
            if self._size(link.load) and self.rates[link.caller]
            else None
        )

    def _guessed(self, link: ServiceLink) -> float:
        if not self.graph.picks_one(link.caller):
            return 1.0
        weights = self.graph.parts[link.caller].weights
        return weights.get(link.callee, 1) / (
            sum(weights.get(of.callee, 1) for of in self.graph.calls[link.caller]) or 1
        )

    def is_counted(self, link: ServiceLink) -> bool:
        return link.basis == Basis.OBSERVED or bool(self._size(self.served.get(link.callee)))
