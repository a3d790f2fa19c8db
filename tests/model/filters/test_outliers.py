"""Outlier detection: the rows of Envoy's source (`outlier_detection_impl.cc`) and of gRPC's proposal A50."""

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from sim.kernel.state.codes import CANCELLED, ERROR, OK, REFUSED, SHED, TIMEOUT
from sim.model.filters.outliers import success_rate_threshold
from sim.model.filters.outliers_envoy import EnvoyOutlierDetection
from sim.model.filters.outliers_grpc import GrpcOutlierDetection
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

ALL = list(range(10))


def envoy(servers: int = 10, **values: Any) -> ByHand:
    client = ByHand(EnvoyOutlierDetection, servers, **values)
    assert client.left(0.0) == client.listed
    return client


def returns_at(client: ByHand, server: int, sweeps: range) -> int:
    """The first of these times at which a server is used again."""
    return next(now for now in sweeps if server in client.left(float(now)))


def check_five_errors_in_a_row_eject_at_once() -> None:
    client = envoy()
    client.fails(4)
    client.answers(1)
    client.fails(4)
    assert client.left(0.0) == ALL
    client.fails(1)
    assert client.left(0.0) == ALL[1:]


def test_gateway_errors_are_counted_apart_from_status_500() -> None:
    """`putHttpResponseCode`: a 500 resets the count of consecutive gateway failures, and so does a success."""
    client = envoy(errors=0, gateway_errors=3)
    for outcome in (ERROR, ERROR, ERROR, REFUSED, SHED, ERROR, TIMEOUT, REFUSED, OK, REFUSED, SHED):
        client.answers(1, outcome)
    assert client.left(0.0) == ALL
    client.answers(1, TIMEOUT)
    assert client.left(0.0) == ALL[1:]


def check_a_server_returns_at_a_sweep() -> None:
    """Times 1, 2, 3 … 10 half minutes, rounded up to the next sweep at a multiple of 10 s."""
    client, now, waits = envoy(), 0.0, []
    for _ in range(12):
        client.fails(5, now + 1.0)
        back = returns_at(client, 0, range(int(now) + 2, int(now) + 400))
        waits.append(back - now)
        now = float(back)
    assert waits == [40.0, 70.0, 100.0, 130.0, 160.0, 190.0, 220.0, 250.0, 280.0, 310.0, 310.0, 310.0]


def check_good_sweeps_shorten_the_next_time() -> None:
    """Ejected for 30 and 60 s; then one or two sweeps without an ejection pass before the third time."""
    for quiet_s, wait_s in ((1.0, 100.0), (11.0, 70.0), (21.0, 40.0), (31.0, 40.0)):
        client = envoy()
        client.fails(5, 1.0)
        assert returns_at(client, 0, range(2, 100)) == 40
        client.fails(5, 41.0)
        back = returns_at(client, 0, range(42, 200))
        assert back == 110
        client.fails(5, back + quiet_s)
        assert returns_at(client, 0, range(int(back + quiet_s), 999)) == back + int(quiet_s) // 10 * 10 + wait_s


def check_instances_sweep_at_times_of_their_own() -> None:
    for kind in (EnvoyOutlierDetection, GrpcOutlierDetection):
        times = set()
        for number in range(5):
            client = ByHand(kind, 10, next=0.0)
            client.client_number, client.seed = number, np.uint64(number)
            client.left(0.0)
            times.add(client.client.next)
            assert 0.0 < client.client.next < 10.0
        assert len(times) == 5


def check_a_tenth_may_be_out() -> None:
    """One of ten, and none of nine; or one of any number, as before Envoy 1.28."""
    for servers, values, out in ((9, {}, 0), (10, {}, 1), (19, {}, 1), (20, {}, 2), (3, {"at_least_one": True}, 1)):
        client = envoy(servers, **values)
        for server in range(3):
            client.fails(5, server=server)
        assert len(client.left(0.0)) == servers - out


def check_the_threshold_is_below_the_mean() -> None:
    """Successes of 50, 100, 100, 100 and 100 %: the mean is 90 %, the deviation 20 %, the threshold 52 %."""
    client = ByHand(EnvoyOutlierDetection, 5)
    for server, good in zip(client.servers, (50, 100, 100, 100, 100), strict=True):
        server.good, server.bad = good, 100 - good
    assert success_rate_threshold(client.client, client.servers, False) == pytest.approx(52.0)


def swept(kind: Any, bad: int, each: int = 100, **values: Any) -> int:
    """How many of ten servers are out after a sweep. Each gave `each` answers, the first `bad` errors among them."""
    client = ByHand(kind, 10, **values)
    client.left(0.0)
    for server in ALL:
        for number in range(each):
            client.answers(1, ERROR if server == 0 and number < bad else OK, 1.0, server)
            client.servers[server].failures = 0
    assert client.left(9.9) == ALL
    return 10 - len(client.left(10.0))


def check_sweeps_eject_who_succeeds_too_rarely() -> None:
    for kind in (EnvoyOutlierDetection, GrpcOutlierDetection):
        assert swept(kind, 2) == 1  # 2 % is far from what the others have
        assert swept(kind, 0) == 0
        assert swept(kind, 50, 99) == 0  # 99 requests are too few
        assert swept(kind, 50, servers=11) == 0
        client = ByHand(kind, 10)
        for now in (1.0, 11.0):  # 60 in each of two intervals are too few
            client.left(now)
            for server in ALL * 30:
                client.answers(1, ERROR if server == 0 else OK, now, server)
                client.answers(1, OK, now, server)
        assert client.left(20.0) == ALL


def check_shares_of_failures() -> None:
    """Not enforced by default. Envoy ejects at 85 %, gRPC only above."""
    off = {"deviations": 99.0}
    assert swept(EnvoyOutlierDetection, 90, **off) == swept(GrpcOutlierDetection, 90, **off) == 0
    on = off | {"failures": 0.85}
    assert (
        swept(EnvoyOutlierDetection, 84, **on),
        swept(EnvoyOutlierDetection, 85, **on),
        swept(GrpcOutlierDetection, 85, **on),
        swept(GrpcOutlierDetection, 86, **on),
    ) == (
        0,
        1,
        0,
        1,
    )
    assert (swept(EnvoyOutlierDetection, 49, 49, **on), swept(EnvoyOutlierDetection, 50, 50, **on)) == (0, 1)


def check_envoy_panics() -> None:
    """With less than half of the servers healthy it uses all of them, also those that health checks found dead."""
    client = envoy(share=1.0)
    for server in range(5):
        client.fails(5, server=server)
    assert client.left(0.0) == ALL[5:]
    client.fails(5, server=5)
    assert client.left(0.0) == ALL
    assert envoy().left(0.0, ALL[6:]) == ALL
    assert envoy(panic=0.0).left(0.0, ALL[6:]) == ALL[6:]


def check_cancelled_calls() -> None:
    """Envoy does not count them; for gRPC they have failed."""
    client = envoy()
    client.answers(9, CANCELLED)
    assert client.left(0.0) == ALL
    client = ByHand(GrpcOutlierDetection, 10)
    client.left(0.0)
    client.answers(9, CANCELLED)
    assert client.servers[0].bad == 9


def check_who_leaves_the_list_is_forgotten() -> None:
    client = envoy()
    client.fails(5)
    assert client.left(1.0) == ALL[1:]
    client.listed, client.version = ALL[1:], 2
    assert client.left(2.0) == ALL[1:]
    client.fails(5, 2.5)
    client.listed, client.version = ALL, 3
    assert client.left(3.0) == ALL
    client.fails(5, 3.0, server=1)
    assert client.left(3.0) == [0, *ALL[2:]]


def check_grpc_may_always_eject_one() -> None:
    """And a second one only while fewer than 10 % are out."""
    for servers, out in ((5, 1), (10, 1), (11, 2)):
        client = ByHand(GrpcOutlierDetection, servers, deviations=0.1, requests=10)
        client.left(0.0)
        for server in range(servers):
            client.answers(10, int(server < 2), 1.0, server)
        assert len(client.left(10.0)) == servers - out


def check_servers_return_at_sweeps() -> None:
    """A server that is ejected by the sweep after its return is out for longer each time."""
    for kind in (EnvoyOutlierDetection, GrpcOutlierDetection):
        client, now = ByHand(kind, 10), 0
        for back in (40, 110, 210):
            client.left(float(now))
            for server in ALL:
                for _ in range(50):
                    client.answers(1, int(server == 0), now + 1.0, server)
                    client.answers(1, OK, now + 1.0, server)
            assert returns_at(client, 0, range(now + 10, 999)) == back
            now = back


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    (
        "_envoy",
        "EnvoyOutlierDetection.on_response",
        "== client.errors",
        ">= client.errors - 1",
        check_five_errors_in_a_row_eject_at_once,
    ),
    ("", "ejection_time", "* server.times", "", check_a_server_returns_at_a_sweep),
    ("_envoy", "run_due_sweeps", "server.times -= 1", "pass", check_good_sweeps_shorten_the_next_time),
    ("", "schedule_first_sweep", "uniform(seed, 0)", "0.5", check_instances_sweep_at_times_of_their_own),
    ("_envoy", "eject_host", "(client.ejected + 1)", "client.ejected", check_a_tenth_may_be_out),
    ("", "success_rate_threshold", "squares / count)", "squares / (count - 1))", check_the_threshold_is_below_the_mean),
    ("_envoy", "run_due_sweeps", "server.good = server.bad = 0", "pass", check_sweeps_eject_who_succeeds_too_rarely),
    (
        "_grpc",
        "run_due_sweeps",
        "server.bad / calls > client",
        "server.bad / calls >= client",
        check_shares_of_failures,
    ),
    ("_envoy", "EnvoyOutlierDetection.candidates", "count < client.panic", "count <= client.panic", check_envoy_panics),
    ("_envoy", "EnvoyOutlierDetection.on_response", " or outcome == CANCELLED", "", check_cancelled_calls),
    (
        "_grpc",
        "eject_host",
        "client.ejected < 100.0",
        "(client.ejected + 1) < 100.0",
        check_grpc_may_always_eject_one,
    ),
    ("_grpc", "run_due_sweeps", "client.next >= server.until - TINY", "True", check_servers_return_at_sweeps),
    ("_envoy", "run_due_sweeps", " and server.until < client.next", "", check_servers_return_at_sweeps),
]


@pytest.mark.parametrize("module, function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(module: str, function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant(f"sim.model.filters.outliers{module}", function, right, wrong)), pytest.raises(AssertionError):
        check()
