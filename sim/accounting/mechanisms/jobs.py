"""The batches in which consumers and channel workers do their work, and Kafka's concurrent handlers."""

from collections.abc import Iterator
from typing import NamedTuple

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, holding_of, workers_holding
from sim.accounting.mechanisms.messaging import subscriptions
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, HELD, INHERENT, Relaxation, Resource, pressure
from sim.core.names import Endpoint
from sim.core.units import ascii_duration
from sim.engine.observed.flow_scopes import combine_flow, flows_of_run
from sim.model.jobs import MAX_BATCH_SIZE, ItemBatch

FULL = 0.9
"""The mean share of its size from which a batch counts as full."""


class BatchedInput(NamedTuple):
    """A queue or a channel from which a service takes batches."""

    service: str
    origin: Endpoint
    key: str
    """The dotted key of the mapping that has `batch`."""
    batch: ItemBatch
    prefetch: int | None = None


def _batched_inputs(account: Account) -> Iterator[BatchedInput]:
    for one in subscriptions(account):
        if one.settings.batch and not account.tree["services"][one.service].get("batch"):
            key, prefetch = f"services.{one.service}.consume.{one.queue}", None if one.topic else one.settings.at_once
            yield BatchedInput(one.service, one.queue, key, one.settings.batch, prefetch)
    for name, service, _ in account.written_services():
        for pool in service.workers:
            if pool.batch:
                key = f"services.{name}.workers.{pool.name}"
                yield BatchedInput(name, Endpoint(name, pool.channels[0]), key, pool.batch)


@mechanism("batched jobs", stations=["queue"])
def batched_jobs(account: Account) -> Iterator[Resource]:
    for one in _batched_inputs(account):
        scopes = [
            scope
            for run in account.runs
            for name, scope in flows_of_run(run).items()
            if name.origin == str(one.origin) and name.handlers[0].service == one.service
        ]
        flow = combine_flow(scopes)
        if not flow.work.get("batches"):
            continue
        mean_size, size, wait_s = flow.work["batched"] / flow.work["batches"], one.batch.size, one.batch.wait_s
        if mean_size >= FULL * size:
            yield from _full_batches(account, one, is_behind=flow.work["backlog_s"] > wait_s)
        elif wait_s:
            wait = ascii_duration(wait_s / 20)
            shorter = Relaxation(f"a batch wait of {wait}", {f"{one.key}.batch.wait": wait})
            priority = CONTENDED * min(wait_s / (flow.latency.mean_s or wait_s), 1.0)
            yield MeasuredResource((one.service,), [shorter], priority, f"wait for {one.origin}", waiting_s=wait_s)


def _full_batches(account: Account, one: BatchedInput, *, is_behind: bool) -> Iterator[Resource]:
    size = min(4 * one.batch.size, MAX_BATCH_SIZE)
    if size == one.batch.size:
        return
    changes: dict[str, object] = {f"{one.key}.batch.size": size}
    if one.prefetch is not None and one.prefetch < size:
        changes[f"{one.key}.prefetch"] = size
    _, holding = workers_holding(account, one.service)
    larger = Relaxation(f"batches of up to {size:,}", changes)
    yield MeasuredResource(
        (one.service,), [larger], CONTENDED if is_behind else INHERENT, f"size for {one.origin}", text=holding
    )


@mechanism("concurrent handlers", stations=["queue"])
def concurrent_handlers(account: Account) -> Iterator[Resource]:
    for one in subscriptions(account):
        if one.topic and (count := one.settings.concurrent) > 1 and (busy := account.utilization("queue", one.backlog)):
            holder, holding = holding_of(account, "queue", one.backlog, "handlers")
            more = Relaxation(f"{4 * count:,} concurrent handlers", one.change(concurrent=4 * count))
            priority = HELD * pressure(busy)
            yield MeasuredResource((one.service,), [more], priority, one.backlog, busy, holder=holder, text=holding)
