"""Find the values of one key that a session cannot have seen in any one order of their writes."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence

from sim.systems.workloads.history import Operation, Violation

Evidence = tuple[Operation, Operation]
"""An operation, and the write whose value the key had during it."""
Edge = tuple[Hashable, Hashable]


def contradictory_reads(reads: Sequence[Evidence], evidence: Sequence[Evidence]) -> Iterator[Violation]:
    """Yield a violation for each group of values whose required order has a cycle.

    A value precedes those that are written after its write returned, those that are read after its `evidence`
    returned, and the one by which the session's compare-and-set replaced it.
    """
    users: dict[Hashable, list[Operation]] = defaultdict(list)
    for one, write in (*reads, *evidence):
        users[write].append(one)
    replaced = [(write, one) for one, write in reads if one.endpoint == "cas"]
    writes = [(write, write) for write in dict.fromkeys(write for _, write in (*reads, *evidence, *replaced))]
    for component in _strong_components([*_precedence(writes, writes), *_precedence(evidence, reads), *replaced]):
        if sum(isinstance(node, Operation) for node in component) > 1:
            shown = sorted({one for node in component for one in users.get(node, ())}, key=lambda one: one.start)
            steps = [one for at, one in enumerate(shown) if not at or _observation(one) != _observation(shown[at - 1])]
            text = ", then ".join(map(str, steps[:4])) + (" …" if len(steps) > 4 else "")
            yield Violation(f"no order of the writes explains what {shown[0].session} saw: {text}", steps)


def _observation(operation: Operation) -> tuple[object, ...]:
    return operation.args, operation.result


def _precedence(earlier: Sequence[Evidence], later: Sequence[Evidence]) -> Iterator[Edge]:
    """Link the write of each earlier operation to those of the later ones that were called after it had returned.

    The paths lead through a chain of auxiliary nodes, one for each response, which keeps the number of edges linear.
    """
    waiting, latest = sorted(earlier, key=lambda pair: -pair[0].end), object()
    for one, write in sorted(later, key=lambda pair: pair[0].start):
        while waiting and waiting[-1][0].end < one.start:
            previous, latest = latest, object()
            yield previous, latest
            yield waiting.pop()[1], latest
        yield latest, write


def _strong_components(edges: Sequence[Edge]) -> Iterator[list[Hashable]]:
    """Yield the strongly connected components of more than one node, by Kosaraju's algorithm."""
    successors: dict[Hashable, list[Hashable]] = defaultdict(list)
    predecessors: dict[Hashable, list[Hashable]] = defaultdict(list)
    for source, target in edges:
        successors[source].append(target)
        predecessors[target].append(source)
    visited: set[Hashable] = set()
    finished = [node for root in list(successors) for node in _postorder(root, successors, visited)]
    visited.clear()
    for root in reversed(finished):
        if len(component := list(_postorder(root, predecessors, visited))) > 1:
            yield component


def _postorder(root: Hashable, neighbors: dict[Hashable, list[Hashable]], visited: set[Hashable]) -> Iterator[Hashable]:
    """Yield the unvisited nodes that `root` reaches, depth first. This consumes their edges."""
    stack = [] if root in visited else [root]
    visited.add(root)
    while stack:
        if not (remaining := neighbors.get(stack[-1])):
            yield stack.pop()
        elif (node := remaining.pop()) not in visited:
            visited.add(node)
            stack.append(node)
