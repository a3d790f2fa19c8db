"""Relations between the results of two systems, which hold whichever optional keys a file omits.

Each check gets a sparse system, which it may change, and a random generator. It returns its violations, or None if it
does not apply to that system.
"""

from collections.abc import Callable
from copy import deepcopy
from functools import reduce
from pathlib import Path
from tempfile import TemporaryDirectory

from numpy.random import Generator

from sim.core.units import parse_bandwidth, parse_share
from sim.model import Model
from tests.validation.ordinary.systems import Tree
from tests.validation.sparse.measuring import TOLERANCE, model_of, outcomes
from tests.validation.sparse.systems import ARRIVALS, pick

Violations = list[str] | None
Check = Callable[[Tree, Generator], Violations]
RELATIONS: dict[str, list[Check]] = {}
CLASSES = ("same_zone", "across_zones", "across_regions")
AMPLE = "100000Gbps"
RECOVERY_TIMES_S = (60, 600)
"""The longer one is for systems that have not recovered yet. Eureka needs 4 minutes to forget an instance."""
PROXY_OVERHEAD = 0.25


def relation(name: str) -> Callable[[Check], Check]:
    def register(check: Check) -> Check:
        RELATIONS.setdefault(name, []).append(check)
        return check

    return register


def _faster(before: Tree, after: Tree) -> list[str]:
    old, new = outcomes(before), outcomes(after)
    return [f"{name}: {old[name]} → {new[name]}" for name in old if new[name].is_faster_than(old[name])]


def _moved(before: Tree, after: Tree, folder: Path | None = None) -> list[str]:
    old, new = outcomes(before, folder), outcomes(after, folder)
    return [f"{name}: {old[name]} → {new[name]}" for name in old if new[name].differs_from(old[name])]


def _with_network(tree: Tree, **keys: object) -> Tree:
    return deepcopy(tree) | {"network": deepcopy(tree.get("network", {})) | keys}


def _zones(model: Model) -> list[str]:
    """Return the zones that the file names and in which something runs."""
    hosts = {instance.node for service in model.services for instance in service.all_instances}
    nodes = (node for node in model.nodes if node.name in hosts and not (node.is_edge or node.is_managed))
    return sorted({node.zone for node in nodes} - {"default"})


def _longest_latency_s(model: Model) -> float:
    return max((link.latency.mean() for link in model.network.links.values()), default=0.0)


def _written_links(tree: Tree) -> list[Tree]:
    network = tree.get("network", {})
    return [*(network[kind] for kind in CLASSES if kind in network), *network.get("between", ())]


def _entry(tree: Tree) -> str:
    """Return a service that users call."""
    target = next(iter(tree["traffic"].values()))["to"]
    return str(target if isinstance(target, str) else next(iter(target))).partition(".")[0]


# More distance, more loss or less bandwidth never makes a lightly loaded system faster.


@relation("a worse network is not faster")
def two_zones_farther_apart(tree: Tree, rng: Generator) -> Violations:
    model = model_of(tree)
    zones = _zones(model)
    if len(zones) < 2 or "between" in tree.get("network", {}):
        return None
    ends = [zones[0], pick(rng, *zones[1:])]
    zone_of = {node.site: node.zone for node in model.nodes}
    links = (link for sites, link in model.network.links.items() if set(map(zone_of.get, sites)) == set(ends))
    latency_s = max((link.latency.mean() for link in links), default=0.0) + 0.001
    return _faster(tree, _with_network(tree, between=[{"zones": ends, "latency": f"{latency_s:.6f}s"}]))


@relation("a worse network is not faster")
def farther_class_of_link(tree: Tree, rng: Generator) -> Violations:
    """Give the farthest class of link nothing but a latency, a little above that of all other links."""
    network = tree.get("network", {})
    kind = "across_regions" if "regions" in network else "across_zones"
    near = deepcopy(tree)
    near.get("network", {}).pop(kind, None)
    if not _written_links(near) or "locations" in network:
        return None
    latency_s = _longest_latency_s(model_of(near)) + 0.001
    return _faster(near, _with_network(near, **{kind: {"latency": f"{latency_s:.6f}s"}}))


@relation("a worse network is not faster")
def server_moves_to_another_zone(tree: Tree, rng: Generator) -> Violations:
    """The file has only the link within a zone, or within a node."""
    kind = pick(rng, "same_zone", "same_node")
    link = {"latency": "5ms"}
    near = {"run": tree["run"], "network": {kind: link}, "nodes": {"one": {"zones": ["a"]}, "two": {"zones": ["b"]}}}
    near["services"] = {"web": {"nodes": "one", "steps": [{"call": "api"}]}, "api": {"nodes": "one", "io": "1ms"}}
    near["traffic"] = {"users": {"to": "web", "arrivals": ARRIVALS}}
    if "registry" in tree and isinstance(tree["registry"], str):
        near["registry"] = tree["registry"]
    far = deepcopy(near)
    far["services"]["api"]["nodes"] = "two"
    return _faster(near, far)


@relation("a worse network is not faster")
def more_loss(tree: Tree, rng: Generator) -> Violations:
    worse = deepcopy(tree)
    if not (links := _written_links(worse)):
        return None
    most = max(parse_share(link.get("loss", "0%")) for link in links)
    links[rng.integers(len(links))]["loss"] = f"{most + pick(rng, 0.001, 0.02):.3%}"
    return _faster(tree, worse)


@relation("a worse network is not faster")
def less_bandwidth(tree: Tree, rng: Generator) -> Violations:
    worse = deepcopy(tree)
    if not (links := _written_links(worse)):
        return None
    least_bps = min(parse_bandwidth(link.get("bandwidth", "10Gbps")) for link in links)
    links[rng.integers(len(links))]["bandwidth"] = f"{0.8 * least_bps:.0f}bps"
    return _faster(tree, worse)


# An unrelated entry changes nothing, and two spellings of one system give one result.


@relation("one system has one result")
def unrelated_entries(tree: Tree, rng: Generator) -> Violations:
    """Add a service with its own node, traffic and fault, while all messages are delayed."""
    tree["failures"] = {"delay": {"at": "1s", "latency": "10ms"}}
    more = deepcopy(tree)
    zones = _zones(model_of(tree))
    more["services"]["bystander"] = {"io": "1ms", **({"zone": pick(rng, *zones)} if zones else {})}
    more["traffic"]["visitors"] = {"to": "bystander", "arrivals": ARRIVALS}
    fault = pick(rng, {"crash": "bystander-1"}, {"latency": "5ms", "to": {"service": "bystander"}})
    more["failures"]["elsewhere"] = {"at": "8s", "for": "5s", **fault}
    return _moved(tree, more)


@relation("one system has one result")
def dotted_and_nested_variant(tree: Tree, rng: Generator) -> Violations:
    changes = {"nodes": {"speed": 2}, "services": {"drain": "3s"}, "traffic": {"slo": {"latency": "1s"}}}
    path = pick(rng, *((section, name) for section in changes for name in tree.get(section, ())))
    change = changes[path[0]]
    dotted = {".".join(path): change}
    nested = reduce(lambda below, key: {key: below}, reversed(path), change)
    if model_of(tree | {"variants": {"other": nested}}) == model_of(tree | {"variants": {"other": dotted}}):
        return []
    return [f"{dotted} differs from its nested spelling"]


@relation("one system has one result")
def entry_that_repeats_its_class(tree: Tree, rng: Generator) -> Violations:
    network = tree.get("network", {})
    latency = network.get("across_regions" if "regions" in network else "across_zones", {}).get("latency")
    zones = _zones(model_of(tree))
    regions = [region for region, own in network.get("regions", {}).items() if set(own) & set(zones)]
    ends = (regions if "regions" in network else zones)[:2]
    if latency is None or len(ends) < 2 or not network.keys().isdisjoint({"between", "locations"}):
        return None
    return _moved(tree, _with_network(tree, between=[{"zones": ends, "latency": latency}]))


@relation("one system has one result")
def spellings_of_an_outage(tree: Tree, rng: Generator) -> Violations:
    start = pick(rng, "2025-06-03 02:00:10 UTC+02:00", "2025-06-02 19:00:10 GMT-5", "1748908810")
    rows = {
        "plain.csv": "2025-06-03T00:00:10Z,10s",
        "other.csv": f"{start},{pick(rng, 'PT10S', '0 days 00:00:10', '10s')}",
    }
    tree["run"]["long_run"] = "none"
    with TemporaryDirectory() as name:
        trees = []
        for file, row in rows.items():
            Path(name, file).write_text(f"start,duration\n{row}\n", "utf-8")
            outages = {"file": file, "from": "2025-06-03", "length": "1d"}
            trees.append(tree | {"failures": {"down": {"errors": _entry(tree), "outages": outages}}})
        return _moved(*trees, Path(name))


# At low load, a system recovers after any fault that ends.


def _recovers(tree: Tree, fault: Tree) -> list[str]:
    for end_s in RECOVERY_TIMES_S:
        tree["run"] |= {"duration": f"{end_s}s", "warmup": f"{end_s - 20}s"}
        normal, after = outcomes(tree), outcomes(tree | {"failures": {"fault": {"at": "5s", "for": "10s", **fault}}})
        behind = [name for name in normal if after[name].succeeded < normal[name].succeeded - 2 * TOLERANCE]
        if not behind:
            return []
    return [f"{name}: {after[name]} long after {fault}" for name in behind]


@relation("a system recovers")
def machine_reboots(tree: Tree, rng: Generator) -> Violations:
    nodes = sorted({instance.node for service in model_of(tree).services for instance in service.instances})
    return _recovers(tree, {"crash": {"node": pick(rng, *nodes)}})


@relation("a system recovers")
def other_fault_ends(tree: Tree, rng: Generator) -> Violations:
    service, zones = {"service": pick(rng, *tree["services"], *tree.get("stores", ()))}, _zones(model_of(tree))
    faults = [{"loss": "100%"}, {"latency": "3s"}, {"pause": service}, {"crash": service}]
    faults += [{"outage": {"zone": zone}} for zone in zones[-1:]]
    faults += [{"partition": [{"zone": zones[0]}, {"zone": zone}]} for zone in zones[1:]]
    return _recovers(tree, pick(rng, *faults))


# Further relations


@relation("an ample bandwidth changes nothing")
def ample_bandwidth(tree: Tree, rng: Generator) -> Violations:
    for link in _written_links(tree):
        for key in ("bandwidth", "buffer", "sharing"):
            link.pop(key, None)
    ample = deepcopy(tree)
    links = _written_links(ample)
    for link in links:
        link["bandwidth"] = AMPLE
    return _moved(tree, ample) if links and all(_written_links(tree)) else None


@relation("a fault of all messages reaches every class")
def all_messages_are_lost(tree: Tree, rng: Generator) -> Violations:
    tree["services"]["lonely"] = {"io": "1ms"}
    tree["traffic"]["visitors"] = {"to": "lonely", "arrivals": ARRIVALS}
    found = outcomes(tree | {"failures": {"silence": {"at": "1s", "loss": "100%"}}})
    return [f"{name}: {outcome}" for name, outcome in found.items() if outcome.succeeded]


def _with_downloads(tree: Tree, size: str, **users: object) -> Tree:
    """Return the network and the registry of a system, with users who download from a server in its first zone."""
    zones = _zones(model_of(tree))
    place = {"zone": zones[0]} if zones else {}
    tree["services"]["files"] = {"io": "1ms", "response": size, **place}
    tree["traffic"]["downloads"] = {"to": "files", **users}
    return tree


@relation("a transfer takes as long as its path needs")
def proxy_adds_little_to_a_download(tree: Tree, rng: Generator) -> Violations:
    direct = _with_downloads(tree, "2MB", arrivals="constant(0.2/s)", bandwidth="10Mbps", timeout="1min")
    direct["services"]["files"]["bandwidth"] = pick(rng, "10Mbps", "20Mbps")
    proxied = deepcopy(direct)
    place = {key: value for key, value in direct["services"]["files"].items() if key == "zone"}
    profile = pick(rng, "nginx", "haproxy", "envoy")
    proxied["services"]["relay"] = {"profile": profile, "steps": [{"call": "files", "timeout": "1min"}], **place}
    proxied["traffic"]["downloads"]["to"] = "relay"
    for link in _written_links(direct) + _written_links(proxied):
        link |= {"loss": "0%"} if "loss" in link else {}  # a lossy second leg is a real cost of the proxy
    old, new = outcomes(direct)["downloads"], outcomes(proxied)["downloads"]
    return [f"{profile}: {old} → {new}"] if new.mean_s > (1.0 + PROXY_OVERHEAD) * old.mean_s else []


@relation("a transfer takes as long as its path needs")
def more_users_do_not_speed_up_a_download(tree: Tree, rng: Generator) -> Violations:
    def with_users(count: int) -> Tree:
        link = {"latency": "50ms", **({"bandwidth": "10Gbps"} if has_bandwidth else {})}
        arrivals = {"closed": {"users": count, "think": "5s"}}
        return {
            "run": tree["run"],
            "nodes": {"office": {"zones": ["a"]}},
            "network": {"across_zones": link},
            "services": {"files": {"zone": "b", "io": "1ms", "response": size}},
            "traffic": {"users": {"to": "files", "from": {"zone": "a"}, "arrivals": arrivals}},
        }

    has_bandwidth, size = pick(rng, True, False), pick(rng, "100kB", "300kB", "1MB")
    return _faster(with_users(2), with_users(pick(rng, 50, 150)))


@relation("a single store has one place")
def round_trips_to_a_store_cover_the_distance(tree: Tree, rng: Generator) -> Violations:
    regions = tree.get("network", {}).get("regions", {})
    if len(regions) < 2:
        return None
    ends = [zones[0] for zones in regions.values()][:2]
    kind, call = pick(rng, ("postgres", "write"), ("redis", "get"), ("memcached", "get"))
    tree["stores"] = tree.get("stores", {}) | {"single": {kind: {"replicas": 0}} if kind == "postgres" else kind}
    for zone in ends:
        tree["services"][f"caller-{zone}"] = {"zone": zone, "steps": [{"call": f"single.{call}"}]}
        tree["traffic"][f"from-{zone}"] = {"to": f"caller-{zone}", "arrivals": ARRIVALS, "key": "uniform(10)"}
    link = model_of(tree).network.links.get((ends[0], ends[1]))
    round_trip_s, found = 2.0 * link.latency.mean() if link else 0.0, outcomes(tree)
    total_s = sum(found[f"from-{zone}"].mean_s for zone in ends)
    is_short = total_s < (1.0 - TOLERANCE) * round_trip_s
    return [f"{kind}: {total_s * 1e3:.1f} ms from both sides of {round_trip_s * 1e3:.1f} ms"] if is_short else []


@relation("users and providers need no registry")
def outsider_is_cut_off_from_the_registry(tree: Tree, rng: Generator) -> Violations:
    """A proxy keeps its list of servers, and its users, like the callers of a provider, do not ask the registry."""
    zones = _zones(model_of(tree))
    tree["nodes"] = tree.get("nodes", {}) | {"control": {"count": 3, **({"zones": zones[:1]} if zones else {})}}
    tree["registry"] = {pick(rng, "etcd", "consul"): {"nodes": "control"}}
    origin = {"from": {"zone": zones[0]}} if zones and pick(rng, True, False) else {}
    tree["traffic"]["outsiders"] = {"to": "gateway", "arrivals": ARRIVALS, "timeout": "5s", **origin}
    is_proxy = pick(rng, True, False)
    tree["services"]["gateway"] = {"steps": [{"call": "supplier"}], **({"profile": "nginx"} if is_proxy else {})}
    tree["services"]["supplier"] = {"io": "5ms", **({} if is_proxy else {"provider": True})}
    cut = [{"service": "gateway" if is_proxy else "supplier"}, {"nodes": "control"}]
    tree["run"] |= {"duration": "50s", "warmup": "30s"}
    normal, after = outcomes(tree), outcomes(tree | {"failures": {"cut": {"at": "2s", "partition": cut}}})
    fails = after["outsiders"].succeeded < normal["outsiders"].succeeded - TOLERANCE
    return [f"{cut[0]}: {normal['outsiders']} → {after['outsiders']}"] if fails else []
