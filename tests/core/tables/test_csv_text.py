"""No text in a CSV file that dsim writes becomes a formula in a spreadsheet."""

import csv
import io
import re
from itertools import product
from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.core.tables.csv_text import csv_bytes


@pytest.mark.parametrize("dtype", [object, "string", "category"])
@pytest.mark.parametrize("separator", ",;\t")
def test_no_cell_starts_a_formula(dtype: object, separator: str) -> None:
    texts = [f"{before}{sign}A1" for before, sign in product(["", " ", "\t", "a;", 'a;"', "a,", "a\n"], "=+-@")]
    written = csv_bytes(pd.DataFrame({"=name": pd.Series(texts, dtype=dtype), "note": texts})).decode()
    cells = [cell for row in csv.reader(io.StringIO(written), delimiter=separator) for cell in row]
    assert "".join(cells).count("A1") == 2 * 28
    assert not [cell for cell in cells if cell.strip().startswith(tuple("=+-@"))]


def test_numbers_and_other_text_are_unchanged() -> None:
    table = pd.DataFrame(
        {"a": [-1.5, None, 1e-9, 2], "b": [-1, 2, 3, 4], "c": ["-5", "+10%", None, "[50, -8]"], "d": [1, "µs", 2, None]}
    )
    assert csv_bytes(table) == table.to_csv(index=False).encode()


def test_only_writers_that_escape_text_write_csv() -> None:
    writer = re.compile(rb"\.to_csv\(|csv\.writer\(|DictWriter\(|write_csv\(")
    found = {path.name for path in Path(sim.__file__).parent.rglob("*.py") if writer.search(path.read_bytes())}
    assert found == {"csv_text.py", "class_results.py"}
