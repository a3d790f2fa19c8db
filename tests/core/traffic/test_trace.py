"""Recorded arrivals are replayed exactly."""

import re
from itertools import permutations
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.core.compiled.draws import name_hash
from sim.core.errors import DsimError
from sim.core.traffic import Trace
from tests.core.traffic.arrivals import arrival_times
from tests.core.traffic.cases import KEY

ROWS = "ms,call,user,bytes,id\n1000,api.read,ann,10,7\n1250.5,api.write,bob,0,8\n1250.5,api.write,bob,2500,9\n"


@pytest.fixture
def path(tmp_path: Path) -> Path:
    file = tmp_path / "requests.csv"
    file.write_text(ROWS)
    return file


def test_times_are_exact(path: Path) -> None:
    trace = Trace.build(file=path, column="ms", unit=0.001)
    assert arrival_times(trace, KEY).tolist() == [0.0, 250.5 * 0.001, 250.5 * 0.001]
    absolute = Trace.build(file=path, column="ms", unit=0.001, from_zero=False)
    assert arrival_times(absolute, KEY).tolist() == [1.0, 1250.5 * 0.001, 1250.5 * 0.001]
    assert absolute.mean_rate(1.1) == pytest.approx(1 / 1.1)


def test_the_random_key_has_no_effect(path: Path) -> None:
    trace = Trace.build(file=path, column="ms")
    assert np.array_equal(arrival_times(trace, KEY), arrival_times(trace, np.uint64(1)))


def test_columns_besides_the_times(path: Path, tmp_path: Path) -> None:
    parquet = tmp_path / "requests.parquet"
    pd.read_csv(path).to_parquet(parquet)
    for file in (path, parquet):
        trace = Trace.build(file=file, column="ms", endpoint="call", key="user", size="bytes")
        assert [trace.endpoint_names[i] for i in trace.endpoints] == ["api.read", "api.write", "api.write"]
        assert trace.keys.tolist() == [int(name_hash(name)) for name in ("ann", "bob", "bob")]
        assert trace.sizes_bytes.tolist() == [10.0, 0.0, 2500.0]
    assert Trace.build(file=path, column="ms", key="id").keys.tolist() == [7, 8, 9]


def test_traces_are_compared_by_contents(path: Path) -> None:
    given: dict[str, Any] = {"file": path, "column": "ms"}
    assert Trace.build(**given) == Trace.build(**given)
    assert hash(Trace.build(**given)) == hash(Trace.build(**given))
    variants = [{"unit": 1.0}, {"from_zero": False}, {"endpoint": "call"}, {"key": "user"}, {"size": "bytes"}]
    different = [Trace.build(**given), *(Trace.build(**given, **variant) for variant in variants)]
    assert len(set(different)) == len(different), "every key changes the model"


@pytest.mark.parametrize(
    "text, given, sentence",
    [
        ("t\n-1\n3\n", {"from_zero": False}, "column 't', value number 1: got -1; must be a number of at least 0"),
        ("t\n1\n\nsoon\n", {}, "column 't', value number 2: got soon; must be a number"),
        ("t,u\n1,2\n", {}, "has the columns t, u; name one of them as column"),
        ("t,u\n1,2\n", {"column": "t", "endpoint": "call"}, "has no column 'call'; it has t, u"),
        (
            "t,u\n1,a\n2,\n",
            {"column": "t", "endpoint": "u"},
            "column 'u', row 2: got nothing; must be an endpoint's name",
        ),
        (
            "t,u\n1,-3\n",
            {"column": "t", "size": "u"},
            "column 'u', value number 1: got -3; must be a number of at least 0",
        ),
    ],
)
def test_error_messages(text: str, given: dict[str, Any], sentence: str, tmp_path: Path) -> None:
    file = tmp_path / "requests.csv"
    file.write_text(text, "utf-8")
    with pytest.raises(DsimError, match=re.escape(sentence)):
        Trace.build(file=file, **given)


def test_negative_times_are_fine_when_counted_from_the_first(tmp_path: Path) -> None:
    file = tmp_path / "requests.csv"
    file.write_text("t\n-5\n-2\n")
    assert arrival_times(Trace.build(file=file), KEY).tolist() == [0.0, 3.0]


def test_rows_in_any_order_give_the_same_requests(path: Path) -> None:
    traces = []
    for rows in permutations(["5,a,1", "6,b,2", "8.5,c,3"]):
        path.write_text("\n".join(["at,name,bytes", *rows]))
        traces.append(
            Trace.build(file=path, column="at", endpoint="name", key="bytes", size="bytes", fields={"n": "name"})
        )
    for trace in traces:
        assert trace.times_s.tolist() == [0.0, 1.0, 3.5]
        assert [trace.endpoint_names[i] for i in trace.endpoints] == trace.field_values[:, 0].tolist() == list("abc")
        assert trace.keys.tolist() == trace.sizes_bytes.tolist() == [1, 2, 3]
    assert [len(trace.warnings) for trace in traces] == [0, 1, 1, 1, 1, 1]
    assert traces[1].warnings[0].text == "requests.csv has 1 row out of order, by up to 2.5 s; see line 4"


def test_times_from_python_must_be_sorted() -> None:
    with pytest.raises(DsimError, match=r"request number 3 \(at 1 s\) is earlier .* must be sorted by time"):
        Trace(np.array([0.0, 2.0, 1.0]))


@pytest.mark.parametrize("separator", ",;\t")
@pytest.mark.parametrize(
    "cells, expected",
    [
        (["01234", "1234", ""], ["01234", "1234", None]),
        ([f"{2**60 + 1}.0", f'"{2**60 + 2:,}"'], [2**60 + 1, 2**60 + 2]),
        (["1.1", "1.10"], ["1.1", "1.10"]),
        (['"1.10"', '"2.4"'], ["1.10", "2.4"]),
        (["1.10", "0.50", "0"], [1.1, 0.5, 0]),
        ([str(2**70 + 1), "", str(-(2**60) - 1)], [2**70 + 1, None, -(2**60) - 1]),
    ],
)
def test_fields_keep_their_digits(cells: list[str], expected: list[object], separator: str, path: Path) -> None:
    path.write_text("".join(f"{at}{separator}{cell}\n" for at, cell in [("at", "user"), *enumerate(cells)]))
    assert Trace.build(file=path, column="at", fields={"user": "user"}).field_values[:, 0].tolist() == expected


def test_long_ids_stay_exact_beside_a_missing_one(tmp_path: Path) -> None:
    ids = [2**60 + 1, None, 2**60 + 2]
    table = pd.DataFrame({"at": [0, 1, 2], "user": pd.Series(ids, dtype=object)})
    table.to_csv(tmp_path / "ids.csv", index=False)
    table.to_json(tmp_path / "ids.jsonl", orient="records", lines=True)
    table.to_parquet(tmp_path / "ids.parquet")
    for file in tmp_path.glob("ids.*"):
        assert Trace.build(file=file, column="at", fields={"user": "user"}).field_values[:, 0].tolist() == ids


def test_keys_that_differ_in_leading_zeros_stay_apart(path: Path) -> None:
    path.write_text("at,user\n0,007\n1,7\n")
    assert len(set(Trace.build(file=path, column="at", key="user").keys)) == 2
