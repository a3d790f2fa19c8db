"""Detect endless recursion: cycles of calls that every request makes.

A call is certain if nothing in the scenario can prevent it: it is not in a `choose` with a branch that lacks it, and no
earlier step can end the handler (a `fail` above 0%, or a required call to an endpoint that can fail that way).
Timeouts, full queues and crashes do not count: they happen under load, not by design. Uncertain cycles are bounded by
the depth limit at run time.
"""

from collections.abc import Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import Any

from sim.model.steps.step import EndpointName, sequence_certain_calls

Programs = Mapping[EndpointName, Sequence[Any]]


def unconditional_call_cycles(programs: Programs) -> list[tuple[EndpointName, ...]]:
    """Return each cycle of unconditional calls once, as its endpoints in call order, starting with the one that comes
    first in the file."""
    failing = _endpoints_that_can_fail(programs)
    calls = {name: sequence_certain_calls(steps, failing).calls for name, steps in programs.items()}
    try:
        TopologicalSorter(calls).prepare()
    except CycleError:
        return _find_cycles(calls)
    return []


def _find_cycles(calls: Mapping[EndpointName, Sequence[EndpointName]]) -> list[tuple[EndpointName, ...]]:
    import networkx as nx

    graph = nx.DiGraph(calls)
    found: dict[frozenset[EndpointName], tuple[EndpointName, ...]] = {}
    for start in calls:
        paths = [nx.shortest_path(graph, callee, start) for callee in calls[start] if nx.has_path(graph, callee, start)]
        if paths:
            cycle = (start, *min(paths, key=len)[:-1])
            found.setdefault(frozenset(cycle), cycle)
    return list(found.values())


def _endpoints_that_can_fail(programs: Programs) -> frozenset[EndpointName]:
    """Return the endpoints that can fail by design, as a least fixed point."""
    failing: frozenset[EndpointName] = frozenset()
    while True:
        grown = frozenset(name for name, steps in programs.items() if sequence_certain_calls(steps, failing).can_fail)
        if grown == failing:
            return failing
        failing = grown
