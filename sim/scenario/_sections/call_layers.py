"""The blocks of a scenario from which the policy of a call was merged."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm
from sim.model.forms.base import Location
from sim.model.steps.step import EndpointName


class PolicyLayer(NamedTuple):
    """A block of call policy keys, with its name for readers, such as `defaults.calls`."""

    label: str
    form: CallPolicyForm


class LayeredCall(NamedTuple):
    """A resolved call of a service or a traffic class, with its layers from the most general one on."""

    caller: Location
    callee: EndpointName
    policy: CallPolicy
    layers: Sequence[PolicyLayer]
