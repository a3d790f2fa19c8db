"""Shards: uneven load, calls to all of them, and resharding."""

from collections.abc import Iterator

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, has_hot_key
from sim.accounting.mechanisms.stores import spread_keys
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, HELD, POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.accounting.shards import change_sharding
from sim.core.names import Endpoint
from sim.core.units import ascii_duration, format_size
from sim.engine.observed.peaks import arrivals_per_window
from sim.systems.sharding.resharding import Resharding, Stage
from sim.systems.sharding.router import shard_maps

MIN_SKEW = 1.3
"""A shard is hot from this multiple of the mean load."""


@mechanism("uneven shards", keys="service.shards")
def uneven_shards(account: Account) -> Iterator[Resource]:
    for shard_map in shard_maps(account.model):
        name, first = shard_map.name, shard_map.stages[0]
        calls = {one: account.call_count(account._edges_to(one)) for one in shard_map.shards}
        if len(shard_map.stages) > 1:  # a share of the whole run would mix several layouts
            pairs = list(zip(account.runs, account.harm_by_window, strict=True))
            calls = {
                one: sum(arrivals_per_window(run, "service", [one])[harm > 0].sum() for run, harm in pairs)
                for one in calls
            }
        hottest, count = max(calls, key=calls.__getitem__), first.count + first.dedicated
        if calls[hottest] / (sum(calls.values()) or 1.0) * count < MIN_SKEW:
            continue
        options = []
        if first.by == "range":
            options.append(Relaxation(f"hashed keys in {name}", change_sharding(account, name, by="directory")))
        if first.by == "ring" and first.points < 1000:
            options.append(Relaxation("1,000 points per shard", change_sharding(account, name, points=1000)))
        if has_hot_key(account) and not first.dedicated:
            options.append(Relaxation("a shard for the hottest key", change_sharding(account, name, dedicated=1)))
        priority = SOURCE_OF_LOAD * pressure(account.saturation(hottest))
        yield MeasuredResource((hottest,), [*options, spread_keys(account)], priority, name)


@mechanism("scatter-gather", keys="step.scatter step.broadcast")
def gathers(account: Account) -> Iterator[Resource]:
    shards = {shard_map.name: shard_map.shards for shard_map in shard_maps(account.model)}
    for name, step in account.steps("scatter", "broadcast"):
        if not isinstance(step.body, str):  # a plugin's step of this name
            continue
        if "steps" in step.step or "keys" in step.step or ("need" in step.step and "rest" in step.step):
            continue
        callee, noun = Endpoint.parse(step.body).service, "shard" if step.kind == "scatter" else "instance"
        callees = shards.get(callee, (callee,))
        need = step.step.get("need", "75%")
        changes = {f"{step.key}.need": need, f"{step.key}.rest": "continue"}
        partial = Relaxation(f"an incomplete answer from {need} of the {noun}s", changes)
        yield MeasuredResource((name, *callees), [partial], HELD, step.key)


def _stages(account: Account) -> Iterator[tuple[tuple[str, ...], Stage]]:
    for component in account.model.components:
        if isinstance(component, Resharding):
            yield from ((component.shard_map.shards, stage) for stage in component.stages)


@mechanism("resharding load")
def copying(account: Account) -> Iterator[Resource]:
    for shards, (name, _, _, settings) in _stages(account):
        slower = f"{format_size(settings.rate_per_s / 4)}/s"
        throttled = Relaxation(f"copying at {slower}", {f"rollouts.{name}.reshard.rate": slower.replace(" ", "")})
        priority = max(SOURCE_OF_LOAD * pressure(account.saturation(*shards)), POSSIBLE)
        yield MeasuredResource(shards, [throttled], priority, name)


@mechanism("cut-over pause")
def pauses(account: Account) -> Iterator[Resource]:
    for shards, (name, _, _, settings) in _stages(account):
        callers = tuple(dict.fromkeys(edge.client for edge in account.edges if edge.to.service in shards))
        pause = ascii_duration(settings.pause_s / 20)
        shorter = Relaxation(f"a pause of {pause}", {f"rollouts.{name}.reshard.pause": pause})
        yield MeasuredResource(callers, [shorter], CONTENDED if settings.pause_s else 0.0, name)
