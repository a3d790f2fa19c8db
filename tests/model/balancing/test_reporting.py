"""Policies based on servers' load reports, rule by rule: gRPC's weighted round robin, Prequal, C3 and idle queues."""

from collections import Counter
from collections.abc import Callable
from types import SimpleNamespace

import numpy as np
import pytest

from sim.kernel.state.codes import ERROR, OK, REFUSED
from sim.model.balancing.elasticsearch_adaptive import server_rank
from tests.model.balancing.client import Client, says
from tests.validation.reference.kernel_mutants import Mutant, planted

# gRPC's weighted round robin ----------------------------------------------------------------------------------------


def answer(client: Client, rates: dict[int, float], utilization: float = 0.5, errors: float = 0.0) -> None:
    """Answers come from servers of these rates."""
    for endpoint, rate in rates.items():
        report = says(utilization=utilization, rate=rate, errors=errors)
        client.ask("on_response", endpoint=endpoint, outcome=0, report=report)


def picks(client: Client, count: int) -> list[int]:
    """How many requests each of three servers gets, from the first server of a round on."""
    client.pick()
    client.client.sequence = -1
    found = Counter(client.pick() for _ in range(count))
    return [found[endpoint] for endpoint in range(3)]


def weighted(rates: dict[int, float]) -> Client:
    """A client that has heard of these rates for ten seconds."""
    client = Client("grpc_weighted_round_robin", 3)
    for client.now in (100.0, 110.0):
        answer(client, rates)
    return client


def check_weights() -> None:
    """grpc-go, `scheduler_test.go` and `balancer_test.go`: the same cases."""
    assert picks(weighted({0: 400.0, 1: 200.0, 2: 100.0}), 700) == [400, 200, 100]
    assert picks(weighted({0: 300.0, 2: 100.0}), 600) == [300, 200, 100]  # who has no weight gets the mean
    assert picks(weighted({0: 300.0}), 600) == [200, 200, 200]  # one weight is none


def check_utilization() -> None:
    """The same rate at 90 and at 30 % of the CPU; half of the requests fail."""
    client = weighted({2: 100.0})
    for endpoint, utilization, errors in ((0, 0.9, 0.0), (1, 0.3, 0.0), (2, 0.4, 50.0)):
        client.now = 100.0
        answer(client, {endpoint: 100.0}, utilization, errors)
        client.now = 110.0
        answer(client, {endpoint: 100.0}, utilization, errors)
    assert picks(client, 500) == [100, 300, 100]


def check_times() -> None:
    """Weights count after ten seconds of reports, and expire three minutes after the last; each second they are new."""
    client = weighted({0: 400.0, 1: 200.0, 2: 100.0})
    client.now = 109.9
    assert picks(client, 600) == [200, 200, 200]
    client.now = 110.5
    assert picks(client, 600) == [200, 200, 200]
    client.now = 110.95
    assert picks(client, 700) == [400, 200, 100]
    client.now = 290.0
    assert picks(client, 600) == [200, 200, 200]


def check_connections() -> None:
    """Who has lost its connection begins anew."""
    client = weighted({0: 400.0, 1: 200.0, 2: 100.0})
    client.ask("on_response", endpoint=0, outcome=REFUSED, report=says())
    answer(client, {0: 400.0})
    assert picks(client, 900) == pytest.approx([300, 400, 200], abs=1)


def check_median() -> None:
    """Envoy, `client_side_weighted_round_robin_lb_test.cc`: a server without a weight gets the median of the others."""
    client = Client("envoy_weighted_round_robin", 4)
    for client.now in (100.0, 110.0):
        answer(client, {0: 400.0, 1: 200.0, 2: 100.0}, errors=90.0)
    found = Counter(client.pick() for _ in range(900))
    assert [found[endpoint] for endpoint in range(4)] == pytest.approx([400, 200, 100, 200], abs=1)
    answer(client, {3: 100.3})
    client.now = 120.0
    client.pick()
    assert [server.weights for server in client.servers] == [800, 400, 200, 200]


# Prequal ------------------------------------------------------------------------------------------------------------


def prequal(*reports: tuple[int, float], servers: int = 100, **given: float) -> Client:
    """A client that has heard, one millisecond after the other, from servers 0, 1 … with so many requests and such a
    latency."""
    client = Client("prequal", servers, evict=0, **given)
    for endpoint, (present, latency_s) in enumerate(reports):
        client.now += 0.001
        client.ask("on_report", endpoint=endpoint, report=says(present=present, latency_s=latency_s))
    return client


def kept(client: Client) -> list[int]:
    return sorted(client.client.entries[: client.client.size])


def check_choice() -> None:
    """The fastest cold server; where all are hot, the one with the fewest requests."""
    assert prequal((9, 0.01), (2, 0.5), (3, 0.2), hot=0.5).pick() == 2
    assert prequal((9, 0.01), (8, 0.9), (7, 0.5), hot=0.0).pick() == 2


def check_reuse() -> None:
    """(1 + 1) ÷ ((1 − 16/n) · 3 − 1) uses; each counts as one request more at the server."""
    uses = {n: Client("prequal", n).client.uses for n in (24, 50, 100, 1000)}
    assert uses == pytest.approx({24: 16.0, 50: 1.923, 100: 1.316, 1000: 1.025}, abs=0.001)
    client = prequal((1, 0.1), (1, 0.2), (3, 0.3), servers=10, hot=0.5)
    assert [client.pick() for _ in range(3)] == [0, 1, 0]


def check_pool() -> None:
    """One report a server; the oldest leaves a full pool, and any after a second; a failure removes its server's."""
    client = prequal(*[(1, 0.1)] * 18)
    assert kept(client) == list(range(2, 18))
    client.ask("on_report", endpoint=7, report=says(present=1))
    assert kept(client) == list(range(2, 18))
    client.ask("on_response", endpoint=6, outcome=OK)
    client.ask("on_response", endpoint=7, outcome=ERROR)
    assert 6 in kept(client) and 7 not in kept(client)
    client.now = 1.0105
    client.pick()
    assert set(kept(client)) <= set(range(10, 18))


def check_evictions() -> None:
    """Each request drops one report: in turn the oldest, and the worst. The second request goes to server 5, which has
    then more requests than the others."""
    client = prequal(*[(1, 0.01 * (endpoint % 5)) for endpoint in range(10)], servers=10)
    client.client.evict = 1
    client.pick()
    assert kept(client) == [1, 2, 3, 4, 5, 6, 7, 8, 9]
    client.pick()
    assert kept(client) == [1, 2, 3, 4, 6, 7, 8, 9]


def check_probes() -> None:
    """Three different servers, each as often as the others."""
    client, found = Client("prequal", 5), Counter[int]()
    for seed in range(2000):
        asked = [client.ask("probe", seed=np.uint64(seed), number=number) for number in range(4)]
        assert asked.pop() == -1 and len(set(asked)) == 3
        found.update(asked)
    assert all(count == pytest.approx(1200, abs=120) for count in found.values())


# C3 and idle queues -------------------------------------------------------------------------------------------------


def check_rank() -> None:
    """One open request, five servers, a queue of 2, 10 ms and 4 ms: as issue 24915 of Elasticsearch has the formula."""
    server = SimpleNamespace(answers=1, outstanding=1, queue=2.9, response_ms=10.0, service_ms=4.0)
    assert (server_rank(server, 5, True), server_rank(server, 5, False)) == (2054.0, 2048.0)


def check_c3() -> None:
    """Servers without data come first, in turn; then the best; each pick moves the others towards it."""
    client = Client("elasticsearch_adaptive", 3)
    assert sorted(client.send() for _ in range(3)) == [0, 1, 2]
    for endpoint, waiting, service_s in ((0, 9, 0.02), (1, 0, 0.01), (2, 4, 0.01)):
        report = says(waiting=waiting, service_s=service_s)
        client.ask("on_response", started=client.now - 0.1, endpoint=endpoint, outcome=0, report=report)
    assert client.pick() == 1
    assert client.servers[0].queue == pytest.approx(9 - 0.3 * 5)
    assert client.servers[0].service_ms == pytest.approx(20 - 0.3 * 5)
    assert client.servers[1].queue == 0.0


def check_idle_queue() -> None:
    """The first that has reported and is in the view; once for each report; else any."""
    client = Client("join_idle_queue_reported", 4)
    for endpoint in (2, 0, 2, 3):
        client.ask("on_idle", endpoint=endpoint)
    client.view = [0, 1, 3]
    assert client.pick() == 0
    client.view = [0, 1, 2, 3]
    client.ask("on_idle", endpoint=1)
    assert [client.pick() for _ in range(3)] == [2, 3, 1]
    assert {client.pick() for _ in range(50)} == {0, 1, 2, 3}


# Planted mistakes ---------------------------------------------------------------------------------------------------

GRPC, PREQUAL = "sim.model.balancing.grpc_weighted_round_robin", "sim.model.balancing.prequal"
ENVOY = "sim.model.balancing.envoy_weighted_round_robin"
C3, IDLE = "sim.model.balancing.elasticsearch_adaptive", "sim.model.balancing.join_idle_queue_reported"
MISTAKES: list[tuple[Callable[[], None], Mutant]] = [
    (check_weights, Mutant(GRPC, "scale_weights", "count < 2", "count < 3")),
    (check_weights, Mutant(GRPC, "scale_weights", "total / max(count, 1)", "most")),
    (check_utilization, Mutant(GRPC, "GrpcWeightedRoundRobin.on_response", "report.errors / report.rate", "0.0")),
    (check_times, Mutant(GRPC, "has_valid_weight", ">= client.expiration", "< 0.0")),
    (check_times, Mutant(GRPC, "record_weight", "if server.reports else now", "")),
    (check_connections, Mutant(GRPC, "GrpcWeightedRoundRobin.on_response", "servers[endpoint].reports = 0", "pass")),
    (check_median, Mutant(ENVOY, "median_weight", "(lower + upper) // 2", "1.0")),
    (check_median, Mutant(ENVOY, "EnvoyWeightedRoundRobin.on_response", "int(report.rate", "(report.rate")),
    (
        check_choice,
        Mutant(PREQUAL, "is_better_probe_result", "return two.present > limit", "return one.latency_s < two.latency_s"),
    ),
    (check_reuse, Mutant(PREQUAL, "Prequal.pick", "server.present += 1", "pass")),
    (check_reuse, Mutant(PREQUAL, "Prequal.on_view_change", "(1.0 + client.reuse)", "1.0")),
    (check_pool, Mutant(PREQUAL, "Prequal.on_report", "index = oldest", "index = 0")),
    (check_pool, Mutant(PREQUAL, "Prequal.on_response", "if outcome else 0", "")),
    (check_evictions, Mutant(PREQUAL, "Prequal.pick", "client.evicted % 2 == 0", "True")),
    (check_probes, Mutant("sim.model.balancing.shared", "draw_without_replacement", "position = earlier\n", "pass\n")),
    (check_rank, Mutant(C3, "server_rank", "server.outstanding * known", "server.outstanding")),
    (check_c3, Mutant(C3, "update_averages", "ALPHA if server.answers else 1.0", "1.0")),
    (check_idle_queue, Mutant(IDLE, "JoinIdleQueueReported.on_idle", "if servers[endpoint].queued:", "if False:")),
]


@pytest.mark.parametrize("check", {check.__name__: check for check, _ in MISTAKES}.values(), ids=lambda c: c.__name__)
def test_the_rules(check: Callable[[], None]) -> None:
    check()


@pytest.mark.parametrize("check, mistake", MISTAKES)
def test_a_mutant_is_caught(check: Callable[[], None], mistake: Mutant) -> None:
    with planted(mistake), pytest.raises((AssertionError, IndexError)):
        check()
