"""Named topology generators, which return undirected networkx graphs without latencies.

Vertices are in natural counting order. Those that can hold machines have the attribute `host`, and those below a switch
have it as their `rack`.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import networkx as nx


def star(leaves: int) -> nx.Graph:
    """Return a star with `leaf-1` … around `hub`. Machines are at the leaves."""
    graph = _empty_graph()
    graph.add_node("hub")
    for leaf in _numbered_names("leaf", leaves):
        graph.add_node(leaf, host=True)
        graph.add_edge("hub", leaf)
    return graph


def ring(vertices: int) -> nx.Graph:
    """Return a ring of at least 3 vertices `ring-1`, `ring-2` …, all of which can hold machines."""
    graph = _empty_graph()
    names = _numbered_names("ring", vertices)
    graph.add_nodes_from(names, host=True)
    graph.add_edges_from(zip(names, [*names[1:], names[0]], strict=True))
    return graph


def fat_tree(k: int) -> nx.Graph:
    """Return a fat tree of k-port switches, k even: k pods of k/2 edge and k/2 aggregation switches, (k/2)² core
    switches, k³/4 hosts. Aggregation switch number j of every pod has the core switches (j − 1)·k/2 + 1 to j·k/2.

    Source: Al-Fares, Loukissas & Vahdat, "A Scalable, Commodity Data Center Network Architecture", SIGCOMM 2008,
    section 3.
    """
    half = k // 2
    graph = _empty_graph()
    cores = _numbered_names("core", half * half)
    graph.add_nodes_from(cores)
    hosts = iter(_numbered_names("host", k * half * half))
    for pod in range(1, k + 1):
        aggregations, edges = _numbered_names(f"pod-{pod}-aggregation", half), _numbered_names(f"pod-{pod}-edge", half)
        for j, aggregation in enumerate(aggregations):
            graph.add_edges_from((core, aggregation) for core in cores[j * half : (j + 1) * half])
            graph.add_edges_from((aggregation, edge) for edge in edges)
        for edge in edges:
            for _ in range(half):
                _attach_host(graph, edge, next(hosts))
    return graph


def leaf_spine(spines: int, leaves: int, hosts: int) -> nx.Graph:
    """Return a leaf-spine network: each leaf switch links to every spine switch and has `hosts` hosts.

    This is a two-stage folded Clos network (Clos, Bell System Technical Journal 32(2), 1953).
    """
    graph = _empty_graph()
    tops, names = _numbered_names("spine", spines), iter(_numbered_names("host", leaves * hosts))
    graph.add_nodes_from(tops)
    for leaf in _numbered_names("leaf", leaves):
        graph.add_edges_from((spine, leaf) for spine in tops)
        for _ in range(hosts):
            _attach_host(graph, leaf, next(names))
    return graph


def _empty_graph() -> nx.Graph:
    import networkx as nx

    return nx.Graph()


def _attach_host(graph: nx.Graph, switch: str, host: str) -> None:
    graph.add_node(host, host=True, rack=switch)
    graph.add_edge(switch, host)


def _numbered_names(name: str, count: int) -> list[str]:
    return [f"{name}-{i}" for i in range(1, count + 1)]
