"""Queue disciplines: which waiting request a server serves next or drops, in worked examples. Each request takes one
worker 1 s."""

import os
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.limits import DROP_OLDEST, REFUSE, TAKE, TAKE_NEWEST
from sim.model.limits.adaptive_lifo import AdaptiveLifo
from sim.model.limits.dagor import Dagor
from sim.model.limits.deadline import Deadline
from sim.model.limits.fair_queues import FairQueues, pick_shuffle_shard_queue
from sim.model.limits.folly_codel import FollyCoDel
from sim.scenario import load_text
from tests.model.limits.told import told
from tests.validation.reference.kernel_mutants import Mutant, planted

SOON_S = [0, 0.1, 0.2, 0.3, 0.4]


@pytest.fixture(autouse=True)
def wrapping() -> Iterator[None]:
    """Draws overflow as they do in compiled code."""
    with np.errstate(over="ignore"):
        yield


def record(kind: Any, **params: Any) -> Any:
    """An instance's record of a limit."""
    values = {key: rule.default for key, rule in kind.parameters.items()} | params
    return kind.image(values, 1)[: kind.client_type().itemsize // 8].view(kind.client_type())[0]


def test_the_newest_is_next() -> None:
    assert told("lifo", {"user": SOON_S})["user"] == [("ok", end) for end in (1, 5, 4, 3, 2)]


def test_the_newest_is_next_while_the_queue_is_long() -> None:
    """At 1 s four requests wait, so three are left; at 2 s, two are left; then one."""
    ends = {"1": (1, 5, 4, 3, 2), "2": (1, 4, 5, 3, 2), "3": (1, 3, 4, 5, 2), "4": (1, 2, 3, 4, 5)}
    for threshold, expected in ends.items():
        found = told(f"{{adaptive_lifo: {{threshold: {threshold}}}}}", {"user": SOON_S})["user"]
        assert found == [("ok", end) for end in expected], threshold


def test_important_requests_interrupt_others() -> None:
    """The first `low` request works from 0 to 0.4, from 1.4 to 1.6 and from 2.6 to 3 s; `middle` waits for `high`."""
    classes = {"high": [0.4, 1.6], "middle": [1.7], "low": [0, 0.5]}
    priorities = {"high": "priority: 9", "middle": "priority: 5", "low": "priority: 1"}
    found = told("{priorities: {preempt: true}}", classes, **priorities)
    assert found == {
        "high": [("ok", 1.4), ("ok", 2.6)],
        "middle": [("ok", 3.6)],
        "low": [("ok", 4.0), ("ok", 5.0)],
    }
    few = {"high": [0.5], "middle": [0.1], "low": [0]}
    found = told("{priorities: {preempt: true}}", few, workers=2, **priorities)
    assert found == {"high": [("ok", 1.5)], "middle": [("ok", 1.1)], "low": [("ok", 1.6)]}, "the least important stops"
    found = told("priorities", classes, **priorities)
    assert found == {"high": [("ok", 2.0), ("ok", 3.0)], "middle": [("ok", 4.0)], "low": [("ok", 1.0), ("ok", 5.0)]}


def test_a_request_that_returns_to_the_cpu_may_be_preempted_at_once() -> None:
    """`low` waits in io from 0 to 1 s. `high` comes meanwhile, finds its worker busy, and takes it at 1 s."""
    priorities = {"high": "priority: 9", "low": "priority: 1"}
    found = told(
        "{priorities: {preempt: true}}", {"high": [0.5], "low": [0]}, "steps: [{io: 1s}, {cpu: 1s}]", **priorities
    )
    assert found == {"high": [("ok", 3.0)], "low": [("ok", 4.0)]}


def test_requests_that_are_too_late_are_dropped() -> None:
    """The second request begins at 1 s and would end at 2 s; the third one's deadline is over at 2 s."""
    late = {"user": "deadline: 1500ms"}
    found = told("deadline", {"user": [0, 0.1, 0.2]}, **late)["user"]
    assert found == [("ok", 1.0), ("timeout", 1.6), ("timeout", 1.7)]
    found = told("{deadline: {needs: 1s}}", {"user": [0, 0.1, 0.2]}, **late)["user"]
    assert found == [("ok", 1.0), ("shed", 1.0), ("shed", 1.0)]


def check_adaptive() -> None:
    """With a threshold of 3, the newest is next if three others then still wait."""
    client = record(AdaptiveLifo, threshold=3)
    assert [AdaptiveLifo.next(client, waiting) for waiting in (1, 3, 4, 5)] == [TAKE, TAKE, TAKE_NEWEST, TAKE_NEWEST]


def check_deadline() -> None:
    """An answer takes at least 1 s, so a request whose deadline is at 5 s may begin at 4 s and not later."""
    client = record(Deadline, needs=1.0)
    assert [Deadline.next(client, now, 5.0) for now in (3.9, 4.0, 4.1)] == [TAKE, TAKE, DROP_OLDEST]
    assert [Deadline.on_arrival(client, now, 5.0) for now in (3.9, 4.0, 4.1)] == [TAKE, TAKE, REFUSE]


def test_which_request_is_next_and_which_is_too_late() -> None:
    check_adaptive()
    check_deadline()


def check_folly() -> None:
    """folly's rule, call by call: nobody is dropped before a whole interval was slow, and then who waited for 10 ms."""
    client = record(FollyCoDel)
    waits_s = [(1.0, 0.02), (1.05, 0.006), (1.101, 0.02), (1.102, 0.009), (1.103, 0.011), (1.15, 0.004), (1.16, 0.011)]
    waits_s += [(1.202, 0.02), (1.203, 0.02)]
    answers = [FollyCoDel.next(client, now, waited_s) for now, waited_s in waits_s]
    assert [answer == DROP_OLDEST for answer in answers] == [0, 0, 0, 0, 1, 0, 1, 0, 0]


def test_folly_drops_what_waited_for_twice_the_target() -> None:
    check_folly()


def check_dagor() -> None:
    """In each second 200 requests of ten priorities arrive. They wait too long until 40 % of them are refused."""
    client = record(Dagor, requests=10**6)
    priorities = np.arange(200) % 10
    taken = []
    for second in range(1, 25):
        answers = [Dagor.on_arrival(client, float(second), int(p), np.uint64(i)) for i, p in enumerate(priorities)]
        taken.append(answers.count(TAKE))
        assert {int(p) for p, answer in zip(priorities, answers, strict=True) if answer == REFUSE} <= set(range(5))
        for _ in range(taken[-1]):
            Dagor.on_start(client, 0.05 if taken[-1] > 120 else 0.0)
    assert taken[0] == 200
    assert 0.93 <= taken[1] / taken[0] <= 0.95
    assert all(110 < count < 126 for count in taken[15:])


def test_the_least_important_are_refused_first() -> None:
    check_dagor()


def check_hands() -> None:
    """Two queues of four for each client, all six pairs alike; the shorter one gets the request."""
    pairs, client = [], record(FairQueues, queues=4, hand=2)
    for caller in range(900):
        client["waiting"][:] = 0
        first = pick_shuffle_shard_queue(client, caller, np.uint64(0))
        client["waiting"][first] = 1
        pairs.append(tuple(sorted((first, pick_shuffle_shard_queue(client, caller, np.uint64(0))))))
    counts = {pair: pairs.count(pair) for pair in set(pairs)}
    assert len(counts) == 6
    assert all(first != second and 100 < count < 200 for (first, second), count in counts.items())


def test_clients_share_queues_evenly() -> None:
    check_hands()


def test_a_client_with_many_requests_does_not_hold_up_others() -> None:
    """Each client has one queue, and they take turns: `few` is served first or second, and not after all of `many`."""
    alone = "{fair_queues: {queues: 512, hand: 1}}"
    found = told(alone, {"many": SOON_S, "few": [0.5, 0.6]})
    turns = [end for _, end in found["few"]]
    assert turns in ([2.0, 4.0], [3.0, 5.0])
    assert told(alone.replace("1}", "1, length: 2}"), {"many": SOON_S})["many"][3:] == [("shed", 0.3), ("shed", 0.4)]


@pytest.mark.parametrize(
    "check, where, right, wrong",
    [
        (check_adaptive, "adaptive_lifo.AdaptiveLifo.next", "waiting > client", "waiting >= client"),
        (check_deadline, "deadline.Deadline.next", "now + client.needs > deadline", "now > deadline"),
        (check_deadline, "deadline.Deadline.on_arrival", "now + client.needs > deadline", "now > deadline"),
        (check_folly, "folly_codel.is_too_old", "2.0 * client.target", "client.target"),
        (check_folly, "folly_codel.is_too_old", "min(", "max("),
        (check_dagor, "dagor.Dagor.on_arrival", "client.less * client.taken", "client.more * client.taken"),
        (check_dagor, "dagor.Dagor.on_arrival", "level < client.level", "level > client.level"),
        (
            check_hands,
            "fair_queues.pick_shuffle_shard_queue",
            "queue >= client.dealt[other]",
            "queue > client.dealt[other]",
        ),
    ],
)
def test_a_mutant_is_caught(check: Any, where: str, right: str, wrong: str) -> None:
    module, _, name = where.partition(".")
    with planted(Mutant(f"sim.model.limits.{module}", name, right, wrong)), pytest.raises((AssertionError, IndexError)):
        check()


OVERLOADED = """
scenario: overloaded
run: {duration: 20s, warmup: 5s, replications: 1, seed: 3}
services:
  api: {concurrency: {threads: {workers: 1, queue: 2000}}, cpu: exponential(1ms), limit: LIMIT}
traffic:
  users: {to: api, arrivals: poisson(1200/s), timeout: 100ms}
"""


def test_an_overloaded_server_answers_the_newest_in_time() -> None:
    """It can serve five of six requests. In order of arrival, each waits until its caller has given up."""
    answered = {}
    for limit in ("none", "adaptive_lifo", "deadline", "[folly_codel, adaptive_lifo]"):
        run = simulate(load_text(OVERLOADED.replace("LIMIT", limit), "s.yaml").resolve("baseline"))
        users = run.scope("source", "users").cohort
        answered[limit] = users.outcomes["ok"] / users.offered
    assert answered["none"] < 0.01
    assert answered["deadline"] < 0.01, "a timeout is no deadline"
    assert answered["adaptive_lifo"] > 0.75
    assert answered["[folly_codel, adaptive_lifo]"] > 0.75


@pytest.mark.slow
def test_preemption_mutants_are_caught() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "tests.model.limits.interrupt_mutants"],
        env={**os.environ, "NUMBA_DISABLE_JIT": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
