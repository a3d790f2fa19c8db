"""Find the profile whose call policy applies to a call: the narrowest one that is a client of the callee."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sim.model.forms import CallPolicyForm, Form, unknown
from sim.model.forms.base import resolve_name
from sim.scenario.findings import Findings
from sim.scenario.profiles.catalog import client_layers, profile_chain
from sim.scenario.sections.profile_names import BUILT_IN
from sim.scenario.sections.profiles import ProfileForm

KEY = "profile"


class ProfileChoice(NamedTuple):
    """A place where a call's profile is named."""

    form: Form
    name: str
    is_wide: bool
    """Whether it also covers other callees, and so applies only where it can."""


class Callee(NamedTuple):
    name: str
    is_service: bool
    store_kind: str | None


def profile_layers(
    choices: Sequence[ProfileChoice], callee: Callee, own: Mapping[str, ProfileForm], findings: Findings
) -> list[CallPolicyForm]:
    """Return the call policies of the first of `choices` that suits a callee, the most general first."""
    known = dict.fromkeys([*BUILT_IN, *own])
    for form, written, is_wide in choices:
        if (name := resolve_name(written, known)) not in known:
            advice = "run dsim list profiles, or define it under profiles:"
            findings.add(form, (KEY,), unknown("profile", written, known, advice))
            continue
        layers = client_layers(name, own)
        kind = next((profile.client_of for _, profile in profile_chain(name, own) if profile.client_of), None)
        suits = kind == callee.store_kind if kind else callee.is_service or not is_wide
        if kind and not suits and not is_wide:
            findings.add(form, (KEY,), f"got {name}, a client of {kind}, but {callee.name} is no such store; remove it")
        elif kind:
            text = f"{name} is a client of {kind}, and no such store is called; remove it"
            findings.record_setting_effect(form, (KEY,), suits, text)
        elif isinstance(form, CallPolicyForm):
            text = f"the profile {name} has no call policy for these calls; remove it"
            findings.record_setting_effect(form, (KEY,), suits and bool(layers), text)
        if suits:
            return layers
    return []
