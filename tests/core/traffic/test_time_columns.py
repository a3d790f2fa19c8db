"""The header of a column of times gives its unit, and dates need no separators. Rate tables and traces agree."""

from pathlib import Path

import pytest

import sim
from sim.core.errors import DsimError
from sim.core.tables.files import load_column
from sim.core.traffic import Arrivals
from sim.importers.loadtests.columns import split_unit

HOUR_S, DAY_S = 3600, 86_400


def read(folder: Path, table: str, arrivals: str = "rate_table: {file: load.csv, counts: requests}") -> Arrivals:
    (folder / "load.csv").write_text(table, "utf-8")
    text = f"services: {{api: {{io: 1ms}}}}\ntraffic: {{users: {{to: api, arrivals: {{{arrivals}}}}}}}"
    return sim.load_text(text, "s.yaml", folder=folder).resolve("baseline").sources[0].arrivals


@pytest.mark.parametrize(
    "header, times, step_s",
    [
        *((name, "0 1 2", HOUR_S) for name in ("hour", "Hours", "hour_of_day", "Hour (UTC)", "time (h)", "t_h", "hr")),
        *((name, "0 1 2", 60) for name in ("minute", "min", "time_min", "Time (min)", "elapsedMinutes")),
        *((name, "1 2 3", DAY_S) for name in ("day", "day_of_month", "time in days")),
        ("week", "1 2 3", 7 * DAY_S),
        ("ms_since_start", "0 2000 4000", 2),
        ("time", "0 1 2", 1),
        ("hour", "0,5 1,5 2,5", HOUR_S),
        ("hour", "1768176000 1768179600 1768183200", HOUR_S),
        ("hour", "2026011223 2026011300 2026011301", HOUR_S),
        *((name, "20260130 20260131 20260201", DAY_S) for name in ("date", "day", "time", "Datum")),
        ("date", "20260130,0 20260131,0 20260201,0", DAY_S),
        ("time", "202601122359 202601130000 202601130001", 60),
        ("timestamp", "20260112235950 20260113000000 20260113000010", 10),
        ("date", "46034 46035 46036", DAY_S),
        ("month", "2025-12 2026-01 2026-02", 31 * DAY_S),
        ("month", "202512 202601 202602", 31 * DAY_S),
        ("time_us", "20260130 20260131 20260132", 1e-6),
    ],
)
def test_times_have_the_unit_that_the_table_means(tmp_path: Path, header: str, times: str, step_s: float) -> None:
    table = f"{header};requests\n" + "".join(f"{time};600\n" for time in times.split())
    rates = read(tmp_path, table)
    assert rates.rates_per_s[:3] == pytest.approx([600 / step_s] * 3) and not rates.warnings
    trace = read(tmp_path, table, f"trace: {{file: load.csv, column: '{header}'}}")
    assert trace.times_s == pytest.approx([0, step_s, 2 * step_s])


@pytest.mark.parametrize("header, times", [("date", "260112 260113"), ("month", "1 2"), ("year", "2025 2026")])
def test_other_numbers_under_a_date_need_a_unit(tmp_path: Path, header: str, times: str) -> None:
    table = f"{header},requests\n" + "".join(f"{time},86400\n" for time in times.split())
    with pytest.raises(DsimError, match="must be a date such as"):
        read(tmp_path, table)
    assert read(tmp_path, table, "rate_table: {file: load.csv, counts: requests, unit: d}").rates_per_s[0] == 1


def test_an_impossible_date_is_named(tmp_path: Path) -> None:
    with pytest.raises(DsimError, match=r"got 20260230; must be a date .* see line 3"):
        read(tmp_path, "date,requests\n20260228,1\n20260230,1\n20260301,1\n")


def test_a_given_unit_overrides_the_header(tmp_path: Path) -> None:
    arrivals = "rate_table: {file: load.csv, counts: requests, unit: min}"
    assert read(tmp_path, "hour,requests\n0,60\n1,60\n", arrivals).rates_per_s[0] == 1


def test_numbered_rows_under_an_unknown_header_get_a_warning(tmp_path: Path) -> None:
    [warning] = read(tmp_path, "Stunde,requests\n0,5\n1,5\n").warnings
    assert "Stunde" in warning.text and "read as seconds" in warning.text


def test_the_column_of_hours_need_not_be_the_first(tmp_path: Path) -> None:
    assert read(tmp_path, "requests,hour\n3600,0\n3600,1\n").rates_per_s[0] == 1


@pytest.mark.parametrize("header, per_s", [("requests_per_day", DAY_S), ("req/hr", HOUR_S), ("hits per 5 min", 300)])
def test_a_rate_has_the_unit_of_its_header(tmp_path: Path, header: str, per_s: int) -> None:
    table = f"time,{header}\n0,{per_s}\n60,{per_s}\n"
    assert read(tmp_path, table, "rate_table: load.csv").rates_per_s[0] == 1


@pytest.mark.parametrize("table", ['minute,requests\n0,"1,200"\n1,"18,240"\n', "minute;requests\n0;1.200\n1;18.240\n"])
def test_counts_are_whole_so_their_digit_groups_are_not_ambiguous(tmp_path: Path, table: str) -> None:
    assert list(read(tmp_path, table).rates_per_s) == [20, 304, 0]


@pytest.mark.parametrize(
    "header, unit_s", [("ms", 1e-3), ("minutes", 60), ("runtime_hours", HOUR_S), ("duration_h", HOUR_S)]
)
def test_durations_have_the_unit_of_their_header(tmp_path: Path, header: str, unit_s: float) -> None:
    (tmp_path / "jobs.csv").write_text(f"{header}\n2\n3\n", "utf-8")
    assert load_column(tmp_path / "jobs.csv") == pytest.approx([2 * unit_s, 3 * unit_s])
    assert split_unit(header)[1] == unit_s  # in the tables of load tests


@pytest.mark.parametrize("header", ["durations", "length", "items", "status", "times"])
def test_the_end_of_a_word_is_not_a_unit(tmp_path: Path, header: str) -> None:
    (tmp_path / "jobs.csv").write_text(f"{header}\n2\n3\n", "utf-8")
    assert list(load_column(tmp_path / "jobs.csv")) == [2, 3]


def test_dates_may_be_strings_in_json(tmp_path: Path) -> None:
    rows = (f'{{"date": "{date}", "requests": 86400}}\n' for date in (20260131, 20260201))
    (tmp_path / "load.jsonl").write_text("".join(rows), "utf-8")
    assert read(tmp_path, "", "rate_table: {file: load.jsonl, counts: requests}").rates_per_s[0] == 1


@pytest.mark.parametrize(
    "header, rows, step_s",
    [
        ("date,hour", "2026-01-12,22|2026-01-12,23|2026-01-13,0", HOUR_S),
        ("Hour (UTC),Date", "23,20260112|24,20260112|1,20260113", HOUR_S),
        ("date,hour", "2026-01-12,2300|2026-01-13,0000|2026-01-13,0100", HOUR_S),
        ("date,hour", "2026-01-12,11 PM|2026-01-13,12 AM|2026-01-13,1 AM", HOUR_S),
        ("day,hour_of_day", "1,23|2,0|2,1", HOUR_S),
        ("date,time", "2026-01-12,23:30|2026-01-13,00:00|2026-01-13,00:30:00", 1800),
        ("date,time", "13.01.2026,2330|14.01.2026,0000|14.01.2026,0030", 1800),
        ("date,minute", "2026-01-12,1439|2026-01-13,0|2026-01-13,1", 60),
        ("date,hour,minute", "2026-01-12,23,45|2026-01-13,0,0|2026-01-13,0,15", 900),
        ("date,hour,minute", "2026-01-12,23:45,45|2026-01-13,0:00,0|2026-01-13,0:15,15", 900),
        ("hour,minute", "9,30|10,0|10,30", 1800),
        ("hour", "0900|1000|1100", HOUR_S),
        ("time", "0930|1000|1030", 1800),
        # In these tables, one column has the whole time.
        ("date,hour", "2026-01-12 09:00,9|2026-01-12 10:00,10|2026-01-12 11:00,11", HOUR_S),
        ("timestamp,day,hour", "1768176000,1,0|1768176060,1,0|1768176120,1,0", 60),
        ("day,time", "Monday,09:00|Monday,10:00|Monday,11:00", HOUR_S),
        ("date,min", "2026-01-12,5|2026-01-13,9|2026-01-14,2", DAY_S),
        ("hour", "100|101|102", HOUR_S),
        ("time", "900|1000|1100", 100),
    ],
)
def test_dates_and_times_of_day(tmp_path: Path, header: str, rows: str, step_s: float) -> None:
    rates = read(tmp_path, f"{header},requests\n" + "".join(f"{row},600\n" for row in rows.split("|")))
    assert rates.rates_per_s == pytest.approx([600 / step_s] * 3 + [0]) and not rates.warnings


@pytest.mark.parametrize("keys", ["", ", counts: '*'", ", column: date", ", column: hour"])
def test_no_part_of_the_time_is_taken_for_load(tmp_path: Path, keys: str) -> None:
    table = "date,hour,count\n20260112,23,3600\n20260113,0,7200\n20260113,1,3600\n"
    assert list(read(tmp_path, table, f"rate_table: {{file: load.csv{keys}}}").rates_per_s) == [1, 2, 1, 0]


@pytest.mark.parametrize(
    "table, message",
    [
        ("date,hour,requests\n2026-01-12,9,1\n2026-01-12,25,1\n", "got 25; must be an hour from 0 to 24.* line 3"),
        ("date,hour,requests\n2026-01-12,9,1\n2026-01-12,,1\n", "got nothing; must be an hour"),
        ("date,hour,requests\n2026-01-12,9,1\n2026-01-12,9,1\n", "must differ from the other times"),
        ("hour,minute,requests\n9,0,1\n9,75,1\n", "got 75; must be a minute from 0 to 60"),
        ("hour,requests\n900,1\n1000,1\n", "got 900; may be a time of day or a number of hours"),
    ],
)
def test_a_wrong_or_ambiguous_time_of_day_is_named(tmp_path: Path, table: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        read(tmp_path, table)
