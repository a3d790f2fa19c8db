"""A database is slow for ten seconds, and retries keep it down indefinitely. Tests which fixes end the outage, and
when."""

import pytest

from tests.validation.gallery.gallery import available, results

FAST_AGAIN_S = 70.0
DOWN, WELL = 0.01, 0.99


def shares(variant: str, from_s: float) -> list[float]:
    """Availability of each replication from then on."""
    return [available(run, "users", from_s) for run in results("metastable", 2, variants=(variant,)).of(variant)]


@pytest.mark.parametrize("rate, recovers", [(280, False), (130, True)])
def test_below_half_of_capacity_one_retry_is_safe(rate: int, recovers: bool) -> None:
    """Bronson et al., "Metastable Failures in Distributed Systems", HotOS 2021, section 2: a database for 300/s, one
    retry after 1 s, an outage of 10 s. At 280/s the outage stays; below 150/s the queue shrinks, if slowly."""
    changes = "services.db.cpu=exponential(13.333ms)", f"traffic.users.arrivals=poisson({rate}/s)"
    runs = results("metastable", 2, *changes, variants=("two_tries",)).of("two_tries")
    after = [available(run, "users", 180.0) for run in runs]
    assert min(after) > WELL if recovers else max(after) < DOWN


def test_a_budget_leaves_room_to_work_off_the_queue() -> None:
    """At least (240 - 80)/s for 10 s wait, and go at (400 - 240)/s: 10 s. Retries make it longer."""
    assert max(shares("budget", FAST_AGAIN_S)) < 1.0 - 10.0 / 170.0
    assert min(shares("budget", 95.0)) > WELL


def test_cancelled_work_leaves_the_database_to_others() -> None:
    """80 of 240/s for 10 of 220 s, and all after that: 97 %. A few more are answered by their second or third attempt,
    after the trouble."""
    assert all(0.97 < share < 0.99 for share in shares("cancel", 20.0))
