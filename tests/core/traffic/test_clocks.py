"""Parsing of request timestamps in the formats of logs, databases and spreadsheets."""

import re
from pathlib import Path

import pytest

from sim.core.compiled.draws import name_hash
from sim.core.errors import DsimError
from sim.core.traffic import Trace


def times(path: Path, *cells: str, header: str = "time\n") -> list[float]:
    path.write_text(header + "\n".join(cells) + "\n")
    found: list[float] = Trace.build(file=path).times_s.round(6).tolist()
    return found


@pytest.mark.parametrize(
    "cells",
    [
        ("2024-03-04T09:00:01Z", "2024-03-04T09:00:02.500Z", "2024-03-04T10:00:05+01:00"),
        ("2024-03-04 09:00:01,000", "2024-03-04 09:00:02,500", "2024-03-04 09:00:05,000"),
        ("04/Mar/2024:09:00:01.0 +0000", "04/Mar/2024:09:00:02.5 +0000", "04/Mar/2024:09:00:05.0 +0000"),
        ("04.03.2024 09:00:01", "04.03.2024 09:00:02.5", "04.03.2024 09:00:05"),
        ("3/4/2024 9:00:01 AM", "3/4/2024 9:00:02.5 AM", "3/4/2024 9:00:05 AM"),
        ("09:00:01", "09:00:02.5", "09:00:05"),
        ("Mar 4 2024 09:00:01", "Mar 4 2024 09:00:02.5", "Mar 4 2024 09:00:05"),
        ("1709542801", "1709542802.5", "1709542805"),
        ("1709542801000", "1709542802500", "1709542805000"),
        ("1709542801000000", "1709542802500000", "1709542805000000"),
        ("1709542801000000000", "1709542802500000000", "1709542805000000000"),
        ("1s", "2500ms", "5s"),
    ],
)
def test_every_format_gives_the_same_three_requests(cells: tuple[str, ...], tmp_path: Path) -> None:
    path = tmp_path / "requests.csv"
    assert times(path, *cells) == [0.0, 1.5, 4.0]
    if "," not in cells[0]:
        assert times(path, *cells, header="") == [0.0, 1.5, 4.0], "without a header"


def test_day_numbers_of_spreadsheets(tmp_path: Path) -> None:
    assert times(tmp_path / "a.csv", "45355.37501157", "45355.37502315", "45355.37506944") == [0.0, 1.0, 5.0]
    assert times(tmp_path / "a.csv", "45355.37501157", "45355.37502315", "45357.37506944") == [0.0, 1.0, 172_805.0]


def test_plain_seconds_stay_seconds(tmp_path: Path) -> None:
    assert times(tmp_path / "a.csv", "45355.123456", "45357.2") == [0.0, 2.076544]
    assert times(tmp_path / "a.csv", "45355.125", "45357.25", "45358.5") == [0.0, 2.125, 3.375]
    assert times(tmp_path / "a.csv", "45355.12345678", "45357.23456789", "45358.3456789")[-1] == pytest.approx(3.222222)
    assert times(tmp_path / "a.csv", "1000", "3000") == [0.0, 2000.0]


def test_days_and_months_may_change_places(tmp_path: Path) -> None:
    path = tmp_path / "requests.csv"
    assert times(path, "25/03/2024 09:00", "01/04/2024 09:00") == [0.0, 7 * 86400.0]
    with pytest.raises(DsimError, match=re.escape("may be 2024-02-01 or 2024-01-02")):
        times(path, "01/02/2024", "02/02/2024")


def test_an_invalid_date_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(DsimError, match=r"got soon; must be a date and a time, .*; see line 3"):
        times(tmp_path / "a.csv", "2024-03-04 09:00:01", "soon")


def test_columns_besides_the_times(tmp_path: Path) -> None:
    path = tmp_path / "requests.csv"
    path.write_text('time,to,user,bytes\n1,api.read ,42,1.2kB\n2,api.read,,3kB\n3, api.read,42,"800B"\n')
    trace = Trace.build(file=path, column="Time", endpoint="to", key="user", size="bytes")
    assert trace.endpoint_names == ("api.read",)
    assert trace.keys is not None
    assert trace.keys.tolist() == [42, int(name_hash("nan")), 42]
    assert trace.sizes_bytes is not None
    assert trace.sizes_bytes.tolist() == [1200.0, 3000.0, 800.0]
