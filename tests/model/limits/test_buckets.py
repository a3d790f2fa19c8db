"""The buckets take and delay requests as Envoy's and nginx' do."""

from collections.abc import Sequence
from typing import Any

import pytest

from sim.model.limits import TAKE
from sim.model.limits.leaky_bucket import ALL, LeakyBucket
from sim.model.limits.limit_req import CLIENT, SETS, WAYS, LimitReq
from sim.model.limits.token_bucket import TokenBucket
from tests.model.limits.alone import record_of

pytestmark = pytest.mark.quick


def test_a_token_bucket_is_full_at_first_and_fills_steadily() -> None:
    """10/s, a burst of 3: `AtomicTokenBucketImpl` takes a request for each whole token."""
    client = record_of(TokenBucket, rate=10.0, burst=3)
    taken = [TokenBucket.on_arrival(client, 5.0 + ms / 1000) == TAKE for ms in (0, 0, 0, 0, 99, 100, 150, 200, 999)]
    assert taken == [True, True, True, False, False, True, False, True, True]
    assert [TokenBucket.on_arrival(client, 90.0) == TAKE for _ in range(4)] == [True, True, True, False]


def delays(at_ms: Sequence[float], **given: Any) -> list[int]:
    """For how many ms each request waits; -1: it is refused."""
    client = record_of(LeakyBucket, **given)
    found = []
    for ms in at_ms:
        taken = LeakyBucket.on_arrival(client, 5.0 + ms / 1000) == TAKE
        found.append(round(1000 * LeakyBucket.delay(client)) if taken else -1)
    return found


def test_a_leaky_bucket_lets_requests_through_at_an_even_rate() -> None:
    """10/s. Worked out by hand from ngx_http_limit_req_lookup and _account; a refused request changes nothing."""
    at_ms = [0, 0, 0, 0, 100, 150, 500]
    assert delays(at_ms, rate=10.0) == [0, -1, -1, -1, 0, -1, 0]
    assert delays(at_ms, rate=10.0, burst=2) == [0, 100, 200, -1, 200, -1, 0]
    assert delays(at_ms, rate=10.0, burst=2, at_once=1) == [0, 0, 100, -1, 100, -1, 0]
    assert delays(at_ms, rate=10.0, burst=2, at_once=ALL) == [0, 0, 0, -1, 0, -1, 0]


def test_without_a_burst_at_most_one_request_a_millisecond_passes() -> None:
    assert delays([0, 0.4, 1, 1.9, 2], rate=5000.0) == [0, -1, 0, -1, 0]


@pytest.mark.parametrize("rate, second_ms", [(0.5, 2000), (1.0, 1000), (100.0, 10)])
def test_the_next_request_passes_after_one_by_the_rate(rate: float, second_ms: int) -> None:
    assert delays([0, second_ms - 1, second_ms], rate=rate) == [0, -1, 0]


def asked(requests: Sequence[tuple[int, int, int]], **given: Any) -> list[int]:
    """As `delays`, of (ms, key, caller)."""
    client, found = record_of(LimitReq, **given), []
    for ms, key, caller in requests:
        taken = LimitReq.on_arrival(client, 5.0 + ms / 1000, key, caller) == TAKE
        found.append(round(1000 * LimitReq.delay(client)) if taken else -1)
    return found


def test_each_key_or_client_has_a_bucket_of_its_own() -> None:
    at_ms = [0, 0, 0, 0, 100, 150, 500]
    alone = delays(at_ms, rate=10.0, burst=2)
    of_three = [(ms, key, 7) for ms in at_ms for key in (0, SETS, 5)]
    assert asked(of_three, rate=10.0, burst=2) == [ms for ms in alone for _ in range(3)]
    assert asked([(0, 1, 7), (0, 2, 7), (0, 2, 8)], rate=10.0, per=CLIENT) == [0, -1, 0]


def test_a_full_zone_evicts_the_least_recently_used_key() -> None:
    keys = [*range(WAYS), 0, WAYS, 0, 1]
    assert asked([(0, SETS * key, 7) for key in keys], rate=1.0)[WAYS:] == [-1, 0, -1, 0]
