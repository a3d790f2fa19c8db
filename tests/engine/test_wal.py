"""A primary and its standbys: worked examples with hand-calculated times.

A message takes 1 ms, a flush 10 ms; member 0 is the primary. PostgreSQL 17: `xlog.c`, `walsender.c`, `walreceiver.c`,
`syncrep.c`.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
import pytest

from sim.core.distributions import Constant
from sim.model import Node
from sim.systems.stores.postgres import Commit, StreamedLog
from tests.engine.groups import SIZE, Act, group_of, name, requests, told
from tests.validation.reference.build import crash, story

TEN = Constant(0.01)
FIRST = (Act(0.0, 0, 1, 0), *(Act(0.0, member, 1, 0) for member in (1, 2, 3)))


def database(commit: Commit, fsync: Any = (TEN, TEN), replay_s: float = 0.0) -> tuple[Any, ...]:
    return group_of(len(fsync), fsync, log=StreamedLog(commit, replay_s))


def found(parts: Sequence[Any], acts: Sequence[Act] = (), needed: int = 0) -> tuple[dict[str, list[Any]], int]:
    """(outcome, latency in ms) of the requests of each source, in order; writes that were acknowledged and lost."""
    members = sum(isinstance(part, Node) for part in parts)

    def watch(simulation: Any) -> None:
        standbys = [name(member) for member in range(1, members)]
        simulation.env.call_later(0.4, simulation.cluster.groups.set_synchronous_standbys, name(0), needed, standbys)

    run, rows, simulation = told(story(*parts, until_s=20.0), (*FIRST[:members], *acts), watch)
    assert run.stopped is None
    answers: dict[str, list[Any]] = {}
    for label, outcome, latency_s in zip(rows["source"], rows["outcome"], rows["latency_s"], strict=True):
        answers.setdefault(label, []).append((outcome, round(1000.0 * latency_s, 6)))
    return answers, simulation.cluster.groups.lost_commit_count("etcd")


def latencies(parts: Sequence[Any], needed: int = 0) -> list[float]:
    answers, lost = found(parts, needed=needed)
    assert lost == 0
    assert {outcome for outcome, _ in answers["put0"]} == {"ok"}
    return [latency_ms for _, latency_ms in answers["put0"]]


@pytest.mark.parametrize(
    "commit, needed, latency_ms",
    [("off", 0, 0.0), ("local", 0, 10.0), ("remote_write", 1, 12.0), ("on", 1, 22.0), ("remote_apply", 1, 25.0)],
)
def test_what_a_commit_waits_for(commit: Commit, needed: int, latency_ms: float) -> None:
    """Its own flush; then the way to the standby and back; with `on` the standby's flush; with `remote_apply` its
    replay of 3 ms too."""
    assert latencies((*database(commit, replay_s=0.003), requests("put0", [1.0])), needed) == [latency_ms]


def test_writes_that_arrive_during_a_flush_are_flushed_together() -> None:
    """Flushes from 0 to 10 ms with the first, from 10 to 20 ms with the other three. Synchronous: the standby flushes
    from 11 to 21 and from 21 to 31 ms, and what it says takes 1 ms."""
    writes = requests("put0", [1.0, 1.001, 1.002, 1.003])
    assert latencies((*database("local"), writes)) == [10.0, 19.0, 18.0, 17.0]
    assert latencies((*database("on"), writes), 1) == [22.0, 31.0, 30.0, 29.0]


def test_a_standby_that_flushes_does_not_read() -> None:
    """Its flush takes 30 ms. It writes the first at 11 ms and says so; the second comes at 21 ms and is written at 41,
    once the flush of the first has ended."""
    parts = (*database("remote_write", (TEN, Constant(0.03))), requests("put0", [1.0, 1.005]))
    assert latencies(parts, 1) == [12.0, 37.0]


def test_a_commit_waits_for_any_k_standbys() -> None:
    """10 ms, the way of 2 ms, and the k-th fastest flush of 5, 20 and 40 ms."""
    disks = [TEN, Constant(0.02), Constant(0.005), Constant(0.04)]
    parts = (*database("on", disks), requests("put0", [1.0]))
    assert [latencies(parts, needed) for needed in (1, 2, 3)] == [[17.0], [32.0], [52.0]]


def test_without_a_standby_a_synchronous_commit_waits_for_ever() -> None:
    """The standby is dead from 0.8 to 2.8, and told whom to follow at 2.9. It asks, gets, flushes and confirms the log
    at 2.913. Another client gives up."""
    writes = requests("put0", [1.0]), requests("hurried0", [1.5], timeout_s=1.0)
    parts = (*database("on"), *writes, crash(name(1), 0.8, 2.0))
    answers, lost = found(parts, [Act(2.9, 1, 1, 0)], 1)
    assert (answers, lost) == ({"put0": [("ok", 1913.0)], "hurried0": [("timeout", 1000.0)]}, 0)


def test_a_standby_refuses_writes() -> None:
    assert found((*database("local"), requests("put1", [1.0])))[0] == {"put1": [("error", 0.0)]}


PROMOTED = Act(3.0, 1, 2, 1)


@pytest.mark.parametrize("commit, needed, lost", [("local", 0, 2), ("on", 1, 0)])
def test_writes_that_the_new_primary_lacks_are_lost(commit: Commit, needed: int, lost: int) -> None:
    """The standby is away from 0.8 on, and hears nothing of the writes at 1 and 1.5. The primary dies at 2. Synchronous
    writes had not been acknowledged. The old primary comes back as a standby without them, and confirms new ones."""
    old, new = requests("put0", [0.6, 1.0, 1.5]), requests("put1", [5.0])
    faults = crash(name(1), 0.8, 0.1), crash(name(0), 2.0, 1.5)
    answers, found_lost = found((*database(commit), old, new, *faults), [PROMOTED, Act(4.0, 0, 2, 1)], needed)
    assert found_lost == lost
    assert [outcome for outcome, _ in answers["put0"]] == ["ok", *["reset" if needed else "ok"] * 2]
    assert answers["put1"] == [("ok", 10.0)]


def lost_at(death_s: float, writes_s: Sequence[float]) -> int:
    """Writes that are gone with a primary that waits for no disk. All were acknowledged at once."""
    parts = (*database("off"), requests("put0", writes_s), crash(name(0), death_s))
    answers, lost = found(parts, [Act(19.0, 1, 2, 1)])
    assert answers == {"put0": [("ok", 0.0)] * len(writes_s)}
    return lost


def test_an_asynchronous_commit_can_be_lost_until_the_wal_writer_flushes_it() -> None:
    """The first write wakes the WAL writer, which has had nothing to do for more than 50 rounds. It flushes from 11 to
    11.01, from 11.21 to 11.22 what was written at 11.1, and from 11.42 to 11.43 what was written at 11.3."""
    writes_s = [11.0, 11.1, 11.3]
    assert [lost_at(death_s, writes_s) for death_s in (11.35, 11.425, 11.435)] == [1, 1, 0]
    assert [lost_at(death_s, writes_s[:2]) for death_s in (11.105, 11.215, 11.225)] == [1, 1, 0]


def flushed_bytes(death_s: float, writes_s: Sequence[float]) -> float:
    """XLogBackgroundFlush, round by round: how far it has flushed, and told the standby, before a death."""
    begins_s, flushed = writes_s[0], 0.0
    while begins_s + 0.01 < death_s:
        written = SIZE * sum(at_s <= begins_s for at_s in writes_s)
        full = written // 8192 * 8192
        flushed = written if full <= flushed else min(full, (flushed // 2**22 + 1) * 2**22)
        woken_s = [at_s for n, at_s in enumerate(writes_s, 1) if SIZE * n // 8192 - flushed // 8192 >= 128]
        begins_s = max(begins_s + 0.01, min([begins_s + 0.21, *woken_s]))
    return flushed


@pytest.mark.parametrize("rate_per_s, oldest_s", [(12.3, (0.3, 0.43)), (101.0, (0.21, 0.3)), (9_001.0, (0.0, 0.21))])
def test_the_wal_writer_flushes_full_pages_first(rate_per_s: float, oldest_s: tuple[float, float]) -> None:
    """What is in a page that is not full waits for a round without full ones. So where few write, some are lost that
    are older than a round. Many writes wake the WAL writer sooner."""
    writes_s = (11.0 + np.arange(1.2 * rate_per_s) / rate_per_s).tolist()
    ages_s = []
    for death_s in np.linspace(11.503, 12.093, 13 if rate_per_s < 1000.0 else 3):
        before = [at_s for at_s in writes_s if at_s < death_s]
        lost = lost_at(float(death_s), before)
        assert lost == len(before) - int(flushed_bytes(float(death_s), writes_s) // SIZE)
        ages_s.append(death_s - before[-lost] if lost else 0.0)
    assert oldest_s[0] < max(ages_s) < oldest_s[1]


def test_an_asynchronous_commit_does_not_wait_for_the_wal_writer() -> None:
    assert latencies((*database("off"), requests("put0", [11.0, 11.005]))) == [0.0, 0.0]


def test_a_stale_primary_loses_all_writes_that_it_accepts() -> None:
    """Nobody has told it that another has been promoted at 3."""
    answers, lost = found((*database("local"), requests("put0", [1.0, 4.0, 5.0])), [PROMOTED])
    assert (answers["put0"], lost) == ([("ok", 10.0)] * 3, 2)
