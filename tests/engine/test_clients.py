"""Default behaviour of real client libraries (`sim.model.policies.clients`), as their sources define it."""

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.policies.clients import Tcp
from sim.scenario import load_text

pytestmark = pytest.mark.quick

SCENARIO = """
scenario: s
run: {duration: 2s, warmup: 0s, drain: 20s}
nodes: {app: {count: 2}}
network: {same_zone: {latency: 1ms}, transport: HOW}
services:
  web: {nodes: app, instances: 1, steps: [{parallel: {times: 500, of: [{call: stock}]}}]}
  stock: {nodes: app, instances: 1, io: 100ms}
traffic: {users: {to: web, arrivals: constant(0.7/s)}}
"""


@pytest.mark.parametrize("how, rounds", [("grpc-go", 1), ("{grpc-go: {streams: 100}}", 5)])
def test_a_server_of_grpc_go_sets_no_limit_of_streams(how: str, rounds: int) -> None:
    """500 calls at once over one connection. grpc-go's client drops its limit of 100 when the server's settings come
    without one (`handleSettings`)."""
    latency = simulate(load_text(SCENARIO.replace("HOW", how), "s.yaml").resolve("baseline")).scope("source", "users")
    assert latency.total.outcomes["ok"] == 1
    assert np.floor(latency.latency.max_s / 0.1) == rounds


def test_when_go_probes_a_silent_connection() -> None:
    """net/http/transport.go: `KeepAlive: 30 * time.Second`. Up to Go 1.22 that is both times, since 1.23 the first."""
    times = {version: Tcp(**Tcp.versions[f"go-net-http@{version}"]) for version in ("1.22", "1.23")}
    assert [(t.keep_alive_s, t.keep_alive_every_s) for t in times.values()] == [(30.0, 30.0), (30.0, 15.0)]


def test_grpc_leaves_probes_to_linux() -> None:
    """tcp(7): tcp_keepalive_time 7200, tcp_keepalive_intvl 75, tcp_keepalive_probes 9."""
    grpc = Tcp(**Tcp.versions["grpc-go@1.60"])
    assert (grpc.keep_alive_s, grpc.keep_alive_every_s, grpc.keep_alive_probes) == (7200.0, 75.0, 9)
