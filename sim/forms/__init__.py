"""The human forms of the language: what each kind of value looks like in a file, and what is said when it is wrong."""

from sim.forms.base import Form, MistakeError, MistakesError, inside, mistakes_in, show, suggestion, unknown
from sim.forms.declared import ArrivalsField, DistributionField, KeysField
from sim.forms.fields import Reference
from sim.forms.names import Names
from sim.forms.policy import CallPolicyForm, merge_policies
from sim.forms.steps import STEP_FORMS, Branches, StepForm, Steps, StepScope
from sim.forms.weights import WeightField, shares
from sim.words import listed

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
    "listed",
    "merge_policies",
    "mistakes_in",
    "shares",
    "show",
    "suggestion",
    "unknown",
]
