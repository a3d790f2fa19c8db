"""A slow client holds a blocking worker and counts against a proxy's total timeout, unless a buffer takes its bytes."""

import pytest

import sim
from sim.engine import simulate
from sim.model.steps.body import BodyTransfer
from tests.marks import slow_except, slow_for

SYSTEM = """
run: {duration: 10s, warmup: 0s, drain: 10min, replications: 1}
services: {app: {io: 1ms}}
traffic: {users: {to: app, arrivals: {once: 1s}, bandwidth: 20Mbps}}
"""
BYTES_PER_S, MIB = 2.5e6, 2**20
TRANSPORTS = slow_for(["ideal", "tcp"], ["tcp"])
BLOCKS = {"gunicorn": True, "gunicorn-gthread": True, "uvicorn": False, "go-net-http": False}
"""Whether a server's worker reads and writes on a blocking socket."""
PATHS = [
    (),
    ("haproxy",),
    ("envoy",),
    ("caddy",),
    ("nginx",),
    ("haproxy", "envoy"),
    ("haproxy", "nginx"),
    ("nginx", "envoy"),
]


def behind(*profiles):
    """Return the changes that put proxies before the service. The users call the first, which is named `proxy0`."""
    names = [*(f"proxy{number}" for number in range(len(profiles))), "app"]
    return {"traffic.users.to": names[0]} | {
        f"services.{name}": {"profile": profile, "steps": [{"call": callee}]}
        for name, profile, callee in zip(names, profiles, names[1:], strict=False)
    }


def load(changes):
    return sim.load_text(SYSTEM, "slow.yaml", changes)


def run_of(changes):
    return simulate(load(changes).resolve("baseline"))


def latency_s(changes):
    """Return the latency of the only request, or None if it fails."""
    users = run_of(changes).scope("source", "users")
    assert users.total.outcomes["ok"] + users.total.outcomes["error"] == 1
    return users.latency.mean_s if users.total.outcomes["ok"] else None


def worker_s(changes):
    return run_of(changes).scope("service", "app").latency.mean_s


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("direction", ["request", "response"])
@pytest.mark.parametrize("server", slow_for(BLOCKS, ["gunicorn-gthread", "uvicorn", "go-net-http"]))
def test_a_slow_client_holds_a_blocking_worker_unless_nginx_buffers(server, direction, transport):
    """The transfer takes 12 s, of which the buffers of two proxies and a socket can take 2.5 s."""
    system = {"services.app.profile": server, f"services.app.{direction}": "30MB", "traffic.users.transport": transport}
    for path in PATHS:
        run = run_of(system | behind(*path))
        assert run.scope("source", "users").latency.mean_s == pytest.approx(12.0, rel=0.01), path
        least_s, most_s = (9.4, 12.1) if BLOCKS[server] and "nginx" not in path else (0.0, 0.1)
        assert least_s <= run.scope("service", "app").latency.mean_s <= most_s, path


@pytest.mark.parametrize("size, measured_s", [("1MB", 0.0), ("3MB", 0.03), ("10MB", 1.87), ("20MB", 5.45)])
def test_socket_buffers_shorten_the_wait_of_a_worker_behind_haproxy(size, measured_s):
    """Measured with HAProxy 2.6.12 on the loopback interface of Linux 7.3, between a blocking server and a client that
    reads 2.5 MB/s. The buffers held 5.2 to 6.3 MB, a range of 0.5 s."""
    changes = behind("haproxy") | {"services.app.profile": "gunicorn", "services.app.response": size}
    assert worker_s(changes) == pytest.approx(measured_s, abs=0.5)


@pytest.mark.quick
@pytest.mark.parametrize("path, least, most", [((), 0.3, 1.0), (("haproxy",), 0.1, 1.0), (("nginx",), 0.0, 0.0)])
def test_slow_uploads_exhaust_sync_workers(path, least, most):
    """The uploads need four workers, and there are two."""
    changes = behind(*path) | {
        "run.duration": "2min",
        "services.app": {"profile": "gunicorn", "concurrency": {"threads": 2}, "io": "10ms", "request": "10MB"},
        "traffic.users.arrivals": "constant(1/s)",
        "traffic.users.timeout": "20s",
    }
    total = run_of(changes).scope("source", "users").total
    assert least <= total.outcomes["timeout"] / (total.offered - total.unfinished) <= most


QUEUED_UPLOAD = {
    "services.app": {
        "profile": "gunicorn",
        "endpoints": {"upload": {"request": "30MB", "steps": [{"io": "1ms"}]}, "slow": [{"io": "10s"}]},
    },
    "traffic.others": {"to": "app.slow", "arrivals": {"once": "0s"}},
}
"""The only worker is busy for the first 9 s of an upload of 12 s."""


def queued_upload(*profiles):
    return QUEUED_UPLOAD | behind(*profiles) | {f"services.proxy{len(profiles) - 1}.steps": [{"call": "app.upload"}]}


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_queued_upload_stalls_when_it_has_filled_the_buffers(transport):
    for path in PATHS[1:]:
        expected_s = 12.0 if "nginx" in path else 9.0 + 12.0 - len(path) * MIB / BYTES_PER_S
        changes = queued_upload(*path) | {"traffic.users.transport": transport}
        assert latency_s(changes) == pytest.approx(expected_s, rel=0.01), path


@pytest.mark.parametrize("caller, outcome", [("traffic.users", "timeout"), ("services.proxy0.calls.app", "error")])
def test_a_stalled_upload_is_a_silence(caller, outcome):
    for limit, expected in ("8s", outcome), ("9s", "ok"):
        run = run_of(queued_upload("haproxy") | {f"{caller}.read_timeout": limit})
        assert run.scope("source", "users").total.outcomes[expected] == 1


def test_small_messages_need_no_transfer_steps():
    (app,) = load({"services.app.profile": "gunicorn"}).resolve("baseline").services
    assert not any(isinstance(step, BodyTransfer) for step in app.endpoints[0].steps)


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("server", ["gunicorn", "uvicorn"])
@pytest.mark.parametrize("slow", ["traffic.users", "services.app"])
def test_only_a_total_timeout_ends_a_steady_download(slow, server, transport):
    """The download takes 80 s: longer than nginx's read timeout, and than Envoy's route timeout."""
    system = {"services.app.profile": server, "services.app.response": "100MB", "traffic.users.transport": transport}
    system |= {f"{slow}.bandwidth": "10Mbps"}
    for path in PATHS:
        is_shielded = slow == "traffic.users" and path == ("nginx", "envoy")
        expected_s = None if "envoy" in path and not is_shielded else pytest.approx(80.0, rel=0.01)
        assert latency_s(system | behind(*path)) == expected_s, path


@pytest.mark.quick
def test_the_route_timeout_ends_when_envoy_has_read_the_response():
    def with_size(size_bytes):
        return latency_s(behind("envoy") | {"services.app.response": f"{size_bytes:.0f}B"})

    longest_bytes = 15.0 * BYTES_PER_S + MIB
    assert with_size(longest_bytes - 50e3) == pytest.approx(15.4, abs=0.02)
    assert with_size(longest_bytes + 50e3) is None


def test_the_route_timeout_frees_the_client_and_the_worker():
    changes = behind("envoy") | {"services.app.profile": "gunicorn", "services.app.response": "100MB"}
    stepping = sim.start(load(changes | {"run.duration": "1min"}))
    state = stepping.env.tables.state
    stepping.env.run(until=15.9)
    assert int(state["tasks"]["used"]) == 2
    stepping.env.run(until=16.1)
    assert [int(state[table]["used"]) for table in ("tasks", "calls", "transfers")] == [0, 0, 0]


def test_backpressure_follows_a_changing_rate():
    """Alone, each download takes 10 s. The second begins after 1 s, so that each takes 19 s."""
    changes = behind("envoy") | {"services.app.response": "25MB", "services.proxy0.bandwidth": "20Mbps"}
    changes |= {"traffic.users.bandwidth": None}
    assert latency_s(changes) == pytest.approx(10.0, rel=0.01)
    assert latency_s(changes | {"traffic.others": {"to": "proxy0", "arrivals": {"once": "2s"}}}) is None


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("server", ["gunicorn", "uvicorn"])
@pytest.mark.parametrize("slow", ["traffic.users", "services.app"])
@pytest.mark.parametrize("key", ["timeout", "read_timeout"])
def test_the_timeouts_of_an_attempt_let_a_steady_download_pass(key, slow, server, transport):
    """Envoy's `per_try_timeout` "only applies before any part of the response is sent to the downstream" (FAQ)."""
    system = {"services.app.profile": server, "services.app.response": "15MB", f"{slow}.bandwidth": "10Mbps"}
    system |= {"traffic.users.transport": transport, "defaults.calls": {key: "2s"}, f"traffic.users.{key}": "none"}
    for path in PATHS[1:]:
        assert latency_s(system | behind(*path)) == pytest.approx(12.0, rel=0.01), path
        assert latency_s(system | behind(*path) | {"services.app.io": "3s"}) is None, path


def test_the_timeout_of_a_proxy_ends_a_download_that_stalls():
    changes = behind("haproxy") | {"services.app.response": "15MB", "services.app.bandwidth": "10Mbps"}
    changes |= {"services.proxy0.zone": "a", "services.app.zone": "b", "services.proxy0.calls.app.timeout": "2s"}
    cut = {"at": "5s", "partition": [{"zone": "a"}, {"zone": "b"}]}
    assert latency_s(changes | {"failures.cut": cut | {"for": "1s"}}) is not None
    assert latency_s(changes | {"failures.cut": cut | {"for": "1min"}}) is None


@pytest.mark.parametrize(
    "limits, succeeds",
    [
        ({"timeout": "30s"}, False),
        ({"timeout": "1min"}, True),
        ({"total_timeout": "none"}, True),
        ({"timeout": "30s", "total_timeout": "1min"}, True),
    ],
)
def test_a_timeout_that_replaces_the_route_timeout_limits_the_download(limits, succeeds):
    changes = behind("envoy") | {"services.app.response": "100MB", "services.proxy0.calls.app": limits}
    assert latency_s(changes) == (pytest.approx(40.0, rel=0.01) if succeeds else None)


def test_the_breakdown_of_a_download_with_backpressure_names_the_network():
    changes = behind("haproxy") | {"services.app.profile": "gunicorn", "services.app.response": "30MB"}
    parts = sim.run(load(changes), workers=1).select(source="users").breakdown().table().reset_index()
    assert parts[parts.activity == "network"].value.sum() == pytest.approx(12.0, rel=0.01)


SLOW_LEGS = {
    "bandwidth": {"bandwidth": "20Mbps", "latency": "5ms"},
    "window": {"bandwidth": "10Gbps", "latency": "200ms"},
    "loss": {"bandwidth": "1Gbps", "latency": "5ms", "loss": "1%"},
}


@pytest.mark.parametrize("link", slow_except(SLOW_LEGS, ["bandwidth"]))
@pytest.mark.parametrize("direction", ["request", "response"])
@pytest.mark.parametrize("server", ["gunicorn", "go-net-http"])
@pytest.mark.parametrize("path", slow_except(PATHS[1:], [("haproxy",), ("haproxy", "envoy")]), ids="-".join)
def test_the_breakdown_charges_a_transfer_to_its_slow_leg(path, server, direction, link):
    """The slow link lies before each of the services in turn. A blocking worker's transfer is a step of its own."""
    names = [*(f"proxy{number}" for number in range(len(path))), "app"]
    system = behind(*path) | {"services.app.profile": server, f"services.app.{direction}": "20MB"}
    system |= {"network.across_zones": SLOW_LEGS[link], "network.transport": "tcp"}
    system |= {"traffic.users.bandwidth": None, "traffic.users.from": {"zone": "far"}}
    for position, (caller, callee) in enumerate(zip(["users", *names], names, strict=False)):
        changes = dict(system)
        for index, name in enumerate(names):
            changes[f"services.{name}.zone"] = "far" if index < position else "near"
        parts = sim.run(load(changes), workers=1).select(source="users").breakdown().table().reset_index()
        in_network = parts[(parts.activity == "network") & ~parts.detail.isin(["upload", "download"])]
        elsewhere = in_network[(in_network.place != callee) | ~in_network.detail.str.endswith(f"from {caller}")]
        assert elsewhere.value.sum() < 0.01 * parts.value.sum(), (callee, elsewhere[["place", "detail", "value"]])
