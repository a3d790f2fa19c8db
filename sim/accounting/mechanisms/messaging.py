"""Message queues: consumers, partitions, redelivery and producers."""

import math
from collections.abc import Iterator
from statistics import fmean
from typing import Any, NamedTuple

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, holding_of
from sim.accounting.mechanisms.retries import OUTCOMES
from sim.accounting.mechanisms.stores import spread_keys
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    POSSIBLE,
    SOURCE_OF_LOAD,
    Changes,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import change_parameters
from sim.core.names import Endpoint
from sim.core.units import ascii_duration, format_size
from sim.engine.measures.messages import dropped_by_queue
from sim.engine.observed.flow_scopes import flows_of_run
from sim.experiment.selection.distinct import SKEWED
from sim.model import Threads
from sim.model.steps.crash import Crash
from sim.model.steps.fail import Fail
from sim.model.steps.step import walk_steps
from sim.scenario.variants.shards import group_of


class _Subscription(NamedTuple):
    """One service's consumption of one queue or topic."""

    service: str
    queue: Endpoint
    backlog: str
    settings: Any
    topic: Any
    """The settings of the topic, or None for a queue without partitions."""
    written: str
    """The queue as `consume` names it, which is not the copy of one region."""
    instances: int

    def change(self, **parameters: Any) -> Changes:
        return {f"services.{self.service}.consume.{self.written}.{key}": value for key, value in parameters.items()}

    def mean_count(self, account: Account, counter: str) -> float:
        return fmean(run.scope("queue", self.backlog).attempts.get(counter, 0) for run in account.runs)


def subscriptions(account: Account) -> Iterator[_Subscription]:
    for name, service, _ in account.written_services():
        for one in service.consumes:
            if ("queue", one.backlog(name)) in account.runs[0].scope_of:
                topic = getattr(account.form.stores.get(one.broker), "topics", {}).get(one.queue)
                written = f"{group_of(account.tree, one.broker) if one.region else one.broker}.{one.queue}"
                queue, instances = Endpoint(one.broker, one.queue), len(one.consumers_among(service.instances))
                yield _Subscription(name, queue, one.backlog(name), one.how, topic, written, instances)


def _with_enough_threads(account: Account, one: _Subscription, change: Relaxation, messages: int) -> Relaxation:
    """Add threads to a change, if the consumer has just one for each message that it takes now."""
    pool = account.form.services[one.service].concurrency
    if not isinstance(pool, Threads) or pool.workers != one.settings.at_once:
        return change
    key, written = f"services.{one.service}.concurrency", account.tree["services"][one.service]["concurrency"]
    threads = change_parameters(key, written, {"workers": messages})
    return Relaxation(f"{messages:,} threads and messages at a time in {one.service}", {**change.changes, **threads})


@mechanism("consumer concurrency", stations=["queue"], keys="service.consume")
def consumers(account: Account) -> Iterator[Resource]:
    for one in subscriptions(account):
        each, instances = one.settings.at_once, one.instances
        if one.topic and each * instances >= one.topic.partitions:
            continue
        key = "consumers" if one.topic else "prefetch"
        holder, holding = holding_of(account, "queue", one.backlog, "slots")
        busy = account._highest_during_harm("queue", [one.backlog])
        more = Relaxation(f"more messages at a time in {one.service}", one.change(**{key: 4 * each}))
        twice = _with_enough_threads(account, one, Relaxation(more.text, one.change(**{key: 2 * each})), 2 * each)
        yield MeasuredResource(
            (one.service,),
            [more],
            HELD * pressure(busy),
            one.backlog,
            busy,
            holder=holder,
            remedies=[twice],
            text=holding,
        )


def _has_hot_consumer(account: Account, backlog: str) -> bool:
    """Return whether the busiest consumer of a topic has a clearly higher utilization than all consumers together."""
    utilizations = [use.value("utilization") for use in account.uses("queue", backlog)]
    return len(utilizations) > 1 and utilizations[0] >= SKEWED * utilizations[-1]


@mechanism("topic partitions", stations=["queue"], keys="store.topics")
def partitions(account: Account) -> Iterator[Resource]:
    for one in (one for one in subscriptions(account) if one.topic):
        busy, count = account.utilization("queue", one.backlog) or 0.0, one.topic.partitions
        if _has_hot_consumer(account, one.backlog):
            keys = {
                f"topics.{one.queue.name}.{key}": value for key, value in (("partitioner", "sticky"), ("batch", "0B"))
            }
            unkeyed = account.change_store(one.queue.service, keys)
            yield MeasuredResource(
                (one.service,),
                [spread_keys(account)],
                SOURCE_OF_LOAD * pressure(busy),
                f"keys of {one.backlog}",
                busy,
                remedies=[Relaxation("the sticky partitioner, which gives up the order within a key", unkeyed)],
            )
        instances = max(one.instances, 1)
        # More partitions also help producers, so a rerun alone cannot show that the consumers are too few.
        is_publishing = account.share([one.queue.service]) > account.share(account.downstream(one.service))
        if one.settings.at_once * instances >= count and not is_publishing:
            changes = {
                **account.change_store(one.queue.service, {f"topics.{one.queue.name}.partitions": 4 * count}),
                **one.change(consumers=math.ceil(4 * count / instances)),
            }
            more = Relaxation(f"{4 * count} partitions and a consumer for each", changes)
            holder, holding = holding_of(account, "queue", one.backlog, "consumers")
            priority = HELD * max(pressure(busy), INHERENT)
            yield MeasuredResource((one.service,), [more], priority, one.backlog, busy, holder=holder, text=holding)


def _dead_lettering(account: Account, one: _Subscription, queue: Any) -> Relaxation:
    """Return the change that stops the redelivery of a message that keeps failing."""
    key, dead = f"queues.{one.queue.name}", f"{one.queue.name}_dead"
    for limit, value in (("delivery_limit", 1), ("max_receives", 2)):
        if hasattr(queue, limit):
            added = {} if queue.dead_letters else {f"queues.{dead}": {}, f"{key}.dead_letters": dead}
            changes = account.change_store(one.queue.service, {f"{key}.{limit}": value, **added})
            return Relaxation("a dead-letter queue after one redelivery", changes)
    return Relaxation("failed messages skipped, which the handler must save elsewhere", one.change(failed="discard"))


def _attempt_limit(account: Account, one: _Subscription) -> Iterator[Resource]:
    """Yield the attempts of a consumer's retry policy, if it has given up on messages."""
    dropped = fmean(dropped_by_queue(run)[one.backlog] for run in account.runs) if one.settings.retry_policy else 0.0
    if dropped:
        options = [
            Relaxation(f"{count:,} attempts for each message of {one.queue}", one.change(**{"retry.attempts": count}))
            for count in (factor * one.settings.retry_policy.attempts for factor in (2, 8))
        ]
        priority = (SOURCE_OF_LOAD + POSSIBLE) * account.significance(dropped)
        yield MeasuredResource((one.service,), options, priority, f"attempts for {one.backlog}", rejections=dropped)


def _early_acknowledgement(account: Account, one: _Subscription) -> Iterator[Resource]:
    """Yield a consumer's `ack: before`, if it has lost jobs."""
    if getattr(one.settings, "ack", "") != "before":
        return
    flows = [[scope for name, scope in flows_of_run(run).items() if name.origin == one.backlog] for run in account.runs]
    if lost := fmean(sum(scope.work.get("lost_jobs", 0) for scope in scopes) for scopes in flows):
        late = Relaxation(f"jobs of {one.queue} acknowledged after they have run", one.change(ack="after"))
        priority = (SOURCE_OF_LOAD + POSSIBLE) * account.significance(lost)
        yield MeasuredResource((one.service,), [late], priority, f"ack for {one.backlog}", rejections=lost)


@mechanism("redelivery", keys="store.queues store.consumer_timeout")
def redeliveries(account: Account) -> Iterator[Resource]:
    for one in subscriptions(account):
        yield from _attempt_limit(account, one)
        yield from _early_acknowledgement(account, one)
        if not (again := max(one.mean_count(account, "redeliveries"), one.mean_count(account, "doubled"))):
            continue
        options = []
        queue = getattr(account.form.stores.get(one.queue.service), "queues", {}).get(one.queue.name)
        if hidden_s := getattr(queue, "visibility_timeout_s", None):
            longer = {f"queues.{one.queue.name}.visibility_timeout": ascii_duration(20 * hidden_s)}
            changes = account.change_store(one.queue.service, longer)
            options.append(Relaxation("a longer visibility timeout", changes))
        held_s = getattr(account.form.stores.get(one.queue.service), "consumer_timeout_s", None)
        if held_s and held_s < account.runs[0].end_s:
            changes = account.change_store(one.queue.service, {"consumer_timeout": ascii_duration(20 * held_s)})
            options.append(Relaxation("a longer consumer_timeout", changes))
        if one.topic and (poll_s := one.settings.max_poll_interval_s) < account.outline.run.duration_s:
            changes = one.change(max_poll_interval=ascii_duration(20 * poll_s))
            options.append(Relaxation("a longer max_poll_interval", changes))
        steps = walk_steps(account.services[one.service].steps)
        if not one.settings.retry_policy and any(isinstance(step, Fail | Crash) for step in steps):
            options.append(_dead_lettering(account, one, queue))
        share = min(5 * again / max(account.outcomes(one.service, "ok"), 1.0), 1.0)
        for relaxation in options:
            yield MeasuredResource(
                (one.service,),
                [relaxation],
                SOURCE_OF_LOAD * share,
                f"{relaxation.text} for {one.backlog}",
                contributes=True,
            )


@mechanism("no backoff in consumers")
def _impatient_consumers(account: Account) -> Iterator[Resource]:
    for one in (one for one in subscriptions(account) if not one.settings.retry_policy):
        dropped = fmean(dropped_by_queue(run)[one.backlog] for run in account.runs)
        own = account._edges_from(one.service)
        edges = [edge for edge in own if (one.service, edge.to.service) not in account.outline.dispensable]
        if not dropped or not (edges := [edge for edge in edges if account.attempts([edge], *OUTCOMES)]):
            continue
        callees = [edge.to.service for edge in edges]
        policy = {"attempts": 10, "on": list(OUTCOMES), "backoff": {"initial": "100ms", "max": "2s", "jitter": "full"}}
        patient = Relaxation(
            f"10 attempts for the calls of {one.service}", account.calls.change(edges, "retry", policy)
        )
        priority = (SOURCE_OF_LOAD + POSSIBLE) * account.significance(dropped)
        yield MeasuredResource((one.service, *callees), [patient], priority, one.backlog, rejections=dropped)


@mechanism("consumer rebalancing", "protection")
def rebalances(account: Account) -> Iterator[Resource]:
    for one in subscriptions(account):
        if one.topic and account.events(one.service, "down", "paused", "stopping"):
            sooner = Relaxation("a session timeout of 6 s", one.change(session_timeout="6s", heartbeat="1s"))
            yield MeasuredResource((one.service,), [sooner], CONTENDED, one.backlog)


def _producer_window(account: Account, name: str, topic: str, settings: Any) -> Resource:
    """Return the limit on the messages that a producer sends to a partition in one round trip."""
    messages = max(int(settings.batch_bytes / (settings.size_bytes or 1.0)), 1)
    keys: dict[str, Any] = {f"topics.{topic}.batch": format_size(16 * messages * settings.size_bytes, 3)}
    keys |= {f"topics.{topic}.in_flight": 5} if settings.in_flight < 5 else {}
    wider = Relaxation("more messages in flight", account.change_store(name, keys))
    priority = HELD if messages == 1 or settings.in_flight == 1 else POSSIBLE
    return MeasuredResource((name,), [wider], priority * account.share([name], "work"), f"window of {name}.{topic}")


@mechanism("producer batching", keys="step.publish")
def producers(account: Account) -> Iterator[Resource]:
    for name, store in account.stores("topics"):
        for topic, settings in store.topics.items():
            yield _producer_window(account, name, topic, settings)
            if (linger_s := settings.linger_s) and (waiting_s := account.waiting_s([name])):
                sooner = Relaxation("no linger", account.change_store(name, {f"topics.{topic}.linger": "0s"}))
                yield MeasuredResource(
                    (name,), [sooner], CONTENDED * min(linger_s / waiting_s, 1.0), f"{name}.{topic}", waiting_s=linger_s
                )


@mechanism("large prefetch", "condition")
def hoarding_consumers(account: Account) -> Iterator[Resource]:
    for one in subscriptions(account):
        if not one.topic and not one.settings.batch and one.settings.at_once >= 20:
            smaller = Relaxation("a prefetch of 4", one.change(prefetch=4))
            yield MeasuredResource((one.service,), [smaller], HELD, one.backlog, remedies=[smaller])
