"""Results with missing numbers equal their copies, on every Python version."""

import math
import pickle
from dataclasses import dataclass, field

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.core.equality import equal_nan
from sim.core.statistics.contrast import Contrast

SCENARIO = """\
scenario: missing-numbers
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
run: {duration: 2s, replications: 1}
variants: {fast: {}, slow: {services: {api: {cpu: 2ms}}}}
"""


@equal_nan
@dataclass(frozen=True, slots=True)
class Reading:
    value: float | None
    remark: str = field(default="", compare=False)


def copy_of(value):
    return pickle.loads(pickle.dumps(value))


def test_nan_equals_only_nan() -> None:
    readings = [Reading(value) for value in (math.nan, None, 0.0, math.inf)]
    for reading in readings:
        assert [copy_of(reading) == other for other in readings] == [reading is other for other in readings]
        assert hash(copy_of(reading)) == hash(reading)


def test_excluded_fields_and_other_classes_are_treated_as_in_any_dataclass() -> None:
    assert Reading(1.0, "one") == Reading(1.0, "other")
    assert Reading(1.0) != (1.0,)


@pytest.mark.parametrize("result", [Contrast(1.0)], ids=["contrast"])
def test_a_result_with_default_values_equals_its_copy(result) -> None:
    assert copy_of(result) == result


def test_the_findings_of_one_replication_equal_their_copies() -> None:
    results = sim.run(sim.load_text(SCENARIO, "f.yaml"), workers=1)
    differences = results.compare().differences
    assert any(math.isnan(difference.p_value) for difference in differences)
    assert copy_of(differences) == differences
    assert copy_of(remarks_on(results, "fast")) == remarks_on(results, "fast")
