"""`envoy_adaptive` and `envoy_admission` decide as Envoy's gradient controller and admission control do."""

from typing import Any

import pytest

from sim.kernel.state.codes import CANCELLED, ERROR, OK
from sim.model.limits import REFUSE, TAKE, envoy_admission
from sim.model.limits.envoy_adaptive import EnvoyAdaptive
from sim.model.limits.envoy_admission import EnvoyAdmission
from tests.model.limits.alone import after, record_of


def measured() -> Any:
    """A limit that has just learned, at 1 s, that requests take 10 ms when few are there."""
    client = record_of(EnvoyAdaptive)
    for _ in range(50):
        assert not client.is_measured
        after(EnvoyAdaptive, client, 0.01, 3)
    return client


def limits(client: Any, sojourn_s: float, intervals: int, now: float = 1.0) -> list[int]:
    """The limit after each interval in which requests took so long."""
    found = []
    for number in range(intervals):
        after(EnvoyAdaptive, client, sojourn_s, 3, now=now + 0.1 * number + 0.05)
        after(EnvoyAdaptive, client, sojourn_s, 3, now=now + 0.1 * number + 0.101)
        found.append(client.limit)
    return found


def test_the_limit_grows_by_a_quarter_and_its_root_while_times_stay() -> None:
    """int(1.25 L + √(1.25 L)), from 3 on; the median of 10 ms falls into the same bin both times."""
    assert limits(measured(), 0.01, 6) == [5, 8, 13, 20, 30, 43]


@pytest.mark.parametrize("sojourn_s, then", [(1.0, 57), (0.001, 214)])
def test_the_limit_at_most_halves_or_doubles(sojourn_s: float, then: int) -> None:
    """g = 0.5: int(50 + √50); g = 2: int(200 + √200)."""
    client = measured()
    client.limit = 100
    assert limits(client, sojourn_s, 1) == [then]


def test_the_minimum_rtt_is_remeasured_at_a_limit_of_3() -> None:
    """After a minute and up to 15 %. Requests from before do not count."""
    client = measured()
    assert 61.0 <= client.next_measure <= 70.0
    client.limit = 40
    assert [EnvoyAdaptive.on_arrival(client, 1.05, others) for others in (39, 40)] == [TAKE, REFUSE]
    now = client.next_measure + 0.01
    assert [EnvoyAdaptive.on_arrival(client, now, others) for others in (2, 3)] == [TAKE, REFUSE]
    for _ in range(50):
        after(EnvoyAdaptive, client, 0.02, 3, now=now)  # began before
    for _ in range(49):
        after(EnvoyAdaptive, client, 0.02, 3, now=now + 1.0)
    after(EnvoyAdaptive, client, 0.02, 3, CANCELLED, now=now + 1.0)
    assert not client.is_measured
    assert after(EnvoyAdaptive, client, 0.02, 3, now=now + 1.0) == 40
    assert client.is_measured and client.least_us == pytest.approx(20_000, rel=0.05)


def test_after_five_intervals_at_the_smallest_limit_it_measures_anew() -> None:
    client = measured()
    assert limits(client, 0.1, 4) == [3, 3, 3, 3]
    assert client.is_measured
    assert limits(client, 0.1, 1, now=1.4) == [3]
    assert not client.is_measured


def chance(client: Any, monkeypatch: pytest.MonkeyPatch, now: float = 1.0) -> float:
    """The probability of a refusal, to a thousandth."""
    for thousandth in range(1000):
        monkeypatch.setattr(envoy_admission, "uniform", lambda seed, k, at=thousandth: at / 1000)
        if EnvoyAdmission.on_arrival(client, now, 0) == TAKE:
            return thousandth / 1000
    return 1.0


def ended(client: Any, good: int, failed: int, now: float = 1.0) -> None:
    for outcome in [OK] * good + [ERROR] * failed + [CANCELLED] * 10:
        EnvoyAdmission.on_done(client, now, outcome)


@pytest.mark.parametrize(
    "good, failed, given, refused",
    [
        (50, 50, {}, 0.469),
        (0, 100, {}, 0.8),
        (0, 100, {"most": 1.0}, 100 / 101),
        (95, 5, {}, 0.0),
        (100, 0, {}, 0.0),
        (50, 50, {"aggression": 2.0}, 0.469**0.5),
        (50, 50, {"success": 0.5}, 0.0),
    ],
)
def test_admission(
    good: int, failed: int, given: dict[str, float], refused: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """((n − s/0.95)/(n + 1))^(1/aggression), at most 80 %."""
    client = record_of(EnvoyAdmission, **given)
    ended(client, good, failed)
    assert chance(client, monkeypatch) == pytest.approx(refused, abs=0.0011)


def test_admission_looks_back_for_30_s(monkeypatch: pytest.MonkeyPatch) -> None:
    client = record_of(EnvoyAdmission)
    for second in range(100):
        ended(client, 0, 10, now=float(second))
        assert client.requests == 10 * min(second + 1, 30)
    assert chance(client, monkeypatch, now=99.0) == 0.8
    assert chance(client, monkeypatch, now=130.0) == 0.0
