"""Idempotency keys, outboxes, sagas and two-phase commits, as causes of rule violations and of delays."""

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.idempotency import key_relaxation
from sim.accounting.measured import MeasuredResource
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.accounting.settings import WrittenStep, called_services, unused_name
from sim.engine.observed.effects import RULE_VIOLATION, effect_totals, mean_count


def _priority(account: Account, *fields: str) -> float:
    """Return the priority of a cause of these kinds of violation; 0 if there are none, or the harm is another."""
    return SOURCE_OF_LOAD * account.share(None, RULE_VIOLATION) * any(mean_count(account.runs, one) for one in fields)


@mechanism("no safe idempotency key", keys="scenario.effects step.effect")
def missing_keys(account: Account) -> Iterator[Resource]:
    totals = {name: total.duplicates for name, total in effect_totals(account.runs).items() if total.duplicates}
    recorded = [(name, step.body) for name, step in account.steps("effect") if step.body in totals]
    for service in dict(recorded):
        effects = list(dict.fromkeys(effect for name, effect in recorded if name == service))
        relaxation = key_relaxation(account.tree, account.form.stores, service, effects)
        if not relaxation.changes:
            keys = (step for name, step in account.steps("idempotent") if name == service and "ttl" in step.body)
            relaxation = Relaxation("keys that do not expire", {f"{step.key}.idempotent.ttl": None for step in keys})
        if relaxation.changes:
            yield MeasuredResource((service,), [relaxation], _priority(account, "duplicated"))


@mechanism("rejected duplicates", keys="step.idempotent")
def rejected_duplicates(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("idempotent"):
        if step.body.get("concurrent") == "reject" and (errors := account.outcomes(name, "error")):
            wait = Relaxation("duplicates that wait for the original", {f"{step.key}.idempotent.concurrent": "wait"})
            yield MeasuredResource(
                (name,), [wait], CONTENDED * account.significance(errors), step.key, rejections=errors
            )


@mechanism("dual write", keys="step.transaction step.outbox")
def dual_writes(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("transaction", "idempotent", "lock"):
        messages = [one for one in step.siblings if "publish" in one]
        store = account.form.stores.get(step.body.get("store"))
        if messages and getattr(store, "has_transactions", False):
            relay = unused_name(account.tree, f"{name}-relay")
            outbox = Relaxation("a transactional outbox", _outbox_changes(relay, step, messages))
            yield MeasuredResource((name,), [outbox], _priority(account, "partial", "lost"), step.key)


def _outbox_changes(relay: str, commit: WrittenStep, messages: list[Any]) -> dict[str, Any]:
    publishes = [{"publish": one["publish"]} for one in messages]
    with_row = {commit.kind: {**commit.body, "steps": [*commit.body["steps"], {"outbox": relay}]}}
    steps = [with_row if one is commit.step else one for one in commit.siblings if one not in messages]
    handler = {"relay": {"store": commit.body["store"], "mode": "tail", "steps": publishes}}
    return {commit.key.rpartition(".")[0]: steps, f"services.{relay}": {"steps": [handler]}}


@mechanism("outbox relay", stations=["concurrency limit"], keys="step.relay")
def relays(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("relay"):
        key, polls = f"{step.key}.relay", step.body.get("mode") != "tail"
        tail = {f"{key}.mode": "tail"} | ({f"{key}.every": None} if "every" in step.body else {})
        relaxations = [
            Relaxation("a polling interval of 100 ms", {f"{key}.every": "100ms"} if polls else {}),
            Relaxation("a relay that follows the database's log", tail if polls else {}),
            Relaxation("batches of 10,000 rows", {f"{key}.batch": 10_000}),
        ]
        busy = account.utilization("concurrency limit", name)
        priority = max(_priority(account, "late"), POSSIBLE * pressure(busy or 0.0))
        yield MeasuredResource((name,), relaxations, priority, key, busy)


@mechanism("incomplete compensation", keys="step.saga step.undo")
def sagas(account: Account) -> Iterator[Resource]:
    priority, databases = _priority(account, "partial"), [name for name, _ in account.stores("deadlock_timeout")]
    undos = [step for _, step in account.steps("undo") if not step.step.get("barrier")]
    for name, step in account.steps("saga"):
        key, options = f"{step.key}.saga", {}
        if step.body.get("attempts"):
            endless = {f"{key}.attempts": None}
            options["attempts"] = Relaxation("compensations that are retried until they succeed", endless)
        if "log" not in step.body and databases and account.model.faults:
            options["log"] = Relaxation(f"a saga log in {databases[0]}", {f"{key}.log": databases[0]})
        if undos:
            options["barrier"] = Relaxation("a barrier in each undo", {f"{undo.key}.barrier": True for undo in undos})
        for setting, relaxation in options.items():
            yield MeasuredResource((name,), [relaxation], priority, f"{key} {setting}")


@mechanism("blocking two-phase commit", keys="step.two_phase_commit")
def two_phase_commits(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("two_phase_commit"):
        stores = [step.body["stores"]] if isinstance(step.body["stores"], str) else list(step.body["stores"])
        if any(lock.body["store"] in stores for _, lock in account.steps("lock")):
            is_local = "log" not in step.body and len(account.instances(name)) > 1 and account.model.faults
            shared = {f"{step.key}.two_phase_commit.log": stores[0]} if is_local else {}
            relaxations = [
                Relaxation(f"the decisions kept in {stores[0]}, so that another instance can finish them", shared),
                Relaxation("separate commits (not atomic)", step.replaced_by(step.body["steps"])),
            ]
            services = (name, *called_services(step.body["steps"]), *stores)
            yield MeasuredResource(services, relaxations, SOURCE_OF_LOAD, step.key)
