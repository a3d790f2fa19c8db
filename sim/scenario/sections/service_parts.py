"""The forms and field types of the values inside a service: endpoints, concurrency, consumers, channels and probes."""

from collections.abc import Mapping
from itertools import pairwise
from typing import Annotated, Any, NamedTuple

from pydantic import ValidationInfo

from sim.core.distributions import Distribution, Parameter
from sim.core.errors import InputProblem
from sim.core.parameters import NEVER
from sim.core.tuning import LEASE
from sim.model.forms import (
    STEP_FORMS,
    Form,
    MistakeError,
    MistakesError,
    StepForm,
    Steps,
    inside,
    show,
    suggestion,
)
from sim.model.forms.base import not_one_kind_message, rename_keys, resolve_name, validate_form
from sim.model.forms.fields import (
    Count,
    Duration,
    Identifier,
    Whole,
    custom_parser_metadata,
    declare_optional,
    parameter_field,
    require,
)
from sim.model.forms.names import Names
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, parameters_schema, read_parameters, read_value
from sim.model.forms.schemas import DEFAULTS, any_of, choices_schema, one_key_schema, shared_schema
from sim.model.forms.settings import settings_schema, translate_native_settings
from sim.model.forms.sizes import MessageSize
from sim.model.forms.steps import STEPS_SCHEMA, read_steps, step_kind_schemas
from sim.model.jobs import ItemBatch
from sim.model.machines import (
    Concurrency,
    ContainerProbe,
    EventLoop,
    Goroutines,
    ReadinessProbe,
    Threads,
)
from sim.model.steps.lock import LEASE_S
from sim.systems.stores import STORES, BrokerStore, consuming_keys, consuming_kinds

_CONCURRENCY = "goroutines | event_loop | {threads: {workers: 64, queue: 128}}"
UNBOUNDED: Mapping[Any, Concurrency] = {"goroutines": Goroutines(), "event_loop": EventLoop()}


def _read_concurrency(value: Any) -> Concurrency:
    if isinstance(value, str) and (value := resolve_name(value, {**UNBOUNDED, "threads": None})) in UNBOUNDED:
        return UNBOUNDED[value]
    if isinstance(value, Mapping):
        rename_keys(value, {"threads": ()})
    if value == "threads":
        raise MistakeError("got threads, without the number of workers; write {threads: {workers: 64}}")
    if not isinstance(value, Mapping) or set(value) != {"threads"}:
        hint = suggestion(value, [*UNBOUNDED, "threads"]) if isinstance(value, str) else ""
        raise MistakeError(not_one_kind_message(value, _CONCURRENCY) + hint)
    with inside("threads"):
        given = {"workers": value["threads"]} if isinstance(value["threads"], int) else value["threads"]
        threads: Threads = read_value(Parameter("settings", of=Threads), given)
    return threads


_CONCURRENCIES = any_of(choices_schema(*UNBOUNDED), one_key_schema({"threads": settings_schema(Threads)}))
ConcurrencyField = Annotated[Concurrency, *custom_parser_metadata(_read_concurrency, _CONCURRENCIES)]


def _consume_keys() -> dict[str, Parameter]:
    endpoint = Parameter("name", "the endpoint that handles its messages", "", example="mail")
    return consuming_keys() | {"endpoint": endpoint}


def _read_consume(value: Any) -> dict[str, Any]:
    """Read a `consume` entry with the keys of all kinds of brokers; `sim.scenario.calls.queues` checks them for the
    actual kind."""
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{prefetch: 20, failed: requeue}}")
    translate_native_settings(consuming_kinds(), value)
    return read_parameters(_consume_keys(), value, None)


def _consume_schema() -> dict[str, Any]:
    def by_broker(key: str) -> dict[str, Parameter]:
        kinds = {name: kind.consuming.parameters for name, kind in STORES.items() if issubclass(kind, BrokerStore)}
        return {name.partition("@")[0]: rules[key] for name, rules in kinds.items() if key in rules}

    schema = parameters_schema(_consume_keys())
    for key in consuming_keys():
        schema["properties"][key][DEFAULTS] = lambda key=key: by_broker(key)
    return schema


ConsumeField = Annotated[dict[str, Any], *custom_parser_metadata(_read_consume, _consume_schema)]


class EndpointForm(Form):
    """An endpoint in mapping form, with message sizes as well as steps."""

    shape = "a list of steps"

    steps: Steps = require("what its handler does", "[{cpu: 2ms}, {io: 5ms}]")
    request: MessageSize | None = declare_optional("the size of its requests, or a distribution", "2kB")
    response: MessageSize | None = declare_optional("the size of its responses, or a distribution", "10kB")


class EndpointParts(NamedTuple):
    """The steps and message sizes of an endpoint, in whichever form it was written."""

    steps: tuple[StepForm, ...]
    request: float | Distribution | None = None
    response: float | Distribution | None = None


def _read_endpoint(value: Any, info: ValidationInfo) -> EndpointParts:
    """Read an endpoint: a list of steps, a mapping with `steps`, or a step kind that is a whole handler."""
    if not isinstance(value, Mapping):
        return EndpointParts(read_steps(value, info))
    handlers = [kind for kind, form in STEP_FORMS.items() if form.is_handler and kind in value]
    if handlers:
        handler: Any = validate_form(STEP_FORMS[handlers[0]], value, info.context)
        return EndpointParts((handler,), handler.request, handler.response)
    if not set(value) & set(EndpointForm.model_fields):
        raise MistakeError(f"got {show(value)}; must be a list of steps; write e.g. [{{cpu: 5ms}}, {{io: 10ms}}]")
    form = validate_form(EndpointForm, value, info.context)
    return EndpointParts(form.steps, form.request, form.response)


_ENDPOINT = shared_schema(
    "Endpoint", lambda: any_of(STEPS_SCHEMA, EndpointForm.schema_part(), *step_kind_schemas(handlers=True))
)
EndpointField = Annotated[EndpointParts, *custom_parser_metadata(_read_endpoint, _ENDPOINT)]
ProbeField = Annotated[ContainerProbe | None, *parameter_field(Parameter("settings", of=ContainerProbe, words=NEVER))]
ReadinessField = Annotated[
    ReadinessProbe | None, *parameter_field(Parameter("settings", of=ReadinessProbe, words=NEVER))
]

MAX_SLOWDOWN_REQUESTS = 100_000
SLOWDOWN = Parameter(
    "list[record]",
    "how service time grows with the number of requests at the instance",
    item={
        "requests": Parameter(
            "integer", "requests at the instance, waiting or in service", at_least=1, at_most=MAX_SLOWDOWN_REQUESTS
        ),
        "times": Parameter("number", "slowdown factor: how many times as long the work takes", at_least=1, example="3"),
    },
)


def read_slowdown(value: Any) -> tuple[tuple[int, float], ...]:
    points = [(point["requests"], point["times"]) for point in read_value(SLOWDOWN, value)]
    for (fewer, _), (more, _) in pairwise(points):
        if more <= fewer:
            raise MistakeError(f"got {more} requests after {fewer}; must increase; put the points in order")
    if all(times == 1.0 for _, times in points):
        text = "times: 1 slows nothing down; write e.g. [{requests: 50, times: 1}, {requests: 200, times: 3}]"
        raise MistakesError([InputProblem((), text, is_idle=True)])
    return tuple(points)


class ChannelForm(Form):
    shape = "a mapping such as {buffer: 100}"

    buffer: Whole = declare_optional("the channel's capacity: the number of items that it can buffer", "100", 0)


class WorkersForm(Form):
    shape = "a mapping such as {count: 4, range: jobs, steps: [{cpu: 5ms}]}"

    count: Count = declare_optional("the number of workers in each instance", 4, 1)
    range: Names = require("the channels that these workers read from", "jobs")
    steps: Steps = require("the steps that process each item", "[{cpu: 5ms}]")
    batch: Annotated[ItemBatch | None, *parameter_field(Parameter("settings", of=ItemBatch, words=NEVER))] = (
        declare_optional("collect items, and run the steps once for all", "{size: 500, wait: 200ms}")
    )


class ElectedForm(Form):
    shape = "a store such as locks, or a mapping such as {store: locks, lease: 10s}"
    alone = "store"
    shorthand = IDENTIFIER_SCHEMA

    store: Identifier = require("the store that holds the lock", "locks")
    lease: Annotated[Duration, LEASE] = declare_optional(
        "how long the lock outlives an unresponsive leader", "10s", LEASE_S
    )
    leader: Identifier | None = declare_optional(
        "the instance that leads at time 0; if left out, each replication draws it", "api-1"
    )
