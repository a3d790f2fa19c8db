"""An excerpt outlasts the timers of a model and meets them at any age, or the interval allows for them."""

import pytest

from sim.experiment.long_run import estimates, follow_ups, plan, timer_tests
from sim.experiment.long_run.ages import Ages
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.timers import timers_of
from tests.experiment.long_run.budgets import DAY_S, HOUR_S, MONTH_S, assert_downtime, budget, model_of

CACHED = """
scenario: rates
services:
  api: {steps: [{call: rates, cache: {local: {entries: 10, ttl: 2h}}}]}
  rates: {io: 5ms}
traffic: {users: {to: api, arrivals: poisson(0.2/s), key: uniform(1)}}
failures: {down: {errors: rates, mtbf: 30d, mttr: 8h}}
"""
STALE = """
scenario: stale
stores: {hot: redis}
services:
  api: {steps: [{call: rates}], calls: {rates: {cache: {shared: {in: hot, ttl: 10s, stale_if_error: 1h}}}}}
  rates: {io: 50ms}
traffic:
  users: {to: api, key: uniform(1), arrivals: poisson(5/s), timeout: 2s, slo: {availability: 99.9%, per: 30d}}
failures:
  down: {errors: rates, mtbf: 30d, mttr: 6h}
"""
STALE_SHARE = 5 / 726
LONGER = "services.api.calls.rates.cache.shared.stale_if_error=4h", "failures.down.mttr=24h"
EVERY_KIND = """
scenario: timers
stores: {hot: redis, jobs: {rabbitmq: {queues: {mail: {}}, consumer_timeout: 7011s}}}
registry: {dns: {ttl: 7009s}}
services:
  api:
    start: {boot: 7010s}
    concurrency: {threads: {workers: 4}}
    limit: {codel: {interval: 7008s}}
    autoscale: {knative: {max: 3, window: 1007s}}
    steps:
      - {call: a, breaker: {resilience4j: {open_for: 7001s}}}
      - {call: b, cache: {local: {entries: 10, ttl: 7002s}}}
      - call: c
      - publish: jobs.mail
    calls:
      a: {eject: {envoy: {out_for: 7005s, longest: 7005s}}, timeout: 7007s}
      c: {cache: {shared: {in: hot, ttl: 7003s, stale_if_error: 7004s}}}
  a: {io: 5ms, instances: 2}
  b: {io: 7006s}
  c: {io: 5ms}
  worker: {io: 1ms, consume: {jobs.mail: {}}}
traffic: {users: {to: api, arrivals: poisson(0.2/s), key: uniform(1), slo: {availability: 99%, per: 7100s}}}
failures: {down: {errors: a, mtbf: 7200s, mttr: 7300s}}
"""


def test_every_duration_of_the_system_is_a_timer():
    found = {timer.length_s: timer.has_age for timer in timers_of(model_of(EVERY_KIND)) if timer.length_s > 1000}
    assert set(found) == {1007, *range(7001, 7012)}
    assert {length_s for length_s, has_age in found.items() if not has_age} == {7006, 7007, 7010, 7011}


@pytest.mark.parametrize("outage_s", [1.0, 60.0, HOUR_S, 3 * DAY_S])
def test_aimed_onsets_weigh_each_age_alike(outage_s):
    ages = Ages(30.0, has_caches=True, aimed_s=DAY_S)
    onsets = [ages.onset(number, 100.0, outage_s) for number in range(4000)]
    assert min(onset.time_s for onset in onsets) >= 100.0
    for start_s, end_s in ((0.0, DAY_S / 4), (DAY_S / 2, DAY_S), (DAY_S - min(outage_s, HOUR_S), DAY_S)):
        weight = sum(onset.weight for onset in onsets if start_s <= onset.time_s % DAY_S < end_s) / len(onsets)
        assert weight == pytest.approx((end_s - start_s) / DAY_S, rel=0.05)


def test_an_entry_of_any_age_expires_in_a_longer_outage():
    assert_downtime(budget(CACHED), 7 / 728)


def test_an_entry_sometimes_expires_in_a_much_shorter_outage():
    """It does so in one outage of twelve, and half of that outage then fails."""
    assert_downtime(budget(CACHED, "failures.down.mttr=10min"), 300 / 12 / MONTH_S, 0.2)


def test_an_outage_outlasts_stale_answers():
    assert_downtime(budget(STALE), STALE_SHARE)


@pytest.fixture
def costly(monkeypatch):
    """Make the load of these small systems count as too high for long excerpts."""
    monkeypatch.setattr(estimates, "_remembered", {})
    monkeypatch.setattr(plan, "OUTLASTING_WORK", 0.0)
    for module in follow_ups, timer_tests:
        monkeypatch.setattr(module, "LONG_EXCERPT_WORK", 0.0)
    monkeypatch.setattr(timer_tests, "THINNED_WORK", 1e5)
    return lambda work: monkeypatch.setattr(timer_tests, "MOST_WORK", work)


def test_a_thinned_test_widens_the_interval_if_the_full_load_is_too_costly(costly):
    costly(1e6)
    good = budget(STALE, *LONGER).availability
    assert 1.0 - good.value == pytest.approx(20 / 744, rel=0.15)
    assert good.low < 1.0 - 20 / 744 < good.high and "a timer changes the harm of “down”" in good.reason


def test_a_timer_that_cannot_be_tested_is_not_certified(costly):
    costly(0.0)
    good = budget(STALE, *LONGER).availability
    assert good.low < 1.0 - 20 / 744 and "a timer may expire during “down”" in good.reason


def test_a_timer_without_effect_costs_one_test(costly):
    changes = (
        "services.rates.instances=2",
        "failures.down.errors=rates-1",
        "services.api.calls.rates.retry={attempts: 2}",
    )
    study = Study(model_of(STALE, *changes, "services.api.calls.rates.cache.shared.stale_if_error=5h"))
    assert study.plan.lengths.hold_s < HOUR_S and not study.totals().untested.sum() > 1e-5
    assert study.totals().harm_of().high[0, 0] < 1e-4


def test_harm_that_a_timer_keeps_up_after_the_repair():
    """An outage that begins while the breaker is open adds nothing, so a cycle lasts for 30 days and 5 hours."""
    breaker = "services.api.steps=[{call: rates, breaker: {gobreaker: {open_for: 5h}}}]"
    assert_downtime(budget(CACHED, breaker, "failures.down.mttr=10min"), 5 * HOUR_S / (MONTH_S + 5 * HOUR_S))
