"""The limit `fixed_window`, and retries that obey its `Retry-After`."""

from sim.engine import simulate
from sim.model.limits import TAKE
from sim.model.limits.fixed_window import FixedWindow
from sim.scenario import load_text
from tests.model.limits.alone import record_of

QUOTA = """
run: {duration: 5min, warmup: 0s, window: 1s}
services:
  provider: {io: 200ms, limit: {fixed_window: {requests: 60, per: 1min}}}
traffic:
  bench: {to: provider, arrivals: {every: {period: 1h, at: 1s, requests: 150}}, retry: {attempts: 7, retry_after: true}}
"""


def successes_by_second(changes: dict[str, str]) -> dict[int, int]:
    run = simulate(load_text(QUOTA, "quota.yaml", changes).resolve("baseline"))
    successes = dict(run.windows.columns_of_kind("source"))["bench"]["ok"]
    return {int(run.windows.start_s[window]): int(successes[window]) for window in successes.nonzero()[0]}


def test_the_quota_is_renewed_when_a_window_starts() -> None:
    client = record_of(FixedWindow, requests=2, per=10.0)
    taken = [FixedWindow.on_arrival(client, now) == TAKE for now in (8.0, 9.0, 9.9, 10.0, 10.0, 12.5)]
    assert taken == [True, True, False, True, True, False]
    assert [FixedWindow.retry_after(client, now) for now in (10.0, 12.5, 19.99)] == [10, 8, 1]


def test_callers_that_obey_retry_after_all_succeed() -> None:
    assert successes_by_second({}) == {1: 60, 60: 60, 120: 30}


def test_blind_retries_are_used_up_within_the_window() -> None:
    assert successes_by_second({"traffic.bench.retry.retry_after": "false"}) == {1: 60}


def test_a_rejection_without_the_header_is_retried_after_the_backoff() -> None:
    limits = "[{token_bucket: {rate: 1/h, burst: 70}}, {fixed_window: {requests: 60, per: 1min}}]"
    changes = {"services.provider.limit": limits, "traffic.bench.retry.attempts": "3"}
    run = simulate(load_text(QUOTA, "quota.yaml", changes).resolve("baseline"))
    offered = dict(run.windows.columns_of_kind("service"))["provider"]["offered"]
    assert (offered[:5].sum(), offered[60:65].sum()) == (150 + 2 * 80, 2 * 10)
