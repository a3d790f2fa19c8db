"""A scenario file as people write it: the sections, their keys, defaults and shorthand."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field, PlainValidator, ValidationInfo, WithJsonSchema

import sim.stores  # noqa: F401 — registers the kinds of stores
from sim.distributions import Parameter
from sim.failures import Faults
from sim.failures.chaos import ChaosForm
from sim.forms import CallPolicyForm, Form, MistakeError, inside, show, suggestion
from sim.forms.base import Mistake, read_as, read_each, schema_of
from sim.forms.fields import (
    Duration,
    DurationOrZero,
    Identifier,
    Label,
    Load,
    NonEmpty,
    Probability,
    Seed,
    Text,
    choice_reader,
    count_field,
    field_of,
)
from sim.forms.parameters import choices_schema
from sim.parameters import words
from sim.registries import RegistryField, StoreField
from sim.scenario.expectations import ExpectForm
from sim.scenario.machines import NetworkForm, PoolForm
from sim.scenario.rollouts import RolloutForm
from sim.scenario.services import EVERY_CALLEE, ServiceForm, TrafficForm
from sim.words import listed

DEFAULT_RECORD_SHARE = 0.01
MOST_REPLICATIONS = 10_000
MOST_SERVICES = 16_384
A_SERVICE = "{api: {cpu: exponential(8ms)}}"
MISSING = "the key services is missing"


FILE_ONLY = ("variants", "baseline", "expect", "play", "include")
"""Sections about the file as a whole; the document of a variant has none of them."""
TEXTS = ("title", "description", "question", "predict", "look_at")
PLAY_SCHEMA = {
    "type": "object",
    "minProperties": 1,
    "additionalProperties": {
        "anyOf": [
            {"type": "string", "pattern": r"\.\.|^\s*\["},
            {"type": "array", "minItems": 2, "uniqueItems": True},
            {"type": "object", "minProperties": 1, "maxProperties": 1},
        ]
    },
}
INCLUDE_SCHEMA = {
    "anyOf": [
        {"type": "string", "pattern": r"^[^/\s]"},
        {"type": "array", "items": {"type": "string", "pattern": r"^[^/\s]"}, "minItems": 1, "uniqueItems": True},
    ]
}


class RecordForm(Form):
    shape = "none | sample | all | {sample: 1%}"

    sample: Probability = Field(examples=["1%"])

    rules = ({"properties": {"sample": {"pattern": "[1-9]"}}},)


def _read_record(value: Any, info: ValidationInfo) -> tuple[Literal["none", "sample", "all"], float]:
    if value in ("none", "sample", "all"):
        return str(value), 1.0 if value == "all" else DEFAULT_RECORD_SHARE  # type: ignore[return-value]
    if not isinstance(value, Mapping):
        hint = suggestion(value, ["none", "sample", "all"]) if isinstance(value, str) else ""
        raise MistakeError(f"got {show(value)}; must be {RecordForm.shape}{hint}")
    share = read_as(RecordForm, value, info.context).sample
    if share == 0:
        with inside("sample"):
            raise MistakeError("got 0%; must be above 0%; write record: none for no requests")
    return "sample", share


AUTO: Literal["auto"] = "auto"
WarmUp = Annotated[float | Literal["auto"], *field_of(Parameter("duration", at_least=0.0, words=words(AUTO)))]


class RunForm(Form):
    shape = "a mapping such as {duration: 1min, warmup: 10s}"

    duration: Duration = Field(60.0, examples=["1min"])
    warmup: WarmUp | None = Field(None, examples=["10s"])
    load: Load = Field(1.0, examples=["150%"])
    drain: DurationOrZero = Field(30.0, examples=["30s"])
    window: Duration | None = Field(None, examples=["1s"])
    seed: Seed = Field(1, examples=[1])
    replications: Annotated[int, *count_field(1, MOST_REPLICATIONS)] = Field(5, examples=[5])
    record: Annotated[
        tuple[Literal["none", "sample", "all"], float],
        PlainValidator(_read_record),
        WithJsonSchema(schema_of("Record")),
    ] = Field(default_factory=lambda: ("none", DEFAULT_RECORD_SHARE), examples=["sample"])
    max_in_flight: Annotated[int, *count_field(1, 10**6)] = Field(100_000, examples=["100k"])
    depth_limit: Annotated[int, *count_field(1, 10_000)] = Field(64, examples=[64])


CHECKS = ("raft", "linearizable", "fencing", "swim", "views")


def _read_checks(value: Any) -> tuple[str, ...]:
    if not isinstance(value, list) or not value:
        raise MistakeError(f"got {show(value)}; must be a list of some of {listed(CHECKS)}")
    given = read_each(value, choice_reader(*CHECKS))
    twice = next((name for name in given if given.count(name) > 1), None)
    if twice is not None:
        raise MistakeError(f"got {twice} twice; must be different ones; remove one")
    return tuple(given)


Checks = Annotated[
    tuple[str, ...],
    PlainValidator(_read_checks),
    WithJsonSchema({"type": "array", "items": choices_schema(*CHECKS), "minItems": 1, "uniqueItems": True}),
]
"""What runs are held against while they go on."""


class DefaultsForm(Form):
    shape = "a mapping such as {calls: {timeout: 250ms}}"

    calls: CallPolicyForm = Field(CallPolicyForm(), examples=["{timeout: 250ms}"])


def _count_services(value: Any) -> Any:
    """Before any of them is read, which takes a while."""
    if isinstance(value, Mapping) and len(value) > MOST_SERVICES:
        raise MistakeError(f"got {len(value):,}; must be at most {MOST_SERVICES:,}; let some of them be one service")
    return value


def _no_entry_has(section: str, key: str, what: Any = False) -> dict[str, Any]:
    return {"properties": {section: {"additionalProperties": {"properties": {key: what}}}}}


_FOLLOWS_THE_CLOCK = ("ramp", "spike", "diurnal", "trace")
_STEADY = {
    "additionalProperties": {
        "properties": {
            "arrivals": {
                "properties": dict.fromkeys(_FOLLOWS_THE_CLOCK, False),
                "not": {"type": "string", "pattern": r"^\s*trace\s*\("},
            }
        }
    }
}
"""JSON schema of traffic that `warmup: auto` suits."""


_ON_A_GRAPH = {
    "if": {"required": ["network"], "properties": {"network": {"required": ["topology"]}}},
    "else": _no_entry_has("traffic", "from", {"properties": {"vertex": False}}),
}
"""JSON schema of clients that need a graph."""


class ScenarioForm(Form):
    """The whole file, or one variant of it with the patch applied (then without the sections of `FILE_ONLY`)."""

    later = frozenset({"sweep", "operators"})
    rules = (
        {"if": {"required": ["baseline"]}, "then": {"required": ["variants"]}},
        {"anyOf": [{"required": [key], "properties": {key: {"minProperties": 1}}} for key in ("services", "stores")]},
        {"properties": {"services": {"propertyNames": {"not": {"const": EVERY_CALLEE}}}}},
        {"anyOf": [{"required": ["nodes"]}, _no_entry_has("services", "nodes")]},
        _ON_A_GRAPH,
        {
            "anyOf": [
                {"properties": {"run": {"properties": {"warmup": {"not": {"const": AUTO}}}}}},
                {"properties": {"failures": {"maxProperties": 0}, "chaos": False, "traffic": _STEADY}},
            ]
        },
    )

    scenario: Identifier = Field("scenario", examples=["checkout"])
    title: Text = Field("", examples=["Does a second zone pay?"])
    description: Text = Field("", examples=["A gateway, three services, two zones."])
    question: Text = Field("", examples=["Does a second zone pay?"])
    predict: Text = Field("", examples=["One zone is faster until it fails."])
    look_at: Text = Field("", examples=["p99 while app-2 is down"])
    run: RunForm = Field(RunForm(), examples=["{duration: 1min, warmup: 10s}"])
    nodes: dict[Identifier, PoolForm] = Field(default_factory=dict, examples=["{app: {count: 6, cores: 4}}"])
    network: NetworkForm = Field(NetworkForm(), examples=["{across_zones: {latency: 1ms}}"])
    defaults: DefaultsForm = Field(DefaultsForm(), examples=["{calls: {timeout: 250ms}}"])
    services: Annotated[dict[Identifier, ServiceForm], BeforeValidator(_count_services)] = Field(
        default_factory=dict, examples=[A_SERVICE], json_schema_extra={"maxProperties": MOST_SERVICES}
    )
    registry: RegistryField | None = Field(None, examples=["{etcd: {members: 3}}"])
    stores: dict[Identifier, StoreField] = Field(default_factory=dict, examples=["{locks: {etcd: {members: 5}}}"])
    traffic: Annotated[dict[Identifier, TrafficForm], NonEmpty] = Field(
        examples=["{users: {to: api, arrivals: poisson(100/s)}}"]
    )
    failures: dict[Label, Faults] = Field(
        default_factory=dict, examples=["{app 2 dies: {at: 40s, crash: app-2, for: 20s}}"]
    )
    chaos: ChaosForm | None = Field(None, examples=["{every: exponential(30s), lasting: exponential(5s), seed: 7}"])
    rollouts: dict[Label, RolloutForm] = Field(
        default_factory=dict, examples=["{version 2: {at: 1min, service: api, change: {fail: 2%}}}"]
    )
    invariants: Checks = Field((), examples=["[raft, linearizable]"])
    variants: Annotated[dict[Identifier, Any], NonEmpty] = Field(
        default_factory=dict, examples=["{two_zones: {}, one_zone: {nodes: {app: {zones: [a]}}}}"]
    )
    baseline: Identifier | None = Field(None, examples=["two_zones"])
    expect: Annotated[list[ExpectForm], NonEmpty] = Field(default_factory=list, examples=["[availability >= 99.5%]"])
    play: Annotated[Any, WithJsonSchema(PLAY_SCHEMA)] = Field(None, examples=["{run.load: 50%..300%}"])
    include: Annotated[Any, WithJsonSchema(INCLUDE_SCHEMA)] = Field(None, examples=["parts/network.yaml"])

    def problems(self) -> Iterator[Mistake]:
        if not self.services and not self.stores:
            what = "got an empty mapping; must have at least one entry" if "services" in self.given else MISSING
            yield Mistake(("services",), f"{what}; write e.g. services: {A_SERVICE}", A_SERVICE)
