"""Services and their callers: the sections `services` and `traffic`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Annotated, Any, ClassVar, NamedTuple

from pydantic import Field, PlainValidator, ValidationInfo, WithJsonSchema

import sim.steps  # noqa: F401 — registers the forms of all steps
from sim.distributions import Parameter
from sim.forms import (
    STEP_FORMS,
    ArrivalsField,
    CallPolicyForm,
    DistributionField,
    Form,
    KeysField,
    MistakeError,
    MistakesError,
    Reference,
    StepForm,
    Steps,
    inside,
    shares,
    show,
    suggestion,
)
from sim.forms.base import Mistake, not_one, read_as, read_each, rename_keys, schema_of, with_version
from sim.forms.fields import (
    Cores,
    Duration,
    Identifier,
    OwnRegistry,
    Probability,
    Size,
    count_field,
    read_identifier,
    read_reference,
    settings_field,
)
from sim.forms.hooked import use_field, uses_field
from sim.forms.names import Names, Vertex
from sim.forms.parameters import read_value, value_schema
from sim.forms.priority import Priorities
from sim.forms.steps import read_steps
from sim.forms.weights import Weight, read_weight
from sim.limits import LIMITS, bounded
from sim.machines import Concurrency, EventLoop, Goroutines, Memory, Start, Threads
from sim.messaging import Consume
from sim.model import Use
from sim.scaling import SCALERS
from sim.scenario.channels import ChannelForm, WorkersForm
from sim.scenario.elections import ElectedForm
from sim.scenario.machines import MOST_NODES
from sim.words import listed

_CONCURRENCY = "goroutines | event_loop | {threads: {workers: 64, queue: 128}}"
UNBOUNDED: Mapping[Any, Concurrency] = {"goroutines": Goroutines(), "event_loop": EventLoop()}


def _read_concurrency(value: Any) -> Concurrency:
    if isinstance(value, str) and (value := with_version(value, {**UNBOUNDED, "threads": None})) in UNBOUNDED:
        return UNBOUNDED[value]
    if isinstance(value, Mapping):
        rename_keys(value, {"threads": ()})
    if value == "threads":
        raise MistakeError("got threads, without the number of workers; write {threads: {workers: 64}}")
    if not isinstance(value, Mapping) or set(value) != {"threads"}:
        hint = suggestion(value, [*UNBOUNDED, "threads"]) if isinstance(value, str) else ""
        raise MistakeError(not_one(value, _CONCURRENCY) + hint)
    with inside("threads"):
        given = {"workers": value["threads"]} if isinstance(value["threads"], int) else value["threads"]
        threads: Threads = read_value(Parameter("settings", of=Threads), given)
    return threads


class EndpointForm(Form):
    """An endpoint that says more than its steps."""

    shape = "a list of steps"

    steps: Steps = Field(examples=["[{cpu: 2ms}, {io: 5ms}]"])
    request: Size | None = Field(None, examples=["2kB"])
    response: Size | None = Field(None, examples=["10kB"])


class EndpointParts(NamedTuple):
    """An endpoint, in whichever way it was written."""

    steps: tuple[StepForm, ...]
    request: float | None = None
    response: float | None = None


def _read_endpoint(value: Any, info: ValidationInfo) -> EndpointParts:
    """A list of steps, a mapping with such a list, or the mapping of a kind that is a whole handler."""
    if not isinstance(value, Mapping):
        return EndpointParts(read_steps(value, info))
    handlers = [kind for kind, form in STEP_FORMS.items() if form.is_handler and kind in value]
    if handlers:
        handler = read_as(STEP_FORMS[handlers[0]], value, info.context)
        return EndpointParts((handler,), handler.request, handler.response)
    if not set(value) & set(EndpointForm.model_fields):
        raise MistakeError(f"got {show(value)}; must be a list of steps; write e.g. [{{cpu: 5ms}}, {{io: 10ms}}]")
    form = read_as(EndpointForm, value, info.context)
    return EndpointParts(form.steps, form.request, form.response)


EndpointField = Annotated[EndpointParts, PlainValidator(_read_endpoint), WithJsonSchema(schema_of("Endpoint"))]
EVERY_CALLEE = "default"
"""The key of `calls` that means all of them; so no service may be called that."""
INLINE = ("cpu", "io", "fail")
"""Step keys that may stand in the service itself, in the order in which they run."""


MOST_REQUESTS = 100_000
_SLOWDOWN = Parameter(
    "list[record]",
    "how much longer work takes with more requests at the instance",
    item={
        "requests": Parameter(
            "integer", "requests at the instance, waiting or in service", at_least=1, at_most=MOST_REQUESTS
        ),
        "times": Parameter("number", "how many times as long work then takes", at_least=1, example="3"),
    },
)


def _read_slowdown(value: Any) -> tuple[tuple[int, float], ...]:
    points = [(point["requests"], point["times"]) for point in read_value(_SLOWDOWN, value)]
    for (fewer, _), (more, _) in pairwise(points):
        if more <= fewer:
            raise MistakeError(f"got {more} requests after {fewer}; must increase; put the points in order")
    if all(times == 1.0 for _, times in points):
        text = "times: 1 slows nothing down; write e.g. [{requests: 50, times: 1}, {requests: 200, times: 3}]"
        raise MistakesError([Mistake((), text, is_idle=True)])
    return tuple(points)


class ServiceForm(Form):
    shape = "a mapping such as {instances: 3, cpu: exponential(5ms)}"
    later = frozenset({"title", "shed", "restart"})
    known_as: ClassVar = {
        "threads": "concurrency: {threads: {workers: 64}}",
        "latency": "io: 5ms for a wait, or cpu: 5ms for work",
    }
    also: ClassVar = dict.fromkeys(("replicas", "count"), "instances")

    @classmethod
    def place_of(cls, key: str) -> str:
        if key in CallPolicyForm.model_fields:
            return f"put it where the calls are made: calls: {{NAME: {{{key}: …}}}} in a caller, or in traffic"
        return super().place_of(key)

    @classmethod
    def expand(cls, value: Any) -> Any:
        calls = value.get("calls") if isinstance(value, Mapping) else None
        for key, of in calls.items() if isinstance(calls, Mapping) else ():
            if key in CallPolicyForm.model_fields and not isinstance(of, Mapping):
                text = f"got {show(of)}; must be the name of a service that is called, or default for all of them"
                raise MistakesError([Mistake(("calls", key), f"{text}; write default: {{{key}: {show(of)}}}")])
        return value

    nodes: Names | None = Field(None, examples=["app"])
    zone: Identifier | None = Field(None, examples=["a"])
    instances: Annotated[int, *count_field(1, MOST_NODES)] = Field(1, examples=[3])
    spare: Annotated[int, *count_field(0, MOST_NODES)] = Field(0, examples=[4])
    autoscale: Annotated[Use | None, *use_field(SCALERS, "scaler")] = Field(
        None, examples=["{kubernetes: {min: 2, max: 8, cpu: 60%}}"]
    )
    cores: Cores | None = Field(None, examples=[2])
    concurrency: Annotated[Concurrency, PlainValidator(_read_concurrency), WithJsonSchema(schema_of("Concurrency"))] = (
        Field(Goroutines(), examples=["event_loop"])
    )
    endpoints: dict[Identifier, EndpointField] | None = Field(None, examples=["{read: [{cpu: 2ms}, {io: 5ms}]}"])
    steps: Steps | None = Field(None, examples=["[{cpu: 2ms}, {io: 5ms}]"])
    cpu: DistributionField | None = Field(None, examples=["exponential(8ms)"])
    io: DistributionField | None = Field(None, examples=["exponential(20ms)"])
    fail: Probability | None = Field(None, examples=["0.1%"])
    calls: dict[Reference, CallPolicyForm] = Field(default_factory=dict, examples=["{orders: {timeout: 500ms}}"])
    consume: dict[Reference, Annotated[Consume, *settings_field(Consume)]] = Field(
        default_factory=dict, examples=["{jobs.mail: {prefetch: 20}}"]
    )
    request: Size | None = Field(None, examples=["2kB"])
    response: Size | None = Field(None, examples=["10kB"])
    memory: Annotated[Memory | None, *settings_field(Memory)] = Field(None, examples=["{per_request: 2MB}"])
    start: Annotated[Start | None, *settings_field(Start)] = Field(None, examples=["{boot: 5s}"])
    limit: Annotated[tuple[Use, ...], *uses_field(LIMITS, "limit", "Limits")] = Field((), examples=["codel"])
    slowdown: Annotated[
        tuple[tuple[int, float], ...], PlainValidator(_read_slowdown), WithJsonSchema(value_schema(_SLOWDOWN))
    ] = Field((), examples=["[{requests: 50, times: 1}, {requests: 200, times: 3}]"])
    drain: Duration | None = Field(None, examples=["10s"])
    registry: OwnRegistry | None = Field(None, examples=["static"])
    leader_elected: ElectedForm | None = Field(None, examples=["{store: locks, lease: 10s}"])
    channels: dict[Identifier, ChannelForm] = Field(default_factory=dict, examples=["{jobs: {buffer: 100}}"])
    workers: dict[Identifier, WorkersForm] = Field(
        default_factory=dict, examples=["{resizers: {count: 4, range: jobs, steps: [{cpu: 5ms}]}}"]
    )

    rules = (
        {
            "oneOf": [
                {"required": ["endpoints"]},
                {"required": ["steps"]},
                {"anyOf": [{"required": [key]} for key in INLINE]},
            ]
        },
        {"not": {"required": ["nodes", "zone"]}},
        {"properties": {"endpoints": {"minProperties": 1}}},
    )

    @property
    def bounds(self) -> tuple[int, int]:
        """How many instances may run at one time: at least, and at most."""
        scaler = self.autoscale.params if self.autoscale else {}
        return scaler.get("min", self.instances), scaler.get("max", self.instances + self.spare)

    @property
    def running(self) -> int:
        """How many instances run at first."""
        return self.instances if "instances" in self.given else self.bounds[0]

    @property
    def is_elastic(self) -> bool:
        """May the number of its instances change?"""
        return self.bounds[0] < self.bounds[1]

    def problems(self) -> Iterator[Mistake]:
        yield from self._wrong_bounds()
        inline = [key for key in INLINE if key in self.given]
        ways = [key for key in ("endpoints", "steps") if key in self.given] + ([listed(inline)] if inline else [])
        if not ways:
            text = "has nothing to do; must have endpoints:, steps:, or some of cpu:, io: and fail:"
            yield Mistake((), f"{text}; write e.g. cpu: exponential(5ms)")
        if len(ways) > 1:
            text = f"got {listed(ways)}; must be only one of endpoints:, steps:, or cpu:, io: and fail:"
            yield Mistake((), f"{text}; put all of it into one list of steps")
        if self.endpoints is not None and not self.endpoints:
            text = "got an empty mapping; must have at least one endpoint; write e.g. {read: [{cpu: 2ms}]}"
            yield Mistake(("endpoints",), text)
        if self.zone is not None and self.nodes is not None:
            yield Mistake(
                ("zone",), f"got a zone beside nodes: {', '.join(self.nodes)}, which have their own; remove it"
            )
        yield from self._wrong_limits()
        if isinstance(self.concurrency, EventLoop) and self.cores is not None and self.cores > 1:
            yield Mistake(("cores",), "an event loop uses one core; run more instances, or remove it", is_idle=True)

    def _wrong_limits(self) -> Iterator[Mistake]:
        kinds = [LIMITS[use.name] for use in self.limit]
        concurrency = bounded(self.concurrency, self.limit)
        idle = [kind.needs_queue() and not isinstance(concurrency, Threads) for kind in kinds]
        for number, kind in enumerate(kinds):
            place = ("limit", number) if isinstance(self.given["limit"], list) else ("limit",)
            if idle[number]:
                fixed = f"limit: [{{fixed: {{concurrent: 64, queue: 100}}}}, {kind.name}]"
                text = f"{kind.name} decides about requests that wait, and here none does"
                text = f"{text}; write concurrency: {{threads: {{workers: 64}}}}, or {fixed}"
                yield Mistake(("limit",) if all(idle) else place, text, is_idle=True)
            elif isinstance(self.concurrency, EventLoop) and self.limit[number].params.get("preempt"):
                text = "an event loop interrupts nothing that it has begun; remove it, or write another concurrency"
                yield Mistake((*place, kind.name, "preempt"), text, is_idle=True)
        ordering = [kind.name for kind in kinds if kind.orders()]
        if len(ordering) > 1:
            text = f"got {listed(ordering)}, which each choose the next request; must be only one of them"
            yield Mistake(("limit",), f"{text}; remove the others")

    def _wrong_bounds(self) -> Iterator[Mistake]:
        """An autoscaler with `min` and `max` says itself how many instances there are."""
        if self.autoscale is None or "max" not in self.autoscale.params:
            return
        least, most = self.bounds
        if least > most:
            place = ("autoscale", *self.given["autoscale"])
            yield Mistake(place, f"got min: {least} and max: {most}; must have min below max")
        elif self.running < least:
            text = f"its autoscaler starts with min: {least}; remove it, or lower min"
            yield Mistake(("instances",), text, is_idle=True)
        elif self.running > most:
            yield Mistake(("instances",), f"got {self.running}; must be at most {most}, the max of its autoscaler")
        if self.spare:
            text = f"its autoscaler has max: {most}, which says how many there may be"
            yield Mistake(("spare",), text, is_idle=True)


def _read_regions(value: Any) -> dict[str, float]:
    """One region, or several with their shares of the clients, which sum to 1."""
    if not isinstance(value, Mapping):
        return {read_identifier(value): 1.0}
    if not value:
        raise MistakeError("got an empty mapping; must be a region such as eu, or shares such as {eu: 70%, us: 30%}")
    weights = dict(read_each(value, lambda pair: (read_identifier(pair[0]), read_weight(pair[1]))))
    return dict(zip(weights, shares(list(weights.values())), strict=True))


class FromForm(Form):
    shape = "a mapping such as {zone: a}"
    later = frozenset({"node"})
    rules = ({"oneOf": [{"required": ["zone"]}, {"required": ["region"]}, {"required": ["vertex"]}]},)

    zone: Identifier | None = Field(None, examples=["a"])
    region: Annotated[dict[str, float] | None, PlainValidator(_read_regions), WithJsonSchema(schema_of("Regions"))] = (
        Field(None, examples=["{eu: 70%, us: 30%}"])
    )
    vertex: Vertex | None = Field(None, examples=["host-1"])

    def problems(self) -> Iterator[Mistake]:
        if len(self.given) != 1:
            given = listed(self.given) or "no place"
            text = f"got {given}; must have one of zone: a, region: eu, or in a network that is a graph vertex: host-1"
            yield Mistake((), text, "{zone: a}")


class SloForm(Form):
    shape = "a mapping such as {latency: 300ms, availability: 99.9%}"
    rules = (
        {"anyOf": [{"required": ["latency"]}, {"required": ["availability"]}]},
        {"properties": {"availability": {"not": {"pattern": r"^\s*\+?(0*100(\.0*)?|0+(\.0*)?|\.0+)\s*%\s*$"}}}},
    )

    known_as: ClassVar = {f"p{share}": f"latency: 300ms and availability: {share}%" for share in (50, 90, 95, 99)}

    latency: Duration | None = Field(None, examples=["300ms"])
    availability: Probability | None = Field(None, examples=["99.9%"])

    def problems(self) -> Iterator[Mistake]:
        if self.latency is None and self.availability is None:
            yield Mistake((), "nothing is declared; must have latency or availability; write e.g. latency: 300ms")
        if self.availability is not None and not 0.0 < self.availability < 1.0:
            text = f"got {100 * self.availability:g}%; must be above 0% and below 100%, so that some requests may fail"
            yield Mistake(("availability",), f"{text}; write e.g. availability: 99.9%")


def _read_mix(value: Any) -> dict[str, Weight]:
    """One endpoint, or several with weights."""
    if isinstance(value, str):
        return {read_reference(value): Weight(1.0, False)}
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(
            f"got {show(value)}; must be an endpoint, or a mix such as {{shop.browse: 90%, shop.buy: 10%}}"
        )
    return dict(read_each(value, lambda pair: (read_reference(pair[0]), read_weight(pair[1]))))


_OF_A_CLIENT = {"maxProperties": 1, "additionalProperties": {"type": "object"}}


class TrafficForm(CallPolicyForm):
    shape = "a mapping such as {to: api, arrivals: poisson(400/s)}"
    later = CallPolicyForm.later | {"title", "size"}

    @classmethod
    def place_of(cls, key: str) -> str:
        return "put its keys here, beside to: and arrivals:" if key == "calls" else super().place_of(key)

    rules = ({"properties": {"retry": {"anyOf": [{"type": "string"}, {"required": ["attempts"]}, _OF_A_CLIENT]}}},)
    known_as: ClassVar = {"rate": "arrivals: poisson(400/s)"}

    to: Annotated[dict[str, Weight], PlainValidator(_read_mix), WithJsonSchema(schema_of("Mix"))] = Field(
        examples=["gateway.checkout"]
    )
    arrivals: ArrivalsField = Field(examples=["poisson(400/s)"])
    key: KeysField | None = Field(None, examples=["zipf(100000)"])
    priority: Priorities = Field(((0, 1.0),), examples=["{0: 90%, 2: 10%}"])
    labels: Names = Field((), examples=["[mobile, beta]"])
    from_: FromForm | None = Field(None, alias="from", examples=["{zone: a}"])
    slo: SloForm | None = Field(None, examples=["{latency: 300ms}"])
