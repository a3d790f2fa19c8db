"""Build the change that puts a service's effects under an idempotency key. `Fix` and `dsim lint` both propose it."""

from collections.abc import Collection, Mapping
from typing import Any

from sim.accounting.resource import Relaxation
from sim.accounting.settings import WrittenStep, unused_name, written_steps
from sim.core.words import listed
from sim.systems.stores import STORES

NEW_STORE = "idempotency-keys"


def key_relaxation(
    tree: Mapping[str, Any], stores: Mapping[str, Any], service: str, effects: Collection[str]
) -> Relaxation:
    """Return the change for those of these effects that a service records without a safe key; empty if there are none.

    A key is safe if it is claimed in a database, and commits with the effect. `stores` has the settings of each store.
    """
    databases = [name for name, store in stores.items() if getattr(store, "has_transactions", False)]
    added = NEW_STORE if NEW_STORE in databases else unused_name(tree, NEW_STORE)
    steps = list(written_steps(tree["services"][service], f"services.{service}"))
    changes: dict[str, Any] = {}
    used: dict[str, None] = {}
    for effect in (step for step in steps if step.kind == "effect" and step.body in effects):
        around = [step for step in steps if effect.key.startswith(f"{step.key}.") and _is_block(step, databases)]
        store = next((step.body["store"] for step in around[::-1] if step.body.get("store") in databases), added)
        if not any(_is_safe_key(step, store) for step in around):
            outer = (*around, effect)[0]
            body = outer.body["steps"] if outer.kind in ("transaction", "idempotent") else [outer.step]
            changes[outer.key], used[store] = {"idempotent": {"store": store, "steps": body}}, None
    if added in used and added not in stores:
        kind = next(name for name, store in STORES.items() if getattr(store, "has_transactions", False))
        changes[f"stores.{added}"] = {kind: {"replicas": 0}}
    places = listed(["a new database" if store == added else store for store in used])
    proviso = " (possible only if that is a write to this database)" if added in used else ""
    return Relaxation(f"an idempotency key in {places} that {service} commits with the effect{proviso}", changes)


def _is_block(step: WrittenStep, databases: Collection[str]) -> bool:
    return step.kind in ("transaction", "idempotent") or (step.kind == "lock" and step.body["store"] in databases)


def _is_safe_key(step: WrittenStep, store: str) -> bool:
    return step.kind == "idempotent" and step.body.get("store") == store and step.body.get("concurrent") != "run"
