"""Scenario syntax of handler steps: the base class of their forms, and the parsing of step lists.

Each kind of step subclasses StepForm in its own file, which registers it. The key that names the kind is a field of the
form.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Annotated, Any, ClassVar, Protocol

from pydantic import ValidationInfo

from sim.core.distributions import Distribution
from sim.core.words import listed
from sim.model import CallPolicy
from sim.model.forms.base import Form, MistakeError, example_value, read_each, rename_keys, show, unknown, validate_form
from sim.model.forms.fields import custom_parser_metadata
from sim.model.forms.policy import CallPolicyForm
from sim.model.forms.schemas import Schema, any_of, list_schema, shared_schema

STEP_FORMS: dict[str, type[StepForm]] = {}
"""Step form classes by the key that names their kind."""
LATER = frozenset({"consume", "store", "sleep_until", "quorum"})


class StepScope(Protocol):
    """Interface through which a step form looks up the rest of the scenario while it is resolved."""

    def steps(self, forms: Sequence[StepForm]) -> tuple[Any, ...]:
        """Resolve nested steps. Errors are collected instead of raised."""

    def callee(self, reference: str) -> tuple[str, str]:
        """Resolve a reference to (service, endpoint). Raise MistakeError if it is unknown."""

    def queue(self, reference: str) -> tuple[str, str]:
        """Resolve a reference to (broker, queue). Raise MistakeError if it is not a queue."""

    def check_job(self, broker: str, queue: str, job: str) -> None:
        """Raise MistakeError unless the consumers of a queue can handle a kind of job."""

    def channel(self, name: str) -> tuple[str, str, tuple[Any, ...]]:
        """Return the service, the channel, and the steps of the workers that read it. Raise MistakesError if
        unknown."""

    def policy(self, service: str, endpoint: str, inline: CallPolicyForm) -> CallPolicy:
        """Return the caller's merged policy for an endpoint. Raise MistakesError if it is invalid."""

    def with_server_cpu(self, call: Any, work: Distribution, form: Form, each_s: float = 0.0) -> Any:
        """Return a `Call` that needs `work` at its server, as the key `server_cpu` of `form` says."""

    def direct_policy(self, store: str, endpoint: str) -> CallPolicy:
        """Return the caller's policy for an endpoint of a store, without a cache in front of it."""

    def is_cache(self, store: str) -> bool:
        """Return whether a store is a cache, with the endpoints `get` and `set`."""

    def check_store(self, store: str) -> None:
        """Raise MistakesError unless the scenario has a store, or a registry with a key-value store, of this name."""

    def cached_block(self, form: Any) -> Any:
        """Resolve the settings of a `cached` step."""

    def has_transactions(self, store: str) -> bool:
        """Return whether a store is a database, whose locks belong to transactions."""

    def transaction_steps(self, store: str, forms: Sequence[StepForm]) -> tuple[tuple[Any, ...], bool]:
        """Resolve the steps of a transaction, whose calls to the database use its connection. Also return whether
        another transaction of that database encloses it."""

    def on_one_connection(self, store: str, resolve: Callable[[], Any]) -> Any:
        """Resolve a step that is a transaction without locks. If the caller has a pool or a limit for the database,
        return a step that holds it meanwhile."""

    def shards_of(self, name: str) -> tuple[str, ...]:
        """Return the shards of a service or store; none if it is not sharded."""

    def on_shard(self, name: str, step_for: Callable[[str], Any]) -> Any:
        """Return a step that runs `step_for(shard)` for the shard of the key, or `step_for(name)` without shards."""

    def decision_steps(self, store: str) -> tuple[Any, ...]:
        """Return the steps that send the decision of a two-phase commit to a database, one for each shard."""

    def fan_out(self, form: Any) -> Any:
        """Resolve a `scatter` or `broadcast` step."""

    def check_function(self, function: str) -> None:
        """Raise MistakeError unless a loaded plugin defines this function."""


class StepForm(Form, ABC):
    """Base class of the forms that describe steps in a scenario."""

    kind: ClassVar[str]
    is_handler: ClassVar[bool] = False
    """Whether this kind of step is written as an endpoint's whole handler, rather than as one item in a list of
    steps."""

    @classmethod
    def __pydantic_init_subclass__(cls, **kwargs: Any) -> None:
        super().__pydantic_init_subclass__(**kwargs)
        if hasattr(cls, "kind"):
            STEP_FORMS[cls.kind] = cls

    @abstractmethod
    def resolve(self, scope: StepScope) -> Any:
        """Return the model's step for this form. Raise MistakeError or MistakesError, located within the form."""


def read_step(value: Any, info: ValidationInfo) -> StepForm:
    kinds = sorted(kind for kind, form in STEP_FORMS.items() if not form.is_handler)
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(f"got {show(value)}; must be a step, one of {listed(kinds, 'or')}; write e.g. {{cpu: 5ms}}")
    named = [key for key in value if key in STEP_FORMS]
    if not named and rename_keys(value, dict.fromkeys(STEP_FORMS, ())):
        return read_step(value, info)
    if not named:
        key = next(iter(value))
        if key in LATER:
            raise MistakeError(f"the step {key} is not supported yet; must be one of {listed(kinds, 'or')}; remove it")
        raise MistakeError(unknown("step", key, kinds, "write e.g. {cpu: 5ms}"))
    if len(named) > 1:
        raise MistakeError(f"got {listed(named)} in one step; must be one kind per step; put a - in front of each")
    form = STEP_FORMS[named[0]]
    if form.is_handler:
        example = f"endpoints: {{read: {{{named[0]}: {example_value(form, named[0])}}}}}"
        raise MistakeError(f"got {named[0]} in a list of steps; must be the whole endpoint; write e.g. {example}")
    return validate_form(form, value, info.context)


def read_steps(value: Any, info: ValidationInfo) -> tuple[StepForm, ...]:
    if not isinstance(value, list):
        raise MistakeError(f"got {show(value)}; must be a list of steps; write e.g. [{{cpu: 5ms}}, {{io: 10ms}}]")
    return tuple(read_each(value, lambda item: read_step(item, info)))


def _read_branches(value: Any, info: ValidationInfo) -> tuple[tuple[StepForm, ...], ...]:
    if not isinstance(value, list) or not value:
        raise MistakeError(
            f"got {show(value)}; must be a list of branches; write e.g. [{{call: cart}}, {{call: price}}]"
        )

    def branch(item: Any) -> tuple[StepForm, ...]:
        return read_steps(item, info) if isinstance(item, list) else (read_step(item, info),)

    return tuple(read_each(value, branch))


def step_kind_schemas(*, handlers: bool) -> list[Schema]:
    """Return the JSON schemas of the step kinds that make up a whole handler if `handlers` is set, and otherwise those
    of the ordinary steps."""
    return [form.schema_part(shorthand=False) for form in STEP_FORMS.values() if form.is_handler == handlers]


_STEP = shared_schema("Step", lambda: any_of(*step_kind_schemas(handlers=False)))
STEPS_SCHEMA = {"type": "array", "items": _STEP}
BRANCHES_SCHEMA = list_schema(any_of(_STEP, STEPS_SCHEMA))

Steps = Annotated[tuple[StepForm, ...], *custom_parser_metadata(read_steps, STEPS_SCHEMA)]
Branches = Annotated[tuple[tuple[StepForm, ...], ...], *custom_parser_metadata(_read_branches, BRANCHES_SCHEMA)]
"""Field type for the branches of `parallel`, each of which is a step or a list of steps."""
