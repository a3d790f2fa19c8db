"""Find where a scenario sets a step, a call policy or a parameter, and build the overrides that change it."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sim.accounting.resource import Changes
from sim.core.names import Endpoint, unique_name
from sim.core.units import ascii_duration, parse_duration
from sim.model import CallPolicy
from sim.model.steps import STEP_FORMS
from sim.scenario import load
from sim.scenario.calls.written_policies import WrittenPolicies
from sim.scenario.sections.call_layers import DEFAULTS_KEY, LayeredCall
from sim.scenario.sections.document import ScenarioForm

_SIMPLE_TIME = re.compile(r"((?:exponential|constant)\()?([\d.]+(?:ns|us|µs|ms|s|min|h))(\)?)")
_CALLS = ("call", "scatter", "broadcast")
MANY_CALLS = 3
"""A change to more calls than this is made in `defaults.calls`."""


class WrittenStep(NamedTuple):
    """A step as the file has it, with its dotted key."""

    key: str
    kind: str
    step: Mapping[str, Any]
    siblings: Sequence[Any]
    """The list that holds the step."""

    @property
    def is_branch(self) -> bool:
        """Whether the step is a whole branch of a `parallel` step."""
        return self.key.rpartition(".")[0].endswith((".parallel", ".parallel.of"))

    def replaced_by(self, steps: Sequence[Any]) -> dict[str, Any]:
        """Return the change that puts a sequence of steps in its place."""
        if len(steps) == 1 or self.is_branch:
            return {self.key: steps[0] if len(steps) == 1 else steps}
        parent, _, index = self.key.rpartition(".")
        return {parent: [*self.siblings[: int(index)], *steps, *self.siblings[int(index) + 1 :]]}

    @property
    def body(self) -> Any:
        return self.step[self.kind]


class Edge(NamedTuple):
    """The calls of one client to one endpoint."""

    section: str
    """`services` or `traffic`."""
    client: str
    to: Endpoint
    policy: CallPolicy


def written_steps(part: Any, key: str) -> Iterator[WrittenStep]:
    """Yield all steps in the part of a scenario at `key`, including nested ones."""
    if isinstance(part, Mapping):
        for name, value in part.items():
            yield from written_steps(value, f"{key}.{name}")
    elif isinstance(part, list):
        for index, item in enumerate(part):
            if isinstance(item, Mapping) and (kind := next((name for name in item if name in STEP_FORMS), "")):
                yield WrittenStep(f"{key}.{index}", kind, item, part)
            yield from written_steps(item, f"{key}.{index}")


def called_services(steps: Any) -> list[str]:
    """Return the service that each call in these written steps goes to."""
    calls = (step for step in written_steps([steps], "") if step.kind in (*_CALLS, "publish"))
    return [Endpoint.parse(str(step.body)).service for step in calls]


def scaled_time(written: Any, factor: float) -> Any:
    """Return a written distribution of times, multiplied by `factor`."""
    if isinstance(written, str) and (parts := _SIMPLE_TIME.fullmatch(written)):
        return f"{parts[1] or ''}{ascii_duration(parse_duration(parts[2]) * factor)}{parts[3]}"
    return {"scaled": {"of": written, "times": factor}}


def with_parameters(written: Any, parameters: Mapping[str, Any]) -> Any:
    """Return a value of the form `kind` or `{kind: {…}}` with some parameters replaced."""
    kind, given = (written.partition("(")[0], {}) if isinstance(written, str) else next(iter(written.items()))
    return {kind: {**(given if isinstance(given, Mapping) else {}), **parameters}}


def change_parameters(key: str, written: Any, parameters: Mapping[str, Any]) -> Changes:
    """Return the changes that set parameters of the value `kind` or `{kind: {…}}` at `key`."""
    if isinstance(written, Mapping) and isinstance(written[kind := next(iter(written))], Mapping):
        return {f"{key}.{kind}.{name}": value for name, value in parameters.items()}
    return {key: with_parameters(written, parameters)}


class CallSettings:
    """Reads and overrides call policies in the layer that takes precedence for each call."""

    def __init__(self, tree: Mapping[str, Any], *, _form: ScenarioForm | None = None) -> None:
        """`tree` is a valid scenario without variants. It is resolved, unless the caller has done that."""
        self.tree = tree
        self._policies = WrittenPolicies(_form or next(iter(load(tree).forms.values())))

    def _calls(self, edge: Edge) -> list[LayeredCall]:
        return self._policies.calls((edge.section, edge.client), (edge.to.service, edge.to.name), edge.policy)

    def written(self, edge: Edge, name: str) -> Any:
        """Return the value of a policy key as the file or the caller's profile has it, or None."""
        return next((self._policies.value(call, name) for call in self._calls(edge)), None)

    def change(self, edges: Iterable[Edge], name: str, value: Any) -> dict[str, Any]:
        """Return the changes that set a policy key of these calls. `value` may be a function of the edge."""
        changes = {}
        for edge in edges:  # mirrored calls have no policy of their own, and so no key
            for key in (key for call in self._calls(edge) for key in self._policies.keys_to_change(call, name)):
                changes[key] = value(edge) if callable(value) else value
        return changes

    def change_parameters(self, edges: Iterable[Edge], name: str, parameters: Mapping[str, Any]) -> Changes:
        """Return the changes that set parameters of a policy, such as `max_connections` of `transport`."""
        having = [edge for edge in edges if self.written(edge, name)]
        return self.change(having, name, lambda edge: with_parameters(self.written(edge, name), parameters))

    def change_widely(self, edges: Sequence[Edge], name: str, value: Any) -> Changes:
        """Return the changes of `change`, with one change of the default in place of many single ones."""
        own = [edge for edge in edges if not all(call.follows_defaults(name) for call in self._calls(edge))]
        if len(edges) - len(own) < MANY_CALLS:
            return self.change(edges, name, value)
        return {f"{DEFAULTS_KEY}.{name}": value, **self.change(own, name, value)}


def unused_name(tree: Mapping[str, Any], name: str) -> str:
    """Return a name for a part that a change adds, so that it replaces none of the variant's own parts."""
    return unique_name(
        name, {taken for section in ("nodes", "services", "stores") for taken in tree.get(section) or ()}
    )
