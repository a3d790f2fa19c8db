"""The pools inside a service: worker threads, channel workers and batches."""

import math
from collections.abc import Iterator

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, workers_holding
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, HELD, INHERENT, SATURATED, Relaxation, Resource, pressure
from sim.accounting.settings import change_parameters
from sim.core.units import ascii_duration
from sim.model import Threads
from sim.model.steps.batch import Batching


@mechanism("thread pool", stations=["workers"], keys="service.concurrency")
def threads(account: Account) -> Iterator[Resource]:
    for name, _, written in account.written_services():
        pool = account.form.services[name].concurrency
        if not isinstance(pool, Threads):
            continue
        busy, shed = account.workers[name], account.outcomes(name, "shed") if pool.queue is not None else 0.0
        if not (evidence := max(pressure(busy), account.share([name], "queue"), account.significance(shed))):
            continue
        holder, holding = workers_holding(account, name)
        size = max(4 * pool.workers, 8)
        twice, larger = (
            Relaxation(
                f"{count:,} threads in each instance of {name}",
                change_parameters(f"services.{name}.concurrency", written["concurrency"], {"workers": count}),
            )
            for count in (2 * pool.workers, size)
        )
        waiting_s = account.waiting_s([name], "queue")
        length = max(10 * (pool.queue or 0), 4 * size)
        longer = change_parameters(f"services.{name}.concurrency", written["concurrency"], {"queue": length})
        remedies = [Relaxation(f"a queue of {length:,} in {name}", longer)] if shed and busy < HELD else []
        yield MeasuredResource(
            (name,),
            [larger],
            HELD * evidence,
            "",
            busy,
            waiting_s,
            shed,
            holder,
            remedies=[*remedies, twice],
            text=holding,
        )


@mechanism("channel", stations=["workers"], keys="service.channels service.workers step.send step.select")
def channels(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        for pool in service.workers:
            members = {f"{instance} {pool.name}" for instance in account.instances(name)}
            busy = max(account._machines.values("workers", sorted(members)).values(), default=0.0)
            more = Relaxation(
                f"{4 * pool.count:,} {pool.name}", {f"services.{name}.workers.{pool.name}.count": 4 * pool.count}
            )
            yield MeasuredResource(
                (name,), [more], max(SATURATED * pressure(busy), INHERENT), f"{name}.{pool.name}", busy
            )


@mechanism("batching", stations=["batch"], keys="service.batch")
def batches(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        if not (batch := next((step for step in service.steps if isinstance(step, Batching)), None)):
            continue
        key, rate = (
            f"services.{name}.batch",
            account.outcomes(name, "ok") / account.runs[0].end_s / (len(service.instances) or 1),
        )
        if batch.wait_s and rate * batch.wait_s < batch.size:
            wait = ascii_duration(batch.wait_s / 20)
            shorter = Relaxation(f"a batch wait of {wait}", {f"{key}.wait": wait})
            priority = CONTENDED * min(batch.wait_s / (account.service_latency_s(name) or batch.wait_s), 1.0)
            yield MeasuredResource((name,), [shorter], priority, f"wait of {name}", waiting_s=batch.wait_s)
        most_per_s = batch.size / (batch.takes.mean() + batch.size * batch.each_s or math.inf)
        if most_per_s:
            larger = Relaxation(f"batches of up to {4 * batch.size:,}", {f"{key}.size": 4 * batch.size})
            busy = min(rate / most_per_s, 1.0)
            yield MeasuredResource((name,), [larger], CONTENDED * pressure(busy), f"size of {name}", busy)
