"""Whole systems get the same answers on the fast path as with packets, and need few more events than without TCP."""

import numpy as np
import pytest

import sim
from sim.model import Tcp
from tests.marks import slow_except, slow_for
from tests.validation.links import systems as fabrics
from tests.validation.links.fast_path.both_models import events, run_both
from tests.validation.ordinary.systems import system

MEASURES = ("availability", "throughput_per_s", "latency_p50_ok_s", "latency_p95_ok_s", "latency_p99_ok_s")
TRANSPORTS = sorted(Tcp.versions)
BANDWIDTHS = (None, "10Gbps", "1Gbps", "200Mbps")
NETWORK_FAULTS = (
    {"partition": [{"zone": "a"}, {"zone": "b"}]},
    {"link_down": {"between": ["a", "b"]}},
    {"outage": {"zone": "b"}},
    {"loss": "5%"},
    {"latency": "20ms"},
)
SEEDS = [seed for seed in range(1, 120) if "network" in system(seed)][:60]


def system_over_tcp(seed):
    """Return an ordinary system whose calls use TCP, with sizes, perhaps a bandwidth, and one more network fault."""
    tree, rng = system(seed), np.random.default_rng(seed)
    tree["network"]["transport"] = TRANSPORTS[seed % len(TRANSPORTS)]
    if bandwidth := BANDWIDTHS[rng.integers(len(BANDWIDTHS))]:
        tree["network"]["across_zones"]["bandwidth"] = bandwidth
    for service in tree["services"].values():
        service.setdefault("response", str(rng.choice(["500B", "8kB", "50kB", "exponential(30kB)"])))
    fault = NETWORK_FAULTS[rng.integers(len(NETWORK_FAULTS))] | {"at": "4s", "for": "1s"}
    return tree | {"failures": tree.get("failures", {}) | {"network fault": fault}, "variants": {"baseline": {}}}


def check_agreement(scenario):
    """Check that the intervals of the two models overlap."""
    fast, packets = run_both(scenario, replications=4)
    assert events(fast) < events(packets)
    one, other, checks = fast.summary(), packets.summary(), 0
    for measure in MEASURES:
        gaps = (one[measure] - other[measure]).abs()
        allowed = one[f"{measure}_half_width"] + other[f"{measure}_half_width"] + 1e-9
        assert not (gaps > allowed).any(), (measure, list(one[measure]), list(other[measure]))
        checks += int((gaps <= allowed).sum())
    assert checks >= 2


@pytest.mark.parametrize("seed", slow_except(SEEDS, [5, 15, 18, 26, 31, 39, 60, 66, 68, 69, 82, 84]))
def test_an_ordinary_system_with_faults(seed):
    check_agreement(system_over_tcp(seed))


@pytest.mark.parametrize("seed", slow_for(range(20), [1, 8, 10, 18]))
def test_a_routed_network_with_interfaces_and_each_store(seed):
    check_agreement(fabrics.system(seed, factor=100)[0])


@pytest.mark.parametrize("bandwidth", [{}, {"bandwidth": "10Gbps"}])
@pytest.mark.parametrize("profile, more_events", [("envoy", 0.5), ("nginx", 2.5), ("grpc-go", 2.5)])
def test_a_call_over_tcp_needs_few_more_events(profile, more_events, bandwidth):
    """nginx opens a connection for each call, and gRPC's streams wait for their acknowledgements."""

    def events_per_request(proxy, link):
        document = {
            "run": {"duration": "5s", "warmup": "0s", "replications": 1},
            "network": {"across_zones": {"latency": "1ms"} | link},
            "services": {
                "proxy": {"zone": "a", "steps": [{"call": "api", "balance": "round_robin"}], "response": "50kB"}
                | proxy,
                "api": {"zone": "b", "instances": 8, "cpu": "exponential(2ms)", "response": "50kB"},
            },
            "traffic": {"users": {"to": "proxy", "from": {"zone": "a"}, "arrivals": "constant(2000/s)"}},
        }
        return events(sim.run(document, workers=1)) / 10_000

    assert events_per_request({"profile": profile}, bandwidth) < events_per_request({}, {}) + more_events


@pytest.mark.parametrize("size", ["8kB", "20kB", "100kB"])
@pytest.mark.parametrize("transport", ["tcp", "nginx", "grpc-go"])
@pytest.mark.parametrize("latency", ["exponential(100ms)", "uniform(50ms, 150ms)"])
def test_a_long_path_with_much_jitter(latency, transport, size):
    """The variance of the round trips then sets the time after which an idle connection loses its window, and an
    acknowledgement often comes later than the next message."""
    document = {
        "run": {"duration": "25s", "warmup": "5s", "replications": 6},
        "nodes": {"clients": {"zones": ["a"]}},
        "network": {"across_zones": {"latency": latency}, "transport": transport},
        "services": {"files": {"zone": "b", "io": "1ms", "request": size, "response": size}},
        "traffic": {"users": {"to": "files", "from": {"zone": "a"}, "arrivals": "poisson(60/s)"}},
    }
    fast, packets = run_both(document)
    assert events(fast) < 1.05 * events(packets)  # a connection whose window is always tight uses packets
    one, other = fast.summary().iloc[0], packets.summary().iloc[0]
    assert one.latency_mean_s == pytest.approx(other.latency_mean_s, abs=other.latency_mean_s_half_width, rel=0.01)
