"""Changes to a scenario that leave the real system alone, and so must leave the result alone.

Each function gets a generated system, and returns it in two forms. It may change its argument.
"""

from copy import deepcopy

from tests.validation.neutral.systems import MEAN_BYTES, PROXIES, RATE

AMPLE = "1000Gbps"
CHANGES = {}


def neutral(change):
    CHANGES[change.__name__] = change
    return change


def _link(tree):
    return tree["network"]["across_regions"]


def _call(tree):
    return tree["services"]["front"]["steps"][0]


def _without_bandwidth(tree):
    _link(tree).pop("bandwidth", None)
    return deepcopy(tree)


def _add_proxy(tree, profile):
    """Put a proxy into the zone of `api`, where its handshakes take no time. It has as many instances, so that the
    caller keeps as many connections."""
    name = f"{profile}-proxy"
    tree["services"][name] = {"profile": profile, "region": "east", "instances": 2}
    tree["services"][name]["steps"] = [{"call": _call(tree)["call"]}]
    _call(tree)["call"] = name


@neutral
def proxy_beside_a_server(tree, seed):
    before = deepcopy(tree)
    _add_proxy(tree, PROXIES[seed % len(PROXIES)])
    return before, tree


@neutral
def two_proxies_in_a_row(tree, seed):
    before = deepcopy(tree)
    _add_proxy(tree, PROXIES[seed % len(PROXIES)])
    _add_proxy(tree, PROXIES[(seed + 1) % len(PROXIES)])
    return before, tree


@neutral
def more_zones_in_a_region(tree, seed):
    before = deepcopy(tree)
    tree["network"]["regions"]["east"].append("east-b")
    return before, tree


@neutral
def ample_bandwidth_of_a_link(tree, seed):
    before = _without_bandwidth(tree)
    _link(tree)["bandwidth"] = AMPLE
    return before, tree


@neutral
def ample_bandwidth_to_regional_users(tree, seed):
    call = _call(tree)
    del tree["services"]["front"]
    tree["traffic"]["users"] |= {"to": "api", "transport": call.get("transport", "ideal")}
    return ample_bandwidth_of_a_link(tree, seed)


@neutral
def latency_of_two_regions_repeated(tree, seed):
    before = deepcopy(tree)
    tree["network"]["between"] = [{"regions": ["east", "west"], "latency": _link(tree)["latency"]}]
    return before, tree


@neutral
def ample_bandwidth_of_an_interface(tree, seed):
    before = _without_bandwidth(tree)
    tree["services"]["api"]["bandwidth"] = AMPLE
    return before, tree


@neutral
def ample_bandwidth_of_a_call(tree, seed):
    before = _without_bandwidth(tree)
    _call(tree)["bandwidth"] = AMPLE
    return before, tree


@neutral
def ample_interface_beside_a_busy_link(tree, seed):
    _link(tree).setdefault("bandwidth", "2Gbps")
    before = deepcopy(tree)
    tree["services"]["api"]["bandwidth"] = AMPLE
    return before, tree


@neutral
def bandwidth_of_an_unused_link(tree, seed):
    before = deepcopy(tree)
    tree["network"]["regions"]["north"] = ["north-a"]
    tree["network"]["between"] = [{"zones": ["north", "west"], "latency": "20ms", "bandwidth": "1Mbps"}]
    tree["nodes"] = {"unused": {"zones": ["north-a"]}}
    return before, tree


@neutral
def link_named_by_its_regions(tree, seed):
    tree["network"]["regions"]["east"].append("east-b")
    before = deepcopy(tree)
    tree["network"]["between"] = [{"zones": ["east", "west"], **tree["network"].pop("across_regions")}]
    return before, tree


def _on_nodes(tree, **keys):
    api = tree["services"]["api"]
    tree["nodes"] = {"app": {"count": api["instances"], "cores": api.pop("cores"), "zones": ["east-a"], **keys}}
    api["nodes"] = "app"
    del api["region"]
    return tree


@neutral
def explicit_nodes(tree, seed):
    return deepcopy(tree), _on_nodes(tree)


@neutral
def racks_in_a_zone(tree, seed):
    return _on_nodes(deepcopy(tree)), _on_nodes(tree, racks=2)


@neutral
def fault_targets_split_into_entries(tree, seed):
    timing = {"factor": 0.25, "mtbf": "400ms", "mttr": "200ms"}
    before = deepcopy(tree) | {"failures": {"slow": {"slow": ["api-1", "api-2"], **timing}}}
    return before, tree | {"failures": {name: {"slow": name, **timing} for name in ("api-1", "api-2")}}


@neutral
def mtbf_written_as_its_distribution(tree, seed):
    """A request fails if both servers are down, which shows whether they fail independently."""
    _call(tree)["retry"] = {"attempts": 2, "backoff": "1ms"}
    fault = {"errors": ["api-1", "api-2"], "mttr": "100ms"}
    before = deepcopy(tree) | {"failures": {"errors": {**fault, "mtbf": "exponential(200ms)"}}}
    return before, tree | {"failures": {"errors": {**fault, "mtbf": "200ms"}}}


@neutral
def traffic_split_into_classes(tree, seed):
    before = deepcopy(tree)
    half = tree["traffic"]["users"] | {"arrivals": f"poisson({RATE / 2:g}/s)"}
    return before, tree | {"traffic": {"users": half, "others": deepcopy(half)}}


@neutral
def size_written_as_a_constant_distribution(tree, seed):
    api = tree["services"]["api"]
    api["response"] = f"{MEAN_BYTES[api['response']]:.0f}B"
    before = deepcopy(tree)
    api["response"] = f"constant({api['response']})"
    return before, tree


@neutral
def sizes_moved_to_the_endpoint(tree, seed):
    before, api = deepcopy(tree), tree["services"]["api"]
    api["endpoints"] = {"main": {key: api.pop(key) for key in ("request", "response", "steps")}}
    return before, tree


@neutral
def keys_in_reverse_order(tree, seed):
    before = deepcopy(tree)
    tree["services"] = dict(reversed(tree["services"].items()))
    tree["network"]["regions"] = dict(reversed(tree["network"]["regions"].items()))
    return before, tree


@neutral
def ample_workers_without_buffering(tree, seed):
    before = deepcopy(tree)
    tree["services"]["api"] |= {"buffering": False, "concurrency": {"threads": {"workers": 1000}}}
    return before, tree
