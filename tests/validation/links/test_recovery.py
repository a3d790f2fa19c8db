"""With every transport and profile, a system under load is as good after a network fault as it was before.

Calls come faster than one in a round trip, so that a window which stays small would not carry them.
"""

import numpy as np
import pytest

import sim
from sim.model import Fault, Tcp
from sim.scenario.profiles.catalog import built_in_profile
from sim.scenario.sections.profile_names import BUILT_IN
from tests.marks import slow_except

ROUND_TRIP_MS, RATE = 20, 100
SIZES = (100, 1000, 1460, 1461, 4000)
START_S, LENGTH_S, RECOVERED_S, END_S = 6, 8, 40, 46

CLIENTS = {name: {"transport": name} for name in ("ideal", "udp", *Tcp.versions)} | {
    f"profile {name}": {"profile": name} for name in BUILT_IN if built_in_profile(name).client is not None
}
NETWORK_FAULTS = {
    "partition": {"partition": [{"zone": "a"}, {"zone": "b"}]},
    "requests are lost": {"partition": {"from": {"zone": "a"}, "to": {"zone": "b"}}},
    "responses are lost": {"partition": {"from": {"zone": "b"}, "to": {"zone": "a"}}},
    "loss": {"loss": "10%"},
    "heavy loss": {"loss": "50%"},
    "latency": {"latency": "400ms"},
    "link_down": {"link_down": {"between": ["a", "b"]}},
    "link_slow": {"link_slow": {"between": ["a", "b"]}, "latency_factor": 30},
    "dns_outage": {"dns_outage": "EACH CALLEE"},
    "dead machines": {"outage": {"zone": "b"}},
}


def system(client, sizes, fault, length_s=LENGTH_S, end_s=END_S):
    """Return a scenario with a caller and a callee for each size of message, in two zones."""
    store = built_in_profile(client["profile"]).client_of if "profile" in client else None
    document = {
        "scenario": "recovery",
        "run": {"duration": f"{end_s}s", "warmup": "0s", "replications": 1, "record": "all"},
        "nodes": {"front": {"zones": ["a"], "cores": 16}, "back": {"zones": ["b"], "count": 2, "cores": 16}},
        "network": {"across_zones": {"latency": f"{ROUND_TRIP_MS / 2}ms"}},
        "services": {},
        "stores": {},
        "traffic": {},
        "failures": {},
    }
    for size in sizes:
        callee = f"callee-{size}"
        if store:
            settings = {"nodes": "back"} | ({"replicas": 0} if store == "postgres" else {})
            document["stores"][callee] = {store: settings}
            call = {"call": f"{callee}.{'read' if store == 'postgres' else 'get'}"}
        else:
            sized = {"request": f"{size}B", "response": f"{size}B"}
            document["services"][callee] = {"nodes": "back", "instances": 2, "io": "5ms"} | sized
            call = {"call": callee}
        document["services"][f"caller-{size}"] = {"nodes": "front", "steps": [call | client | {"deadline": "2s"}]}
        document["traffic"][f"size-{size}"] = {"to": f"caller-{size}", "arrivals": f"poisson({RATE}/s)"}
        timing = {"at": f"{START_S}s", "for": f"{length_s}s"}
        name, target = (callee, {"dns_outage": callee}) if "dns_outage" in fault else ("fault", fault)
        document["failures"][name] = target | timing
    return document


def latencies_ms(rows):
    return 1000 * np.where(rows.outcome == "ok", rows.latency_s, np.inf)


def concrete_kinds(kind):
    return {name for subclass in kind.__subclasses__() for name in concrete_kinds(subclass)} or {kind}


def test_every_kind_of_network_fault_is_tried():
    models = [sim.load(system({}, SIZES[:1], fault)).models.values() for fault in NETWORK_FAULTS.values()]
    tried = {type(fault).__name__ for [model] in models for fault in model.faults}
    built_in = [kind for kind in concrete_kinds(Fault) if kind.__module__.startswith("sim.systems.")]
    on_network = {kind.__name__ for kind in built_in if kind.touches_network} - {"Impairment", "LinkFault"}
    assert len(on_network) >= 5 and on_network <= tried
    assert len(CLIENTS) >= 18


@pytest.mark.parametrize("fault", NETWORK_FAULTS)
@pytest.mark.parametrize("client", slow_except(CLIENTS, list(CLIENTS)[::2]))
def test_throughput_and_latency_return(client, fault):
    is_store = "profile" in CLIENTS[client] and built_in_profile(CLIENTS[client]["profile"]).client_of
    sizes = SIZES[:1] if is_store else SIZES
    requests = sim.run(system(CLIENTS[client], sizes, NETWORK_FAULTS[fault]), workers=1).requests()
    assert requests.source.nunique() == len(sizes)
    for size, rows in requests.groupby("source", observed=True):
        before = latencies_ms(rows[rows.intended_s.between(1, START_S - 1)])
        after = latencies_ms(rows[rows.intended_s.between(RECOVERED_S, END_S)])
        assert len(after) > 4 * RATE and np.isfinite(before).all() and np.isfinite(after).all(), size
        # Some calls of a pool that keeps few connections take a handshake, and others do not.
        assert after.mean() == pytest.approx(before.mean(), abs=ROUND_TRIP_MS / 4), size
        assert np.quantile(after, 0.99) <= np.quantile(before, 0.99) + ROUND_TRIP_MS, size


@pytest.mark.parametrize("transport", ["ideal", *Tcp.versions])
def test_latency_under_loss_does_not_jump_with_the_size(transport):
    """The neighbours lie on both sides of half a segment, one segment and two."""
    sizes = (100, 730, 731, 800, 1000, 1300, 1460, 1461, 2000, 2920, 2921)
    lossy = system({"transport": transport}, sizes, {"loss": "2%"}, length_s=100, end_s=100)
    requests = sim.run(lossy, workers=1).requests().query(f"intended_s > {START_S} and outcome == 'ok'")
    means = [requests[requests.source == f"size-{size}"].latency_s.mean() for size in sizes]
    steps = np.array(means[1:]) / means[:-1]
    assert (steps < 1.3).all() and (steps > 1 / 1.3).all(), dict(zip(sizes, means, strict=True))
