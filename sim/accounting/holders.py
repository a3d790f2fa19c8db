"""Who occupies a shared resource, and what for: the endpoint, its callee, and where that call's time goes.

The holders of workers, pools, locks and consumers come from `select`, and those of links from the bytes
that runs have logged. Runs do not measure CPU time or disk time by endpoint, so those clauses quote the scenario.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence

import numpy as np

from sim.accounting.account import Account
from sim.accounting.phrases import duration, percent
from sim.accounting.settings import Edge
from sim.core.names import Endpoint
from sim.core.units import format_size
from sim.engine.observed.link_usage import link_users
from sim.experiment.selection.holders import MAJORITY, Holdings, majority
from sim.experiment.selection.resources import worker_family
from sim.model.steps.cpu import Cpu
from sim.model.steps.disk import DiskOperation
from sim.model.steps.io import Io
from sim.model.steps.repeat import Repeat
from sim.model.steps.step import Step, walk_steps

DOMINANT = MAJORITY
_NEGLIGIBLE = 0.05


def declared_time_s(steps: Sequence[Step], kinds: tuple[type, ...] = (Cpu, Io)) -> float:
    """Return the mean time that the `cpu` and `io` steps of a handler declare, with parallel branches added up."""
    total = 0.0
    for step in steps:
        if isinstance(step, Cpu | Io) and isinstance(step, kinds):
            total += (step.work if isinstance(step, Cpu) else step.wait).mean()
        parts = [declared_time_s(part, kinds) for part in step.nested_steps()]
        if isinstance(step, Repeat):
            total += sum(parts) * sum(times * share for times, share in step.turns or [(step.times, 1.0)])
        else:
            total += float(np.dot(step.weights, parts)) if hasattr(step, "weights") else sum(parts)
    return total


def slots_of(account: Account, name: str) -> Holdings:
    """Return the use of a service's workers during the harm, or of its instances if it has no pool of workers."""
    return account.holdings(worker_family(account.outline.service(name)))


def _is_shared(use: Holdings) -> bool:
    """Return whether several endpoints use a resource, apart from health checks that hardly hold it."""
    probed = {use.main_endpoint(flow) for flow in use.by_flow if use.is_probe(flow)}
    probed -= {use.main_endpoint(flow) for flow in use.by_flow if not use.is_probe(flow)}
    return sum(name not in probed or one.held > _NEGLIGIBLE * use.held for name, one in use.by_endpoint.items()) > 1


def main_holder(account: Account, name: str) -> tuple[str, str]:
    """Return the endpoint that occupies most of a service's workers during the harm, and the service that it mostly
    waits for. Each is "" if there is no majority; the first also if only one endpoint is in use."""
    use = slots_of(account, name)
    return (use.holder.endpoint if _is_shared(use) else "", use.holder.awaited) if use.holder else ("", "")


def holding(account: Account, use: Holdings | None, unit: str, slots: str = "they") -> tuple[str, str]:
    """Return the value of `Resource.holder` for a resource, and a clause such as `; health checks of api hold 19 of
    20 connections, while they wait for broker`. If only one endpoint uses it, its holder is the awaited service."""
    if use is None or (holder := use.holder) is None:
        return "", ""
    client = Endpoint.parse(holder.endpoint).service
    waiting = f"wait for {dependency_text(account, client, holder.awaited)}" if holder.awaited else ""
    if not _is_shared(use):
        is_obvious = use.family.kind == "pool" and holder.awaited in use.family.services
        return holder.awaited, f"; {slots} mostly {waiting}" if waiting and not is_obvious else ""
    if use.capacity > 1.5:
        amount = f"{_number(holder.held)} of {use.capacity:,.0f} {unit}"
    else:  # a lock, or a service without a limit of its own
        amount = f"{percent(holder.held / use.held)} of the {unit} in use"
        amount = f"it {percent(holder.held)} of the time" if use.capacity > 0.0 else amount
    return holder.endpoint, f"; {holder.noun} hold {amount}" + (f", while they {waiting}" if waiting else "")


def _number(count: float) -> str:
    return f"{count:,.0f}" if count >= 9.95 else f"{count:.2g}"


def backoff_s(account: Account, edges: Sequence[Edge]) -> float:
    """Return a lower bound on the mean time per call that these calls spend in retry backoff."""
    retry, count = edges[0].policy.retry, account.call_count(edges)
    retries = max(account.attempts(edges, "started") - count, 0.0)
    return retries * retry.initial_s * sum(retry.jitter_range) / 2 / count if retry and count else 0.0


def dependency_text(account: Account, name: str, callee: str, callers: Sequence[str] = ()) -> str:
    """Return the name of a callee, followed by the services that its requests in turn mostly wait for."""
    if callee == name:
        return f"{callee} itself"
    edges = account._edges_between(name, callee)
    if not edges or callee not in account.services:
        return callee
    call_s, inside_s = account.call_latency_s(edges), account.service_latency_s(callee)
    if backoff_s(account, edges) > inside_s:
        return f"{callee}, largely in retry backoff"
    if inside_s < DOMINANT * call_s and not account.has_harmful_fault:
        return f"{callee}, whose calls spend {duration(call_s - inside_s)} in the network or waiting for a connection"
    holder = None if callee in callers else slots_of(account, callee).holder
    if holder and holder.awaited not in ("", callee) and holder.endpoint in {str(edge.to) for edge in edges}:
        return f"{callee}, which waits for {dependency_text(account, callee, holder.awaited, (*callers, name))}"
    return callee


def cpu_holder(account: Account, name: str) -> tuple[str, str]:
    """Return the endpoint whose CPU bursts cause most of the waiting in a service, and a clause about it; "" for both
    unless its bursts are much longer than another's. Waiting grows with the square of a burst (Pollaczek-Khinchine).

    A caller whose calls need much of the service's CPU time by their `server_cpu` comes first."""
    if call := account._costs.heaviest(name):
        return call.caller, _costed_call_suffix(account, name)
    scopes = (
        (one, account.runs[0].scope_of.get(("endpoint", f"{name}.{one.name}")))
        for one in account.services[name].endpoints
    )
    used = {
        scope.name: (scope.total.offered, declared_time_s(account._costs.mean_steps(name, one), (Cpu,)))
        for one, scope in scopes
        if scope and scope.total.offered and one.name != "health"
    }
    holder = majority({endpoint: count * cpu_s**2 for endpoint, (count, cpu_s) in used.items()})
    if not holder or used[holder][1] < 3 * min(cpu_s for _, cpu_s in used.values()):
        return "", ""
    return holder, f"; each request to {holder} holds a core for {duration(used[holder][1])}"


def _costed_call_suffix(account: Account, name: str) -> str:
    """Return `; each call from web.search to db.read needs 62 ms of CPU`, if calls with `server_cpu` need much of a
    service's CPU time."""
    call = account._costs.heaviest(name)
    return f"; each call from {call.caller} to {call.callee} needs {duration(call.cpu_s)} of CPU" if call else ""


def link_holder(account: Account, sender: str, receiver: str) -> tuple[str, str]:
    """Return the call or store that sends most bytes over a link or an interface, and a clause about it; "" for both if
    there is none. `sender` and `receiver` are the ends in the name of its gauge."""
    sent_bytes, messages = defaultdict[str, float](float), Counter[str]()
    for run in account.runs:
        for user in link_users(run).get(f"{sender} → {receiver}", ()):
            sent_bytes[user.name or user.kind] += user.size_bytes
            messages[user.name or user.kind] += user.messages
    if not (holder := majority(sent_bytes)):
        return "", ""
    sizes = f", in messages of {format_size(sent_bytes[holder] / messages[holder], 3)}" if messages[holder] else ""
    return holder, f"; {holder} sends most of its bytes{sizes}"


def disk_holder(account: Account, users: Sequence[str]) -> tuple[str, str]:
    """Return the service whose disk transfers are far larger than all others, and a clause about it; or "" for both."""
    sizes = {
        (name, endpoint.name): max(
            (one.bytes for one in walk_steps(endpoint.steps) if isinstance(one, DiskOperation)), default=0.0
        )
        for name in users
        for endpoint in account.services[name].endpoints
        if (scope := account.runs[0].scope_of.get(("endpoint", f"{name}.{endpoint.name}"))) and scope.total.offered
    }
    ranked = sorted(sizes, key=lambda endpoint: -sizes[endpoint])
    if len(ranked) < 2 or sizes[ranked[0]] <= 10 * sizes[ranked[1]]:
        return "", ""
    label = ".".join(ranked[0]).removesuffix(".main")
    return ranked[0][0], f"; {label} occupies it with transfers of {format_size(sizes[ranked[0]], 3)}"
