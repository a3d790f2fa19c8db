"""Two regions: how long and which users call a dead region, and what a standby region costs without faults."""

import pytest

from sim.engine.observed.run import Run
from tests.validation.gallery.gallery import available, results

DIES_S, CHECKED_S, TTL_S = 60.0, (32.0, 42.0), 30.0
PER_S = {"users in eu → shop.browse": 216.0, "users in us → shop.browse": 144.0}


def runs(variant: str) -> list[Run]:
    return results("questions/two-regions", 2).of(variant)


def errors_s(run: Run) -> list[float]:
    """For how many seconds the users of each region got errors, as the mean over all users."""
    failed = {scope.name: scope.total.outcomes["timeout"] for scope in run.scopes if scope.kind == "request"}
    return [failed[name] / rate for name, rate in PER_S.items()]


def test_users_see_errors_until_the_checks_have_failed_and_their_answers_have_expired() -> None:
    """On average half a time to live after the checks; ten resolvers a region: standard error 30 s / √120 = 2.7 s."""
    for run in runs("both_active"):
        in_eu, in_us = errors_s(run)
        assert CHECKED_S[0] + TTL_S / 2 - 9.0 < in_eu < CHECKED_S[1] + TTL_S / 2 + 9.0
        assert in_us < 0.2
        assert available(run, "users", DIES_S + CHECKED_S[1] + TTL_S + 3.0) > 0.999


def test_purchases_fail_everywhere_until_the_replica_is_the_primary() -> None:
    """Patroni's lock expires after 20 to 30 s, and clients' checks take 3 to 6 s more; 16 purchases a second."""
    for run in runs("both_active"):
        failed = run.scope("request", "users in us → shop.buy").total.outcomes["error"]
        assert 22.0 < failed / 16.0 < 42.0


def test_losing_the_active_region_of_a_standby_setup_affects_all_users() -> None:
    for run in runs("reserve"):
        assert errors_s(run)[1] == pytest.approx(errors_s(run)[0], abs=15.0)


def test_survivors_with_half_the_cores_never_recover() -> None:
    assert all(available(run, "users", 135.0) < 0.5 for run in runs("too_small"))
