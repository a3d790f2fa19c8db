"""Each request ends on the fast path as it does with packets, also if a fault strikes in the middle of it.

Calls begin every few milliseconds and take several round trips of 20 ms, so a fault finds some in every phase.
"""

import numpy as np
import pytest

from tests.marks import slow_except
from tests.validation.links.fast_path.both_models import events, run_both

DURATION_S, ROUND_TRIP_MS = 1.5, 20
TRANSPORTS = {
    "ideal": "ideal",
    "udp": "udp",
    "pooled": {"tcp": {"max_idle": 100, "connect_timeout": "1.5s"}},
    "single use": {"tcp": {"max_idle": 0, "connect_timeout": "1.5s"}},
    "tls": {"tcp": {"max_idle": 0, "tls": True}},
    "multiplexed": {"tcp": {"streams": 100}},
}
GRAPH = {
    "vertices": {"a": {"zone": "a", "host": True}, "b": {"zone": "b", "host": True}},
    "links": [{"between": [end, "router"], "latency": "5ms"} for end in "ab"],
}
NETWORKS = {
    "constant": {"across_zones": {"latency": "10ms"}, "transport": "tcp"},
    "random": {"across_zones": {"latency": "uniform(8ms, 12ms)"}, "transport": "tcp"},
    "bandwidth": {"across_zones": {"latency": "10ms", "bandwidth": "10Gbps"}},
    "two hops": {"topology": {"graph": GRAPH}, "transport": "tcp"},
}
SIZES = ("1B", "3kB", "50kB", "400kB")
FAULTS = {
    "partition": {"partition": [{"zone": "a"}, {"zone": "b"}]},
    "requests are lost": {"partition": {"from": {"zone": "a"}, "to": {"zone": "b"}}},
    "responses are lost": {"partition": {"from": {"zone": "b"}, "to": {"zone": "a"}}},
    "latency": {"latency": "30ms"},
    "link_down": {"link_down": {"between": ["a", "b"]}},
    "link_slow": {"link_slow": {"between": ["a", "b"]}, "latency_factor": 3},
    "dead server": {"outage": {"zone": "b"}},
    "dead client": {"outage": {"zone": "a"}},
    "crashed server": {"crash": {"service": "callee"}},
    "paused server": {"pause": {"service": "callee"}},
    "paused client": {"pause": {"service": "caller"}},
}

SAME_MS = 1e-6
GIVING_UP = {
    "timeout in slow start": {"timeout": "55ms"},
    "timeout on the way back": {"timeout": "120ms"},
    "read timeout that the packets extend": {"read_timeout": "35ms"},
    "read timeout that expires": {"read_timeout": "15ms"},
    "hedge": {"hedge": {"after": "45ms", "attempts": 2}},
}


def system(transport, network, size, fault=None, call=None, server=None):
    step = {"call": "callee", "transport": TRANSPORTS[transport], "timeout": "3s"} | (call or {})
    document = {
        "scenario": "calls",
        "run": {"duration": f"{DURATION_S}s", "warmup": "0s", "replications": 1, "record": "all"},
        "nodes": {"front": {"zones": ["a"], "cores": 16}, "back": {"zones": ["b"], "cores": 16}},
        "network": NETWORKS[network],
        "services": {
            "caller": {"nodes": "front", "steps": [step]},
            "callee": {"nodes": "back", "io": "7.1ms", "request": size, "response": size} | (server or {}),
        },
        "traffic": {"users": {"to": "caller", "arrivals": "poisson(200/s)"}},
    }
    if fault:
        on_last_hop = {kind: {"between": ["router", "b"]} for kind in ("link_down", "link_slow") if kind in fault}
        timing = {"at": "1s", "for": "150ms"}
        document["failures"] = {"fault": fault | (on_last_hop if network == "two hops" else {}) | timing}
    return document


def by_request(results):
    """Return the outcomes and the latencies in ms, in the order in which the requests began."""
    requests = results.requests().query("intended_s < @DURATION_S").sort_values("intended_s")
    return requests.outcome.astype(str).to_numpy(), 1000 * np.asarray(requests.latency_s)


def compare_requests(document, is_exact):
    """Check each request against the packet model, and return that model's latencies in ms.

    Where it is not exact, a retransmission timeout may differ by a few milliseconds, and a wait in a buffer by less.
    That decides for a few requests whether their connection counts as idle, which costs whole round trips.
    """
    fast, packets = run_both(document)
    (outcomes, latencies_ms), (true_outcomes, true_ms) = by_request(fast), by_request(packets)
    assert len(outcomes) > 200 and events(fast) < events(packets)
    assert list(outcomes) == list(true_outcomes)
    errors_ms = np.abs(latencies_ms - true_ms)
    if is_exact:
        assert errors_ms.max() < SAME_MS
    else:
        assert np.mean(errors_ms > ROUND_TRIP_MS / 2) < 0.06 and errors_ms.mean() < 0.03 * true_ms.mean()
    return true_ms


@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_without_faults(transport, network):
    for size in SIZES:
        compare_requests(system(transport, network, size), network != "bandwidth" or size in SIZES[:2])


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("network", slow_except(NETWORKS, list(NETWORKS)[::3]))
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_fault_in_the_middle_of_calls(transport, network, fault):
    for size in ("3kB", "50kB"):
        is_exact = size == "3kB" or (transport in ("single use", "tls") and network in ("constant", "two hops"))
        compare_requests(system(transport, network, size, FAULTS[fault]), is_exact and network != "bandwidth")


@pytest.mark.parametrize("fault", FAULTS)
def test_each_fault_reaches_calls_that_began_before_it(fault):
    """Otherwise the test above would say nothing about the middle of a call."""
    healthy, disturbed = (run_both(system("single use", "constant", "50kB", one))[0] for one in (None, FAULTS[fault]))
    began_before = len(healthy.requests().query("intended_s < 1.0"))
    changes_ms = np.abs(by_request(disturbed)[1][:began_before] - by_request(healthy)[1][:began_before])
    assert (changes_ms > 1.0).sum() >= 5


@pytest.mark.parametrize("call", GIVING_UP)
@pytest.mark.parametrize("transport", ["pooled", "single use", "multiplexed"])
def test_a_caller_that_stops_waiting(transport, call):
    compare_requests(system(transport, "constant", "50kB", call=GIVING_UP[call]), is_exact=transport == "single use")


@pytest.mark.parametrize("server", [{"keep_alive": "30ms"}, {"max_connection_age": "200ms"}, {"max_connections": 3}])
@pytest.mark.parametrize("transport", ["pooled", "multiplexed"])
def test_a_server_that_closes_or_refuses_connections(transport, server):
    compare_requests(system(transport, "constant", "3kB", server=server), is_exact=True)


@pytest.mark.parametrize("size", SIZES[1:3])
@pytest.mark.parametrize("transport", ["ideal", "pooled", "single use", "multiplexed"])
@pytest.mark.parametrize("fault", [None, "partition"])
def test_the_breakdown_and_the_gauges_of_the_link(transport, size, fault):
    document = system(transport, "bandwidth", size, FAULTS.get(fault))
    document["run"]["duration"] = "20s"
    both = run_both(document)
    fast, true = (one.select(flow="users").breakdown().table().set_index(["activity", "detail"]).value for one in both)
    # After a loss, a few connections count as idle in only one of the models.
    assert dict(fast) == pytest.approx(dict(true), rel=0.05, abs=0.03 * true.sum() if fault else 2e-6)
    fast, true = ([gauge for gauge in one.runs[0].gauges if gauge.kind == "link"] for one in both)
    assert len(fast) == 2
    for gauge, true_gauge in zip(fast, true, strict=True):
        assert gauge.utilization == pytest.approx(true_gauge.utilization, rel=0.01)
        assert gauge.in_system_mean == pytest.approx(true_gauge.in_system_mean, rel=0.05)
