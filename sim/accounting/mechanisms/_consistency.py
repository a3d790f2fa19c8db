"""What makes reads stale, and loses acknowledged writes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.registry import mechanism
from sim.accounting.resource import SOURCE_OF_LOAD, Relaxation, Resource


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
            harm = "a read can reach one that lacks it" if is_stale else "a failover can lose it"
            text = f"{name} acknowledges a write before all replicas have it, so {harm}"
            yield Resource((name,), text, relaxations, SOURCE_OF_LOAD)
