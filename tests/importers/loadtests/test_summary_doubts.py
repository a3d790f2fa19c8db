"""Summaries that hide their kind of load, or have a damaged count, are not taken at face value."""

import re
from pathlib import Path

import pytest

from sim import DsimError
from sim.importers.loadtests.reading import read_load_test

DATA = Path(__file__).parents[1] / "data"


def test_vegeta_reports_with_busy_workers_are_closed_loop() -> None:
    """Recorded with vegeta 12.8.4 against a server for 185 requests/s. The runs had no rate and 1, 4, 20 and 100
    workers; 500/s and 50/s with 16 workers; and 137/s and 220/s with 10,000 workers."""
    stages = read_load_test(DATA / "vegeta-workers.txt")
    assert [stage.users for stage in stages] == [1, 4, 20, 100, 16, None, None, None]
    assert [bool(stage.notes) for stage in stages] == [True] * 5 + [False] * 3


WRK = """Running 10s test @ http://shop
  1 threads and 2 connections
    Latency    20.00ms
  1000 requests in 10.00s, 1MB read
  Socket errors: connect 0, read 7, write 0, timeout 0
  Non-2xx or 3xx responses: 50
Requests/sec: 100.00
"""


@pytest.mark.parametrize(
    "text, count",
    [
        (WRK, r"(read )7"),
        (WRK, r"(responses: )50"),
        ((DATA / "artillery.txt").read_text("utf-8"), r"(codes.200: \.+ )\d+"),
    ],
    ids=["wrk-sockets", "wrk-status", "artillery"],
)
def test_a_damaged_count_is_not_zero(tmp_path: Path, text: str, count: str) -> None:
    (file := tmp_path / "run.txt").write_text(text, "utf-8")
    assert read_load_test(file)
    file.write_text(re.sub(count, r"\1x", text))
    with pytest.raises(DsimError, match="give the output as"):
        read_load_test(file)


@pytest.mark.parametrize("rate, count", [(125, 3333), (1250, 37_499), (137, 4109)])
def test_vegeta_kept_its_rate_although_requests_are_missing(tmp_path: Path, rate: int, count: int) -> None:
    (file := tmp_path / "run.txt").write_text(
        f"Requests [total, rate] {count}, {rate * count / (count - 1):.2f}\nDuration [total] {count / rate + 0.4:f}s\n"
        "Latencies [mean] 400ms\nSuccess [ratio] 100.00%\n"
    )
    assert read_load_test(file)[0].rate_per_s == pytest.approx(rate, rel=0.001)
