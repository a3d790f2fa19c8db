"""Records give interpreted code the values that compiled code reads (contract 2)."""

import numpy as np
import pytest

from sim.core.compiled.row_types import row

pytestmark = pytest.mark.quick


def test_a_field_comes_before_an_attribute_of_numpy() -> None:
    record = np.zeros(1, row(("size", "f8"), ("max", "i8")))[0]
    record.size, record.max = 7.5, 3
    assert (record.size, record.max) == (7.5, 3)


def test_arithmetic_has_64_bits() -> None:
    record = np.zeros(1, row(("service", "i4")))[0]
    record.service = 3
    assert record.service << 32 == 3 * 2**32
    assert record.service * 2**31 == 3 * 2**31
