"""Linkerd's consecutive failures and Finagle's failure accrual, rule by rule of their sources."""

from collections.abc import Callable

import numpy as np
import pytest

from sim.engine import simulate
from sim.kernel.state.codes import CANCELLED, ERROR
from sim.model.filters.finagle import FinagleFailureAccrual
from sim.model.filters.linkerd import LinkerdFailureAccrual
from sim.scenario import load_text
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def sends(client: ByHand, now: float) -> None:
    client.ask("on_send", now=now, endpoint=0)


def check_linkerd_shuts_a_server_out_after_seven_failures() -> None:
    linkerd = ByHand(LinkerdFailureAccrual, 3)
    assert linkerd.left(0.0) == [0, 1, 2]
    linkerd.fails(6)
    linkerd.answers(1)
    linkerd.fails(6)
    assert linkerd.left(0.0) == [0, 1, 2]
    linkerd.fails(1)
    assert linkerd.left(0.0) == [1, 2]


def check_one_request_a_back_off_reaches_a_dead_server() -> None:
    """Back-offs of 1, 2, 4 … 60 s without jitter."""
    linkerd, now, waits = ByHand(LinkerdFailureAccrual, 3, jitter=0.0), 0.0, []
    linkerd.left(now)
    linkerd.fails(7, now)
    for _ in range(8):
        wait = next(wait for wait in range(1, 99) if 0 in linkerd.left(now + wait))
        waits.append(wait)
        now += wait
        sends(linkerd, now)
        assert linkerd.left(now) == [1, 2]
        linkerd.fails(1, now)
    assert waits == [1, 2, 4, 8, 16, 32, 60, 60]


def check_linkerd_ignores_answers_while_a_server_is_out() -> None:
    linkerd = ByHand(LinkerdFailureAccrual, 3, jitter=0.0)
    linkerd.left(0.0)
    linkerd.fails(7)
    linkerd.answers(9, now=0.9)
    assert linkerd.left(0.9) == [1, 2]
    linkerd.answers(1, now=1.0)  # late, but nothing else has come since then
    assert linkerd.left(1.0) == [0, 1, 2]


def check_a_cancelled_trial_is_followed_by_another() -> None:
    for kind, failures, now in ((LinkerdFailureAccrual, 7, 2.0), (FinagleFailureAccrual, 5, 5.0)):
        client = ByHand(kind, 3)
        client.left(0.0)
        client.fails(failures)
        assert client.left(now) == [0, 1, 2]
        sends(client, now)
        assert client.left(now) == [1, 2]
        client.answers(1, CANCELLED, now + 0.1, started=now)
        assert client.left(now + 0.1) == [0, 1, 2]


def check_jitter_adds_up_to_a_half() -> None:
    waits = []
    for seed in range(400):
        client = ByHand(LinkerdFailureAccrual, 3)
        client.left(0.0)
        for _ in range(7):
            client.ask("on_response", now=0.0, started=0.0, endpoint=0, outcome=ERROR, seed=np.uint64(seed))
        waits.append(client.servers[0].until)
    assert 1.0 <= min(waits) < 1.02
    assert 1.48 < max(waits) <= 1.5


def check_finagle_takes_five_failures() -> None:
    """The server is dead for 5 s, and after a failed trial for 5 to 10."""
    finagle = ByHand(FinagleFailureAccrual, 3)
    finagle.left(0.0)
    finagle.fails(4)
    finagle.answers(1)
    finagle.fails(4)
    assert finagle.left(0.0) == [0, 1, 2]
    finagle.fails(1)
    assert (finagle.left(4.9), finagle.left(5.0)) == ([1, 2], [0, 1, 2])
    sends(finagle, 5.0)
    finagle.fails(1, 5.0)
    assert (finagle.left(9.9), finagle.left(15.0)) == ([1, 2], [0, 1, 2])
    sends(finagle, 15.0)
    finagle.answers(1, now=15.0)
    finagle.fails(4, 15.0)
    assert finagle.left(15.0) == [0, 1, 2]


def check_finagle_judges_the_share_of_successes() -> None:
    """One request a second, and each n-th fails. With w = exp(-1/30), the average after k failures is
    1 - (1 - w)(1 - w^(nk)) / (1 - w^n). It is below 80 % after 16 s for n = 2, but the server has to be known for 30 s;
    after 44 s for n = 4; and never for n = 6."""
    for each, expected in ((2, 32), (4, 44), (6, 0)):
        finagle = ByHand(FinagleFailureAccrual, 3)
        finagle.left(0.0)
        dead_at = 0
        for second in range(1, 99):
            finagle.answers(1, ERROR if second % each == 0 else 0, float(second))
            if not dead_at and finagle.left(float(second)) != [0, 1, 2]:
                dead_at = second
        assert dead_at == expected


def check_finagle_uses_dead_servers_if_all_are() -> None:
    finagle = ByHand(FinagleFailureAccrual, 2)
    finagle.left(0.0)
    for server in (0, 1):
        finagle.fails(5, server=server)
    assert finagle.left(0.0) == [0, 1]


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("linkerd", "LinkerdFailureAccrual.on_response", "server.state = server.failures = ", "server.state = ", CHECKS[0]),
    ("linkerd", "LinkerdFailureAccrual.on_send", "= PROBING", "= OUT", CHECKS[1]),
    ("linkerd", "LinkerdFailureAccrual.on_response", "or now < server.until", "", CHECKS[2]),
    ("linkerd", "LinkerdFailureAccrual.on_response", "if outcome == CANCELLED", "if False", CHECKS[3]),
    ("linkerd", "LinkerdFailureAccrual.on_response", "client.jitter * ", "", CHECKS[4]),
    ("finagle", "FinagleFailureAccrual.on_response", "server.failures = 0", "pass", CHECKS[5]),
    ("finagle", "FinagleFailureAccrual.on_response", "now - server.since >= client.window and", "", CHECKS[6]),
    ("finagle", "FinagleFailureAccrual.candidates", "count if count > 0 else len(view)", "count", CHECKS[7]),
]


@pytest.mark.parametrize("module, function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(module: str, function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant(f"sim.model.filters.{module}", function, right, wrong)), pytest.raises(AssertionError):
        check()


SCENARIO = """
scenario: s
run: {duration: 100s, warmup: 0s, drain: 1s, replications: 1}
services: {api: {instances: 10, io: 1ms}}
traffic: {user: {to: api, arrivals: constant(100/s), eject: HOW}}
failures: {dies: {at: 12s, crash: api-3}}
"""


@pytest.mark.parametrize("how, refused", [("envoy", 5 + 5), ("{linkerd: {jitter: 0}}", 7 + 6), ("none", 880)])
def test_ejection_in_a_simulated_run(how: str, refused: int) -> None:
    """The dead server gets ten requests a second until it is left out. Envoy uses it again from 50 s on, and then after
    60 s more. Linkerd sends it one request after 1, 2, 4, 8, 16 and 32 s."""
    run = simulate(load_text(SCENARIO.replace("HOW", how), "s.yaml").resolve("baseline"))
    assert run.scope("source", "user").attempts["refused"] == refused
