"""Plain CSV files of stages and of requests, and how requests are cut into stages."""

from pathlib import Path

import numpy as np
import pytest

from sim.core.errors import DsimError
from sim.importers.loadtests.reading import read_load_test
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.stage import Stage


def read(tmp_path: Path, text: str, encoding: str = "utf-8") -> list[Stage]:
    (tmp_path / "test.csv").write_bytes(text.encode(encoding))
    return read_load_test(tmp_path / "test.csv")


@pytest.mark.parametrize(
    "text",
    [
        "rate,p50_ms,p99_ms,errors_pct\n1200,12.5,80,2\n",
        "rps,median_s,p99_s,error_share\n1200,0.0125,0.08,0.02\n",
        "Load test\r\n\r\nRequests/s;Median (ms);99th percentile (ms);Errors (%)\r\n1200;12,5;80;2\r\n",
        "per_s\tp50\tp99\terrors\n1200/s\t12.5ms\t80 ms\t2%\n",
        'target_rps,latency_p50_us,latency_p99_us,errors,requests\n1200,"12,500.0",80000,20,1000\n',
        "rpm,p50ms,p99ms,p100_ms,success_pct\n72000,12.5,80,900,98\n# a comment\n",
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_names_and_units_of_columns(tmp_path: Path, text: str, encoding: str) -> None:
    (stage,) = read(tmp_path, text, encoding)
    assert (stage.rate_per_s, stage.error_share) == pytest.approx((1200, 0.02))
    assert stage.quantiles_s == pytest.approx({0.5: 0.0125, 0.99: 0.08})


def test_a_row_with_users_is_closed(tmp_path: Path) -> None:
    opened, closed = read(tmp_path, "rate,users,mean_ms,threads\n10,,50,8\n20,10,100,8\n")
    assert (opened.rate_per_s, opened.users) == (10, None)
    assert (closed.users, closed.throughput_per_s, closed.think_s) == pytest.approx((10, 20, 0.4))
    assert opened.notes == ("Columns of test.csv that were not read: threads.",)


@pytest.mark.parametrize(
    "text, message",
    [
        ("rate,p50\n10,20\n", "column p50: has no unit; rename it to p50_ms or p50_s"),
        ("rate,p50_ms,errors\n10,20,0.5\n", "column errors: may be a count, a percentage or a share"),
        ("rate,latency_ms\n10,20\n", "column latency_ms: may be a mean or a percentile"),
        ("rate,rps,p50_ms\n10,9,20\n", "columns rate and rps: both may be the offered rate"),
        ('rate,p50_ms\n"1,200",20\n', "line 2, column rate: got 1,200; may be 1200 or 1.200"),
        ("rate,p50_ms\n10,20,5\n", "line 2: has 3 cells"),
        ("rate,p50_ms\n#DIV/0!,20\n5,20\n", "line 2, column rate: got #DIV/0!"),
        ("rate,p50_ms,p99_ms\n10,20,0.1\n", "column p99_ms: got 0.1; must be at least p50_ms"),
        ("rate,p50_ms,errors_pct\n10,20,120\n", "must not be more than all requests"),
        ("rate,p50_ms\n10,http://a:secret@b/?c\n", "got a URL; must be a number"),
        ("time,latency_ms\n0.5,20\n", "column time: has no unit"),
        ("time_s,latency_ms,status\n0.5,20,0\n", "0 may be gRPC's OK or a failed connection"),
        ("time_s,latency_ms,status\n0.5,20,200\n", "has 1 request; at least 4 are needed"),
    ],
)
def test_ambiguous_tables_are_refused(tmp_path: Path, text: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        read(tmp_path, text)


def stages_of(start_s: np.ndarray, latency_s: np.ndarray | float = 0.01) -> list[Stage]:
    count = len(start_s)
    return cut_into_stages(LoadTestRequests(start_s, np.full(count, latency_s), np.ones(count, np.bool_)), "test")


@pytest.mark.parametrize("seed", range(5))
def test_poisson_steps_are_found_and_noise_is_not(seed: int) -> None:
    rng, rates = np.random.default_rng(seed), [20.0, 30.0, 60.0]
    start_s = np.concatenate([60.0 * (n + rng.random(rng.poisson(60 * rate))) for n, rate in enumerate(rates)])
    stages = stages_of(start_s)
    assert [stage.rate_per_s for stage in stages] == pytest.approx(rates, rel=4 / np.sqrt(20 * 60))
    assert not any(stage.paced for stage in stages)


def test_a_ramp_becomes_a_few_steps() -> None:
    stages = stages_of(300.0 * np.sqrt(np.random.default_rng(1).random(30_000)))  # from 0 to 200/s
    rates = [stage.rate_per_s or 0.0 for stage in stages]
    assert 5 <= len(rates) <= 12 and rates == sorted(rates) and rates[-1] > 170


def test_a_constant_number_in_flight_is_closed() -> None:
    latency_s = np.random.default_rng(1).exponential(0.05, (4, 400))
    start_s = np.cumsum(latency_s, axis=1) - latency_s
    (stage,) = stages_of(start_s[start_s < 15.0], latency_s[start_s < 15.0])
    assert (stage.users, stage.think_s) == (4, 0.0)


def test_the_recovery_from_a_real_spike_is_not_a_stage() -> None:
    calm, spike = read_load_test(Path(__file__).parent / "data/django-spike.csv.gz")
    assert (calm.rate_per_s, spike.rate_per_s, spike.timeout_s) == pytest.approx((24, 60, 1.0), rel=0.03)
    assert "began with the backlog of an overload" in spike.notes[0]
