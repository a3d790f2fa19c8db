"""Two stages with a finite channel between them, against the exact Markov chain (blocking after service).

The first worker keeps its work until the channel takes it. A state is what waits for the first worker, what that one
does, and what the second stage has, in its channel and at its worker.
"""

from collections.abc import Iterator

import numpy as np
import pytest

from tests.validation.theory.estimate import Comparison, Replications
from tests.validation.theory.simulate import EFFORTS, Effort, hold, model_of

RATE, FIRST, SECOND = 90.0, 100.0, 125.0
"""Arrivals and services a second."""
IDLE, BUSY, BLOCKED = range(3)
State = tuple[int, int, int]


def next_of(waiting: int, second: int) -> State:
    """The first worker has got rid of its work."""
    return (waiting - 1, BUSY, second) if waiting else (0, IDLE, second)


def ways(state: State, jobs: int, buffer: int) -> Iterator[tuple[State, float]]:
    """Where a state leads, and how often a second."""
    waiting, worker, second = state
    if worker == IDLE:
        yield (0, BUSY, second), RATE
    elif waiting < jobs:
        yield (waiting + 1, worker, second), RATE
    if worker == BUSY:
        yield next_of(waiting, second + 1) if second <= buffer else (waiting, BLOCKED, second), FIRST
    if second:
        yield next_of(waiting, second) if worker == BLOCKED else (waiting, worker, second - 1), SECOND


def chain(jobs: int, buffer: int) -> tuple[float, float]:
    """Throughput, and mean time of what was taken, by Little's law."""
    states: list[State] = [(0, IDLE, 0)]
    flows = []
    for state in states:
        for to, rate in ways(state, jobs, buffer):
            if to not in states:
                states.append(to)
            flows.append((states.index(state), states.index(to), rate))
    balance = np.zeros((len(states), len(states)))
    for start, end, rate in flows:
        balance[end, start] += rate
        balance[start, start] -= rate
    balance[0] = 1.0
    share = np.linalg.solve(balance, np.eye(len(states))[0])
    present = np.array([waiting + (worker != IDLE) + second for waiting, worker, second in states])
    throughput = SECOND * share[[second > 0 for _, _, second in states]].sum()
    return float(throughput), float(share @ present / throughput)


def test_the_markov_chain_matches_known_results(monkeypatch: pytest.MonkeyPatch) -> None:
    """Two equal stages that never lack work: μ (b + 2) / (b + 3) (Hunt, Operations Research 4(6), 1956)."""
    monkeypatch.setitem(globals(), "SECOND", FIRST)
    monkeypatch.setitem(globals(), "RATE", 1e7)
    for buffer in (0, 1, 5):
        assert chain(3, buffer)[0] == pytest.approx(FIRST * (buffer + 2) / (buffer + 3), rel=1e-4)


@pytest.mark.parametrize("buffer", [0, 1, 4])
@pytest.mark.parametrize("effort", EFFORTS)
def test_a_tandem_with_blocking(effort: Effort, buffer: int) -> None:
    throughput, time_s = chain(3, buffer)

    def claims(runs: Replications, table: Comparison) -> None:
        table.hold("throughput", runs.throughput("users"), throughput)
        table.hold("T", runs.mean("users"), time_s)
        table.hold("refused", runs.share("users", "error"), 1.0 - throughput / RATE)

    hold(model_of("channels", {"services.image.channels.next.buffer": buffer}), effort, claims).close()


@pytest.mark.slow
def test_a_worker_that_does_not_wait_is_noticed() -> None:
    """A mutant: with room for all in the channel, the first worker is never blocked."""

    def claims(runs: Replications, table: Comparison) -> None:
        table.hold("throughput", runs.throughput("users"), chain(3, 0)[0])

    assert hold(model_of("channels", {"services.image.channels.next.buffer": 99}), Effort(10, 0.2, 1.0), claims).misses
