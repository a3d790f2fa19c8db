"""Everything in the recorded interface still exists, and old names warn at the caller's line."""

from __future__ import annotations

import pytest

from sim.core import names
from sim.core.distributions import Constant
from sim.model.steps import step
from sim.model.steps.cpu import Cpu
from tests.compatibility.interface import RECEIVED, missing_entries, released_entries


def test_every_released_module_name_member_and_keyword_exists() -> None:
    assert len(released_entries()) > 20_000
    assert list(missing_entries(released_entries())) == []


def test_the_check_finds_what_is_missing() -> None:
    absent = ["sim gone", "sim run scenario gone", "sim Results.gone", "sim Results.compare gone"]
    assert list(missing_entries([*absent, "sim run scenario", "sim Results.compare margin"])) == absent


def test_the_check_covers_received_classes_in_internal_modules() -> None:
    present, absent = f"{RECEIVED} RequestInfo.uniform k", f"{RECEIVED} RequestInfo.gone"
    assert present in released_entries()
    assert list(missing_entries([present, absent])) == [absent]


def test_old_names_members_and_keywords_work_and_warn_at_the_caller() -> None:
    cpu = Cpu(Constant(0.001), "work")
    with pytest.warns(DeprecationWarning, match="still works") as caught:
        found = step.Failing(0.5).passing, cpu.may_cancel(of={}), names.Endpoint.read("api.get").service
    assert found == (0.5, False, "api")
    assert [str(warning.message).partition(";")[0] for warning in caught] == [
        "sim.model.steps.step.Failing is now sim.model.steps.step.FailureRate",
        "FailureRate.passing is now FailureRate.transient_share",
        "Step.may_cancel(of=) is now failures=",
        "Endpoint.read is now Endpoint.parse",
    ]
    assert {warning.filename for warning in caught} == {__file__}
    assert cpu.failing(of={}) == cpu.failure_rate({})
