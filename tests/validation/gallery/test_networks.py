"""The times and failures of the network scenarios follow from their sizes and bandwidths."""

import math

import numpy as np
import pytest

from tests.validation.gallery.gallery import available, latency_s, mean_of, results

SHUFFLE_TRANSFER_S = 50e6 * 8 / 1e9


@pytest.mark.parametrize(
    "variant, rate_bps", [("full_speed", 99.6e6), ("large_buffer", 99.6e6), ("rate_limited", 80e6)]
)
def test_the_backup_gets_its_limit_or_what_the_users_leave(variant: str, rate_bps: float) -> None:
    """The users send 0.4 Mbit/s. The tolerance covers the bytes of theirs that one buffer can hold at the end."""
    backup_s = mean_of(results("networks/backup", 2), variant, "backup")
    assert backup_s == pytest.approx(200e6 * 8 / rate_bps, rel=0.003)


@pytest.mark.parametrize("variant, buffer_bytes", [("full_speed", 250e3), ("large_buffer", 1.5e6)])
def test_a_call_beside_the_backup_waits_for_most_of_one_buffer(variant: str, buffer_bytes: float) -> None:
    runs, buffer_s = results("networks/backup", 2), buffer_bytes * 8 / 100e6
    wait_s = mean_of(runs, variant, "users", 0.99) - mean_of(runs, "rate_limited", "users", 0.99)
    assert 0.75 * buffer_s < wait_s < 1.01 * buffer_s


@pytest.mark.parametrize("variant, transfers", [("one_spine", 16), ("one_rack", 7)])
def test_a_shuffle_takes_as_long_as_its_busiest_link(variant: str, transfers: int) -> None:
    shuffle_s = mean_of(results("networks/shuffle", 3), variant, "jobs")
    assert shuffle_s == pytest.approx(transfers * SHUFFLE_TRANSFER_S, rel=0.002)


def test_two_spines_divide_the_transfers_like_coin_tosses() -> None:
    """Each rack hashes 16 transfers over two spines. Within three standard errors of the simulated shuffles."""
    on_first_spine = np.random.default_rng(1).binomial(16, 0.5, (100_000, 2))
    expected_s = np.maximum(on_first_spine, 16 - on_first_spine).max(axis=1) * SHUFFLE_TRANSFER_S
    runs = results("networks/shuffle", 3)
    shuffles = sum(run.scope("source", "jobs").cohort.offered for run in runs.of("two_spines"))
    tolerance_s = 3 * expected_s.std() / math.sqrt(shuffles)
    assert mean_of(runs, "two_spines", "jobs") == pytest.approx(expected_s.mean(), abs=tolerance_s)


@pytest.mark.parametrize(
    "variant, rounds, size_bytes", [("tree", 6, 100e6), ("ring", 14, 12.5e6), ("small_tree", 6, 8e3)]
)
def test_an_all_reduce_takes_its_rounds(variant: str, rounds: int, size_bytes: float) -> None:
    """A round has four latencies. Its three control messages and slow start add less than 0.1 ms."""
    ideal_round_s = 4 * 25e-6 + size_bytes * 8 / 10e9
    for run in results("networks/all-reduce", 2).of(variant):
        assert ideal_round_s <= latency_s(run, "training") / rounds < ideal_round_s + min(1e-4, ideal_round_s / 10)


def test_the_uplink_delivers_as_many_readings_as_fit() -> None:
    """Of 16,500 readings, within three standard deviations of their number. Retransmissions keep the link full, and
    only those in the last 0.3 s before the timeout of 5 s can cross it in vain."""
    fitting_share, noise = 2e6 / (8 * (300 * 1000 + 10 * 200)), 3 / math.sqrt(16_500)
    for run in results("networks/edge-uplink", 2).of("direct"):
        assert 1.0 - 0.3 / 5.0 < available(run, "sensors", 5.0) / fitting_share < 1.0 + noise
