"""Every registered kind implements all abstract parts of its base class."""

import inspect

import pytest

import sim.model.steps
from sim.core.distributions import DISTRIBUTIONS
from sim.model import Fault, Once
from sim.model.forms import STEP_FORMS
from sim.scenario import load_text
from sim.systems.failures.form import FAULT_FORMS
from tests.systems.failures.kinds import fault_classes


def test_registered_kinds_are_fully_implemented() -> None:
    assert sim.model.steps.KINDS and load_text
    faults = list(fault_classes().values())
    kinds = [*DISTRIBUTIONS.values(), *STEP_FORMS.values(), *FAULT_FORMS.values(), *faults]
    assert len(kinds) > 25
    assert [kind.__name__ for kind in kinds if inspect.isabstract(kind)] == []


def test_a_fault_that_does_nothing_cannot_be_made() -> None:
    class Half(Fault):
        condition = "half"

    with pytest.raises(TypeError, match="start"):
        Half("half", "half", "node", "n-1", Once(0.0))  # type: ignore[abstract]


def test_each_step_has_a_code_of_its_own() -> None:
    files = {id(file): file for file in sim.model.steps.KINDS.values() if hasattr(file, "CODE")}
    codes = [file.CODE for file in files.values()]
    assert len(set(codes)) == len(codes)
