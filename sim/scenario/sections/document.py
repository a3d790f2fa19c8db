"""The schema of a scenario file: its sections, keys, defaults and shorthands."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, PrivateAttr, ValidationInfo, WithJsonSchema

import sim.systems.stores  # noqa: F401 — registers the kinds of stores
from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.core.parameters import words
from sim.core.words import listed
from sim.engine.measures import CLAIMED
from sim.engine.measures.names import claim_name
from sim.model.forms import CallPolicyForm, Form, MistakeError, inside, show, suggestion
from sim.model.forms.base import read_each, validate_form
from sim.model.forms.fields import (
    Duration,
    DurationOrZero,
    Identifier,
    Label,
    Load,
    NonEmpty,
    Probability,
    Seed,
    Text,
    choice_field,
    choice_reader,
    count_field,
    custom_parser_metadata,
    declare_optional,
    parameter_field,
    require,
)
from sim.model.forms.schemas import any_of, choices_schema, list_schema, one_or_list_schema
from sim.scenario.sections.call_layers import LayeredCall
from sim.scenario.sections.design import DesignForm
from sim.scenario.sections.effects import EffectsForm
from sim.scenario.sections.expectations import ExpectForm
from sim.scenario.sections.machines import NetworkForm, PoolForm
from sim.scenario.sections.origins import BASES
from sim.scenario.sections.prices import PricesForm
from sim.scenario.sections.profiles import ProfileForm
from sim.scenario.sections.rollouts import RolloutForm
from sim.scenario.sections.services import EVERY_CALLEE, ServiceForm
from sim.scenario.sections.traffic import TrafficDefaultsForm, TrafficForm
from sim.systems.failures import Faults
from sim.systems.failures.chaos import ChaosForm
from sim.systems.registries import RegistryField, StoreField

DEFAULT_RECORD_SHARE = 0.01
MAX_REPLICATIONS = 10_000
MAX_SERVICES = 16_384
EXAMPLE_SERVICE = "{api: {cpu: exponential(8ms)}}"
MISSING = "the key services is missing"


EVIDENCE = ("unknowns", "origins")
"""Sections that say how well the file's values are known. Overrides may change them; variants may not."""
FILE_ONLY = ("variants", "baseline", "expect", "play", "include", *EVIDENCE)
"""Top-level sections that apply to the scenario file as a whole. A variant's document contains none of them."""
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
UNKNOWNS_SCHEMA = {
    "type": "object",
    "additionalProperties": {
        "type": "object",
        "properties": {"pessimistic": {}, "optimistic": {}, "about": {"type": "string"}, "narrow": {"type": "string"}},
        "additionalProperties": False,
        "anyOf": [{"required": ["pessimistic"]}, {"required": ["optimistic"]}],
    },
}
_ORIGIN_SCHEMA = {
    "type": "object",
    "properties": {"basis": choices_schema(*BASES), "source": {"type": "string"}},
    "additionalProperties": False,
    "required": ["basis"],
}
ORIGINS_SCHEMA = {"type": "object", "additionalProperties": any_of(choices_schema(*BASES), _ORIGIN_SCHEMA)}
INCLUDE_SCHEMA = one_or_list_schema({"type": "string", "pattern": r"^[^/\s]"})

MAX_LABEL_LENGTH = 40


def _measures_by_claim() -> dict[str, str]:
    """Return the names of the measures, keyed by their names in claims."""
    return {claim: measure.name for claim, measure in CLAIMED.items() if measure.table != "claims"} | {
        "done": "done_share"
    }


def _read_judge_by(value: Any) -> tuple[str, str]:
    """Return the name of the measure, and the file's own label for it."""
    claim, words = next(iter(value.items())) if isinstance(value, Mapping) and len(value) == 1 else (value, "")
    claim = claim_name(claim) if isinstance(claim, str) else claim
    if not isinstance(claim, str) or claim not in _measures_by_claim():
        hint = suggestion(claim, list(_measures_by_claim())) if isinstance(claim, str) else ""
        raise MistakeError(
            f"got {show(value)}; must be one metric of claims, such as p50, or {{p50: time of a job}}{hint}"
        )
    if not isinstance(words, str) or len(words) > MAX_LABEL_LENGTH or not words.isprintable():
        raise MistakeError(f"got {show(words)}; must be a label for {claim}, at most {MAX_LABEL_LENGTH} characters")
    return _measures_by_claim()[claim], words


_NAME = {"type": "string", "pattern": r"^[a-z]\w*$"}
_NAMED = {"type": "object", "minProperties": 1, "maxProperties": 1, "propertyNames": _NAME}
_WORDS = {"additionalProperties": {"type": "string", "maxLength": MAX_LABEL_LENGTH}}
JudgeBy = Annotated[tuple[str, str], *custom_parser_metadata(_read_judge_by, any_of(_NAME, _NAMED | _WORDS))]


class RecordForm(Form):
    shape = "none | sample | all | {sample: 1%}"

    sample: Probability = require("the share of requests that are recorded", "1%")

    rules = ({"properties": {"sample": {"pattern": "[1-9]"}}},)


def _read_record(value: Any, info: ValidationInfo) -> tuple[Literal["none", "sample", "all"], float]:
    if value in ("none", "sample", "all"):
        return str(value), 1.0 if value == "all" else DEFAULT_RECORD_SHARE  # type: ignore[return-value]
    if not isinstance(value, Mapping):
        hint = suggestion(value, ["none", "sample", "all"]) if isinstance(value, str) else ""
        raise MistakeError(f"got {show(value)}; must be {RecordForm.shape}{hint}")
    share = validate_form(RecordForm, value, info.context).sample
    if share == 0:
        with inside("sample"):
            raise MistakeError("got 0%; must be above 0%; write record: none to record nothing")
    return "sample", share


_RECORDS = any_of(choices_schema("none", "sample", "all"), RecordForm.schema_part())
Record = Annotated[tuple[Literal["none", "sample", "all"], float], *custom_parser_metadata(_read_record, _RECORDS)]
AUTO: Literal["auto"] = "auto"
WarmUp = Annotated[float | Literal["auto"], *parameter_field(Parameter("duration", at_least=0.0, words=words(AUTO)))]


class RunForm(Form):
    shape = "a mapping such as {duration: 1min, warmup: 10s}"

    duration: Duration = declare_optional(
        "simulated time, including the warm-up; requests that arrive later, during the drain, are not measured",
        "1min",
        "1min",
        left_out="`1min`, longer if a fault, rollout or change of load starts later",
    )
    warmup: WarmUp | None = declare_optional(
        "time at the start that is not measured; shorter than `duration`; or `auto`",
        "10s",
        left_out="a tenth of `duration`",
    )
    load: Load = declare_optional("factor on all arrival rates; the random numbers stay the same", "150%", "100%")
    drain: DurationOrZero = declare_optional(
        "how long the run waits at its end for unfinished requests; the default grows if handlers take seconds",
        "30s",
        "30s",
    )
    window: Duration | None = declare_optional(
        "interval of the time series", "1s", left_out="`1s`, longer for long runs"
    )
    seed: Seed = declare_optional("the seed of all random draws", 1, 1)
    replications: Annotated[int, *count_field(1, MAX_REPLICATIONS)] = declare_optional("independent repetitions", 5, 5)
    record: Record = declare_optional("which requests are recorded individually in the results", "sample", "none")
    max_in_flight: Annotated[int, *count_field(1, 10**6)] = declare_optional(
        "the run stops if more requests than this are in flight; at most `1M`", "100k", "100k"
    )
    depth_limit: Annotated[int, *count_field(1, 10_000)] = declare_optional("maximum depth of nested calls", 64, 64)
    sampling: Annotated[Literal["auto", "always", "none"], *choice_field("auto", "always", "none")] = declare_optional(
        "whether steady periods are sampled instead of simulated in full; `auto`: in runs of at least 6 h and 50/s",
        "none",
        "auto",
    )
    long_run: Annotated[Literal["auto", "always", "none"], *choice_field("auto", "always", "none")] = declare_optional(
        "whether availability is estimated over months of faults; `auto`: if the runs see too few faults or overlaps",
        "none",
        "auto",
    )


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
    tuple[str, ...], *custom_parser_metadata(_read_checks, list_schema(choices_schema(*CHECKS), uniqueItems=True))
]
"""The invariants that are checked during each run."""


class DefaultsForm(Form):
    shape = "a mapping such as {calls: {timeout: 250ms}}"

    calls: CallPolicyForm = declare_optional("the default policy for all calls", "{timeout: 250ms}", CallPolicyForm())
    traffic: TrafficDefaultsForm | None = declare_optional(
        "keys for all traffic classes, except `to` and `arrivals`", "{from: {region: eu}}"
    )


Rate = Annotated[float, *parameter_field(Parameter("rate", above=0.0))]


class RecordedForm(Form):
    """The load at which the system was observed, in user requests a second, all traffic together."""

    shape = "a mapping such as {rate: 11.4/s, peak: 30/s}"

    rate: Rate = require("the mean load of the recording, all traffic together", "11.4/s")
    peak: Rate | None = declare_optional("the highest load that was observed", "30/s", left_out="`rate`")

    @property
    def highest_per_s(self) -> float:
        """Return the highest load, in requests per second, at which the real system was observed."""
        return max(self.rate, self.peak or 0.0)


def _check_service_count(value: Any) -> Any:
    """Check the number of services before they are read, which takes a while."""
    if isinstance(value, Mapping) and len(value) > MAX_SERVICES:
        raise MistakeError(f"got {len(value):,}; must be at most {MAX_SERVICES:,}; merge some of them into one service")
    return value


def _no_entry_has_key_rule(section: str, key: str, schema: Any = False) -> dict[str, Any]:
    return {"properties": {section: {"additionalProperties": {"properties": {key: schema}}}}}


_TIME_VARYING_ARRIVALS = ("ramp", "spike", "diurnal", "trace", "rate_table")
_STEADY = {
    "additionalProperties": {
        "properties": {
            "arrivals": {
                "properties": dict.fromkeys(_TIME_VARYING_ARRIVALS, False),
                "not": {"type": "string", "pattern": r"^\s*trace\s*\("},
            }
        }
    }
}
"""JSON schema that matches the steady kinds of traffic, for which `warmup: auto` is valid."""


_EXAMPLE_TRAFFIC = "{users: {to: api, arrivals: poisson(100/s)}}"
_ON_A_GRAPH = {
    "if": {"required": ["network"], "properties": {"network": {"required": ["topology"]}}},
    "else": _no_entry_has_key_rule("traffic", "from", {"properties": {"vertex": False}}),
}
"""JSON schema that matches client settings that require a network graph."""


class ScenarioForm(Form):
    """The form of a whole scenario file, or of one variant with its patch applied. A variant lacks the sections in
    `FILE_ONLY`."""

    later = frozenset({"sweep", "operators"})
    rules = (
        {"if": {"required": ["baseline"]}, "then": {"required": ["variants"]}},
        {"anyOf": [{"required": [key], "properties": {key: {"minProperties": 1}}} for key in ("services", "stores")]},
        {
            "properties": {
                "services": {"propertyNames": {"not": {"const": EVERY_CALLEE}}, "maxProperties": MAX_SERVICES}
            }
        },
        {"anyOf": [{"required": ["nodes"]}, _no_entry_has_key_rule("services", "nodes")]},
        {"anyOf": [{"required": ["traffic"]}, {"not": _no_entry_has_key_rule("services", "process")}]},
        _ON_A_GRAPH,
        {
            "anyOf": [
                {"properties": {"run": {"properties": {"warmup": {"not": {"const": AUTO}}}}}},
                {"properties": {"failures": {"maxProperties": 0}, "chaos": False, "traffic": _STEADY}},
            ]
        },
    )

    _layered_calls: tuple[LayeredCall, ...] = PrivateAttr(default=())
    """The layers of each call's policy, once the form is resolved. A model does not say where a value was written."""

    scenario: Identifier = declare_optional("its name", "checkout", "scenario", left_out="the name of the file")
    title: Text = declare_optional("free text, or a list of lines", "Does a second zone pay?", "")
    description: Text = declare_optional("free text, or a list of lines", "A gateway, three services, two zones.", "")
    question: Text = declare_optional("free text, or a list of lines", "Does a second zone pay?", "")
    predict: Text = declare_optional("free text, or a list of lines", "One zone is faster until it fails.", "")
    look_at: Text = declare_optional("free text, or a list of lines", "p99 while app-2 is down", "")
    judge_by: JudgeBy | None = declare_optional(
        "the metric that the question is about, as in claims: `p50`, or in your words `{p50: time of a job}`",
        "p50",
        left_out="the most serious difference comes first",
    )
    run: RunForm = declare_optional(
        "how long and how often to simulate, what to record",
        "{duration: 1min, warmup: 10s}",
        RunForm(),
        left_out="see below",
    )
    nodes: dict[Identifier, PoolForm] = declare_optional("machines, in groups", "{app: {count: 6, cores: 4}}", {})
    network: NetworkForm = declare_optional(
        "latency, loss and bandwidth between nodes, zones and regions",
        "{across_zones: {latency: 1ms}}",
        NetworkForm(),
        left_out="no latency",
    )
    defaults: DefaultsForm = declare_optional(
        "`calls:`, the default policy for all calls, and `traffic:`, keys for all traffic classes",
        "{calls: {timeout: 250ms}}",
        DefaultsForm(),
    )
    profiles: dict[Identifier, ProfileForm] = declare_optional(
        "your own profiles, beside those of `dsim list profiles`", "{backend: {service: {keep_alive: 60s}}}", {}
    )
    services: Annotated[dict[Identifier, ServiceForm], BeforeValidator(_check_service_count)] = declare_optional(
        "the services of the system", EXAMPLE_SERVICE, {}, left_out="required, unless there are `stores`"
    )
    registry: RegistryField | None = declare_optional(
        "how clients learn where services are", "{etcd: {members: 3}}", left_out="`static`"
    )
    stores: dict[Identifier, StoreField] = declare_optional(
        "built-in servers: locks, caches, queues, databases", "{locks: {etcd: {members: 5}}}", {}
    )
    traffic: Annotated[dict[Identifier, TrafficForm], NonEmpty] = declare_optional(
        "the clients of the services, and their request rates", _EXAMPLE_TRAFFIC, {}, left_out="only with a `process`"
    )
    failures: dict[Label, Faults] = declare_optional(
        "faults on a schedule or at random", "{app 2 dies: {at: 40s, crash: app-2, for: 20s}}", {}
    )
    chaos: ChaosForm | None = declare_optional(
        "a random mix of faults", "{every: exponential(30s), lasting: exponential(5s), seed: 7}"
    )
    rollouts: dict[Label, RolloutForm] = declare_optional(
        "new versions of services, and how they are released",
        "{version 2: {at: 1min, service: api, change: {fail: 2%}}}",
        {},
    )
    prices: PricesForm | None = declare_optional(
        "what nodes, cores, traffic and providers cost", "{nodes: {app: 280/month}}", left_out="no monthly cost"
    )
    effects: EffectsForm | None = declare_optional(
        "rules for the business effects of requests", "{exactly_once: [charge]}", left_out="each at most once"
    )
    invariants: Checks = declare_optional("rules that every run is checked against", "[raft, linearizable]", ())
    variants: Annotated[dict[Identifier, Any], NonEmpty] = declare_optional(
        "alternatives to compare",
        "{two_zones: {}, one_zone: {nodes: {app: {zones: [a]}}}}",
        {},
        left_out="one, called `baseline`",
    )
    baseline: Identifier | None = declare_optional(
        "the variant that others are compared with", "two_zones", left_out="the first"
    )
    expect: Annotated[list[ExpectForm], NonEmpty] = declare_optional(
        "claims about the results", "[availability >= 99.5%]", []
    )
    play: Annotated[Any, WithJsonSchema(PLAY_SCHEMA)] = declare_optional(
        "the settings that can be changed on the interactive page", "{run.load: 50%..300%}"
    )
    unknowns: Annotated[Any, WithJsonSchema(UNKNOWNS_SCHEMA)] = declare_optional(
        "keys whose true value is not known, with their pessimistic and optimistic values",
        "{services.api.cores: {pessimistic: 1, optimistic: 8}}",
    )
    origins: Annotated[Any, WithJsonSchema(ORIGINS_SCHEMA)] = declare_optional(
        "whether values were measured, configured, inferred or assumed", "{services.api.cores: assumed}"
    )
    design: DesignForm = declare_optional(
        "which keys a fix may change",
        "{facts: [services.*.instances]}",
        DesignForm(),
        left_out="all but traffic, distances, faults, service times and providers",
    )
    recorded: RecordedForm | None = declare_optional("the load at which the system was observed", "{rate: 11.4/s}")
    include: Annotated[Any, WithJsonSchema(INCLUDE_SCHEMA)] = declare_optional(
        "other files, merged below this one", "parts/network.yaml"
    )

    def problems(self) -> Iterator[InputProblem]:
        if not self.services and not self.stores:
            problem = "got an empty mapping; must have at least one entry" if "services" in self.given else MISSING
            yield InputProblem(("services",), f"{problem}; write e.g. services: {EXAMPLE_SERVICE}", EXAMPLE_SERVICE)
        if not self.traffic and not any(service.process for service in self.services.values()):
            yield InputProblem(
                ("traffic",), f"the key traffic is missing; write e.g. traffic: {_EXAMPLE_TRAFFIC}", _EXAMPLE_TRAFFIC
            )
