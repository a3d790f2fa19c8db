"""`aimd`, `vegas` and `gradient2` decide as Netflix' concurrency-limits 0.5.4 does (package …limits.limit)."""

import pytest

from sim.engine import simulate
from sim.kernel.state.codes import CANCELLED, ERROR, OK
from sim.model.limits import REFUSE, TAKE
from sim.model.limits.aimd import AIMD
from sim.model.limits.gradient2 import Gradient2
from sim.model.limits.vegas import Vegas
from sim.scenario import load_text
from tests.model.limits.alone import after, record_of


@pytest.mark.parametrize("kind", [AIMD, Vegas, Gradient2])
def test_as_many_as_the_limit_are_let_in(kind: type[AIMD]) -> None:
    client = record_of(kind, limit=20)
    assert [kind.on_arrival(client, others) for others in (0, 19, 20, 21)] == [TAKE, TAKE, REFUSE, REFUSE]


@pytest.mark.parametrize(
    "limit, sojourn_s, in_flight, outcome, then",
    [
        (20, 0.1, 10, OK, 21),
        (20, 0.1, 9, OK, 20),
        (30, 0.1, 30, ERROR, 31),
        (30, 0.1, 1, CANCELLED, 27),
        (30, 5.1, 30, OK, 27),
        (21, 5.1, 30, OK, 20),
        (200, 0.1, 200, OK, 200),
    ],
)
def test_aimd(limit: int, sojourn_s: float, in_flight: int, outcome: int, then: int) -> None:
    """+1 if at least half of the limit is in flight; ×0.9 after a drop or 5 s; from 20 to 200."""
    assert after(AIMD, record_of(AIMD, limit=limit), sojourn_s, in_flight, outcome) == then


@pytest.mark.parametrize(
    "limit, share, change",
    [
        (20, 0.96, 6),  # a queue of 1
        (20, 0.92, 1),  # 2
        (20, 0.89, 0),  # 3
        (20, 0.71, 0),  # 6
        (20, 0.69, -1),  # 7
        (100, 0.99, 12),  # 1; steps are twice as large from 100 on
        (100, 0.96, 2),  # 4
        (100, 0.90, 0),  # 10
        (100, 0.86, -2),  # 14
    ],
)
def test_vegas_keeps_the_queue_between_bounds(limit: int, share: float, change: int) -> None:
    """`share`: the shortest time by the present one."""
    client = record_of(Vegas, limit=limit)
    assert after(Vegas, client, 0.1, limit) == limit
    assert after(Vegas, client, 0.1 / share, limit) == limit + change


def test_vegas_shrinks_after_a_drop_and_holds_while_underused() -> None:
    client = record_of(Vegas, limit=20)
    after(Vegas, client, 0.1, 20)
    assert after(Vegas, client, 0.1, 9) == 20
    assert after(Vegas, client, 0.1, 9, CANCELLED) == 19


def test_vegas_forgets_the_shortest_time_now_and_then() -> None:
    client = record_of(Vegas, limit=20)
    after(Vegas, client, 0.1, 1)
    forgotten = []
    for number in range(2, 2000):
        after(Vegas, client, 0.2, 1, seed=number)
        if client.shortest_s == 0.2:
            forgotten.append(number)
            client.shortest_s = 0.1
    gaps = [later - sooner for sooner, later in zip([0, *forgotten], forgotten, strict=False)]
    assert len(gaps) >= 3
    assert all(300 <= gap <= 600 for gap in gaps)
    assert len(set(gaps)) == len(gaps)


@pytest.mark.parametrize("gradient, rests_at", [(0.9, 40), (0.8, 20), (0.95, 80)])
def test_gradient2_settles_at_4_over_one_minus_the_gradient(gradient: float, rests_at: float) -> None:
    """L' = 0.8 L + 0.2 (gL + 4)."""
    client = record_of(Gradient2, window=0.0, min=1)
    client.samples, share = 11, 2.0 / 601.0
    for _ in range(2000):
        now_s = 0.15 / gradient
        client.usual_s = (0.1 - share * now_s) / (1.0 - share)  # so that it becomes 0.1 s
        after(Gradient2, client, now_s, 200)
    assert client.limit == pytest.approx(rests_at, rel=1e-3)


def test_gradient2_grows_only_while_half_of_it_is_used() -> None:
    client = record_of(Gradient2, window=0.0)
    assert after(Gradient2, client, 0.1, 9) == 20
    after(Gradient2, client, 0.1, 10)
    assert client.limit == pytest.approx(0.8 * 20 + 0.2 * 24)


def test_gradient2_at_most_halves_and_forgets_slow_times_soon() -> None:
    client = record_of(Gradient2, window=0.0, min=1, limit=100)
    after(Gradient2, client, 0.1, 100)
    client.samples = 10
    after(Gradient2, client, 10.0, 100)
    assert client.limit == pytest.approx(0.8 * 100.8 + 0.2 * (50.4 + 4.0))
    usual_s = client.usual_s
    after(Gradient2, client, 0.01, 100)
    assert client.usual_s == pytest.approx(0.95 * (usual_s + 2.0 / 601.0 * (0.01 - usual_s)))


def test_a_window_gives_one_value_a_second_of_ten_samples_or_more() -> None:
    """`WindowedLimit`: the mean time, the most in flight, and whether any was dropped."""
    client = record_of(Gradient2)
    after(Gradient2, client, 0.1, 20, now=0.5)  # the first sample ends the first window, of one sample
    for number in range(1, 20):
        after(Gradient2, client, 0.1 if number % 2 else 0.3, number, now=0.5 + number / 20)
        after(Gradient2, client, 0.00009, 99, now=0.5 + number / 20)
    assert client.samples == 0
    after(Gradient2, client, 0.3, 3, now=1.51)
    assert (client.samples, client.in_flight, client.dropped) == (1, 19, 0)
    assert client.rtt_s == pytest.approx(0.2)
    for number in range(9):
        after(Gradient2, client, 0.1, 20, now=2.6 + number)
    assert client.samples == 1


def test_the_log_reports_where_a_limit_settles() -> None:
    """AIMD adds one while at least half of its limit is in flight: with 15 users who never think, up to 31."""
    text = """
    scenario: s
    run: {duration: 10s, warmup: 0s, replications: 1}
    services: {api: {io: 10ms, limit: [codel, aimd], concurrency: {threads: {workers: 50}}}}
    traffic: {users: {to: api, arrivals: {closed: {users: 15, think: 0s}}}}
    """
    control = simulate(load_text(text, "s.yaml").resolve("baseline")).control
    assert control[["time_s", "component", "event", "subject", "detail"]].to_numpy().tolist() == [
        [0.0, "limits", "limit", "api-1", "20"],
        [0.1, "limits", "limit", "api-1", "31"],
    ]
