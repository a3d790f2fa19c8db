"""Generate systems on random topologies, with each store and each registry."""

import networkx as nx
import numpy as np

import sim
import sim.scenario  # registers the stores and registries
from sim.systems.base import REGISTRIES, STORES

HOSTS = 8
LOCK = {"lock": {"store": "s", "key": "row", "mode": "row", "wait": "1s", "lease": "5s", "steps": [{"io": "1ms"}]}}
PUBLISH = [{"publish": "s.q"}]
STORE_USES = {
    "postgres": ({}, [{"call": "s.write"}]),
    "cassandra": ({}, [{"call": "s.write"}, {"call": "s.read"}]),
    "redis": ({"replicas": 2}, [{"call": "s.set"}]),
    "memcached": ({}, [{"call": "s.set"}]),
    "etcd": ({}, [{"call": "s.put"}]),
    "consul": ({}, [{"call": "s.put"}]),
    "redlock": ({}, [LOCK]),
    "kafka": ({"topics": {"q": {"partitions": 3, "size": "20kB"}}}, PUBLISH),
    "rabbitmq": ({"queues": {"q": {}}}, PUBLISH),
    "sqs": ({"queues": {"q": {}}}, PUBLISH),
}
"""The settings of each store, and the steps that use it."""
REPLICATING = {"postgres", "cassandra", "redis", "etcd", "consul", "kafka"}
STORE_NAMES, REGISTRY_NAMES = sorted(STORES), sorted(REGISTRIES)


def random_graph(rng, factor=1):
    """Return switches with redundant links, many of them on equally short paths, and hosts below them."""
    switches = int(rng.integers(3, 7))
    graph = nx.relabel_nodes(nx.cycle_graph(switches), "switch-{}".format)
    graph.add_edges_from([("switch-0", f"switch-{switches // 2}")] if rng.random() < 0.5 else [])
    graph.add_edges_from((f"switch-{rng.integers(switches)}", f"host-{number}") for number in range(HOSTS))
    nx.set_node_attributes(graph, {name: name.startswith("host") for name in graph}, "host")
    for *_, link in graph.edges(data=True):
        link |= {"latency": "1ms", "bandwidth": f"{factor * rng.choice([10, 20, 50])}Mbps"}
    return graph


def system(seed, factor=1):
    """Return a scenario and the kind of its store. Consecutive seeds take turns with
    the stores and the registries. `factor` multiplies all bandwidths."""
    rng = np.random.default_rng(seed)
    graph, store = random_graph(rng, factor), STORE_NAMES[seed % len(STORE_NAMES)]
    settings, steps = STORE_USES[store]
    of_instance, of_host = f"{40 * factor}Mbps", f"{30 * factor}Mbps"
    services = {
        "api": {"nodes": "hosts", "instances": 4, "steps": [*steps, {"call": "files"}], "bandwidth": of_instance},
        "files": {"nodes": "hosts", "instances": 4, "io": "1ms", "request": "exponential(30kB)"},
    }
    services["files"] |= {"response": {"lognormal": {"mean": "400kB", "cv": 2}}, "buffering": bool(rng.integers(2))}
    if steps is PUBLISH:
        services["worker"] = {"nodes": "hosts", "instances": 2, "io": "1ms", "consume": {"s.q": {}}}
    users = {"to": "api", "from": {"vertex": "host-0"}, "key": "uniform(100)", "timeout": "2s"}
    document = {
        "run": {"duration": "12s", "warmup": "0s", "drain": "0s", "window": "500ms", "seed": seed},
        "network": {
            "topology": sim.network.from_graph(graph),
            "transport": str(rng.choice(["ideal", "tcp", "grpc-go"])),
        },
        "nodes": {
            "hosts": {"count": HOSTS, "cores": 16, "at": [f"host-{n}" for n in range(HOSTS)], "bandwidth": of_host}
        },
        "stores": {"s": {store: settings | ({} if store == "sqs" else {"nodes": "hosts"})}},
        "registry": REGISTRY_NAMES[seed % len(REGISTRY_NAMES)],
        "services": services,
        "traffic": {"users": users | {"arrivals": {"closed": {"users": 24, "think": "exponential(50ms)"}}}},
    }
    if seed % 3:
        faults = [{"link_down": {"between": ["switch-0", "switch-1"]}}, {"crash": "files-1"}, {"crash": "hosts-2"}]
        document["failures"] = {"fault": {"at": "4s", "for": "3s"} | faults[rng.integers(len(faults))]}
    return sim.load(document), store
