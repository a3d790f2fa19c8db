"""Properties of the traffic that fill a resource: convoys, bursts and competing traffic classes."""

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.phrases import duration
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, LIKELY, Relaxation, Resource
from sim.accounting.settings import change_parameters
from sim.core.units import ascii_duration, format_rate

MIN_CONVOY = 5
UNHARMED = 0.1
"""A traffic class competes with the others if its share of failed or late requests is at most this part of theirs."""


@mechanism("convoy", "condition")
def convoys(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        process: Any = source.arrivals
        parameters: dict[str, Any]
        rate_per_s = account.rate_per_s(source.name)
        if getattr(process, "convoy", False):
            remedy, parameters = "their starts spread", {"convoy": False}
        elif hasattr(process, "within_s") and process.requests >= MIN_CONVOY and rate_per_s:
            period_s = getattr(process, "period_s", min(process.requests / rate_per_s, 60.0))
            if process.within_s > period_s / 2:
                continue
            remedy, parameters = f"a jitter of {duration(period_s)}", {"within": ascii_duration(period_s, 6)}
        else:
            continue
        written = account.tree["traffic"][source.name]["arrivals"]
        changes = change_parameters(f"traffic.{source.name}.arrivals", written, parameters)
        yield MeasuredResource((), [Relaxation(remedy, changes)], LIKELY, source.name)


@mechanism("bursty arrivals", "condition")
def bursts(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        if source.arrivals.name in ("mmpp", "diurnal", "renewal") and (rate_per_s := account.rate_per_s(source.name)):
            steady = {
                f"traffic.{source.name}.arrivals": f"poisson({format_rate(rate_per_s / account.form.run.load, 4)})"
            }
            yield MeasuredResource((), [Relaxation("Poisson arrivals at that mean", steady)], LIKELY, source.name)


@mechanism("competing traffic", "condition")
def competitors(account: Account) -> Iterator[Resource]:
    bad, shares = {}, {}
    for source in account.model.sources:
        cohorts = [run.scope("source", source.name).cohort for run in account.runs]
        bad[source.name] = sum(one.offered - one.good for one in cohorts)
        shares[source.name] = bad[source.name] / max(sum(one.offered for one in cohorts), 1)
    victim = max(bad, key=bad.__getitem__)
    if account.significance(bad[victim] / len(account.runs)) < UNHARMED:
        return  # the harm is not to requests
    senders = {edge.client for edge in account.edges if edge.section == "traffic"}
    for name in (source.name for source in account.model.sources if source.name in senders):
        if bad[name] < UNHARMED * bad[victim] and shares[name] < UNHARMED * shares[victim]:
            removed = Relaxation("that traffic removed", {f"traffic.{name}": None})
            limit = {f"traffic.{name}.limit": {"fixed": {"concurrent": 2, "queue": 10_000}}}
            throttled = Relaxation(f"at most 2 requests of {name} at a time", limit)
            yield MeasuredResource((), [removed], CONTENDED, name, remedies=[throttled])
