"""How a file of outages is read: layouts, times, filters, targets, and the errors for invalid rows."""

import json
from collections.abc import Sequence
from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.core.distributions import Exponential
from sim.core.errors import DsimError
from sim.model import Renewal
from sim.scenario.diagnostics import scenario_notes
from tests.systems.failures.outage_files import DAY_S, HOUR_S, SCENARIO, load, schedules_of

ONE_AND_THREE = ((0.0, HOUR_S), (2 * HOUR_S, 5 * HOUR_S))
"""An outage of one hour, and after another hour one of three."""
HOURS = "start_h,end_h\n"
SPLIT = "Start date,Start time,End date,End time\n"
EVENTS = "time_h,event\n"
DATES = "start,end\n2025-03-01T00:00Z,2025-03-01T01:00Z\n"
NIGHTS = "start,end\n2025-03-01T02:00Z,2025-03-01T03:00Z\n2025-03-11T02:00Z,2025-03-11T03:00Z"


def spans_h(scenario: sim.Scenario) -> list[list[tuple[float, float]]]:
    return [[(start / HOUR_S, end / HOUR_S) for start, end in when.spans_s] for when in schedules_of(scenario)]


def since_first(spans: Sequence[tuple[float, float]]) -> tuple[tuple[float, float], ...]:
    """Return outages from the start of the first, which leaves out the time that a record has before it."""
    return tuple((start - spans[0][0], end - spans[0][0]) for start, end in spans)


def notes_of(scenario: sim.Scenario) -> str:
    return "\n".join(map(str, scenario_notes(scenario)))


@pytest.mark.parametrize(
    "content, keys",
    [
        (DATES + "2025-03-01T02:00Z,2025-03-01T05:00Z", ""),
        (DATES + "2025-03-01T04:00+02:00,2025-03-01 05:00:00", ""),
        ("Began;Resolved\n01.03.2025 02:00;01.03.2025 05:00\n01.03.2025 00:00;01.03.2025 01:00", ""),
        ("start,end\n3/12/2025 21:00,3/12/2025 22:00\n3/12/2025 23:00,3/13/2025 2:00", ""),
        ("started_at,duration_minutes\n2025-03-01T00:00Z,60\n2025-03-01T02:00Z,180", ""),
        ("start,duration\n2025-03-01T00:00Z,1h\n2025-03-01T02:00Z,3:00:00", ""),
        ("start,duration (m)\n2025-03-01T00:00Z,60\n2025-03-01T02:00Z,180", "unit: min"),
        ("start,end\n1740787200,1740790800\n1740794400,1740805200", ""),
        ("start,duration\n1740787200000,1\n1740794400000,3", "unit: h"),
        ("start,end\n45717,45717.04166667\n45717.08333333,45717.20833333", "unit: d"),
        ("start,end\n202503010000,202503010100\n202503010200,202503010500", ""),
        ("start,end\n0:00,1:00\n2:00,5:00", ""),
        ("Date,Start time,End time\n2025-03-01,21:00,22:00\n2025-03-01,23:00,02:00", ""),
        ("Date,Start,End\n13.03.2025,23:00,00:00\n14.03.2025,01:00,04:00", ""),
        ("Date,From,To\n3/13/2025,11:00 AM,12:00 PM\n3/13/2025,1:00 PM,4:00 PM", ""),
        ("Date,Time,Duration\n2025-03-01,23:00,1:00:00\n2025-03-02,01:00,3:00:00", ""),
        ("Date,Start,Down time\n2025-03-01,23:00,1:00:00\n2025-03-02,01:00,3:00:00", ""),
        (SPLIT + "2025-03-01,21:00,2025-03-01,22:00\n2025-03-01,23:00,2025-03-02,02:00", ""),
        (SPLIT + "2025-03-01,21:00,2025-03-01,22:00\n2025-03-01,23:00,2025-03-02,02:00", "start: Start date"),
        (
            "Date,Time,Event\n2025-03-01,23:00,down\n2025-03-02,00:00,up\n2025-03-02,01:00,down\n2025-03-02,04:00,up",
            "",
        ),
        ("start,duration\n1740787200,3600000\n1740794400,10800000", "unit: ms"),
        ("start,duration\n1740787200000,3600000000\n1740794400000,10800000000", "unit: us"),
        ("start,duration\n2025-03-01T00:00Z,0 days 01:00:00\n2025-03-01T02:00Z,0 days 03:00:00", ""),
        ("start,duration\n2025-03-01T00:00Z,PT60M\n2025-03-01T02:00Z,PT3H", ""),
        ("start,time_span\n2025-03-01T00:00Z,PT1H\n2025-03-01T02:00Z,PT3H", ""),
        ("started_by,start,resolved,closed_by,end\nann,0:00,true,bob,1:00\nbob,2:00,true,ann,5:00", ""),
        ("start,closed_by,end\n1740787200,17,1740790800\n1740794400,23,1740805200", ""),
        ("start,resolved,duration_h\n2025-03-01T00:00Z,1,1\n2025-03-01T02:00Z,1,3", ""),
        ("start,assigned_to,downtime,duration_h\n2025-03-01T00:00Z,ann,yes,1\n2025-03-01T02:00Z,bob,yes,3", ""),
        ("opened_by,created,duration\nann,2025-03-01T00:00Z,1h\nbob,2025-03-01T02:00Z,3h", ""),
        ("detected,updated,duration\n2025-03-01T00:00Z,2025-04-01,1h\n2025-03-01T02:00Z,2025-04-01,3h", ""),
        ("timestamp,status,duration\n1740787200,resolved,1h\n1740794400,resolved,3h", ""),
        ("time_h,event,status,started_by\n0,disk,down,a\n1,disk,up,a\n2,cpu,down,b\n5,cpu,up,b", ""),
        ("a,b\n0,1\n2,5", "start: a, end: b, unit: h"),
        ("a,end,b\n0,9,1\n2,9,3", "start: a, duration: b, unit: h"),
        (HOURS + "2,4\n0,1\n3,3.5\n4,5", ""),
        (EVENTS + "0,down\n1,up\n2,failure_start\n3,DOWN\n4,failure_end\n5,resolved", ""),
        (EVENTS + "5,end\n3,start\n3,end\n2,start\n1,end\n0,start", ""),
        ("t,e\n0,0\n1,1\n2,0\n5,1", "time: t, event: e, start_event: 0, end_event: 1, unit: h"),
    ],
)
def test_layouts_and_times(tmp_path: Path, content: str, keys: str) -> None:
    scenario = load(tmp_path, content, keys)
    assert {since_first(when.spans_s) for when in schedules_of(scenario)} == {ONE_AND_THREE}
    assert not notes_of(scenario)


@pytest.mark.parametrize("name", ["list.json", "wrapped.json", "lines.jsonl", "table.parquet"])
def test_formats(tmp_path: Path, name: str) -> None:
    rows = [{"start": f"2025-03-01T0{start}:00:00Z", "end": f"2025-03-01T0{end}:00:00Z"} for start, end in ("01", "25")]
    (tmp_path / "list.json").write_text(json.dumps(rows, indent=2), "utf-8")
    (tmp_path / "wrapped.json").write_text(json.dumps({"page": {"id": "]"}, "tags": ["a"], "incidents": rows}), "utf-8")
    (tmp_path / "lines.jsonl").write_text("\n".join(map(json.dumps, rows)), "utf-8")
    pd.DataFrame(rows).apply(pd.to_datetime).to_parquet(tmp_path / "table.parquet")
    scenario = sim.load_text(f"{SCENARIO}  x: {{crash: app-1, outages: {name}}}", "s", folder=tmp_path)
    assert since_first(schedules_of(scenario)[0].spans_s) == ONE_AND_THREE


@pytest.mark.parametrize("where", ["{type.level: hardware}", "{type: {level: [Hardware]}}"])
def test_a_filter_on_nested_fields_keeps_the_record_and_the_targets(tmp_path: Path, where: str) -> None:
    events = [("a", 1, "start", "Software"), ("b", 2, "start", "Hardware"), ("b", 3, "end", "Hardware")]
    rows = [
        {"node_id": node, "event_time": day, "event_type": f"fault_{edge}", "type": {"level": level}}
        for node, day, edge, level in (*events, ("a", 10, "end", "Software"))
    ]
    schedules = schedules_of(load(tmp_path, json.dumps(rows), f"unit: d, where: {where}", "o.json"))
    assert [when.spans_s for when in schedules] == [(), ((2 * DAY_S, 3 * DAY_S),), ()]
    assert schedules[0].length_s == 18 * DAY_S  # the 9 d between the first and the last row, twice


@pytest.mark.parametrize(
    "content, keys, expected, length_h",
    [
        (HOURS + "2,3\n7,9", "", [(2, 3), (7, 9)], 14),
        (HOURS + "0,1\n9,10", "", [(0, 1), (9, 10)], 20),
        (DATES + "2025-03-01T09:00Z,2025-03-01T10:00Z", "", [(5, 6), (14, 15)], 20),
        (DATES + "2025-03-01T09:00Z,2025-03-01T10:00Z", "from: 2025-02-28", [(24, 25), (33, 34)], 39),
        (NIGHTS, "", [(122, 123), (362, 363)], 480),
        (NIGHTS, "length: 30d", [(242, 243), (482, 483)], 720),
        (DATES, "length: 5h", [(2, 3)], 5),
        ("time,event\n2025-03-01T00:00Z,up\n2025-03-01T02:00Z,down\n2025-03-01T04:00Z,up", "", [(2, 4)], 8),
        (HOURS + "2,3\n4,6\n7,9", "from: 5h, length: 3h", [(0, 1), (2, 3)], 3),
        (DATES, "from: 2025-02-28, length: 2d", [(24, 25)], 48),
        ("start_h,end_h,major\n1,2,1.0\n3,8,0\n4,,0", "where: {major: 1}", [(1, 2)], 10.5),
    ],
)
def test_the_period_of_the_record(tmp_path: Path, content: str, keys: str, expected: object, length_h: float) -> None:
    scenario = load(tmp_path, content, keys)
    assert (spans_h(scenario)[0], schedules_of(scenario)[0].length_s) == (expected, length_h * HOUR_S)


@pytest.mark.parametrize(
    "rows, keys, expected",
    [
        ("app-3,1,2,a\napp-1,3,4,a", "", [[(3, 4)], [], [(1, 2)]]),
        ("z,3,4,a\ny,1,2,a\nz,5,6,a", "", [[(3, 4), (5, 6)], [(1, 2)], []]),
        ("z,3,4,a\ny,1,2,a", "target: none", [[(1, 2), (3, 4)]] * 3),
        ("p,1,2,b\nq,1,2,b\nr,1,2,b\ns,3,4,a", "where: {site: a}", [[(3, 4)], [], []]),
        ("db-1,1,2,b\napp-2,3,4,a", "where: {site: a}", [[], [(3, 4)], []]),
    ],
)
def test_targets(tmp_path: Path, rows: str, keys: str, expected: object) -> None:
    scenario = load(tmp_path, f"host,start_h,end_h,site\n{rows}", keys)
    assert spans_h(scenario) == expected
    assert not notes_of(scenario)


def test_the_independent_schedule_counts_targets_without_outages(tmp_path: Path) -> None:
    schedules = schedules_of(load(tmp_path, "host,start_h,end_h\na,0,1\nb,7,10", "length: 10h"))
    assert {when.independent for when in schedules} == {Renewal(Exponential(13 * HOUR_S), Exponential(2 * HOUR_S))}


@pytest.mark.parametrize(
    "content, keys, expected, warning",
    [
        (HOURS + "1,2\n3,3", "", [(1, 2)], "has 1 outage of zero length; see line 3"),
        (EVENTS + "1,up\n2,down\n3,up", "", [(0, 1), (2, 3)], "has 1 outage without a start; see line 2"),
        (EVENTS + "1,down\n2,up\n3,down", "length: 4h", [(1, 2), (3, 4)], "has 1 outage without an end; see line 4"),
        ("start_h,end_h,i\n1,2,a", "where: {i: [a, b]}", [(1, 2)], "has no row with b in the column 'i'"),
        (
            "start_h,end_h,i\n1,2,a\n3,4,a.",
            "where: {i: a}",
            [(1, 2)],
            "has a. in the column 'i', which where leaves out",
        ),
        (HOURS + "1,2\n3,", "length: 4h", [(1, 2), (3, 4)], "has 1 outage without an end; see line 3"),
        (HOURS + "3,ongoing\n1,2", "length: 4h", [(1, 2), (3, 4)], "has 1 outage without an end; see line 2"),
        (HOURS + "3,", "length: 4h", [(3, 4)], "has 1 outage without an end; see line 2"),
        ("start_h,duration\n1,1h\n3,", "length: 4h", [(1, 2), (3, 4)], "has 1 outage without an end; see line 3"),
        ("start_h,end_h,status\n1,,open\n2,3,resolved", "", [(1, 3)], "has 1 outage without an end; see line 2"),
        (DATES + "2025-03-01T02:00Z,", "", [(1, 2)], "has 1 outage without an end; see line 3"),
        (
            DATES + "2025-03-01T02:00Z,0001-01-01T00:00:00Z",
            "from: 2025-03-01, length: 3h",
            [(0, 1), (2, 3)],
            "without an end",
        ),
        (HOURS + "1,2", "unit: d", [(1, 2)], "unit has no effect"),
        ("start,end\n1.8s,3.6s", "", [(0.0005, 0.001)], "repeat every 4.5s"),
    ],
)
def test_what_is_assumed_has_a_warning(tmp_path: Path, content: str, keys: str, expected: object, warning: str) -> None:
    scenario = load(tmp_path, content, keys)
    assert spans_h(scenario)[0] == expected
    assert warning in notes_of(scenario)


@pytest.mark.parametrize(
    "content, keys, message",
    [
        (DATES + "\n2025-03-02T00:00Z,soon", "", "column 'end', line 4: got soon; must be a date"),
        (DATES + ",2025-03-02T00:00Z", "", "column 'start', line 3: got nothing; must have a value"),
        (HOURS + "1,\n3,", "", "line 2: got nothing; must have a value, since no row has one"),
        (DATES + "2025-02-02T00:00Z,", "", "column 'end', line 3: got nothing; must have a value, since a later"),
        ("start_h,end_h,status\n1,2,resolved\n3,,resolved", "", "line 3: got nothing; must have a value, since its"),
        ("start,duration\n25-03-13 10:00,1h", "", "line 2: got '25-03-13 10:00'; may be 2013-03-25 or 2025-03-13"),
        (DATES + "2025-03-02T00:00Z,10:30", "", "line 3: got 10:30; must be a date"),
        (DATES + "2025-03-02T00:00Z,03/04/2025", "", "line 3: got 03/04/2025; must be a date"),
        (DATES + "2025-02-30T00:00Z,2025-03-04", "", "column 'start', line 3"),
        ("start,end\n03/04/2025,03/05/2025", "", "may be 2025-04-03 or 2025-03-04"),
        ('start_h,end_h,text\n1,2,"a\n\nb"\n4,3,c', "", "line 5: got 3; must not be before the start, 4"),
        (HOURS + "1,2\n2025-03-01,4", "", "line 3: got 2025-03-01"),
        ("start_h,duration_h\n1,-2", "", "line 2: got -2; must be a number of at least 0"),
        ("start,end\n1,2", "", "must have a unit"),
        ("start,duration\n2025-03-01,2", "", "column 'duration', line 2: got 2; must have a unit"),
        ("start,end\n1740787200,1740790800\n0,1740805200", "unit: s", "line 3: got 0; must be a Unix time"),
        ("start,end\n1740787200,60", "unit: s", "got 60; must be a date like the other column"),
        (EVENTS + "1,down\n2,not up", "", "line 3: got 'not up'; must be the start or the end"),
        (EVENTS + "1,down\n2,up\n3,up", "", "line 4: got up; must follow a start"),
        (EVENTS + "1,down\n2,down\n3,up", "", "line 3: got down; must have an end of its own"),
        ("a,b\n1,2", "", "has no obvious column for start; it has a, b"),
        ("start_h,end_h,resolved_h\n1,2,3", "", "the column for end may be end_h or resolved_h"),
        (HOURS + "1,2", "start: start_h, end: start_h", "got the column 'start_h' twice"),
        (HOURS + "1,2", "start: a, time: b", "must be the keys of one layout"),
        (HOURS + "1,2", "end: a, duration: b", "got duration with end"),
        ("start_h,end_h,i\n1,2,major", "where: {i: mayor}", "did you mean major?"),
        ("start_h,end_h,i\n1,2,a\n3,4,b", "where: {i: a, end_h: 4}", "no row meets all conditions"),
        ("host,start_h,end_h\na,1,2\n,3,4", "", "line 3: got nothing; must name the target"),
        ("host,start_h,end_h\napp-1,1,2\nap-2,3,4", "", "ap-2, which is not a target of the fault, although app-1 is"),
        ("host,start_h,end_h\nAPP-2,1,2", "", "did you mean app-2?"),
        ("host,start_h,end_h\na,1,2\nb,1,2\nc,1,2\nd,1,2", "", "has 4 targets"),
        (HOURS + "1,1", "", "only outages of zero length"),
        (HOURS + "1,2", "from: 3h", "no outage within from: and length:"),
        (HOURS + "1,2", "from: 2025-03-01", "must be an elapsed time"),
        (DATES, "from: 3d", "must be a date"),
        (DATES, "", "fill the whole record of 1h"),
        (HOURS + "1,2", "length: 27d, resample: true", "covers 27d; must cover at least 4 weeks"),
        ("start,end\n10us,20us", "", "makes about 400,000 episodes"),
    ],
)
def test_invalid_files(tmp_path: Path, content: str, keys: str, message: str) -> None:
    with pytest.raises(DsimError) as error:
        load(tmp_path, content, keys)
    assert message in str(error.value)


@pytest.mark.parametrize(
    "content, message",
    [
        ('[\n{"start_h": 1,\n "end_h": 2},\n\n{"end_h": 3}\n]', "column 'start_h', line 5: got nothing"),
        ('[\n{"start_h": 1, "end_h": 2},\n7]', "line 3 is not an object"),
        ('[\n{"start_h": 1 "end_h": 2}]', "line 2 is not valid JSON"),
        ('{"start_h": 1}\n{"start_h": 2}', "a name ending in .jsonl"),
        ('{"a": [{}], "b": [{}]}', "has 2 lists of objects"),
        ("[]", "has no rows"),
        ("[{}]", "has no obvious column for start"),
    ],
)
def test_invalid_json(tmp_path: Path, content: str, message: str) -> None:
    with pytest.raises(DsimError) as error:
        load(tmp_path, content, name="o.json")
    assert message in str(error.value)


@pytest.mark.parametrize("setting", ["at: 1s", "for: 1s", "mtbf: 1h", "mttr: 1s", "common_cause: 10%"])
def test_other_timings_are_refused(tmp_path: Path, setting: str) -> None:
    with pytest.raises(DsimError, match=f"got {setting.partition(':')[0]} with outages"):
        load(tmp_path, HOURS + "1,2", fault=f"crash: app-*, {setting}")


def test_a_graceful_restart_is_refused(tmp_path: Path) -> None:
    with pytest.raises(DsimError, match="must be on a schedule"):
        load(tmp_path, HOURS + "1,2", fault="restart: api-1, graceful: true")


@pytest.mark.parametrize("content", ["created_at,resolved_at\n2,3\n", "created_at,started_at,resolved_at\n2.5,2,3\n"])
def test_the_time_of_creation_is_the_start_unless_another_column_is(tmp_path: Path, content: str) -> None:
    assert schedules_of(load(tmp_path, content, "unit: s"))[0].spans_s == ((2.0, 3.0),)


def test_an_offset_after_utc_is_ahead_of_utc(tmp_path: Path) -> None:
    content = "start,end\n2025-06-03 03:00:00 UTC+02:00,2025-06-03 04:00:00 UTC+02:00"
    assert spans_h(load(tmp_path, content, "from: 2025-06-03, length: 1d"))[0] == [(1, 2)]
    assert spans_h(load(tmp_path, content, "from: 2025-06-03 02:00 GMT+2, length: 1d"))[0] == [(1, 2)]


def test_large_elapsed_times_keep_their_unit(tmp_path: Path) -> None:
    content = "start,duration\n1080000000,3600000\n3600000000,3600000"
    assert spans_h(load(tmp_path, content, "unit: ms"))[0] == [(300, 301), (1000, 1001)]


@pytest.mark.parametrize("name", ["o.csv", "o.json", "o.jsonl", "o.parquet"])
def test_what_pandas_writes_with_an_open_incident(tmp_path: Path, name: str) -> None:
    starts = pd.to_datetime(["2025-03-01 00:00", "2025-03-01 02:00"]).tz_localize("Europe/Berlin")
    frame = pd.DataFrame({"start": starts, "duration": pd.to_timedelta(["1h", None])})
    frame.to_csv(tmp_path / "o.csv")
    frame.to_json(tmp_path / "o.json", orient="records", date_format="iso")
    frame.to_json(tmp_path / "o.jsonl", orient="records", date_format="iso", lines=True)
    frame.to_parquet(tmp_path / "o.parquet")
    text = f"{SCENARIO}  x: {{crash: app-1, outages: {{file: {name}, from: 2025-02-28T23:00Z, length: 5h}}}}"
    assert schedules_of(sim.load_text(text, "s", folder=tmp_path))[0].spans_s == ONE_AND_THREE


def test_a_status_page_with_an_open_incident(tmp_path: Path) -> None:
    incidents = [
        {"status": "monitoring", "created_at": "2025-03-01T05:00:00.5-06:00", "resolved_at": None},
        {"status": "resolved", "created_at": "2025-03-01T00:00:00.5-06:00", "resolved_at": "2025-03-01T07:00:00.5Z"},
    ]
    scenario = load(tmp_path, json.dumps({"page": {"name": "Shop"}, "incidents": incidents}), name="o.json")
    assert spans_h(scenario)[0] == [(2.5, 3.5)]
    assert "has 1 outage without an end" in notes_of(scenario)
