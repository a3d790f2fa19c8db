"""`cron` against the examples and rules of crontab(5), cronie 1.7."""

import pytest

from sim.core.errors import DsimError
from sim.core.traffic import Cron, cron
from sim.scenario import load_text
from tests.core.traffic.arrivals import arrival_times
from tests.core.traffic.cases import KEY
from tests.validation.reference.kernel_mutants import Mutant, planted

HOUR_S, DAY_S = 3600.0, 86_400.0


def times(schedule: str, until_s: float, unit_s: float, clock_s: float = 0.0) -> list[float]:
    return (arrival_times(Cron(schedule, clock_s=clock_s), KEY, until_s=until_s) / unit_s).tolist()


def test_steps_begin_anew_with_their_field() -> None:
    """The page: `*/23` in the hours is at 0 and at 23, not every 23 hours."""
    assert times("0 */23 * * *", 2 * DAY_S, HOUR_S) == [23, 24, 47, 48]
    assert times("0/35 * * * *", 2 * HOUR_S, 60) == [35, 60, 95, 120]
    assert times("1-9/4,30 * * * *", HOUR_S, 60) == [1, 5, 9, 30]


def test_either_day_is_enough() -> None:
    """The page: `30 4 1,15 * 5` runs on the 1st and 15th, and on every Friday. 5 January 2024 was one."""
    assert [int(day) + 1 for day in times("30 4 1,15 * 5", 20 * DAY_S, DAY_S)] == [1, 5, 12, 15, 19]


def test_names_and_nicknames() -> None:
    assert times("0 0 * * 7", 15 * DAY_S, DAY_S) == times("@weekly", 15 * DAY_S, DAY_S) == [6, 13]
    assert times("0 0 * * Mon-Fri", 8 * DAY_S, DAY_S) == [1, 2, 3, 4, 7, 8]
    assert times("0 0 29 feb ?", 99 * DAY_S, DAY_S) == [59]


def test_the_run_begins_at_the_clock() -> None:
    assert times("0 9 * * *", HOUR_S, 60, clock_s=8 * HOUR_S + 55 * 60) == [5]


@pytest.mark.parametrize("until_s", [100.0, 400.0, 9.3 * DAY_S])
def test_the_mean_rate_is_what_is_sent(until_s: float) -> None:
    arrivals = Cron("5,7 0-3 * * *", 3, 10.0).scaled(0.7)
    assert arrivals.mean_rate(until_s) * until_s == pytest.approx(len(arrival_times(arrivals, KEY, until_s=until_s)))


@pytest.mark.parametrize("written", ['{cron: "0,30 9-17 * * 1-5"}', '"cron(0,30 9-17 * * 1-5)"'])
def test_cron_is_read_from_a_scenario(written: str) -> None:
    text = "scenario: s\nrun: {duration: 10h}\nservices: {api: {cpu: 1ms}}\ntraffic: {jobs: {to: api, arrivals: IT}}"
    model = load_text(text.replace("IT", written), "s.yaml").resolve("baseline")
    assert model.sources[0].arrivals == Cron("0,30 9-17 * * 1-5")


@pytest.mark.parametrize(
    "schedule, message",
    [
        ("0 */5 * * * *", "must have five fields"),
        ("60 * * * *", "the minute is '60'"),
        ("*/0 * * * *", "the minute is"),
        ("0 22-2 * * *", "the hour is '22-2'"),
        ("0 0 * * abc", "the day of the week is"),
        ("0 0 30 2 *", "no day"),
    ],
)
def test_errors_are_named(schedule: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        Cron(schedule)


def test_a_mutant_is_caught() -> None:
    cron.firing_times.cache_clear()
    with (
        planted(Mutant("sim.core.traffic.cron", "firing_times", "else any", "else all")),
        pytest.raises(AssertionError),
    ):
        test_either_day_is_enough()
    cron.firing_times.cache_clear()
