"""The scenario section `traffic`: the external clients of the services."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, ClassVar

from pydantic import ValidationInfo

from sim.core.errors import InputProblem
from sim.core.traffic import Keys, Trace
from sim.core.traffic.keys import UniformKeys
from sim.core.words import listed
from sim.model import PluginChoice
from sim.model.forms import (
    ArrivalsField,
    CallPolicyForm,
    DistributionField,
    Form,
    KeysField,
    MistakeError,
    shares,
    show,
)
from sim.model.forms.base import read_each
from sim.model.forms.declared import KEY, read_parameterized
from sim.model.forms.fields import (
    REFERENCE_SCHEMA,
    Duration,
    Identifier,
    Probability,
    custom_parser_metadata,
    declare_optional,
    make_form_subclass,
    read_identifier,
    read_reference,
    require,
    scenario_folder,
)
from sim.model.forms.hooked import plugin_choice_field
from sim.model.forms.names import Names, Vertex
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.request_fields import DrawnFields
from sim.model.forms.schemas import (
    any_of,
    at_least_one_key_rule,
    choices_schema,
    exactly_one_key_rule,
    schema_reference,
)
from sim.model.forms.weights import Priorities, Weight, read_weight, shares_schema
from sim.scenario.sections.long_lived import LongLivedForm
from sim.scenario.sections.profile_names import ProfileName
from sim.systems.workloads.base import WORKLOADS


def _read_regions(value: Any) -> dict[str, float]:
    """Read one region, or several with their shares of the clients, which sum to 1."""
    if not isinstance(value, Mapping):
        return {read_identifier(value): 1.0}
    if not value:
        raise MistakeError("got an empty mapping; must be a region such as eu, or shares such as {eu: 70%, us: 30%}")
    weights = dict(read_each(value, lambda pair: (read_identifier(pair[0]), read_weight(pair[1]))))
    return dict(zip(weights, shares(list(weights.values())), strict=True))


class FromForm(Form):
    shape = "a mapping such as {zone: a}"
    later = frozenset({"node"})
    rules = (exactly_one_key_rule("zone", "region", "vertex"),)

    zone: Identifier | None = declare_optional("the zone of the clients", "a")
    region: Annotated[
        dict[str, float] | None, *custom_parser_metadata(_read_regions, shares_schema(IDENTIFIER_SCHEMA))
    ] = declare_optional("the regions of the users, with their shares", "{eu: 70%, us: 30%}")
    vertex: Vertex | None = declare_optional("the clients' vertex in the topology", "host-1")

    def problems(self) -> Iterator[InputProblem]:
        if len(self.given) != 1:
            given = listed(self.given) or "no location"
            text = f"got {given}; must have one of zone: a, region: eu, or (in a graph network) vertex: host-1"
            yield InputProblem((), text, "{zone: a}")


class SloForm(Form):
    shape = "a mapping such as {latency: 300ms, availability: 99.9%}"
    rules = (
        at_least_one_key_rule("latency", "availability"),
        {"if": {"required": ["per"]}, "then": {"required": ["availability"]}},
        {"properties": {"availability": {"not": {"pattern": r"^\s*\+?(0*100(\.0*)?|0+(\.0*)?|\.0+)\s*%\s*$"}}}},
    )

    known_as: ClassVar = {f"p{share}": f"latency: 300ms and availability: {share}%" for share in (50, 90, 95, 99)}

    latency: Duration | None = declare_optional("a slower response counts as bad", "300ms")
    availability: Probability | None = declare_optional(
        "the share of requests that must succeed within the objective", "99.9%"
    )
    per: Duration | None = declare_optional(
        "the period over which the availability is judged", "30d", left_out="the measured time"
    )

    def problems(self) -> Iterator[InputProblem]:
        if self.latency is None and self.availability is None:
            yield InputProblem((), "nothing is declared; must have latency or availability; write e.g. latency: 300ms")
        if self.availability is not None and not 0.0 < self.availability < 1.0:
            text = f"got {100 * self.availability:g}%; must be above 0% and below 100%, so that some requests may fail"
            yield InputProblem(("availability",), f"{text}; write e.g. availability: 99.9%")
        if self.per is not None and self.availability is None:
            yield InputProblem(("per",), "got a period without an availability; write e.g. availability: 99.9%")


def _read_mix(value: Any) -> dict[str, Weight]:
    """Read one endpoint, or several with weights."""
    if isinstance(value, str):
        return {read_reference(value): Weight(1.0, False)}
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(
            f"got {show(value)}; must be an endpoint, or a mix such as {{shop.browse: 90%, shop.buy: 10%}}"
        )
    return dict(read_each(value, lambda pair: (read_reference(pair[0]), read_weight(pair[1]))))


_CLIENT_PRESET_SCHEMA = {"maxProperties": 1, "additionalProperties": {"type": "object"}}


_CONNECTION = "connection"


def _read_main_key(value: Any, info: ValidationInfo) -> Keys:
    """Read `key`. The resolver gives `connection` its number of keys."""
    return UniformKeys(1) if value == _CONNECTION else read_parameterized(KEY, value, scenario_folder(info))


_MainKeyField = Annotated[
    Keys, *custom_parser_metadata(_read_main_key, any_of(schema_reference("Keys"), choices_schema(_CONNECTION)))
]


class TrafficForm(CallPolicyForm):
    shape = "a mapping such as {to: api, arrivals: poisson(400/s)}"
    later = CallPolicyForm.later | {"title", "size"}

    @classmethod
    def place_of(cls, key: str) -> str:
        return "put its keys here, beside to: and arrivals:" if key == "calls" else super().place_of(key)

    rules = (
        {"not": {"required": ["key", "tenants"]}},
        {"properties": {"retry": {"anyOf": [{"type": "string"}, {"required": ["attempts"]}, _CLIENT_PRESET_SCHEMA]}}},
    )
    known_as: ClassVar = {"rate": "arrivals: poisson(400/s)"}

    to: Annotated[dict[str, Weight], *custom_parser_metadata(_read_mix, shares_schema(REFERENCE_SCHEMA))] = require(
        "an endpoint, or a mix", "gateway.checkout"
    )
    arrivals: ArrivalsField = require("when requests are sent", "poisson(400/s)")
    profile: ProfileName | None = declare_optional(
        "the client library whose call policy applies, unless other keys override it", "grpc-go"
    )
    key: _MainKeyField | None = declare_optional(
        "the distribution of request keys, for caches and hashing; with `over`, `connection` is the sending client",
        "zipf(100000)",
        left_out="a unique key for each request",
    )
    keys: dict[Identifier, KeysField] = declare_optional(
        "named keys of each request, which steps select with `by`; without `key`, the first is also that",
        "{user: uniform(100000), product: zipf(2000)}",
        {},
    )
    fields: DrawnFields = declare_optional(
        "values that are drawn for each request, which a process gets as arguments", "{tokens: exponential(200)}", {}
    )
    workload: Annotated[PluginChoice | None, *plugin_choice_field(WORKLOADS, "workload")] = declare_optional(
        "operations with data for a service with a `process`, and checks of their results", "none"
    )
    priority: Priorities = declare_optional("an integer, higher is more important", "{0: 90%, 2: 10%}", "0")
    labels: Names = declare_optional("names for its requests", "[mobile, beta]", ())
    from_: FromForm | None = declare_optional(
        "where the clients are", "{zone: a}", left_out="outside, at no distance", alias="from"
    )
    latency: DistributionField | None = declare_optional(
        "the one-way latency from the clients to the system, or to the region, zone or vertex in `from`",
        "15ms",
        left_out="only that of the network",
    )
    slo: SloForm | None = declare_optional("the service-level objective", "{latency: 300ms}")
    tenants: KeysField | None = declare_optional("as `key`, and availability is counted for each", "uniform(1000)")
    long_lived: LongLivedForm | None = declare_optional(
        "closed users stay connected for their think time, and reconnect", "{backoff: {initial: 1s}}"
    )
    over: Identifier | None = declare_optional("the `long_lived` class whose connections carry the requests", "sockets")

    @property
    def is_keyed_by_connection(self) -> bool:
        return bool(self.given.get("key") == _CONNECTION)

    @property
    def main_key_name(self) -> str:
        """The named key that calls carry unless a step selects another; empty if `key` or a trace gives that one."""
        is_recorded = isinstance(self.arrivals, Trace) and self.arrivals.keys is not None
        return "" if self.key or self.tenants or is_recorded else next(iter(self.keys), "")

    @property
    def main_keys(self) -> Keys | None:
        return self.key or self.tenants or self.keys.get(self.main_key_name)

    @property
    def recorded_fields(self) -> tuple[str, ...]:
        return self.arrivals.field_names if isinstance(self.arrivals, Trace) else ()

    def problems(self) -> Iterator[InputProblem]:
        for name in (name for name in self.recorded_fields if name in self.fields):
            yield InputProblem(("fields", name), f"the trace has a field {name} too; remove one of the two")
        if self.key and self.tenants:
            yield InputProblem(("tenants",), "a request's tenant is its key; remove key or tenants")
        if self.tenants and self.tenants.name == "sequential":
            yield InputProblem(("tenants",), "got sequential keys, which never repeat; write key instead of tenants")


OWN_KEYS = ("to", "arrivals")
"""The keys that each traffic class must have itself."""
TrafficDefaultsForm = make_form_subclass(
    {
        name: (field.annotation, field)
        for name, field in TrafficForm.model_fields.items()
        if name not in OWN_KEYS and name not in CallPolicyForm.model_fields
    },
    "TrafficDefaultsForm",
    CallPolicyForm,
    {
        "__module__": __name__,
        "shape": "a mapping such as {from: {region: eu}, timeout: 2s}",
        "known_as": dict.fromkeys(OWN_KEYS, "it in each traffic class"),
    },
)
"""The form of `defaults.traffic`: all other keys of a traffic class."""
