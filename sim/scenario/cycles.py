"""Endless recursion: calls that a request makes for certain and that lead back to where they began.

A call is certain when nothing that the scenario says can prevent it: it stands in no `choose` with a branch that lacks
it, and no step before it can end the handler — a `fail` above 0%, or a required call to an endpoint that can fail so.
Timeouts, full queues and crashes do not count: they happen under load, not by design. What is not certain is guarded
by the depth limit when it runs.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import Any

from sim.model.steps.step import EndpointName, course_of

Programs = Mapping[EndpointName, Sequence[Any]]


def certain_cycles(programs: Programs) -> list[tuple[EndpointName, ...]]:
    """Each cycle once, as the endpoints in order of calling, beginning with the first in the file."""
    failing = _failing(programs)
    calls = {name: course_of(steps, failing).calls for name, steps in programs.items()}
    try:
        TopologicalSorter(calls).prepare()
    except CycleError:
        return _cycles(calls)
    return []


def _cycles(calls: Mapping[EndpointName, Sequence[EndpointName]]) -> list[tuple[EndpointName, ...]]:
    import networkx as nx

    graph = nx.DiGraph(calls)
    found: dict[frozenset[EndpointName], tuple[EndpointName, ...]] = {}
    for start in calls:
        ways = [nx.shortest_path(graph, callee, start) for callee in calls[start] if nx.has_path(graph, callee, start)]
        if ways:
            cycle = (start, *min(ways, key=len)[:-1])
            found.setdefault(frozenset(cycle), cycle)
    return list(found.values())


def _failing(programs: Programs) -> frozenset[EndpointName]:
    """Endpoints that can fail by design: the least fixed point."""
    failing: frozenset[EndpointName] = frozenset()
    while True:
        grown = frozenset(name for name, steps in programs.items() if course_of(steps, failing).can_fail)
        if grown == failing:
            return failing
        failing = grown
