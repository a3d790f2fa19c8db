"""Retry policies that are missing, or do not rescue the calls that fail."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.phrases import names
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource
from sim.accounting.settings import Edge, with_parameters
from sim.core.units import ascii_duration

OUTCOMES = ("error", "timeout", "refused", "reset", "shed", "unavailable")
RETRY_KEYS = {"attempts", "backoff", "on", "budget", "server", "retry_after"}


def changed_retry(account: Account, edge: Edge, parameters: Mapping[str, Any]) -> Any:
    """Return the written retry policy of a call, with some parameters replaced."""
    written = account.calls.written(edge, "retry") or {}
    is_plain = isinstance(written, Mapping) and set(written) <= RETRY_KEYS
    return {**written, **parameters} if is_plain else with_parameters(written, parameters)


def _retry_changes(account: Account, name: str, edges: Sequence[Edge]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each change of a retry policy that may rescue more calls, in words and as parameters."""
    retry = edges[0].policy.retry
    assert retry
    if missing := [one for one in OUTCOMES if one not in retry.on and account.attempts(edges, one)]:
        yield "retries on all outcomes that occurred", {"on": [*retry.on, *missing]}
    if edges[0].policy.filters.get("budget"):
        yield "no retry budget", {"budget": "none"}
    if retry.server == "usual" and len(account.instances(name)) > 1 and account.has_harmful_fault:
        yield "server: untried", {"server": "untried"}
    if retry.jitter == "none" and account.attempts(edges, "shed", "timeout"):
        backoff = {"initial": ascii_duration(retry.initial_s or 0.1), "jitter": "full"}
        yield "a jittered backoff", {"backoff": backoff}
    if not retry.retry_after and any(limit.name == "fixed_window" for limit in account.services[name].limits):
        yield "retry_after: true", {"retry_after": True}


@mechanism("ineffective retries", "condition")
def ineffective_retries(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.retry):
        written, failed = account.calls.written(edges[0], "retry"), account.attempts(edges, *OUTCOMES)
        if not failed or name not in account.services or not isinstance(written, str | Mapping):
            continue
        alike = [edge for edge in edges if edge.policy.retry == edges[0].policy.retry]
        for remedy, parameters in _retry_changes(account, name, alike):
            policy = changed_retry(account, edges[0], parameters)
            relaxation = Relaxation(remedy, account.calls.change(alike, "retry", policy))
            priority = CONTENDED * account.significance(failed)
            yield MeasuredResource(
                (name,), [relaxation], priority, f"{names(parameters)} of {name}", remedies=[relaxation]
            )


@mechanism("missing retry", "protection")
def missing_retries(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: not policy.retry and not policy.filters.get("hedge")):
        failed = account.attempts(edges, "refused", "reset")
        if failed and name in account.form.services and len(account.instances(name)) > 1:
            policy = {"attempts": 3, "on": ["refused", "reset"], "server": "untried"}
            retried = Relaxation("retries at another instance", account.calls.change(edges, "retry", policy))
            priority = POSSIBLE * account.significance(failed)
            yield MeasuredResource(
                (name,), [retried], priority, rejections=failed, contributes=True, needs_trigger=True
            )


@mechanism("calls to standbys")
def standby_calls(account: Account) -> Iterator[Resource]:
    for name, service, written in account.written_services():
        edges, count = account._edges_to(name), len(service.instances)
        if written.get("leader_elected") and count > 1 and (failed := account.attempts(edges, "error")):
            policy = {"attempts": count, "server": "untried", "backoff": "none"}
            search = Relaxation("immediate retries at each instance", account.calls.change(edges, "retry", policy))
            reasons = (reason for one in account._ending_at([name], ()) for reason in one.blame.reasons)
            is_main = not account.has_harmful_fault and any(reason.kind == "standby" for reason in reasons)
            priority = (SOURCE_OF_LOAD if is_main else POSSIBLE) * account.significance(failed)
            yield MeasuredResource((name,), [search], priority, rejections=failed)
