"""What makes reads stale, loses acknowledged writes, and lets stale writes through."""

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.registry import mechanism
from sim.accounting.resource import SOURCE_OF_LOAD, Relaxation, Resource
from sim.accounting.settings import WrittenStep, unused_name
from sim.model.steps.guard import ResourceForm

TOKEN_STORE = "fenced_locks"
"""The name of the store that a fix adds for locks without tokens. The old one stays, as it may also be a cache."""


def _stricter_settings(store: Any, *, is_stale: bool) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the ways to make a store wait for its replicas, the cheapest first."""
    if "write_consistency" in store.parameters:
        yield "quorum reads and writes", {"read_consistency": "quorum", "write_consistency": "quorum"}
    if "synchronous" in store.parameters:
        yield "synchronous replication", {"synchronous": "remote_apply" if is_stale else "on"}
    if "min_replicas_to_write" in store.parameters and store.replicas:
        yield "writes that wait for a replica", {"wait": {"replicas": 1, "timeout": "1s"}}
    for topic, settings in () if is_stale else getattr(store, "topics", {}).items():
        keys = {"acks": "all"} if settings.acks >= 0 else {"min_insync": 2, "unclean_election": False}
        yield "writes that wait for the in-sync replicas", {f"topics.{topic}.{key}": one for key, one in keys.items()}


@mechanism("asynchronous replication")
def lagging_replicas(account: Account) -> Iterator[Resource]:
    is_stale, is_lost = (bool(account.share(None, metric)) for metric in ("stale_read_share", "lost_writes"))
    for name, store in account.stores() if is_stale or is_lost else ():
        options = _stricter_settings(store, is_stale=is_stale)
        if relaxations := [Relaxation(f"{text} in {name}", account.change_store(name, keys)) for text, keys in options]:
            yield MeasuredResource((name,), relaxations, SOURCE_OF_LOAD, costs_availability=True)


@mechanism("no fencing")
def unfenced_resources(account: Account) -> Iterator[Resource]:
    if not account.share(None, "invariants") or not any(run.logged("stale") for run in account.runs):
        return
    unchecked = [(name, step) for name, step in account.steps("guard") if not _checks_tokens(step)]
    locking = {step.body["store"] for _, step in account.steps("lock")}
    tokenless = [name for name, store in account.stores() if name in locking and store._lacks_fencing_tokens]
    changes: dict[str, Any] = {f"{step.key}.guard.fencing": True for _, step in unchecked}
    if tokenless:
        places = tokenless
        added = unused_name(account.tree, TOKEN_STORE)
        changes[f"stores.{added}"] = "etcd"
        moved = (step for _, step in account.steps("lock") if step.body["store"] in tokenless)
        changes |= {f"{step.key}.lock.store": added for step in moved}
    else:
        places = list(dict.fromkeys(name for name, _ in unchecked))
    if changes:
        fenced = Relaxation(f"fencing tokens{' from etcd' if tokenless else ''}, which make such writes fail", changes)
        services = tuple(dict.fromkeys([*places, *(name for name, _ in account.steps("guard"))]))
        yield MeasuredResource(services, [fenced], SOURCE_OF_LOAD, costs_availability=True)


def _checks_tokens(step: WrittenStep) -> bool:
    return ResourceForm.model_validate(step.body).fencing
