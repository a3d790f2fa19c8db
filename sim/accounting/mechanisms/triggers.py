"""Triggers: the faults, rollouts and load surges that happen to a system."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.phrases import names
from sim.accounting.registry import mechanism
from sim.accounting.resource import POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource
from sim.accounting.settings import change_parameters
from sim.core.units import format_rate

TRIGGER = 3.0
"""The priority of an event after which all the harm occurs. Such an event is tested before anything else."""


def _coincidence(account: Account, starts_s: Sequence[float]) -> float:
    """Return the share of the harm that follows an event, less what the rate before it would explain. `starts_s` has
    its first start in each run."""
    excess = total = 0.0
    for run, harm, start_s in zip(account.runs, account.harm_by_window, starts_s, strict=True):
        after = run.windows.start_s + account.outline.run.window_s > start_s
        before = harm[~after & (run.windows.start_s >= run.warmup_s)]
        excess += harm[after].sum() - (before.mean() * after.sum() if len(before) else 0.0)
        total += harm.sum()
    return max(excess / total, POSSIBLE / TRIGGER) if total else 0.0


def _first_starts_s(account: Account, episodes: Sequence[str]) -> list[float]:
    return [min((at_s for name, at_s, _ in run.faults if name in episodes), default=math.inf) for run in account.runs]


def _without_entry(account: Account, section: str, name: str) -> list[Relaxation]:
    others = {key: value for key, value in account.tree[section].items() if key != name}
    is_plain = "=" not in name and all(name.split(".")) and name == name.strip()
    return [
        Relaxation(f"no “{name}”", {f"{section}.{name}": None} if is_plain and others else {section: others or None})
    ]


@mechanism("fault", "trigger", keys="scenario.failures scenario.chaos store.failover_at")
def faults(account: Account) -> Iterator[Resource]:
    written, by_entry = account.tree.get("failures", {}), defaultdict(list)
    for fault in account.outline.faults:
        by_entry[fault.cause if fault.cause in written else ""].append(fault)
    for name, own in by_entry.items():
        if math.isinf(min(starts_s := _first_starts_s(account, [fault.name for fault in own]))):
            continue
        targets = {target for fault in own for _, target in (fault.target, *fault.takes_down)}
        hit = tuple(
            service.name
            for service in account.services.values()
            if any(targets & {service.name, at.name, at.node} for at in service.all_instances)
        )
        kinds = names(fault.kind.replace("_", " ") for fault in own)
        where = (
            f": {names(fault.target[1] for fault in own)}" if hit or own[0].target[0] in ("instance", "node") else ""
        )
        text = f"“{name}” ({kinds}{where})" if name else "the random faults of chaos"
        if shielded := [cache.service for cache in account.outline.caches if hit == (cache.store,)]:
            hit += tuple(shielded)
        removal = _without_entry(account, "failures", name) if name else [Relaxation("no chaos", {"chaos": None})]
        evidence = _coincidence(account, starts_s)
        if own[0].kind == "replica_lag":  # stale reads have no time series that could coincide with it
            evidence = max(evidence, account.share(None, "stale_read_share"))
        yield Resource(hit, text, removal, TRIGGER * evidence, name or "chaos")

    for name, store in account.stores("failover_at"):
        if (at_s := store.failover_at_s) is not None:
            removal = [Relaxation("no manual failover", account.change_store(name, {"failover_at": None}))]
            priority = TRIGGER * _coincidence(account, [at_s] * len(account.runs))
            yield Resource((name,), f"the manual failover of {name}", removal, priority)


@mechanism("rollout", "trigger", keys="scenario.rollouts")
def rollouts(account: Account) -> Iterator[Resource]:
    for name, rollout in account.tree.get("rollouts", {}).items():
        service, priority = rollout["service"], TRIGGER * _coincidence(account, _first_starts_s(account, [name]))
        text = f"“{name}” {'moves the data' if 'reshard' in rollout else 'replaces the instances'} of {service}"
        yield Resource((service,), text, _without_entry(account, "rollouts", name), priority, name)


@mechanism("bad release")
def new_versions(account: Account) -> Iterator[Resource]:
    for name, rollout in account.tree.get("rollouts", {}).items():
        if rollout.get("change"):
            revert = Relaxation("a new version that behaves like the old one", {f"rollouts.{name}.change": None})
            yield MeasuredResource((rollout["service"],), [revert], SOURCE_OF_LOAD, name)


@mechanism("load surge", "trigger", keys="scenario.traffic")
def surges(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        written = account.tree["traffic"][source.name]["arrivals"]
        if not isinstance(written, Mapping) or not isinstance(
            keys := written.get(kind := source.arrivals.name), Mapping
        ):
            continue
        process: Any = source.arrivals
        if kind == "spike":
            changes, start_s = {"peak": keys["base"]}, process.at_s
            text = f"{source.name} spikes from {keys['base']} to {keys['peak']} for {keys['for']}"
        elif kind == "steps" and max(process.rates_per_s) > process.rates_per_s[0] > 0.0:
            changes, start_s = {"steps": keys["steps"][:1]}, process.starts_s[1]
            rates = (format_rate(rate, 3) for rate in (process.rates_per_s[0], max(process.rates_per_s)))
            text = "{} rises from {} to {}".format(source.name, *rates)
        else:
            continue
        steady = Relaxation("a steady load", change_parameters(f"traffic.{source.name}.arrivals", written, changes))
        priority = TRIGGER * _coincidence(account, [start_s] * len(account.runs))
        yield Resource((), f"the load of {text}", [steady], priority, source.name)
