"""The scenario section `rollouts`: new versions of services, and how they are released."""

__lazy_modules__ = ["sim.systems.rollouts.prometheus"]

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, NamedTuple, cast

from pydantic import ValidationInfo

from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.core.words import listed
from sim.model import PluginChoice
from sim.model.forms import Form, MistakeError, show, suggestion
from sim.model.forms.fields import (
    Duration,
    DurationOrZero,
    Flag,
    Identifier,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.hooked import plugin_choice_schema, read_plugin_choice
from sim.model.forms.parameters import READERS, ValueReader
from sim.model.forms.schemas import schema_reference, shared_schema
from sim.model.forms.settings import settings_field
from sim.model.forms.sharding import Reshard
from sim.model.reporting.claims import Claim
from sim.scenario.sections import machines  # noqa: F401 (registers the reader of pod counts)
from sim.scenario.sections.expectations import parse_claims
from sim.scenario.yaml.tree import SourceMark, YamlMapping
from sim.systems.rollouts import STRATEGIES
from sim.systems.rollouts.prometheus import MEASURES

CHANGEABLE = (
    "cpu",
    "io",
    "fail",
    "steps",
    "endpoints",
    "calls",
    "concurrency",
    "cores",
    "scheduler",
    "memory",
    "start",
    "drain",
    "stop",
    "liveness_probe",
    "startup_probe",
    "process",
)
"""The service keys that a new version may change."""


def _read_claims(rule: Parameter, value: Any, folder: Path | None) -> tuple[Claim, ...]:
    if not isinstance(value, str):
        raise MistakeError(f"got {show(value)}; must be claims such as errors < 1%")
    claims = parse_claims(value)
    for claim in claims:
        if claim.metric not in MEASURES or claim.source or claim.of:
            text = f"got {show(claim.text)}, which cannot be monitored on the new version; must be about "
            raise MistakeError(f"{text}{listed(MEASURES, 'or')}; write e.g. errors < 1%")
    return claims


READERS["claims"] = ValueReader("errors < 1%", _read_claims, lambda _: schema_reference("Claim"))


class VersionPatch(NamedTuple):
    """The merge patch that turns a service into its new version in a rollout, with the context needed to validate the
    patch's values."""

    patch: YamlMapping
    context: Mapping[str, Any]


def _read_change(value: Any, info: ValidationInfo) -> VersionPatch:
    if not isinstance(value, Mapping):
        text = f"got {show(value)}; must be what the new version does differently, such as {{fail: 2%}}"
        raise MistakeError(f"{text}, or {{}} for nothing")
    for key in value:
        if key not in CHANGEABLE:
            advice = suggestion(key, CHANGEABLE) or "; remove it"
            raise MistakeError(f"got {key}; a new version may change {listed(CHANGEABLE, 'or')}{advice}")
    return VersionPatch(cast(YamlMapping, value), info.context or {})


def _read_strategy(value: Any, info: ValidationInfo) -> PluginChoice:
    use = PluginChoice(*read_plugin_choice(STRATEGIES, "strategy", value, info))
    if error := STRATEGIES[use.name].mistake(use.params):
        raise MistakeError(error)
    return use


_CHANGES = {"type": "object", "propertyNames": {"enum": list(CHANGEABLE)}}


class RolloutForm(Form):
    shape = "a mapping such as {at: 1min, service: api, change: {fail: 2%}}"
    also = {"every": "repeat"}  # noqa: RUF012

    at: DurationOrZero = require("when the new version is released; canaries only after the warm-up", "1min")
    repeat: Duration | None = declare_optional(
        "the time from one release to the next", "1d", left_out="it happens once"
    )
    service: Identifier = require("the service that gets the new version", "api")
    change: Annotated[VersionPatch, *custom_parser_metadata(_read_change, _CHANGES)] = declare_optional(
        "what the new version does differently: a merge patch on the service",
        "{fail: 2%}",
        VersionPatch(YamlMapping(SourceMark((), 0)), {}),
        left_out="nothing",
    )
    by: Annotated[
        PluginChoice,
        *custom_parser_metadata(_read_strategy, shared_schema("Strategy", lambda: plugin_choice_schema(STRATEGIES))),
    ] = declare_optional("how it replaces the old version", "{flagger: {while: errors < 1%, step: 10%}}", "kubernetes")
    reshard: Annotated[Reshard | None, *settings_field(Reshard)] = declare_optional(
        "instead of a new version: moves the data of a service or store to other `shards`", "{shards: 8, data: 1GB}"
    )
    rollback: Flag = declare_optional("instead of a `change`: undoes the service's previous rollout", "true", False)

    rules = (
        *({"not": {"required": ["reshard", key]}} for key in ("change", "by", "rollback", "repeat")),
        {"not": {"required": ["rollback", "change"]}},
    )

    def problems(self) -> Iterator[InputProblem]:
        if "rollback" in self.given and "change" in self.given:
            yield InputProblem(("change",), "a rollback restores an earlier version; remove change or rollback")
        if self.reshard and self.repeat:
            yield InputProblem(("repeat",), "a resharding cannot recur, since its data has moved; remove repeat")
        for key in ("change", "by", "rollback"):
            if self.reshard and key in self.given:
                yield InputProblem((key,), "a resharding releases no new version; put it into a rollout of its own")
