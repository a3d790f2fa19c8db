"""Splitting plain lines gives the same rows and line numbers as the CSV parser."""

import csv
import io

from hypothesis import example, given
from hypothesis import strategies as st

from sim.importers.loadtests.table import _numbered_rows


@given(st.text('a1,; "\n', max_size=40), st.sampled_from(",;"))
@example('a,b\n1,"x\ny"\n2,z', ",")
@example("a,b\n1, 2\n", ",")
@example("a,b\n 1,2\n", ",")
@example("a,b\r\n1,2\r\n", ",")
def test_rows_equal_those_of_the_csv_module(text: str, separator: str) -> None:
    reader = csv.reader(io.StringIO(text), delimiter=separator, skipinitialspace=True)
    expected = [(reader.line_num + 2, row) for row in reader if any(row)]
    assert [(number, row) for number, row in _numbered_rows(io.StringIO(text), separator, 3) if any(row)] == expected
