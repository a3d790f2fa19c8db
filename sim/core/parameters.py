"""Declarations of scenario parameters: their kinds, defaults and allowed values.

The scenario language, its schema and the tables of `docs/reference/scenario/` are all generated from these
declarations, so each distribution, policy or registry is described only once.
"""

import math
import operator
import re
from collections.abc import Callable, Collection, Iterator, Mapping, MutableMapping, Sequence
from dataclasses import MISSING, dataclass, field, fields, replace
from functools import cache
from numbers import Real
from pathlib import Path
from typing import Any, ClassVar, Literal, NamedTuple, Self

import numpy as np

from sim.core.errors import DsimError, InputProblem
from sim.core.tuning import Tuning

Measured = Literal["quantity", "duration", "rate", "size", "bit_rate", "byte_rate", "drift", "percentage", "ratio"]
Plain = Literal[
    "number",
    "cores",
    "integer",
    "flag",
    "text",
    "name",
    "names",
    "word",
    "outcomes",
    "failures",
    "label",
    "unit",
    "file",
]
Structured = Literal[
    "distribution",
    "health",
    "budget",
    "claims",
    "pods",
    "shards",
    "replicas",
    "columns",
    "fields",
    "strings",
    "collections",
    "table_values",
    "table_rows",
    "settings",
    "named",
    "offset",
    "backoff",
    "delay",
    "list[quantity]",
    "list[ratio]",
    "list[record]",
    "list[settings]",
    "buckets",
]
Kind = Literal[Measured, Plain, Structured]
"""Kinds of parameter values.

- `quantity`: in the distribution's unit, which depends on its use (seconds for a duration, bytes for a size).
- `duration`: seconds. `offset`: seconds, possibly negative. `rate`: per second. `size`: bytes.
- `ratio`: dimensionless, optionally in percent. `percentage`: only in percent.
- `cores`: a number, or millicores. `name`: an identifier. `names`: one or more. `word`: one of `words`.
- `outcomes`: failure outcomes of an attempt. `failures`: the same, plus `connect_timeout`.
- `label`: a traffic label, stored as its bit.
- `unit`: the unit of a file's numbers, in base units (0.001 for milliseconds). `file`: a path.
- `distribution`: a distribution in the same unit; in arrival processes, of durations.
- `health`: health check settings. `budget`: a retry budget. `backoff`: the wait before each retry.
- `delay`: a duration, or a percentile of recent latencies such as p98, which is stored as -0.98.
- `claims`: conditions on a service's metrics. `pods`: a number of instances, or as a float their share.
- `settings`: a mapping for the class `of`. `named`: one such mapping per name. `list[settings]`: a list of them.
- `shards`: a number of shards, or a mapping with their settings. `replicas`: a number, or a list of regions.
- `list[record]`: a list of mappings whose keys are the parameter's `item`.
- `fields`: the column of a trace for each field of its requests.
- `buckets`: ascending pairs of (upper bound, cumulative count).
"""

_NOUN = {
    "quantity": "a number",
    "duration": "a number of seconds",
    "rate": "a number per second",
    "ratio": "a ratio",
    "number": "a number",
    "integer": "an integer",
    "unit": "the size of a unit",
}


NEVER: Mapping[str, Any] = {"none": None}
"""Value of `Parameter.words` (the accepted keywords) for a parameter that a scenario can disable by writing `none`."""
SIZE: Mapping[str, Any] = {"at_least": 1.0, "at_most": 1e15}
"""Allowed range of size parameters, in bytes."""


def words(*names: str) -> dict[str, str]:
    """Return the accepted keywords of a scenario parameter as a mapping from each keyword to itself."""
    return {name: name for name in names}


def format_plain_limit(limit: float) -> str:
    return f"{int(limit):,}" if limit == int(limit) else f"{limit:g}"


@dataclass(frozen=True, slots=True)
class Parameter:
    """Declaration of one parameter. Limits apply to a number, to each item of a list, or to a distribution's mean."""

    kind: Kind
    meaning: str = ""
    default: Any = None
    """Value used if an optional parameter is omitted."""
    above: float | None = None
    at_least: float | None = None
    at_most: float | None = None
    below: float | None = None
    attribute: str = ""
    """Name of the dataclass field that stores the value, if it differs from the parameter's name."""
    example: str = ""
    """Example value in scenario syntax, if the default example for its kind does not fit."""
    item: Mapping[str, Parameter] = field(default_factory=dict)
    """Keys of each mapping in a `list[record]` (all required), or of a `backoff` mapping."""
    words: Mapping[str, Any] = field(default_factory=dict)
    """Keywords allowed instead of a value, with the values that they stand for: `{"none": None}`."""
    of: Any = None
    """The settings class, for a parameter of kind `settings`."""
    also: tuple[str, ...] = ()
    """Alternative names that users may write for this parameter."""
    needs: str = ""
    """Name of another parameter without which this one has no effect."""
    left_out: str = ""
    """Description of the behaviour when it is omitted, if the default does not show that: `unlimited`."""
    tuning: Tuning | None = None
    """Its kind of setting, such as a lease, and the range within which a fix may move it."""

    @property
    def is_list(self) -> bool:
        return self.kind.startswith("list[")

    @property
    def item_kind(self) -> str:
        """The kind of a list's items, or the parameter's own kind if it is not a list."""
        return self.kind.removeprefix("list[").removesuffix("]")

    def describe_allowed_values(self, noun: str = "", show: Callable[[float], str] = format_plain_limit) -> str:
        """Describe the allowed values for an error message, for example `a ratio of at least 0`."""
        noun = noun or _NOUN[self.item_kind]
        if self.above is None and self.at_least is not None and self.at_most is not None:
            return f"{noun} from {show(self.at_least)} to {show(self.at_most)}"
        known = {"above": self.above, "of at least": self.at_least, "of at most": self.at_most, "below": self.below}
        limits = [f"{word} {show(limit)}" for word, limit in known.items() if limit is not None]
        return f"{noun} {' and '.join(limits)}" if limits else f"{noun}, and finite"

    def is_within_limits(self, number: float) -> bool:
        """Return whether a number is within the limits."""
        return (
            (self.above is None or number > self.above)
            and (self.at_least is None or number >= self.at_least)
            and (self.at_most is None or number <= self.at_most)
            and (self.below is None or number < self.below)
        )

    def check(self, where: str, value: Any) -> Any:
        """Validate a value and return it in its canonical type. Raise DsimError with the allowed values if it is
        invalid."""
        match self.kind:
            case "list[quantity]" | "list[ratio]":
                return tuple(
                    self._check_number(f"{where}[{i}]", item) for i, item in enumerate(_check_list(where, value))
                )
            case "list[record]":
                return tuple(
                    self._check_record(f"{where}[{i}]", item) for i, item in enumerate(_check_list(where, value))
                )
            case "integer":
                return self._check_integer(where, value)
            case "distribution":
                return _check_type(where, value, Parameterized, "a distribution")
            case "buckets":
                return tuple(value)
            case "fields":
                return dict(_check_type(where, value, Mapping, "a mapping of names to columns"))
            case "flag":
                return _check_type(where, value, bool, "true or false")
            case "text":
                return _check_type(where, value, str, "text")
            case "file":
                return Path(_check_type(where, value, str | Path, "the path of a file"))
            case _:
                return self._check_number(where, value)

    def _check_number(self, where: str, value: Any) -> float:
        if isinstance(value, bool | np.bool_) or not isinstance(value, Real) or not math.isfinite(value):
            raise DsimError(f"{where}: got {_format_value(value)}; must be {self.describe_allowed_values()}")
        return float(self._check_bounds(where, value))

    def _check_integer(self, where: str, value: Any) -> int:
        if isinstance(value, bool | np.bool_) or not hasattr(value, "__index__"):
            raise DsimError(f"{where}: got {_format_value(value)}; must be {self.describe_allowed_values()}")
        return int(self._check_bounds(where, operator.index(value)))

    def _check_bounds(self, where: str, value: Any) -> Any:
        if not self.is_within_limits(value):
            raise DsimError(f"{where}: got {value}; must be {self.describe_allowed_values()}")
        return value

    def _check_record(self, where: str, value: Any) -> dict[str, Any]:
        if not isinstance(value, Mapping) or set(value) != set(self.item):
            given = f"the keys {', '.join(map(str, value))}" if isinstance(value, Mapping) else _format_value(value)
            raise DsimError(f"{where}: got {given}; must be a mapping with the keys {' and '.join(self.item)}")
        return {name: rule.check(f"{where}.{name}", value[name]) for name, rule in self.item.items()}


Parameters = Mapping[str, Parameter]


def setting(kind: Kind, meaning: str, default: Any, *, key: str = "", **rule: Any) -> Any:
    """Declare an optional field of a `Settings` class, with its validation rule.

    `key` is its name in scenarios, if that is not the field's name without the unit suffix.
    """
    return field(default=default, metadata={"rule": Parameter(kind, meaning, default, **rule), "key": key})


def required_setting(kind: Kind, meaning: str, *, key: str = "", **rule: Any) -> Any:
    """Declare a required field of a `Settings` class."""
    return field(metadata={"rule": Parameter(kind, meaning, **rule), "key": key})


def choice_setting(meaning: str, *names: str) -> Any:
    """Declare a field whose value is one of `names`. The first is the default."""
    return setting("word", meaning, names[0], words=words(*names))


_UNIT = re.compile("_(per_s|s|bytes|value)$")
"""Unit suffix that is removed from a field's name to get its scenario key."""


class _LazyParameters:
    """Descriptor that collects a class's parameters from its fields on first access."""

    def __get__(self, _: object, cls: type[Settings]) -> Parameters:
        return parameters_of(cls)  # type: ignore[arg-type]


@cache
def parameters_of(cls: Any) -> Parameters:
    """Return the parameters that a dataclass declares, by scenario key."""
    settings = [f for f in fields(cls) if "rule" in f.metadata]
    return {f.metadata["key"] or _UNIT.sub("", f.name): replace(f.metadata["rule"], attribute=f.name) for f in settings}


class Settings:
    """Base class of frozen dataclasses that are configured in scenarios and read by the engine.

    Each field declared with `setting` is a scenario key. Other fields are set only by `versions`.
    """

    __slots__ = ()
    parameters: ClassVar[Parameters] = _LazyParameters()  # type: ignore[assignment]
    versions: ClassVar[Mapping[str, Mapping[str, Any]]] = {"": {}}
    """Settings that differ between versions of the modelled software, by version name. The first version is the
    default."""
    _product_defaults: ClassVar[Mapping[str, Collection[str]]] = {}
    """The keys whose defaults are those of a real program, by its name. The other defaults are dsim's choice."""
    some_of: ClassVar[tuple[str, ...]] = ()
    """Keys of which a scenario must give at least one; empty if there is no such rule."""

    @classmethod
    def adopt(cls, given: MutableMapping[str, Any]) -> Iterator[InputProblem]:
        """Translate pasted native configuration into scenario keys, in place, before the keys are validated.

        Yield a problem for each setting that has no effect or belongs elsewhere.
        """
        yield from ()

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        """Yield conflicts between settings, including the version's defaults. `given` holds the keys in the file."""
        yield from ()

    def _tuning_of(self, key: str) -> Tuning | None:
        """Return a key's kind of setting and its range. Override this if the range depends on other keys."""
        return self.parameters[key].tuning

    @classmethod
    def required(cls) -> list[str]:
        """Return the keys that have no default."""
        defaults = {f.name: f.default for f in fields(cls)}  # type: ignore[arg-type]
        return [key for key, rule in cls.parameters.items() if defaults[rule.attribute] is MISSING]

    @classmethod
    def made(cls, version: str, values: Mapping[str, Any], /, **others: Any) -> Self:
        """Create the settings of one version of the modelled software, with `values` overriding them by scenario
        key."""
        given = {cls.parameters[key].attribute: value for key, value in values.items()}
        return cls(**{**others, **cls.versions[version], **given})


class Signature(NamedTuple):
    """One accepted combination of required and optional parameters."""

    required: tuple[str, ...]
    optional: tuple[str, ...] = ()

    def accepts_parameters(self, given: Collection[str]) -> bool:
        return set(self.required) <= set(given) <= {*self.required, *self.optional}


class _DefaultSignature:
    """Descriptor for a class with a single signature, in which every parameter without a default is required."""

    def __get__(self, _: object, cls: type[Parameterized]) -> tuple[Signature, ...]:
        optional = tuple(name for name, rule in cls.parameters.items() if rule.default is not None)
        return (Signature(tuple(name for name in cls.parameters if name not in optional), optional),)


class Parameterized:
    """Base class of distributions, arrival processes and key distributions, written as `name: {parameters}`.

    `build` takes the scenario parameters by name, in base units; the dataclass fields are the internal form. If the two
    differ, a class declares `parameters` separately from its fields.
    """

    registry: ClassVar[dict[str, Any]]
    """The classes of this family, such as all distributions, by their name in scenario files."""
    name: ClassVar[str]
    parameters: ClassVar[Parameters] = _LazyParameters()  # type: ignore[assignment]
    forms: ClassVar[tuple[Signature, ...]] = _DefaultSignature()  # type: ignore[assignment]
    also: ClassVar[tuple[str, ...]] = ()
    """Alternative names that users may write for this class."""
    example: ClassVar[str] = ""
    """Example in scenario syntax, if it cannot be derived from the signatures."""
    unclear: ClassVar[Mapping[str, Callable[..., tuple[float, ...]]]] = {}
    """Other meanings that a user may intend for the last number in scenario text such as `name(8ms, 2)`, each with a
    function that converts the arguments to that meaning."""
    single: ClassVar[str | None] = None
    """The parameter that a single positional argument sets, as in `exponential(8ms)`."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        if "name" in vars(cls):
            assert cls.name not in cls.registry, f"two are called {cls.name}"
            cls.registry[cls.name] = cls

    @classmethod
    def build(cls, **given: Any) -> Self:
        """Create an instance from scenario parameters. Raise DsimError for a wrong set of names or an invalid value."""
        form = _matching_signature(cls, set(given))
        values = {name: cls.parameters[name].check(f"{cls.name}.{name}", value) for name, value in given.items()}
        for name in form.optional:
            values.setdefault(name, cls.parameters[name].default)
        return cls.from_parameters(**values)

    @classmethod
    def from_parameters(cls, **values: Any) -> Self:
        """Create an instance from the validated parameters of one signature. Override this if they differ from the
        fields."""
        return cls(**{cls.parameters[name].attribute or name: value for name, value in values.items()})

    def __post_init__(self) -> None:
        held = {f.name for f in fields(self)}  # type: ignore[arg-type]
        for name, parameter in self.parameters.items():
            attribute = parameter.attribute or name
            if attribute in held:
                checked = parameter.check(f"{self.name}.{name}", getattr(self, attribute))
                object.__setattr__(self, attribute, checked)
        self.validate()

    def validate(self) -> None:
        """Check constraints between parameters, and raise DsimError if one is violated."""


def _matching_signature(cls: type[Parameterized], given: set[str]) -> Signature:
    for form in cls.forms:
        if form.accepts_parameters(given):
            return form
    allowed = ", or ".join(_describe_signature(form) for form in cls.forms)
    raise DsimError(f"{cls.name}: got {', '.join(sorted(given)) or 'no parameters'}; must have {allowed}")


def _describe_signature(form: Signature) -> str:
    text = " and ".join(form.required)
    return f"{text} (optional: {', '.join(form.optional)})" if form.optional else text


def _check_list(where: str, value: Any) -> list[Any]:
    if isinstance(value, str) or not isinstance(value, Sequence | np.ndarray) or len(value) == 0:
        raise DsimError(f"{where}: got {_format_value(value)}; must be a list with at least one item")
    return list(value)


def _check_type(where: str, value: Any, kind: Any, noun: str) -> Any:
    if not isinstance(value, kind):
        raise DsimError(f"{where}: got {_format_value(value)}; must be {noun}")
    return value


def _format_value(value: Any) -> str:
    return str(value) if isinstance(value, float) else repr(value)
