"""Breakers and ejections for random scenarios, and their invariants between any two events."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from sim.engine.tables.call_filters import resolve_call_filters
from sim.kernel.state.codes import NONE
from sim.model import RETRIED, CallPolicy, PluginChoice
from sim.model.filters import FILTERS
from tests.validation.swarm.lines import LIMITS, limit_of
from tests.validation.swarm.snapshot import Snapshot

HASTY = {"minimum": 5, "window": 10, "open_for": 0.05, "trials": 2, "every": 0.1}
HASTY |= {"errors": 2, "failures": 2, "out_for": 0.05, "longest": 0.2, "share": 0.5, "sweep": 0.1}
HASTY |= {"deviations": 0.1, "servers": 2, "requests": 2}
"""Values with which they often act."""
FAILED_SHARE = "failures", "percentage"
BUDGETS = (
    PluginChoice("envoy", {"share": 0.2, "at_least": 1}),
    PluginChoice("finagle", {"share": 0.2, "a_second": 1, "live_for": 1.0}),
    PluginChoice("grpc", {"tokens": 4, "ratio": 0.5, "on": RETRIED}),
)
BREAKERS, EJECTIONS = sorted(FILTERS["breaker"]), sorted(FILTERS["eject"])
SERVERS = "usual", "another", "untried", "once"
GUARDS = len(BREAKERS) * len(EJECTIONS) * len(LIMITS)
TRIED = 2
"""The state of a breaker or a server that waits for the answer to a trial."""


def hasty(stage: str, name: str) -> PluginChoice:
    rules = FILTERS[stage][name].parameters
    often = {key: HASTY[key] for key, rule in rules.items() if key in HASTY and (key, rule.kind) != FAILED_SHARE}
    return PluginChoice(name, {key: rule.default for key, rule in rules.items()} | often)


def guarded(policy: CallPolicy, number: int) -> CallPolicy:
    """With guards that often act. The number, from 1, says which budget, breaker, ejection and limit, and
    where retries go."""
    repeats = policy.retry is not None or "hedge" in policy.filters
    budget = {"budget": (BUDGETS[number % len(BUDGETS)],)} if repeats else {}
    guards = {
        **budget,
        "breaker": (hasty("breaker", BREAKERS[(number - 1) % len(BREAKERS)]),),
        "limit": limit_of((number - 1) // len(BREAKERS) // len(EJECTIONS)),
        "eject": (hasty("eject", EJECTIONS[(number - 1) // len(BREAKERS) % len(EJECTIONS)]),),
    }
    if guards["limit"][0].name == "haproxy":
        guards["stick"] = (PluginChoice("cookie", {"expire": 0.0}),)
    retry = policy.retry and replace(policy.retry, server=SERVERS[number % len(SERVERS)])
    return replace(policy, retry=retry, filters={**policy.filters, **guards})


def cells(t: Snapshot, stages: tuple[str, ...]) -> Iterator[tuple[int, Any, Any]]:
    """Each cell of such a filter, with its client's record and those of the servers."""
    hosts: dict[str, list[int]] = {}
    for row, service in enumerate(t.instance.service):
        if service != NONE:
            hosts.setdefault(t.tables.model.services[service].name, []).append(t.instance.cells[row])
    for row, (_, number) in enumerate(t.tables.model.client_groups):
        hosts.setdefault(f"source:{t.tables.model.sources[number].name}", []).append(
            int(t.state["source"]["cells"][row])
        )
    arena, found = t.state["arena"], dict[int, Any]()
    for row, edge in enumerate(t.tables.edges):
        uses = resolve_call_filters(edge.policy) if edge.policy.filters.keys() & {*stages} else []
        for place, (kind, _) in enumerate(uses):
            if kind.stage in stages:
                ordinal = int(t.state["filter"][t.edge.filters[row] + place]["cell"])
                found |= {first + ordinal: kind for first in hosts.get(edge.client, ())}
    for number, kind in found.items():
        cell = t.state["cell"][number]
        client, servers, count = (int(cell[field]) for field in ("client", "servers", "server_count"))
        words = kind.server_type().itemsize // 8 * count
        yield (
            number,
            arena[client:servers].view(kind.client_type())[0],
            arena[servers : servers + words].view(kind.server_type()),
        )


def attempts(t: Snapshot) -> Counter[tuple[int, int]]:
    """Attempts under way, by cell and endpoint; of all endpoints: -1."""
    out: Counter[tuple[int, int]] = Counter()
    for call in t.call.where(t.is_call):
        client, edge = t.call.client[call], t.call.edge[call]
        first = int(t.state["source"]["cells"][t.call.source[call]]) if client == NONE else t.instance.cells[client]
        for row in t.attempts(call):
            endpoint = t.task.instance[row] - int(t.state["service"]["first_instance"][t.edge.service[edge]])
            for place in range(t.edge.filter_count[edge]):
                cell = first + int(t.state["filter"][t.edge.filters[edge] + place]["cell"])
                out[cell, endpoint] += 1
                out[cell, NONE] += 1
    return out


def trials(t: Snapshot) -> Iterator[str]:
    """Who waits for the answer to a trial has one under way, and does not wait for ever."""
    breakers = list(cells(t, ("breaker",)))
    out = attempts(t) if breakers else Counter[tuple[int, int]]()
    for cell, client, _ in breakers:
        names = client.dtype.names
        left = client["permits"] if "permits" in names else client["trials"] - client["sent"] if "sent" in names else 0
        if client["state"] == TRIED and left <= 0 and not out[cell, NONE]:
            yield f"breaker {cell}: waits for a trial that is not under way"
    for cell, _, servers in cells(t, ("eject",)):
        for endpoint in np.flatnonzero(servers["state"] == TRIED):
            if not out[cell, int(endpoint)]:
                yield f"ejection {cell}: waits for a trial of {endpoint} that is not under way"


def ejections(t: Snapshot) -> Iterator[str]:
    """A client knows how many servers it has left out, and how many there are."""
    for cell, client, servers in cells(t, ("eject",)):
        counted, there = (
            (client["ejected"], client["hosts"]),
            (np.count_nonzero(servers["state"]), servers["listed"].sum()),
        )
        if counted != there:
            yield f"ejection {cell}: counts {counted}, there are {there}"


CHECKS = (trials, ejections)
