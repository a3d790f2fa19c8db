"""Every reader of files gives one meaning to a spelling of a date or a duration, or refuses it with its line."""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from sim.core.errors import DsimError
from sim.core.tables.files import load_table, read_quantities
from sim.core.traffic.clocks import read_timestamps
from sim.core.traffic.rate_tables.columns import time_column
from sim.importers.loadtests.json_values import timestamp_s
from sim.importers.loadtests.table import read_table
from sim.importers.monitoring.log_entries import unix_time_s
from tests.systems.failures.outage_files import load, schedules_of

Reader = Callable[[Path, Sequence[str]], Sequence[float]]
"""Writes cells to a file in a folder, and returns their values in seconds."""
MIDNIGHT = datetime(2025, 3, 14, tzinfo=UTC)
ISO_SPELLINGS = [
    "2025-03-14T02:00:00+02:00",
    "2025-03-14 02:00:00 UTC+02:00",
    "2025-03-14 02:00:00 GMT+2",
    "2025-03-14T02:00:00.000GMT+0200",
    "2025-03-14 02:00 (UTC+02:00)",
    "2025-03-14 05:30:00 utc +5:30",
    "2025-03-13 19:00:00 GMT-5",
    "2025-03-13 19:00:00 UTC−05:00",
    "2025-03-14 00:00:00 UTC",
    "2025-03-14 00:00:00 +0000 UTC",
    "2025-03-14 01:00:00.000000000 +0100 CET m=+0.000012",
    "2025-03-14 03:00:00 +0300 +03",
    "2025-03-14T01:00:00+01:00[Europe/Berlin]",
    "2025-03-13T24:00:00Z",
    "2025-03-13T24:00",
]
"""Spellings of `MIDNIGHT`."""
OTHER_SPELLINGS = [
    "Fri Mar 14 2025 02:00:00 GMT+0200 (Eastern European Standard Time)",
    "Mar 14, 2025, 2:00 AM GMT+2",
    "Fri, 14 Mar 2025 02:00:00 +0200",
]
DURATIONS_S = {
    "PT30M": 1800,
    "pt30m": 1800,
    "PT1.5H": 5400,
    "PT0,5S": 0.5,
    "P1W": 604_800,
    "P0DT1H12M0S": 4320,
    "P0Y0M1DT2H": 93_600,
    "0 days 01:12:00": 4320,
    "2 days 00:00:00.500000": 172_800.5,
    "1 day, 1:12:00": 90_720,
}


def column(cells: Sequence[str], name: str = "time", second: str = "1") -> str:
    return f"{name},length_s\n" + "".join(f'"{cell}",{second}\n' for cell in cells)


def written(folder: Path, content: str) -> tuple[pd.DataFrame, Path]:
    (path := folder / "t.csv").write_text(content, "utf-8")
    return load_table(path), path


def trace_times_s(folder: Path, cells: Sequence[str]) -> list[float]:
    return list(read_timestamps(*written(folder, column(cells)), "time", None, from_zero=True))


def outage_starts_s(folder: Path, cells: Sequence[str]) -> list[float]:
    spans_s = schedules_of(load(folder, column(cells, "start", "0.1")))[0].spans_s
    return [start_s - spans_s[0][0] for start_s, _ in spans_s]


def load_test_times_s(folder: Path, cells: Sequence[str]) -> list[float]:
    times_s = read_table(column(cells), lambda names: "time" in names).time_column_s("time")
    return list(times_s - times_s[0])


READERS = [trace_times_s, outage_starts_s, load_test_times_s]


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("text", ISO_SPELLINGS + OTHER_SPELLINGS)
def test_dates(tmp_path: Path, read: Reader, text: str) -> None:
    assert read(tmp_path, ["2025-03-13T23:00:00Z", text]) == [0, 3600]
    assert read(tmp_path, [text, "2025-03-14T01:00:00Z"]) == [0, 3600]


@pytest.mark.parametrize("read", [unix_time_s, timestamp_s])
@pytest.mark.parametrize("text", ISO_SPELLINGS)
def test_dates_in_logs(read: Callable[[str], float], text: str) -> None:
    assert read(text) == MIDNIGHT.timestamp()


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize(
    "cells",
    [
        ["13.03.25 23:00", "14.03.25 00:00"],
        ["13/03/25 23:00", "14/03/25 00:00"],
        ["2025-03-13T23:00Z", "14/03/2025 00:00"],
        ["3/13/25 23:00", "3/13/25 24:00"],
        ["13.03.2025 23:00 UTC+1", "14.03.2025 01:00 UTC+2"],
    ],
)
def test_dates_whose_order_is_clear(tmp_path: Path, read: Reader, cells: list[str]) -> None:
    assert read(tmp_path, cells) == [0, 3600]


@pytest.mark.parametrize("read", [trace_times_s, outage_starts_s])
@pytest.mark.parametrize(
    "cells",
    [
        ["25-03-13 10:00", "25-03-14 10:00"],
        ["25/03/13 10:00", "25/03/14 10:00"],
        ["01/02/2024 10:00", "01/03/2024 10:00"],
        ["Thu 01/02/2024 10:00", "Fri 02/02/2024 10:00"],
    ],
)
def test_an_ambiguous_date_is_refused(tmp_path: Path, read: Reader, cells: list[str]) -> None:
    with pytest.raises(DsimError, match=r"may be \d{4}-.* or .*the order of day, month and year") as error:
        read(tmp_path, cells)
    assert any(cell in str(error.value) and f"line {line}" in str(error.value) for line, cell in enumerate(cells, 2))


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize(
    "text", ["01/02/2024 10:00", "2024-01-02T24:30", "2024-01-02 10:00 Etc/GMT+2", "2024-01-02 10:00 PST"]
)
def test_a_stray_or_invalid_date_is_refused(tmp_path: Path, read: Reader, text: str) -> None:
    with pytest.raises(DsimError, match="line 3"):
        read(tmp_path, ["2024-01-01T00:00Z", text])


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("text", DURATIONS_S)
def test_elapsed_times(tmp_path: Path, read: Reader, text: str) -> None:
    zero = "0 days 00:00:00" if "day" in text else "PT0S"
    assert read(tmp_path, [zero, text]) == [0, DURATIONS_S[text]]


@pytest.mark.parametrize("text, message", [("P1M", "no fixed length"), ("P1Y", "no fixed length"), ("PT", "number")])
def test_an_invalid_duration_is_refused(tmp_path: Path, text: str, message: str) -> None:
    with pytest.raises(DsimError, match=f"got {text}; .*{message}.*line 3"):
        read_quantities(*written(tmp_path, column(["PT1S", text])), "time")


@pytest.mark.parametrize("text", ["PT30M", "0 days 00:30:00"])
def test_a_duration_is_not_taken_for_a_header(tmp_path: Path, text: str) -> None:
    frame, path = written(tmp_path, f"{text}\n{text}\n")
    assert list(read_quantities(frame, path, frame.columns[0])) == [1800, 1800]


@pytest.mark.parametrize("resolution", ["s", "us", "ns"])
def test_durations_in_parquet(tmp_path: Path, resolution: str) -> None:
    path = tmp_path / "t.parquet"
    pd.DataFrame({"t_ms": np.array([2, 5], "m8[s]").astype(f"m8[{resolution}]")}).to_parquet(path)
    assert list(read_quantities(load_table(path), path, "t_ms")) == [2, 5]
    assert list(read_timestamps(load_table(path), path, "t_ms", None, from_zero=True)) == [0, 3]


@pytest.mark.parametrize(
    "content, expected",
    [
        ("host,when,count\nweb,2025-03-13 10:00,5", "when"),
        ("id,when,count\n7,2025-03-13 10:00,5", "when"),
        ("zone,when,count\nZone 2,2025-03-13 10:00,5", "when"),
        ("time_zone,time,count\nUTC,60,5", "time"),
        ("minute,exported,count\n7,2025-03-13 10:00,5", "minute"),
        ("offset,exported,count\n7,2025-03-13 10:00,5\n9,2025-03-13 10:00,5", "offset"),
        ("offset,bytes\n7,1740787200", "offset"),
    ],
)
def test_the_times_of_a_rate_table_are_found_by_content(tmp_path: Path, content: str, expected: str) -> None:
    assert time_column(*written(tmp_path, content), None) == expected
