"""The plot of link loads: its arrows, maps and groups."""

import itertools
import math

import networkx as nx
import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure

import sim
from sim.network import fat_tree, from_graph, leaf_spine, ring, star
from sim.ui.report import plots, style
from sim.ui.report.networks.load_content import MOST_VERTICES, load_content
from sim.ui.report.networks.loads import draw_loads
from sim.ui.report.networks.map_layout import map_layout, spread
from tests.experiment.selection.test_network_graph import LINE, results_of


def idle_network(graph: nx.Graph) -> nx.DiGraph:
    network = nx.DiGraph(routed=True)
    network.add_nodes_from(
        ((str(name), data) for name, data in graph.nodes(data=True)), kind="site", nodes=(), sources=()
    )
    pairs = ((str(a), str(b)) for edge in graph.edges for a, b in (edge, edge[::-1]))
    network.add_edges_from(pairs, utilization=0.0, bandwidth_bps=1e9)
    return network


def texts(figure: Figure) -> set[str]:
    return {text.get_text() for text in figure.axes[0].texts}


def test_each_direction_is_an_arrow_from_its_sender_to_the_middle() -> None:
    network = idle_network(nx.Graph([("a", "b")]))
    network.edges["a", "b"]["utilization"], network.edges["b", "a"]["utilization"] = 0.1, 0.9
    figure = draw_loads(network, "", "")
    [arrows] = figure.axes[0].collections
    assert list(map(to_hex, arrows.get_facecolor())) == [style.SKY.lower(), style.VERMILLION.lower()]
    (a, _), (b, _) = load_content(network).positions.values()
    forward, back = (path.vertices[:, 0] for path in arrows.get_paths())
    assert a < forward.min() < forward.max() == (a + b) / 2 == back.min() < back.max() < b
    assert {"10 %", "90 %", "Busiest link: b → a, 90 % of 1Gbps"} <= texts(figure)


def test_results_and_selections_are_drawn_on_a_map() -> None:
    results = results_of(LINE)
    written = texts(results.plot.network("slowed"))
    assert {"a\n(users)", "c\napp-1", "s, variant slowed; simulated utilization from 1 s to 5 s"} <= written
    assert any(text.endswith("°N") for text in written) and any("b has no coordinates" in text for text in written)
    axes = Figure().subplots()
    assert results.select(after="3s").plot_network(ax=axes) is axes
    assert "s, variant healthy; simulated utilization from 3 s to 5 s" in texts(axes.figure)


def test_a_map_has_north_at_the_top_and_may_cross_the_date_line() -> None:
    graph = nx.path_graph(["tokyo", "relay", "seattle"])
    graph.add_node("tokyo", latitude=36, longitude=140)
    graph.add_node("seattle", latitude=48, longitude=-122)
    layout = map_layout(graph, (10.0, 10.0))
    assert layout is not None and layout.unlocated == ["relay"]
    tokyo, relay, seattle = layout.positions.values()
    assert tokyo[0] == pytest.approx(-5.0) and tokyo[1] < relay[1] < seattle[1] and seattle[0] == pytest.approx(5.0)
    assert map_layout(nx.path_graph(3), (10.0, 10.0)) is None


def test_vertices_at_one_place_are_moved_apart() -> None:
    points = spread(dict.fromkeys("abcd", (0.0, 0.0)), 1.0).values()
    assert min(itertools.starmap(math.dist, itertools.combinations(points, 2))) > 0.7


def test_a_large_fat_tree_is_drawn_by_pod_and_layer() -> None:
    network = idle_network(fat_tree(16))
    network.edges["pod-3-edge-5", "pod-3-aggregation-2"]["utilization"] = 0.7
    content = load_content(network)
    titles = [vertex.lines[0] for vertex in content.vertices.values()]
    assert len(titles) == 8 + 3 * 16 and titles.count("64 × host") == 16 and "8 × pod-3-edge" in titles
    assert {ends: load for ends, load in content.loads.items() if load} == {
        ("pod-3-edge-1", "pod-3-aggregation-1"): 0.7
    }
    assert len({y for _, y in content.positions.values()}) == 4


@pytest.mark.parametrize("kind", ["geometric", "scale-free", "star", "ring", "leaf-spine", "disconnected"])
def test_groups_never_hide_the_busiest_link(kind: str) -> None:
    graph = {
        "geometric": lambda: nx.random_geometric_graph(1500, 0.04, seed=1),
        "scale-free": lambda: nx.barabasi_albert_graph(500, 2, seed=1),
        "star": lambda: star(500),
        "ring": lambda: ring(500),
        "leaf-spine": lambda: leaf_spine(20, 100, 2),
        "disconnected": lambda: nx.Graph((i, i + 1) for i in range(0, 300, 2)),
    }[kind]()
    network = idle_network(graph)
    network.edges[next(iter(network.edges))]["utilization"] = 0.7
    content = load_content(network)
    assert 1 < len(content.vertices) <= MOST_VERTICES
    assert all(map(math.isfinite, itertools.chain(*content.positions.values())))
    assert [*content.loads.values(), *(vertex.inner for vertex in content.vertices.values())].count(0.7) == 1


def test_explain_draws_a_large_graph_in_groups_and_a_small_map_as_a_map() -> None:
    scenario = sim.load_text(LINE, "s.yaml")
    assert any(text.endswith("°N") for text in texts(plots.network(scenario.resolve("healthy"))))
    graph = nx.relabel_nodes(nx.path_graph(120), {0: "a", 1: "b", 2: "c"})
    large = scenario.changed({"network.topology": from_graph(graph, latency="1ms", bandwidth="100Mbps")})
    written = " ".join(texts(plots.network(large.resolve("healthy"))))
    assert "120 vertices in 16 groups" in written and "→" in written and "computed utilization" in written
