"""Tables as spreadsheets, databases and load generators save them give the numbers that their author sees."""

import re
from pathlib import Path

import pytest

from sim.core.distributions import load_column
from sim.core.errors import DsimError

PLAIN = "service,latency_ms\ncart,12.5\ncart,8.25\npay,1043.75\n"
MS = [0.0125, 0.00825, 1.04375]


def values(path: Path, text: str | bytes, column: str | None = "latency_ms") -> list[float]:
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    found: list[float] = load_column(path, column).round(9).tolist()
    return found


@pytest.mark.parametrize(
    "text",
    [
        PLAIN,
        PLAIN.replace(",", ";"),
        PLAIN.replace(",", ";").replace(".", ","),
        PLAIN.replace(",", ";").replace("1043.75", "1.043,75").replace(".5", ",5").replace("8.25", "8,25"),
        PLAIN.replace(",", "\t"),
        PLAIN.replace("12.5", '"12,5"').replace("8.25", '"8,25"').replace("1043.75", '"1 043,75"'),
        PLAIN.replace("1043.75", '"1,043.75"'),
        PLAIN.replace("latency_ms", "Latency_MS "),
        PLAIN.replace("latency_ms", "latency (ms)"),
        PLAIN.replace("_ms", "").replace(".5", ".5ms").replace("25", "25 ms").replace("1043.75", "1.04375 s"),
        f"Latency of the shop\n{PLAIN}",
        f"Latency of the shop,\n,\n{PLAIN},\n,\n",
        f"Names,\n{PLAIN}",
        f"\n\n{PLAIN}\n\n",
        f"sep=;\n{PLAIN.replace(',', ';')}",
        PLAIN.replace("\n", ",\n"),
        PLAIN.replace("\n", "\r"),
        f"# made by hand\n# in March\n{PLAIN}",
        PLAIN.encode("utf-16"),
        PLAIN.replace("cart", "Möbel").encode("cp1252"),
        PLAIN.replace("cart", '"cart, old"'),
    ],
)
def test_table_formats_give_the_same_values(text: str | bytes, tmp_path: Path) -> None:
    assert values(tmp_path / "times.csv", text, "latency") == MS


@pytest.mark.parametrize("name", ["a.CSV", "a.tsv", "a.dat", "a.TXT"])
def test_one_column(name: str, tmp_path: Path) -> None:
    path = tmp_path / name
    assert values(path, "latency_ms\n12,5\n8,25\n1043,75\n", None) == MS
    assert values(path, "Latency report\nlatency_ms\n12.5\n8.25\n1043.75\n", None) == MS
    assert values(path, '"0.5"\n"1.25"\n', None) == values(path, "\n\ufeff0.5\n1.25\n"[1:], None) == [0.5, 1.25]
    assert values(path, "wait\n0:00:12\n1:00:00.5\n", None) == [12.0, 3600.5]


def test_the_unit_of_the_scenario_wins(tmp_path: Path) -> None:
    path = tmp_path / "times.csv"
    path.write_text("latency_ms\n5\n")
    assert load_column(path, None, 1.0).tolist() == [5.0]


@pytest.mark.parametrize(
    "header, scale",
    [("latency [us]", 1e-6), ("latencyMs", 1e-3), ("time in s", 1.0), ("p99", 1.0), ("waits", 1.0), ("t_min", 1.0)],
)
def test_units_of_headers(header: str, scale: float, tmp_path: Path) -> None:
    assert values(tmp_path / "times.csv", f"{header}\n5\n", None) == pytest.approx([5 * scale])


@pytest.mark.parametrize(
    "text, column, sentence",
    [
        ("latency\n1,043\n2,310\n", None, "got 1,043; may be 1043 or 1.043; write 1043 or 1.0430; see line 2"),
        ("a;latency\n1;2.310\n", "latency", "got 2.310; may be 2310 or 2.310; write 2310 or 2.3100; see line 2"),
        ("service,latency\ncart,12,5\npay,8,25\n", "latency", "line 2 has more cells than the header"),
        (
            "a,latency\nx,12.5\n\ny,\nz,1\n",
            "latency",
            "value number 2: got nothing; must be a number of at least 0; see li",
        ),
        ("a,latency\nx,12.5\nTotal,12.5\n", "latency", "got Total; must be a row of values, not their sum"),
        ("a,latency\nx,5ms\ny,7\n", "latency", "got 7; must have a unit, as other cells of the column"),
        ("a,latency\nx,5ms\ny,7 apples\n", "latency", "got 7 apples; must be a time in ns"),
        ("latency (min)\n5\n", None, "the unit of the column header latency (min) is ambiguous; write unit: min"),
        ("a,latency\nx,soon\ny,7\n", "latency", "got soon; must be a number of at least 0; see line 2"),
    ],
)
def test_the_message_names_the_line_and_the_fix(text: str, column: str | None, sentence: str, tmp_path: Path) -> None:
    with pytest.raises(DsimError, match=re.escape(sentence)):
        values(tmp_path / "times.csv", text, column)
