"""The remedies at the holder of a full resource: they free it, and so come before a larger one."""

import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from sim.accounting.account import Account
from sim.accounting.holders import main_holder
from sim.accounting.mechanisms.locks import calls_before_lock
from sim.accounting.phrases import calls, names
from sim.accounting.registry import Candidate
from sim.accounting.resource import Relaxation
from sim.accounting.settings import Edge, WrittenStep, called_services, with_parameters
from sim.accounting.timers import round_duration
from sim.core.names import Endpoint, unique_name

PATIENCE_SHARE = 0.25
"""The timeout of a call that holds a resource, as a share of the time that users wait."""
BULKHEAD_SHARES = (0.5, 0.25)
"""The shares of a pool that its holder may keep."""


class Holder(NamedTuple):
    """Who occupies a resource."""

    owner: str
    """The service at which requests meet the resource."""
    service: str
    """The service whose handler holds it."""
    endpoint: str
    """That handler as `service.endpoint`, or "" if no single one stands out."""
    callee: str
    """The service for which the handler mostly waits, or ""."""

    def has_step(self, step: WrittenStep) -> bool:
        """Return whether a step may belong to the handler."""
        own = f"services.{self.service}."
        if self.endpoint and step.key.startswith(f"{own}endpoints."):
            return step.key.startswith(f"{own}endpoints.{Endpoint.parse(self.endpoint).name}.")
        return step.key.startswith(own)


def holders_of(account: Account, candidate: Candidate) -> Iterator[Holder]:
    """Yield the measured holder of a resource or, without one, each service that uses it."""
    resource, services = candidate.resource, account.form.services.keys() & account.services.keys()
    owner, named = resource.services[0], Endpoint.parse(resource.holder).service
    if "." in resource.holder and named in services:
        endpoint, callee = main_holder(account, named)
        yield Holder(owner, named, resource.holder, callee if endpoint in ("", resource.holder) else "")
    elif owner in services and candidate.mechanism.name != "connection pool":
        yield Holder(owner, owner, *main_holder(account, owner))
    else:
        users = dict.fromkeys(edge.client for edge in account._edges_to(owner) if edge.client in services)
        yield from (Holder(owner, user, "", "") for user in users)


def _held_locks(account: Account, holder: Holder) -> list[tuple[str, WrittenStep]]:
    """Return the holder's locks and transactions in the store that owns the resource."""
    steps = account.steps("lock", "transaction")
    return [(name, step) for name, step in steps if holder.has_step(step) and step.body.get("store") == holder.owner]


def _held_calls(account: Account, holder: Holder) -> list[Edge]:
    """Return the calls to other services during which the holder keeps the resource."""
    if holder.service == holder.owner:
        callees = [holder.callee]
    else:
        callees = called_services([step.body["steps"] for _, step in _held_locks(account, holder)])
    remote = set(callees) - {holder.owner, holder.service}
    return [edge for edge in account._edges_from(holder.service) if edge.to.service in remote]


def calls_outside_lock(account: Account, holder: Holder) -> Iterator[Relaxation]:
    # Business effects commit with their `transaction`, so calls can leave one only in a system that has none.
    locks = [one for one in _held_locks(account, holder) if one[1].kind == "lock" or not account.model.effects]
    if locks and (edges := _held_calls(account, holder)):
        text = f"the calls to {names(edge.to.service for edge in edges)} outside the {locks[0][1].kind}"
        yield Relaxation(text, calls_before_lock(holder.owner, locks).changes)


def shorter_timeout(account: Account, holder: Holder) -> Iterator[Relaxation]:
    timeout_s = PATIENCE_SHARE * account._patience_s
    edges = [edge for edge in _held_calls(account, holder) if (edge.policy.attempt_limit_s or math.inf) > 2 * timeout_s]
    if edges and account.has_harmful_fault:  # without a fault, it would only turn ordinary calls into failures
        timeout = round_duration(timeout_s)
        yield Relaxation(f"a timeout of {timeout} for {calls(edges)}", account.calls.change(edges, "timeout", timeout))


def bulkhead_at_pool(account: Account, holder: Holder) -> Iterator[Relaxation]:
    """Limit the calls that hold a connection pool. `proposals.bulkhead` does the same for a service's workers."""
    transports = (edge.policy.transport for edge in account._edges_between(holder.service, holder.owner))
    size = min(filter(None, (getattr(transport, "max_connections", None) for transport in transports)), default=0)
    if size and (edges := _held_calls(account, holder)):
        for count in (math.ceil(share * size) for share in BULKHEAD_SHARES):
            limit = account.calls.change(edges, "limit", {"fixed": {"concurrent": count}})
            yield Relaxation(f"a bulkhead of {count:,} for {calls(edges)}", limit)


def separate_queue(account: Account, holder: Holder) -> Iterator[Relaxation]:
    if not holder.endpoint or holder.service != holder.owner:
        return
    job = Endpoint.parse(holder.endpoint).name
    consumed = account.tree["services"][holder.service].get("consume", {})
    for reference, consumer in consumed.items():
        steps = [step for _, step in account.steps("publish") if step.body == reference]
        moved = [step for step in steps if step.step.get("endpoint") == job]
        broker, queue = Endpoint.parse(reference)
        if not moved or len(moved) == len(steps) or broker not in account.form.stores:
            continue
        (store,) = with_parameters(account.tree["stores"][broker], {}).values()
        section = "topics" if "topics" in store else "queues"
        if not isinstance(queues := store.get(section), Mapping):
            continue
        name = unique_name(job, set(queues))
        changes = {
            **account.change_store(broker, {f"{section}.{name}": queues.get(queue) or {}}),
            f"services.{holder.service}.consume": {**consumed, f"{broker}.{name}": consumer or {}},
            **{f"{step.key}.publish": f"{broker}.{name}" for step in moved},
        }
        yield Relaxation(f"a separate queue for the {job} jobs", changes)


AT_HOLDER = {
    "finer locks": calls_outside_lock,
    "timeout": shorter_timeout,
    "bulkhead": bulkhead_at_pool,
    "separate queue": separate_queue,
}
"""The functions that yield the values of a remedy, the mildest first, by its name in the catalogue."""
