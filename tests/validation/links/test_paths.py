"""Paths of several resources: hops, interfaces, racks, equal routes, failing switches and slow clients."""

import pytest

from sim.engine.observed.link_usage import link_users
from tests.validation.links.runs import mean_s, results, run, utilizations

SIX_HOPS = """
run: {duration: 30s, warmup: 0s}
network: {topology: {fat_tree: {k: 4, latency: 20us, bandwidth: 10Mbps}}}
nodes: {far: {at: [host-16]}}
services: {blob: {nodes: far, io: 0s, request: 3.125MB}}
traffic: {copy: {to: blob, from: {vertex: host-1}, arrivals: {once: 1s}}}
"""
STORAGE = """
run: {duration: 40s, warmup: 2s}
nodes: {readers: {count: 8}, storage: {count: 2}}
services:
  reader: {nodes: readers, instances: 8, steps: [{call: blob}]}
  blob: {nodes: storage, instances: 2, io: 1ms, response: exponential(4MB)}
traffic: {users: {to: reader, arrivals: {closed: {users: 256, think: 0s}}}}
"""
FILES_PER_GBIT = 125e6 / 4e6
FABRIC = {"leaf_spine": {"spines": 4, "leaves": 2, "hosts": 8, "latency": "10us", "bandwidth": "1Gbps"}}


def throughput(finished):
    return finished.scope("source", "users").throughput_per_s


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_a_transfer_uses_all_hops_at_once(transport):
    assert mean_s(run(SIX_HOPS, {"network.transport": transport}), "copy") == pytest.approx(2.5, rel=0.01)


@pytest.mark.parametrize("key", ["nodes.storage.bandwidth", "services.blob.bandwidth"])
@pytest.mark.parametrize("servers", [2, 8])
def test_each_server_brings_its_interface(key, servers):
    changes = {key: "1Gbps", "nodes.storage.count": servers, "services.blob.instances": servers}
    finished = run(STORAGE, changes | {"services.reader.calls.blob.balance": "least_outstanding"})
    assert throughput(finished) == pytest.approx(servers * FILES_PER_GBIT, rel=0.1)
    sender = "node storage-1" if key.startswith("nodes") else "instance blob-1"
    assert utilizations(finished)[f"{sender} → network"] > 0.99


def test_calls_within_a_node_use_no_interface():
    changes = {
        "nodes.readers": None,
        "services.reader.nodes": "storage",
        "services.reader.instances": 1,
        "run.duration": "3s",
    }
    changes |= {"nodes.storage": {"count": 1, "cores": 2, "bandwidth": "1Gbps"}, "services.blob.instances": 1}
    finished = run(STORAGE, changes | {"traffic.users.arrivals": "poisson(10/s)"})
    assert mean_s(finished, "users") < 2e-3


@pytest.mark.parametrize("sharing", ["fair", "first_come"])
@pytest.mark.parametrize("link", ["same_zone", "across_zones", "between"])
def test_racks_do_not_multiply_a_link(link, sharing):
    keys, zone = {"latency": "1ms", "bandwidth": "1Gbps", "sharing": sharing}, "a" if link == "same_zone" else "b"
    changes = {f"network.{link}": [keys | {"zones": ["a", "b"]}] if link == "between" else keys}
    changes |= {"nodes.readers.zones": ["a"], "nodes.readers.racks": 4}
    finished = run(STORAGE, changes | {"nodes.storage.zones": [zone], "nodes.storage.racks": 2})
    assert utilizations(finished)[f"{zone} → a"] > 0.99
    assert throughput(finished) == pytest.approx(FILES_PER_GBIT, rel=0.15)


def fabric(spines, **more):
    servers = {"nodes.storage.count": 8, "services.blob.instances": 8, "run.duration": "12s"}
    return servers | {"network.topology": FABRIC, "network.topology.leaf_spine.spines": spines} | more


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_connections_are_spread_over_equal_paths(transport):
    loads = utilizations(run(STORAGE, fabric(4) | {"network.transport": transport}))
    assert min(loads[f"spine-{number} → leaf-1"] for number in range(1, 5)) > 0.7


def test_a_connection_stays_on_its_path():
    one = {"network.transport": "grpc-go", "services.reader.instances": 1, "services.blob.instances": 1}
    loads = utilizations(run(STORAGE, fabric(4) | one))
    assert sorted(loads[f"spine-{number} → leaf-1"] > 0.0 for number in range(1, 5)) == [False, False, False, True]


def test_a_failed_switch_carries_nothing():
    finished = run(STORAGE, fabric(2) | {"failures.x": {"at": "1s", "link_down": {"switch": "spine-1"}}})
    loads = utilizations(finished)
    assert loads["spine-1 → leaf-1"] == 0.0 and loads["spine-2 → leaf-1"] > 0.99
    assert finished.scope("source", "users").cohort.outcomes["ok"] > 200


DETOUR = """
run: {duration: 30s, warmup: 0s}
network:
  topology:
    graph:
      latency: 20us
      bandwidth: 100Mbps
      links: [{between: [a, b]}, {between: [a, x]}, {between: [x, b]}]
nodes: {far: {at: [b]}}
services: {blob: {nodes: far, io: 0s, request: 25MB}}
traffic: {copy: {to: blob, from: {vertex: a}, arrivals: {once: 1s}}}
failures: {cut: {at: 2.5s, link_down: {between: [a, b]}}}
"""


@pytest.mark.parametrize("convergence, pause_s", [(None, 0.0), ("100ms", 0.2), ("500ms", 0.6)])
def test_a_rerouted_transfer_keeps_its_progress(convergence, pause_s):
    """Until the routes have converged, it is retried after 0.2 s, and then after 0.4 s more."""
    finished = run(DETOUR, {"network.convergence": convergence} if convergence else {})
    assert mean_s(finished, "copy") == pytest.approx(2.0 + pause_s, abs=0.01)
    assert link_users(finished)["x → b"][0].size_bytes == pytest.approx(25e6 / 4, rel=0.01)


PHONES = """
run: {duration: 30s, warmup: 5s}
services: {api: {cpu: 5ms, response: 500kB}}
traffic: {users: {to: api, bandwidth: 5Mbps, arrivals: {closed: {users: 200, think: exponential(10s)}}}}
"""


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_each_client_has_its_own_bandwidth(transport):
    assert mean_s(run(PHONES, {"network.transport": transport}), "users") == pytest.approx(0.8 + 0.0066, rel=0.02)


def test_a_call_can_be_limited_to_a_rate():
    limited = {"services.reader.calls.blob.bandwidth": "8Mbps", "services.blob.response": "4MB"}
    assert mean_s(run(STORAGE, limited), "users") == pytest.approx(4.002, abs=1e-3)


SYNC_WORKER = """
run: {duration: 10s, warmup: 0s}
services:
  app:
    concurrency: {threads: {workers: 1}}
    buffering: false
    endpoints: {file: {request: 1MB, steps: [{cpu: 1ms}]}, page: [{cpu: 1ms}]}
traffic:
  slow: {to: app.file, bandwidth: 2Mbps, arrivals: {once: 1s}}
  other: {to: app.page, arrivals: {once: 1.5s}}
"""
DOWNLOAD = {"services.app.endpoints.file.request": "1kB", "services.app.endpoints.file.response": "1MB"}


@pytest.mark.parametrize("direction", [{}, DOWNLOAD], ids=["upload", "download"])
def test_a_slow_client_holds_an_unbuffered_worker(direction):
    """With gunicorn, the upload took 4.21 s, and the other call 3.71 s."""
    held, buffered = (run(SYNC_WORKER, direction | {"services.app.buffering": flag}) for flag in (False, True))
    assert mean_s(held, "slow") == pytest.approx(mean_s(buffered, "slow"), abs=1e-3) == pytest.approx(4.005, abs=0.01)
    assert mean_s(held, "other") == pytest.approx(3.5, abs=0.07)
    assert mean_s(buffered, "other") == pytest.approx(1e-3)


def test_a_client_that_gives_up_releases_the_worker():
    assert mean_s(run(SYNC_WORKER, {"traffic.slow.timeout": "1s"}), "other") == pytest.approx(0.501)


def test_an_upload_has_its_row_in_the_breakdown():
    parts = results(SYNC_WORKER).select(source="slow").breakdown().table().reset_index()
    assert parts.set_index("detail").value["upload"] == pytest.approx((1e6 - 14_600) / 250e3)
