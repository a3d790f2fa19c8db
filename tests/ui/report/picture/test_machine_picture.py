"""The picture of machines and links: its parts, its figures, its notes, and how Matplotlib draws it."""

from collections import Counter
from functools import cache
from itertools import combinations

import networkx as nx
import numpy as np
import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg

import sim
from sim.core.errors import DsimError
from sim.core.plugins import load_plugin
from sim.experiment.selection.activity import activities
from sim.scenario.description import describe_model
from sim.scenario.gallery import gallery_scenarios, plugins_of
from sim.ui.report.diagrams.topology import topology
from sim.ui.report.picture.build import machine_picture
from sim.ui.report.picture.faults import declared_faults, targets_of
from sim.ui.report.picture.notes import notes_of
from sim.ui.report.picture.readings import readings_json
from sim.ui.report.pictures import write_pictures

PHOTOS = """
scenario: photos
run: {duration: 40s, warmup: 2s, replications: 2}
nodes:
  app: {count: 6, cores: 1, zones: [a, b, c]}
  control: {count: 3, zones: [a]}
network:
  across_zones: {latency: 1ms, bandwidth: 1Gbps}
  between: [{zones: [a, c], latency: 2ms, bandwidth: 50Mbps}]
registry: {etcd: {nodes: control, lease: 10s}}
services:
  proxy: {zone: a, steps: [{call: api, timeout: 500ms}]}
  api: {nodes: app, instances: 6, cpu: 10ms, response: 100kB}
traffic: {users: {to: proxy, from: {zone: a}, arrivals: constant(60/s)}}
"""
CUT = {"failures.cut": "{at: 10s, for: 25s, partition: [{zone: c}, {zone: [a, b]}]}"}
ONE_ZONE = "run: {duration: 5s, warmup: 1s, replications: 1}\ntraffic: {users: {to: api, arrivals: poisson(9/s)}}\n"


@cache
def simulate(**changes: str) -> sim.Results:
    return sim.run(sim.load_text(PHOTOS, "photos.yaml", changes), workers=1)


def plain(text: str) -> dict:
    return describe_model(sim.load_text(text, "s.yaml").resolve("baseline"))


def first_run(results: sim.Results):
    return results.origin.models["baseline"], activities(results.runs[:1], results.models["baseline"])[0]


def notes(results: sim.Results) -> dict:
    return {note.text: {str(one): spans for one, spans in note.spans.items()} for note in notes_of(*first_run(results))}


def texts(figure) -> list[str]:
    return [text.get_text() for text in figure.axes[0].texts]


def check_layout(model: dict) -> int:
    """Check that each machine and instance is drawn once, and that no boxes overlap. Return the number of parts."""
    picture = machine_picture(model)
    drawn = Counter(subject for part in picture.parts for subject in part.subjects)
    instances = [(one, service) for service in model["services"] for one in service["instances"]]
    wanted = [("node", node["name"]) for node in model["nodes"]]
    wanted += [("instance", one["name"]) for one, of in instances if one["name"] != f"{of['name']}-{one['node']}"]
    assert [subject for subject in wanted if drawn[subject] != 1] == []
    limited = [
        ("link", f"{link['from']} → {link['to']}") for link in model["network"]["links"] if link["bandwidth_bps"]
    ]
    assert [subject for subject in limited if not drawn[subject]] == []
    for fault in declared_faults(model):
        targets = list(targets_of(fault, model))
        assert not targets or any(drawn[target] for target in targets), fault.name
    inner = {child for part in picture.parts for child in part.children}
    for group in [[part for part in picture.parts if part not in inner], *(part.children for part in picture.parts)]:
        boxes = [part for part in group if part.box]
        assert [(a.name, b.name) for a, b in combinations(boxes, 2) if a.box.overlaps(b.box)] == []
    return len(picture.parts)


@pytest.mark.parametrize("name", gallery_scenarios())
def test_each_machine_instance_and_limited_link_is_drawn_once(name):
    for plugin in plugins_of(gallery_scenarios()[name]):
        load_plugin(plugin)
    assert all(check_layout(describe_model(model)) for model in sim.load(name).models.values())


@pytest.mark.parametrize(
    "text, most_parts",
    [
        ("nodes: {app: {count: 900, zones: [a, b, c]}}\nservices: {api: {nodes: app, instances: 900, io: 1ms}}", 12),
        ("services: {api: {instances: 300, io: 1ms}}\nfailures: {f: {at: 2s, crash: api-7}}", 6),
        ("services: {api: {io: 1ms}, " + ", ".join(f"s{n}x: {{io: 1ms}}" for n in range(80)) + "}", 10),
        (
            "nodes: {app: {count: 9, zones: [a, b, c, d, e, f, g, h, i]}}\nservices: {api: {nodes: app, io: 1ms}}\n"
            "network: {across_zones: {latency: 1ms, bandwidth: 1Gbps}}",
            32,
        ),
        (
            "nodes: {app: {count: 128}}\nservices: {api: {nodes: app, instances: 128, io: 1ms}}\n"
            "network: {topology: {fat_tree: {k: 8, latency: 10us, bandwidth: 10Gbps}}}",
            250,
        ),
    ],
    ids=["many machines", "many hosts", "many services", "many zones", "fabric"],
)
def test_large_systems_are_drawn_in_groups(text, most_parts):
    assert check_layout(plain(ONE_ZONE + text)) <= most_parts


def test_the_target_of_a_fault_stays_outside_its_group():
    text = ONE_ZONE + "services: {api: {instances: 300, io: 1ms}}\nfailures: {f: {at: 2s, crash: api-7}}"
    assert {part.title for part in machine_picture(plain(text)).parts if part.kind == "instance"} == {
        "api-7",
        "299 × api",
    }


def test_each_arrangement_has_the_same_parts_without_overlaps():
    picture = machine_picture(describe_model(sim.load("three-nines").resolve("two_regions")))
    assert len(picture.alternatives) >= 2
    for other in picture.alternatives:
        assert [part.name for part in other.parts] == [part.name for part in picture.parts]
        cards = [part.box for part in other.parts if part.kind in ("machine", "clients", "link")]
        assert not any(a.overlaps(b) for a, b in combinations(cards, 2))


def crowded_graph(seed: int) -> sim.Scenario:
    """Return 10 vertices with 15 links, most of which are idle."""
    graph = nx.random_regular_graph(3, 10, seed=seed)
    text = ONE_ZONE.replace("to: api,", "to: api, from: {vertex: '0'},")
    text += "services: {api: {instances: 3, io: 1ms, response: 500kB}}"
    network = sim.network.from_graph(graph, latency="2ms", bandwidth="100Mbps")
    return sim.load_text(text, "s.yaml", {"network.topology": network})


@pytest.mark.parametrize("seed, has_room", [(1, True), (2, False), (3, True)])
def test_idle_links_of_a_crowded_graph_have_no_label(seed, has_room):
    """In the second graph, the links in use are too short for a label."""
    scenario = crowded_graph(seed)
    for figure in topology(scenario.resolve("baseline")), sim.run(scenario, workers=1).plot.system(show="machines"):
        written = texts(figure)
        loads = [written[index + 3] for index, text in enumerate(written) if text == "link, 2 ms"]
        assert bool(loads) == has_room and "0 %" not in loads and "Links: 2 ms, 100Mbps" in written


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_without_loads_no_label_of_a_crowded_graph_hides_another_link(seed):
    picture = machine_picture(describe_model(crowded_graph(seed).resolve("baseline")))
    links = [part for part in picture.parts if part.path]
    for label in (link for link in links if link.box):
        points = np.array([np.linspace(*link.path, 1000) for link in links if link is not label])
        assert not (np.abs(points - label.box.centre) < np.array(label.box[2:]) / 2 - 5).all(axis=-1).any()


def test_the_figures_are_those_of_select():
    results = simulate()
    written = texts(results.plot.system(show="machines"))
    for title, offset, resource in ("link, 2 ms", 5, "link c → a"), ("app-1", 3, "CPU of app-1"):
        table = results.select(resource=resource).table("utilization")
        assert written[written.index(title) + offset] == f"{100 * table.value.item():.0f} %"
    assert written[written.index("link, 2 ms") + 5] == "32 %"  # 20 responses of 100 kB a second on 50 Mbit/s
    assert written[written.index("api-1") + 1] == "17 % of calls"
    assert written[-1] == "Balancing: round robin to api"


def test_the_page_gets_the_same_loads_for_each_window():
    model, activity = first_run(simulate())
    picture = machine_picture(model)
    readings = readings_json(model, picture, activity)
    titles = [meter.title for part in picture.parts for meter in part.meters]
    assert np.mean(readings["meters"][titles.index("Utilization, c → a")][2:]) == pytest.approx(32, abs=1)
    assert set(readings["shares"]["instance api-1"][0][2:]) <= {15, 16, 17, 18}
    assert (readings["notes"], readings["show"]) == ([], "services")


def test_a_partition_cuts_its_links_and_leaves_a_stale_list_until_the_leases_expire():
    results = simulate(**CUT)
    (fault, cut), *stale = notes(results).items()
    assert fault == "traffic between zone c and zone a + zone b is cut (“cut”)"
    assert set(cut) == {"zone c", "link a → c", "link c → a", "link b → c", "link c → b"}
    assert cut["zone c"] == [(10.0, 35.0)]
    log = results.control().query("replication == 0 and event == 'expired'")
    ((text, callers),) = stale
    assert text.startswith("proxy-1 still lists api-") and "api-3" in text and "api-6" in text
    assert callers == {"instance proxy-1": [(10.0, pytest.approx(log.time_s.max(), abs=0.05))]}


@pytest.mark.parametrize(
    "changes, show, subjects",
    [
        ({"failures.f": "{at: 10s, for: 5s, crash: app-2}"}, "machines", {"node app-2"}),
        ({"failures.f": "{at: 10s, for: 5s, crash: api-2}"}, "services", {"instance api-2"}),
        ({"failures.f": "{at: 10s, partition: [{zone: a}, {zone: b}]}"}, "machines", {"link a → b", "link b → a"}),
        ({"failures.f": "{at: 10s, partition: [{node: app-2}, {zone: [a, c]}]}"}, "machines", {"node app-2"}),
        (
            {"failures.f": "{at: 10s, crash: {leader: registry}}", "registry.etcd.leader": "etcd-3"},
            "services",
            {"instance etcd-3"},
        ),
        ({"services.api.response": "400kB"}, "machines", {"link c → a"}),
        ({"network.between": "[{zones: [a, b], latency: 1ms, loss: 2%}]"}, "machines", {"link a → b", "link b → a"}),
        ({"services.proxy.concurrency": "{threads: {workers: 1}}"}, "services", {"instance proxy-1"}),
    ],
    ids=["node", "instance", "one link", "one machine", "leader", "full link", "lossy link", "workers"],
)
def test_the_picture_opens_in_the_view_that_shows_the_trouble(changes, show, subjects):
    results = simulate(**changes)
    model, activity = first_run(results)
    assert set(next(iter(notes(results).values()))) == subjects
    assert readings_json(model, machine_picture(model), activity)["show"] == show
    assert ("zone b" in texts(results.plot.system())) == (show == "machines")


def test_no_label_covers_another():
    figure = simulate(**CUT, **{"services.api.response": "400kB"}).plot.system()
    renderer = FigureCanvasAgg(figure).get_renderer()
    boxes = [(text.get_text(), text.get_window_extent(renderer)) for text in figure.axes[0].texts if text.get_text()]
    assert len(boxes) > 60 and all(figure.bbox.contains(*box.max) for _, box in boxes)
    assert [(a, b) for (a, one), (b, other) in combinations(boxes, 2) if one.overlaps(other)] == []


def test_a_folder_has_the_same_picture(tmp_path):
    results = simulate(**CUT)
    results.save(tmp_path / "run")
    assert texts(sim.load_results(tmp_path / "run").plot.system()) == texts(results.plot.system())


@pytest.mark.slow
def test_the_saved_plots_have_each_variants_system(tmp_path):
    text = ONE_ZONE + "services: {api: {io: 1ms}}\nvariants: {one: {}, two: {services.api.instances: 2}}"
    results = sim.run(sim.load_text(text, "s.yaml"), workers=1)
    written = write_pictures(results, results.compare(), tmp_path)
    assert {"system-one.png", "system-two.png"} <= {path.name for path in written}


def test_an_unknown_view_is_refused():
    with pytest.raises(DsimError, match=r"show: .*nodes"):
        simulate().plot.system(show="nodes")


def test_a_machine_without_a_zone_gets_no_copy_of_its_peers_links() -> None:
    text = """
nodes: {db: {count: 2, zones: [b]}}
network: {between: [{zones: [a, b], latency: 3ms, bandwidth: 100Mbps}]}
services: {api: {zone: a, steps: [{call: index.read}]}}
stores: {index: {postgres: {nodes: db}}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(9/s)}}
"""
    parts = machine_picture(describe_model(sim.load_text(text, "shop").resolve("baseline"))).parts
    assert "no zone" in [part.name for part in parts]
    assert [part.name for part in parts if part.kind == "link"] == ["link a ↔ b"]
