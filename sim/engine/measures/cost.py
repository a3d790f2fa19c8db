"""Measures of what a design costs: node-hours, core-hours, and money per month."""

import math
from dataclasses import replace

from sim.core.numbers import format_number, format_quantity
from sim.core.parameters import Parameter
from sim.core.statistics import Estimate
from sim.engine.measures.instance_hours import HOUR_S, instance_hours
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.measures.wording import change_clause
from sim.engine.observed import journal
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import CALLS, Run
from sim.model.reporting.billing import HOURS_PER_MONTH, BilledNodes, Billing

USAGE_FEES = ("providers", "estimated traffic", "egress")
"""The keys of `monthly_costs` that are paid per request."""


class ResourceCost(Measure):
    """The base class of costs. They follow from the design, so a difference is reported without a significance test."""

    unit, better, is_cost, whole_run_only = "count", "less", True, True
    shared = "all traffic shares the machines"

    @property
    def limit(self) -> Parameter:
        return Parameter("number", at_least=0.0)

    def change_text(self, before: Estimate, now: Estimate) -> str:
        old, new = before.value, now.value
        clause = change_clause(self.label, format_quantity(old), format_quantity(new), rises=new > old)
        if not old:
            return clause
        return f"{clause} ({format_quantity(abs(new / old - 1.0), 'share', 2)} {'less' if new < old else 'more'})"


@register
class NodeHours(ResourceCost):
    """The hours for which the nodes under `nodes:` existed. A crashed node still counts."""

    name = claim = "node_hours"
    label, heading, place = "node-hours", "Nodes", 51
    shown_if_variants_differ = True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return sum(node_hours(run, group) for group in seen.billing.nodes)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(run.logged(journal.NODE_ADDED) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        mean = of.value * HOUR_S / seen.runs[0].measured_s if seen.runs[0].measured_s > 0.0 else math.nan
        return f"{self.text(of, spread=False)} node-hours, {format_quantity(mean)} nodes on average"


@register
class CoreHours(ResourceCost):
    """The core-hours of the nodes under `nodes:`, plus those that instances outside of these nodes request."""

    name = claim = "core_hours"
    label, heading, place = "core-hours", "Cores", 52

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        groups = seen.billing.nodes
        outside = [
            service
            for service in seen.services
            if service.instances and not any(group.has_node(service.instances[0].node) for group in groups)
        ]
        machines = sum(group.cores * node_hours(run, group) for group in groups)
        return machines + requested_core_hours(run, replace(seen, services=outside))

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of, spread=False)} core-hours"


@register
class MonthlyCost(ResourceCost):
    """The cost of a month of 730 hours that is like the measured part of the run, at the scenario's `prices`."""

    name, claim = "monthly_cost", "cost"
    label, heading, place = "monthly cost", "Monthly cost", 49

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return sum(monthly_costs(run, seen).values()) if seen.billing.has_prices else math.nan

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or seen.billing.has_prices

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        billing = seen.billing
        if not billing.has_prices:
            return "unknown, because the scenario has no prices:"
        each = [monthly_costs(run, seen) for run in seen.runs]
        parts = {name: sum(costs[name] for costs in each) / len(each) for name in each[0]}
        breakdown = ", ".join(f"{name} {format_number(amount)}" for name, amount in parts.items() if amount)
        missing = f"; {billing.omissions_text}" if billing.omissions else ""
        return (
            f"{format_number(of.value)} {billing.currency}".strip()
            + f" if the whole month is like this run ({breakdown}){missing}"
        )


def node_hours(run: Run, group: BilledNodes) -> float:
    """Return the node-hours of one group in the measured interval, including the nodes that an autoscaler added."""
    total_s = group.count * run.measured_s
    for event, sign in ((journal.NODE_ADDED, 1.0), (journal.NODE_REMOVED, -1.0)):
        times_s = [line.time_s for line in run.logged(event) if group.has_node(line.subject)]
        total_s += sign * sum(max(run.end_s - max(time_s, run.warmup_s), 0.0) for time_s in times_s)
    return max(total_s, 0.0) / HOUR_S


def requested_core_hours(run: Run, seen: MeasureInput) -> float:
    """Return the core-hours that instances request. An instance that declares no cores counts as one core."""
    return sum((service.request_cores or 1.0) * _service_hours(run, service) for service in seen.services)


def monthly_costs(run: Run, seen: MeasureInput) -> dict[str, float]:
    """Return the monthly cost of one run, by the kind of resource."""
    billing, hours = seen.billing, run.measured_s / HOUR_S
    if not hours > 0.0:
        return {"nodes": math.nan}

    def of_requests(kind: str, prices: dict[str, float]) -> float:
        counts = (
            run.scope_of[kind, name].cohort.offered * price
            for name, price in prices.items()
            if (kind, name) in run.scope_of
        )
        return sum(counts) * HOURS_PER_MONTH / hours

    def paid_hours(service: ServiceOutline) -> float:
        holds_locks = service.name in billing.lock_stores
        return len(service.instances) * hours if holds_locks else _service_hours(run, service)

    priced = [service for service in seen.services if service.name in billing.instance_prices]
    return {
        "nodes": sum(group.monthly_price * node_hours(run, group) for group in billing.nodes) / hours,
        "instances": sum(billing.instance_prices[s.name] * paid_hours(s) for s in priced) / hours,
        "providers": sum(of_requests(kind, billing.request_prices) for kind in ("service", "endpoint")),
        "estimated traffic": of_requests("source", billing.traffic_prices),
        "egress": _egress_cost(run, billing) * HOURS_PER_MONTH / hours,
        "storage": sum(billing.storage_prices.values()),
    }


def _egress_cost(run: Run, billing: Billing) -> float:
    """Return the price of the successful responses that left the system in the measured interval."""
    total = 0.0
    for scope in (scope for scope in run.scopes if scope.kind in CALLS) if billing.egress_prices else ():
        price = billing.egress_prices.get(Billing.egress_key(scope.call.caller.client, *scope.call.to), 0.0)
        total += price * max(scope.cohort.outcomes["ok"] - sum(scope.cached.values()), 0)
    return total


def _service_hours(run: Run, service: ServiceOutline) -> float:
    if service.has_changing_instances:
        return instance_hours(run, [service])
    is_counted = not service.is_provider and ("service", service.name) in run.scope_of
    return len(service.instances) * run.measured_s / HOUR_S if is_counted else 0.0
