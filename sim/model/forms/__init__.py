"""Pydantic classes ("forms") and parsers that validate each kind of value in a scenario file and produce its error
messages."""

from sim.model.forms import request_fields  # noqa: F401  (registers the reader of a trace's fields)
from sim.model.forms.base import Form, MistakeError, MistakesError, inside, mistakes_in, show, suggestion, unknown
from sim.model.forms.declared import ArrivalsField, DistributionField, KeysField
from sim.model.forms.fields import Reference
from sim.model.forms.names import Names
from sim.model.forms.policy import CallPolicyForm
from sim.model.forms.policy_merging import merge_policies
from sim.model.forms.steps import STEP_FORMS, Branches, StepForm, Steps, StepScope
from sim.model.forms.weights import WeightField, shares

__all__ = [
    "STEP_FORMS",
    "ArrivalsField",
    "Branches",
    "CallPolicyForm",
    "DistributionField",
    "Form",
    "KeysField",
    "MistakeError",
    "MistakesError",
    "Names",
    "Reference",
    "StepForm",
    "StepScope",
    "Steps",
    "WeightField",
    "inside",
    "merge_policies",
    "mistakes_in",
    "shares",
    "show",
    "suggestion",
    "unknown",
]
