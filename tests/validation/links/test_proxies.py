"""A proxy forwards a message while it receives it, so a transfer takes about as long as its slower leg."""

import itertools

import pytest

import sim
from sim.engine import simulate
from tests.marks import slow_for

PLAIN = """
run: {duration: 30s, warmup: 0s, drain: 5min, replications: 1}
services:
  front: {forwards_sizes: true, steps: [{call: files}]}
  files: {io: 1ms}
traffic: {users: {to: front, arrivals: {once: 1s}}}
"""
TWO_LEGS = {
    "services.files.response": "5MB",
    "services.files.bandwidth": "10Mbps",
    "traffic.users.bandwidth": "10Mbps",
}
UPLOAD = TWO_LEGS | {"services.files.response": "1kB", "services.files.request": "5MB"}
LEG_S = 4.0
STREAMS_UPLOADS = {"nginx": False, "haproxy": True, "envoy": True, "caddy": True}


def load(changes):
    return sim.load_text(PLAIN, "proxied.yaml", changes)


def run_of(changes):
    return simulate(load(changes).resolve("baseline"))


def mean_s(changes):
    users = run_of(changes).scope("source", "users")
    assert users.total.outcomes["ok"] == users.total.offered > 0
    return users.latency.mean_s


def outcomes(changes):
    return {name for name, count in run_of(changes).scope("source", "users").total.outcomes.items() if count}


@pytest.mark.quick
@pytest.mark.parametrize("profile", STREAMS_UPLOADS)
def test_every_proxy_streams_downloads_and_uploads_follow_the_product(profile):
    proxy = {"services.front.profile": profile}
    assert mean_s(proxy | TWO_LEGS) == pytest.approx(LEG_S, rel=0.02)
    assert mean_s(proxy | UPLOAD) == pytest.approx(LEG_S if STREAMS_UPLOADS[profile] else 2 * LEG_S, rel=0.02)


@pytest.mark.parametrize("direction", ["request", "response"])
@pytest.mark.parametrize("transport", slow_for(["ideal", "tcp"], ["tcp"]))
@pytest.mark.parametrize("size", slow_for(["12kB", "100kB", "3MB"], ["12kB", "3MB"]))
def test_a_transfer_takes_as_long_as_its_slower_leg(size, transport, direction):
    """Each leg is also measured alone. The proxy adds at most the round trips of an empty call over the other leg."""
    legs = [("1ms", "2Mbps"), ("1ms", "20Mbps"), ("20ms", None), ("20ms", "10Mbps")]
    cases = list(itertools.product(legs, legs))
    for pair in cases:
        links = [
            {"zones": zones, "latency": latency} | ({"bandwidth": bandwidth} if bandwidth else {})
            for zones, (latency, bandwidth) in zip((["a", "b"], ["b", "c"]), pair, strict=True)
        ]
        system = {
            "nodes.office": {"zones": ["a"]},
            "network": {"between": links, "transport": transport},
            "services.front": {
                "forwards_sizes": True,
                "streams_uploads": True,
                "zone": "b",
                "steps": [{"call": "files"}],
            },
            "services.files": {"io": "1ms", "zone": "c", "request": "100B", "response": "100B"},
            "services.near": {"io": "1ms", "zone": "b", "request": "100B", "response": "100B"},
            "traffic.users": {"to": "front", "from": {"zone": "a"}, "arrivals": {"once": "1s"}},
        }
        sized = {f"services.{name}.{direction}": size for name in ("files", "near")}
        alone = [{"traffic.users.to": "near"}, {"traffic.users.to": "files", "traffic.users.from": {"zone": "b"}}]
        slower_leg_s = max(mean_s(system | leg | sized) - mean_s(system | leg) for leg in alone)
        longest_alone_s = max(mean_s(system | leg | sized) for leg in alone)
        assert 0.8 * longest_alone_s <= mean_s(system | sized) <= 1.2 * (mean_s(system) + slower_leg_s), pair
    assert len(cases) == 16


CHAIN = {
    "services.front.steps": [{"call": "inner"}],
    "services.front.streams_uploads": True,
    "services.inner": {"profile": "haproxy", "bandwidth": "10Mbps", "steps": [{"call": "files"}]},
}


@pytest.mark.parametrize("transfer", [TWO_LEGS, UPLOAD], ids=["download", "upload"])
@pytest.mark.parametrize("slow", ["traffic.users", "services.inner", "services.files"])
def test_a_chain_of_proxies_takes_as_long_as_its_slowest_leg(slow, transfer):
    changes = transfer | CHAIN | {f"{slow}.bandwidth": "5Mbps"}
    assert mean_s(changes) == pytest.approx(2 * LEG_S, rel=0.02)


@pytest.mark.parametrize("unbuffered", ["front", "files"])
def test_a_download_is_streamed_beside_a_worker_that_sends_it(unbuffered):
    assert mean_s(TWO_LEGS | {f"services.{unbuffered}.buffering": False}) == pytest.approx(LEG_S, rel=0.02)


def test_a_streamed_upload_holds_the_worker_that_receives_it():
    changes = UPLOAD | {"services.files.bandwidth": None, "services.files.buffering": False}

    def handler_s(profile):
        return run_of(changes | {"services.front.profile": profile}).scope("service", "files").latency.mean_s

    assert handler_s("haproxy") == pytest.approx(LEG_S, rel=0.02)
    assert handler_s("nginx") < 0.1


def test_downloads_share_the_leg_to_their_users():
    changes = TWO_LEGS | {"traffic.users.bandwidth": None, "services.front.bandwidth": "10Mbps"}
    changes |= {"services.files.bandwidth": "20Mbps"}
    burst = {"traffic.users.arrivals": {"every": {"period": "1d", "at": "1s", "requests": 4}}}
    assert mean_s(changes | burst) == pytest.approx(4 * LEG_S, rel=0.05)


@pytest.mark.parametrize("transfer", [TWO_LEGS, UPLOAD], ids=["download", "upload"])
@pytest.mark.parametrize("slow", ["traffic.users", "services.files"])
@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_a_steady_transfer_reaches_no_read_timeout(transport, slow, transfer):
    changes = transfer | {"services.front.profile": "haproxy", f"{slow}.bandwidth": "400kbps"}
    changes |= {"services.front.calls.files.read_timeout": "2s", "services.front.keep_alive": "5s"}
    changes |= {"traffic.users.read_timeout": "2s", "traffic.users.transport": transport}
    assert mean_s(changes) == pytest.approx(100.0, rel=0.02)


def test_the_route_timeout_of_envoy_begins_after_the_upload():
    slow = UPLOAD | {"services.front.profile": "envoy", "traffic.users.bandwidth": "1Mbps"}
    assert mean_s(slow | {"services.files.io": "14s"}) == pytest.approx(54.0, rel=0.02)
    download = slow | {"services.files.io": "2s", "services.front.calls.files.timeout": "3s"}
    assert mean_s(download | {"services.files.response": "2MB"}) == pytest.approx(40.0 + 2.0 + 16.0, rel=0.02)
    assert outcomes(download | {"services.files.response": "15MB"}) == {"error"}
    assert outcomes(slow | {"services.files.io": "16s"}) == {"error"}


PLACED = {"traffic.users.from": {"zone": "a"}, "services.front.zone": "b", "services.files.zone": "c"}
PLACED |= {"nodes.office": {"zones": ["a"]}, "services.front.streams_uploads": True}


@pytest.mark.parametrize("transfer", [TWO_LEGS, UPLOAD], ids=["download", "upload"])
def test_a_body_continues_after_a_partition(transfer):
    cut = {"failures.cut": {"at": "3s", "for": "1s", "partition": [{"zone": "a"}, {"zone": "b"}]}}
    assert mean_s(transfer | PLACED | cut) == pytest.approx(LEG_S + 1.4, rel=0.05)


@pytest.mark.parametrize("transfer", [TWO_LEGS, UPLOAD], ids=["download", "upload"])
@pytest.mark.parametrize("at", ["3s", "7s"])
def test_a_crash_of_the_proxy_ends_its_transfers(at, transfer):
    changes = transfer | PLACED | {"traffic.users.bandwidth": "5Mbps", "failures.dies": {"at": at, "crash": "front"}}
    assert outcomes(changes) == {"reset"}


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("buffer", ["none", "20kB"])
def test_nothing_is_left_after_timeouts_retries_and_faults(buffer, seed, transport):
    sizes = {"lognormal": {"mean": "200kB", "cv": 2}}
    changes = TWO_LEGS | PLACED | CHAIN | {"services.files.request": sizes, "services.files.response": sizes}
    changes |= {
        "run.seed": seed,
        "run.duration": "6min",
        "network": {"across_zones": {"latency": "5ms", "loss": "0.5%"}, "transport": transport},
        "services.front.proxy_buffer": buffer,
        "services.inner.proxy_buffer": buffer,
        "services.inner.zone": "b",
        "services.inner.calls.files.timeout": "1s",
        "services.files.buffering": bool(seed % 2),
        "services.front.calls.inner": {"timeout": "1s", "retry": {"attempts": 2}, "hedge": {"after": "300ms"}},
        "traffic.users.arrivals": {"steps": [{"at": "0s", "rate": "3/s"}, {"at": "30s", "rate": "0/s"}]},
        "traffic.users.timeout": "2s",
        "failures.cut": {"at": "5s", "for": "2s", "partition": [{"zone": "a"}, {"zone": "b"}]},
        "failures.proxy": {"at": "12s", "for": "1s", "crash": "inner"},
        "failures.zone": {"at": "20s", "for": "1s", "outage": {"zone": "b"}},
    }
    stepping = sim.start(load(changes))
    stepping.env.run(until=300)
    state = stepping.env.tables.state
    assert [int(state[table]["used"]) for table in ("tasks", "calls", "transfers")] == [0, 0, 0]
    assert outcomes(changes) >= {"ok", "timeout"}


@pytest.mark.parametrize("transfer", [TWO_LEGS, UPLOAD], ids=["download", "upload"])
@pytest.mark.parametrize("profile", ["nginx", "haproxy"])
def test_explain_agrees(profile, transfer):
    changes = transfer | {"services.front.profile": profile}
    assert sim.explain(load(changes)).sources[0].latency_s == pytest.approx(mean_s(changes), rel=0.02)
