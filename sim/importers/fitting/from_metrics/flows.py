"""Compute the request rate of every service and call, from the measured rates and the call graph."""

from collections import defaultdict

from sim.core.numbers import format_quantity
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.from_metrics.queues import JobQueue
from sim.importers.known import Basis, MeasuredLoad, ServiceLink
from sim.importers.monitoring.loads import combine_loads, rate_or_count

DEFAULT_PER_S = 10.0
MAX_CALLS = 50.0
"""Maximum number of calls per request on an inferred link."""
MAX_RATE_RATIO = 1.3


class RequestFlows:
    """The request rates through a call graph. Counts without a time range are treated as relative rates.

    Args:
        per_s: the total request rate, if the user knows it.
    """

    def __init__(self, graph: CallGraph, per_s: float | None) -> None:
        self.graph, parts = graph, {name: graph.parts[name] for name in graph.order}
        self.served = {name: combine_loads(list(part.routes.values())) for name, part in parts.items() if part.routes}
        self.into: dict[str, list[ServiceLink]] = defaultdict(list)
        for link in (link for name in parts for link in graph.calls[name]):
            self.into[link.callee].append(link)
        self._counted = {name for name, links in self.into.items() if any(link.load for link in links)}
        self._jobs_per_s: dict[JobQueue, float] = {}
        self.has_rates = any(load.per_s for load in self.served.values())
        self.users: dict[str, float] = {}
        """External requests per second, by the service that receives them."""
        self.basis: dict[str, MeasuredLoad] = {}
        """The measurement behind each external rate."""
        self._shares: dict[str, dict[str, float]] = {}
        self._set_external_rates()
        self.rates, self.each = dict[str, float](), dict[tuple[str, str], float]()
        for name in parts:
            self._set_incoming_rate(name)
        total = sum(self.users.values())
        self.scale = (
            per_s or (total if self.has_rates else DEFAULT_PER_S * max(len(self.users) * (not self.basis), 1))
        ) / total
        self.users = {name: rate * self.scale for name, rate in self.users.items()}
        self.rates = {name: rate * self.scale for name, rate in self.rates.items()}

    def _comparable_rate(self, load: MeasuredLoad | None) -> float:
        """Return the rate or count of a load, or 0 if it is not comparable with the others."""
        return rate_or_count(load) if load and (load.per_s is not None) == self.has_rates else 0.0

    def _set_external_rates(self) -> None:
        """Set the external rates. An entry point without measurements gets the rate of its callees."""
        wanted: dict[str, tuple[float, MeasuredLoad]] = {}
        for name in reversed(self.graph.order):
            links, alternatives = self.graph.calls[name], self.graph.alternative_callees(name)
            if any(callee in wanted for callee in alternatives):
                links = [link for link in links if link.callee in alternatives]
            behind = [
                (self._comparable_rate(link.load), link.load)
                for link in links
                if link.load and self._comparable_rate(link.load)
            ]
            behind = behind or [wanted[link.callee] for link in links if self._has_unexplained_load(link, wanted)]
            if size := self._comparable_rate(self.served.get(name)):
                wanted[name] = size, self.served[name]
            elif behind:
                most, load = max(behind, key=lambda link: link[0])
                wanted[name] = (
                    sum(size for size, _ in behind) if self.graph.forwards_to_one_callee(name) else most,
                    load,
                )
        entries = set(self.graph.entries)
        for name in self.graph.order:
            outside = self.graph.parts[name].outside
            if name in entries and name in wanted:
                self.users[name], self.basis[name] = wanted[name]
            elif outside and self._comparable_rate(outside):
                self.users[name], self.basis[name] = self._comparable_rate(outside), outside
        usual = min(DEFAULT_PER_S, 0.01 * sum(self.users.values())) or DEFAULT_PER_S
        self.users = {name: self.users.get(name, usual) for name in (*self.graph.entries, *self.users)}

    def _has_unexplained_load(self, link: ServiceLink, wanted: dict[str, tuple[float, MeasuredLoad]]) -> bool:
        """Return whether a called service has more measured requests than its other known callers and users explain."""
        return link.callee in wanted and not self.graph.parts[link.callee].outside and link.callee not in self._counted

    def _set_incoming_rate(self, name: str) -> None:
        """Set a service's incoming request rate. Calls without metrics share the requests that the calls with metrics
        do not explain."""
        counted = {
            link.caller: each for link in self.into[name] if (each := self._counted_calls_per_request(link)) is not None
        }
        guessed = {
            link.caller: self._guessed_calls_per_request(link) for link in self.into[name] if link.caller not in counted
        }
        sure = self.users.get(name, 0.0) + sum(self.rates[caller] * each for caller, each in counted.items())
        open_, measured = (
            sum(self.rates[caller] * each for caller, each in guessed.items()),
            self._comparable_rate(self.served.get(name)),
        )
        factor = min(max(measured - sure, 0.0) / open_, MAX_CALLS) if measured and open_ else 1.0
        self.each |= {(caller, name): each for caller, each in counted.items()}
        self.each |= {(caller, name): each * factor for caller, each in guessed.items()}
        self.rates[name] = sure + factor * open_
        if (queue := self.graph.queue_of.get(name)) and not queue.closes_cycle:
            if queue not in self._jobs_per_s:
                rates = (self.rates[caller] * self.each.get((caller, queue.broker), 1.0) for caller in queue.publishers)
                is_outside = queue.broker in self.users
                queues = sum(other.broker == queue.broker for other in self.graph.queues) if is_outside else 1
                self._jobs_per_s[queue] = sum(rates) + self.users.get(queue.broker, 0.0) / queues
            self.rates[name] += self._jobs_per_s[queue] / len(queue.consumers)
        elif self.has_rates and measured and not 1.0 / MAX_RATE_RATIO < self.rates[name] / measured < MAX_RATE_RATIO:
            self.graph.known.warnings.append(
                f"{name} served {format_quantity(measured, 'rate')} ({self.served[name].why}), "
                f"and its callers are known to send "
                f"{format_quantity(self.rates[name], 'rate')}. The scenario uses the callers' rate."
            )

    def _counted_calls_per_request(self, link: ServiceLink) -> float | None:
        if link.each is not None:
            return link.each
        return (
            self._comparable_rate(link.load) / self.rates[link.caller]
            if self._comparable_rate(link.load) and self.rates[link.caller]
            else None
        )

    def _guessed_calls_per_request(self, link: ServiceLink) -> float:
        if link.caller not in self._shares:
            given = self.graph.parts[link.caller].weights
            weights = {name: given.get(name, 1) for name in sorted(self.graph.alternative_callees(link.caller))}
            total = sum(weights.values()) or 1
            self._shares[link.caller] = {name: weight / total for name, weight in weights.items()}
        return self._shares[link.caller].get(link.callee, 1.0)

    def is_counted(self, link: ServiceLink) -> bool:
        return link.basis == Basis.OBSERVED or bool(self._comparable_rate(self.served.get(link.callee)))
