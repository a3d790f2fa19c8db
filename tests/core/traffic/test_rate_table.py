"""Load follows a table of counts or rates, in the layouts of monitoring systems."""

import json

import numpy as np
import pytest
from scipy import stats

import sim
from sim.core.traffic import Trace
from sim.core.traffic.rate_tables.rate_table import RateTable
from sim.scenario.diagnostics import scenario_notes
from tests.core.traffic.arrivals import arrival_times
from tests.core.traffic.cases import KEY

RATES, COUNTS = [10, 1500, 2.5], [600, 90_000, 150]
DATES = [f"2024-03-01T09:0{minute}:00Z" for minute in range(3)]
UNIX_S = [1_709_283_600 + 60 * minute for minute in range(4)]
UNIX_MS = [1000 * time for time in UNIX_S[:3]]


def csv(header, *columns, separator=","):
    return "\n".join([header, *(separator.join(map(str, row)) for row in zip(*columns, strict=True))]) + "\n"


def prometheus(*series):
    result = [
        {"metric": {"pod": str(pod)}, "values": list(zip(UNIX_S, map(str, values), strict=False))}
        for pod, values in enumerate(series)
    ]
    return {"status": "success", "data": {"resultType": "matrix", "result": result}}


FIELDS = [{"name": "Time", "type": "time"}, {"name": "Value", "type": "number"}]
FRAME = {"schema": {"fields": FIELDS}, "data": {"values": [UNIX_MS, RATES]}}
METRIC_DATA = {"Label": "RequestCount", "Timestamps": DATES[::-1], "Values": COUNTS[::-1], "StatusCode": "Complete"}
EXPORTS = {
    "counts": (csv("timestamp,value", DATES, COUNTS), {"counts": "value"}),
    "per minute": (csv("rpm,time", COUNTS, DATES), {}),
    "month names": (csv("time,count", [f"14 Mar 2024 09:0{minute}" for minute in range(3)], COUNTS), {}),
    "per": (csv("time,web", DATES, COUNTS), {"rates": "web", "per": 60}),
    "described": (csv("Id,m1\nStatusCode,Complete\nMessages,\nLabel,RequestCount", DATES, COUNTS), {}),
    "statistics": ({"Datapoints": [{"Timestamp": DATES[i], "Sum": COUNTS[i], "Unit": "Count"} for i in (1, 2, 0)]}, {}),
    "metric data": ({"MetricDataResults": [METRIC_DATA]}, {}),
    "formatted": (csv('\ufeff"Time","web"', DATES, ["10 req/s", "1.50K req/s", "150 req/m"]), {}),
    "excel": (csv("sep=;\nTime;web", UNIX_MS, [10, 1500, "2,5"], separator=";"), {"rates": "web"}),
    "series": (csv("Time,200,500", UNIX_MS, [9, 1500, 2], [1, "", 0.5]), {"rates": "*"}),
    "frames": ([FRAME], {"rates": "Value"}),
    "query": ({"results": {"A": {"frames": [FRAME]}}}, {"rates": "Value"}),
    "range": (prometheus(RATES), {"rates": "value"}),
    "counters": (prometheus([1000, 1500, 91_400, 50], [0, 100, 200, 300]), {"counter": "*"}),
    "objects": ([{"ts": time, "count": count} for time, count in zip(UNIX_MS, COUNTS, strict=True)], {}),
}


@pytest.fixture
def write(tmp_path):
    def written(content):
        is_text = isinstance(content, str)
        path = tmp_path / ("load.csv" if is_text else "load.json")
        path.write_text(content if is_text else json.dumps(content, indent=1), "utf-8")
        return path

    return written


def scenario(arrivals, duration="3min"):
    traffic = {"users": {"to": "api", "arrivals": arrivals}}
    run = {"duration": duration, "warmup": "0s", "replications": 1}
    return sim.load({"run": run, "services": {"api": {"cpu": "1ms"}}, "traffic": traffic})


@pytest.mark.parametrize("content, keys", EXPORTS.values(), ids=EXPORTS)
def test_all_exports_give_the_same_load(write, content, keys):
    table = RateTable.build(file=write(content), **keys)
    assert table.starts_s.tolist() == [0, 60, 120, 180]
    assert table.rates_per_s.tolist() == [*RATES, 0]


@pytest.mark.parametrize("name", EXPORTS)
def test_an_export_that_is_given_as_a_trace_is_recognized(write, name):
    with pytest.raises(sim.DsimError, match=r"looks like a table of counts or rates.*Write rate_table"):
        Trace.build(file=write(EXPORTS[name][0]))


@pytest.mark.parametrize("column", ["timestamp", "value"])
def test_a_replayed_table_gets_a_warning(write, column):
    loaded = scenario({"trace": {"file": str(write(EXPORTS["counts"][0])), "column": column}})
    assert "ignores the load in the column value" in str(scenario_notes(loaded)[0])


@pytest.mark.parametrize("decimals", [0, 3])
@pytest.mark.parametrize("gap_s", [0.1, 1.0, 30.0])
def test_a_log_of_requests_is_not_taken_for_a_table(write, gap_s, decimals):
    times_s = np.random.default_rng(1).exponential(gap_s, 100).cumsum().round(decimals)
    assert not Trace.build(file=write(csv("at,status", times_s, [200] * 100)), column="at").warnings


def test_each_of_100_000_periods_has_the_load_of_its_row(write):
    rows, alpha = 100_000, 1e-4
    counts = np.random.default_rng(2).choice([0, 5, 40], rows)
    table = RateTable.build(file=write(csv("time,count", range(0, 60 * rows, 60), counts)))
    sent = np.bincount((arrival_times(table, KEY, count=2_000_000) // 60).astype(int), minlength=rows)
    assert not sent[counts == 0].any()
    for count in (5, 40):
        own = sent[counts == count]
        low, high = stats.poisson.interval(1 - alpha / rows, count)
        assert low <= own.min() and own.max() <= high
        low, high = stats.poisson.interval(1 - alpha, count * len(own))
        assert low <= own.sum() <= high


def test_a_run_equals_that_of_the_same_steps(write):
    table = {"rate_table": {"file": str(write("time,count\n0,900\n10,50\n20,200\n")), "skip": "15s"}}
    steps = {"steps": [{"at": "0s", "rate": "5/s"}, {"at": "5s", "rate": "20/s"}, {"at": "15s", "rate": "0/s"}]}
    first, second = (sim.run(scenario(arrivals, "15s"), workers=1) for arrivals in (table, steps))
    assert first.summary().equals(second.summary()) and not first.notes


@pytest.mark.parametrize("meaning", ["counts", "rates", "counter"])
@pytest.mark.parametrize("bad", ["-5", "many", "NaN", "+Inf", "1e999", "12 ms", "5%", "1.2.3"])
def test_a_bad_value_names_its_line(write, meaning, bad):
    for content in (csv("time,value\n", DATES[::-1], [bad, 7, 8]), prometheus([7, bad, 8])):
        path = write(content)
        line = next(number for number, text in enumerate(path.read_text().splitlines(), 1) if bad in text)
        with pytest.raises(sim.DsimError, match=f"must be a number of at least 0; see line {line}$"):
            RateTable.build(file=path, **{meaning: "value"})


@pytest.mark.parametrize(
    "content, keys, message",
    [
        ("time,value\n0,1\n60,2\n", {}, "name the one with the load as counts"),
        ("0,1\n60,2\n", {"counts": "*"}, "must have a header"),
        ("time,count\n0,1\n0,2\n", {}, "must differ from the other times.*line 3"),
        ("time,count\n0,1\n", {}, "its period is not known"),
        ("time,count\n0,1\n1,2\n", {"period": 60}, "must be at most the rows' gap of 1 s"),
        ("time,count\n0,1\n1,2\n", {"skip": 2}, "must be below the table's 2s"),
        (EXPORTS["formatted"][0], {"counts": "web"}, "name a column of rates as rates"),
        ({"data": {"resultType": "vector", "result": []}}, {}, "must be a matrix"),
        ({"MetricDataResults": [METRIC_DATA | {"StatusCode": "PartialData"}]}, {}, "must be Complete"),
        ({"MetricDataResults": [METRIC_DATA | {"Values": [1]}]}, {}, "malformed series"),
        (prometheus(), {}, "has no values"),
    ],
)
def test_what_is_unclear_is_refused(write, content, keys, message):
    with pytest.raises(sim.DsimError, match=message):
        RateTable.build(file=write(content), **keys)


@pytest.mark.parametrize("meaning, requests", [("counts", 18), ("rates", 6 * 240)])
def test_a_missing_row_has_no_count_but_keeps_the_rate(write, meaning, requests):
    table = RateTable.build(file=write("time,n\n0,6\n60,6\n180,6\n"), **{meaning: "n"})
    assert table.mean_rate(300) * 300 == pytest.approx(requests)
    assert "1 longer gap; see line 3" in table.warnings[0].text


@pytest.mark.parametrize(
    "name, counts, duration, warning",
    [
        ("n", COUNTS, "1h", "ends after 3 min"),
        ("n", COUNTS, "1min", "peak of 1,500/s after 1 min"),
        ("n", [1, "", 1], "3min", "1 empty cell; see line 3"),
        ("requests_total", [1, 2, 3], "3min", "write counter instead"),
    ],
)
def test_warnings(write, name, counts, duration, warning):
    arrivals = {"rate_table": {"file": str(write(csv(f"time,{name}", DATES, counts))), "counts": name}}
    (note,) = scenario_notes(scenario(arrivals, duration))
    assert warning in str(note)
