"""The blocks of a scenario from which the policy of a call was merged."""

from collections.abc import Sequence
from typing import NamedTuple

from sim.core.errors import Location
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm
from sim.model.forms.policy_merging import IgnoredPolicyKey
from sim.model.steps.step import EndpointName

DEFAULTS_KEY = "defaults.calls"
PROFILE_LABEL = "profile"


class PolicyLayer(NamedTuple):
    """A block of call policy keys, with its name for readers, such as `defaults.calls`."""

    label: str
    form: CallPolicyForm


class PolicyBlock(NamedTuple):
    """A place where the policy keys of a call can be written."""

    label: str
    key: str
    """Its dotted key; empty for a profile and for the step itself."""
    form: CallPolicyForm | None
    """None if nothing is written there."""
    is_wide: bool = False
    """Whether it also covers the calls to other services."""

    def has(self, name: str) -> bool:
        return self.form is not None and name in self.form.model_fields_set


class LayeredCall(NamedTuple):
    """A resolved call of a service or a traffic class, with its blocks from the most general one on."""

    caller: Location
    callee: EndpointName
    policy: CallPolicy
    blocks: Sequence[PolicyBlock]
    ignored: Sequence[IgnoredPolicyKey] = ()
    """The keys of its blocks that have no effect on it."""

    @property
    def layers(self) -> list[PolicyLayer]:
        """The blocks that are written."""
        return [PolicyLayer(block.label, block.form) for block in self.blocks if block.form is not None]

    def deciding_block(self, name: str) -> PolicyBlock | None:
        """Return the narrowest block that has a policy key."""
        return next((block for block in reversed(self.blocks) if block.has(name)), None)

    def follows_defaults(self, name: str) -> bool:
        """Return whether a policy key in `defaults.calls` would decide for this call."""
        deciding = (block for block in reversed(self.blocks) if block.key == DEFAULTS_KEY or block.has(name))
        return next((block.key for block in deciding), "") == DEFAULTS_KEY
