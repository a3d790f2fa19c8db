"""Declared parameters: what a person may write about a thing, and what is allowed.

The scenario language, its schema and the tables of `docs/reference/scenario/` read these declarations; nothing about a
single distribution, policy or registry is written twice.
"""

from __future__ import annotations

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

from sim.core.errors import DsimError, Mistake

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
"""`quantity`: in the distribution's own unit, which its place decides (seconds for a duration, bytes for a size).
`duration`: seconds; `offset`: above or below 0. `rate`: per second. `size`: bytes.
`ratio`: without unit, percent allowed; `percentage`: nothing else.
`cores`: a number, in thousandths too. `name`: an identifier; `names`: one or several. `word`: one of `words`.
`outcomes`: ways in which an attempt fails; `failures`: the same, with `connect_timeout`. `label`: one that traffic
has, as its bit. `unit`: the size of the unit that a file's numbers are in, in base units (milliseconds: 0.001).
`file`: a path. `distribution`: of the same own unit; in arrival processes of durations. `health`: how servers are
probed. `budget`: how many retries a client may make. `backoff`: the wait before each. `delay`: a duration, or a
percentile of recent ones such as p98, which is read as -0.98.
`claims`: what the metrics of a service have to be. `pods`: a whole number of a service's instances, or a float,
the share of them. `settings`: a mapping for the class `of`; `named`: such a mapping for each name; `list[settings]`:
several. `list[record]`: a list of mappings whose keys are the parameter's `item`.
`buckets`: (bound, number of values up to it), rising."""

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
"""The words of a parameter that may be switched off."""
SIZE: Mapping[str, Any] = {"at_least": 1.0, "at_most": 1e15}
"""The limits of sizes."""


def words(*names: str) -> dict[str, str]:
    """Words that mean themselves."""
    return {name: name for name in names}


def plain_limit(limit: float) -> str:
    return f"{int(limit):,}" if limit == int(limit) else f"{limit:g}"


@dataclass(frozen=True, slots=True)
class Parameter:
    """One parameter. Limits hold for a number, for each item of a list of numbers, and for a distribution's mean."""

    kind: Kind
    meaning: str = ""
    default: Any = None
    """Taken where an optional parameter is left out."""
    above: float | None = None
    at_least: float | None = None
    at_most: float | None = None
    below: float | None = None
    attribute: str = ""
    """The dataclass field that holds it, where that has another name."""
    example: str = ""
    """As one writes it, where the usual value of its kind does not suit."""
    item: Mapping[str, Parameter] = field(default_factory=dict)
    """Of a `list[record]`: the keys of each mapping, all of them required. Of a `backoff`: those of the mapping."""
    words: Mapping[str, Any] = field(default_factory=dict)
    """What may stand there instead of a value of its kind, and what it means: `{"none": None}`."""
    of: Any = None
    """Of `settings`: their class."""
    also: tuple[str, ...] = ()
    """Other names that people give it."""
    needs: str = ""
    """Another parameter, without which this one changes nothing."""
    left_out: str = ""
    """What holds without it, in words, where the default does not say that: `unlimited`."""

    @property
    def is_list(self) -> bool:
        return self.kind.startswith("list[")

    @property
    def item_kind(self) -> str:
        """The kind of each item of a list; of others their own."""
        return self.kind.removeprefix("list[").removesuffix("]")

    def allowed(self, noun: str = "", show: Callable[[float], str] = plain_limit) -> str:
        """The rule as it stands in an error, for example `a ratio of at least 0`."""
        noun = noun or _NOUN[self.item_kind]
        if self.above is None and self.at_least is not None and self.at_most is not None:
            return f"{noun} from {show(self.at_least)} to {show(self.at_most)}"
        known = {"above": self.above, "of at least": self.at_least, "of at most": self.at_most, "below": self.below}
        limits = [f"{word} {show(limit)}" for word, limit in known.items() if limit is not None]
        return f"{noun} {' and '.join(limits)}" if limits else f"{noun}, and finite"

    def admits(self, number: float) -> bool:
        """Is it within the limits?"""
        return (
            (self.above is None or number > self.above)
            and (self.at_least is None or number >= self.at_least)
            and (self.at_most is None or number <= self.at_most)
            and (self.below is None or number < self.below)
        )

    def check(self, where: str, value: Any) -> Any:
        """The value in its canonical type. Raises DsimError: what was given, what is allowed."""
        match self.kind:
            case "list[quantity]" | "list[ratio]":
                return tuple(self._number(f"{where}[{i}]", item) for i, item in enumerate(_items(where, value)))
            case "list[record]":
                return tuple(self._record(f"{where}[{i}]", item) for i, item in enumerate(_items(where, value)))
            case "integer":
                return self._integer(where, value)
            case "distribution":
                return _instance(where, value, NamedLaw, "a distribution")
            case "buckets":
                return tuple(value)
            case "flag":
                return _instance(where, value, bool, "true or false")
            case "text":
                return _instance(where, value, str, "text")
            case "file":
                return Path(_instance(where, value, str | Path, "the path of a file"))
            case _:
                return self._number(where, value)

    def _number(self, where: str, value: Any) -> float:
        if isinstance(value, bool | np.bool_) or not isinstance(value, Real) or not math.isfinite(value):
            raise DsimError(f"{where}: got {_shown(value)}; must be {self.allowed()}")
        return float(self._within(where, value))

    def _integer(self, where: str, value: Any) -> int:
        if isinstance(value, bool | np.bool_) or not hasattr(value, "__index__"):
            raise DsimError(f"{where}: got {_shown(value)}; must be {self.allowed()}")
        return int(self._within(where, operator.index(value)))

    def _within(self, where: str, value: Any) -> Any:
        if not self.admits(value):
            raise DsimError(f"{where}: got {value}; must be {self.allowed()}")
        return value

    def _record(self, where: str, value: Any) -> dict[str, Any]:
        if not isinstance(value, Mapping) or set(value) != set(self.item):
            given = f"the keys {', '.join(map(str, value))}" if isinstance(value, Mapping) else _shown(value)
            raise DsimError(f"{where}: got {given}; must be a mapping with the keys {' and '.join(self.item)}")
        return {name: rule.check(f"{where}.{name}", value[name]) for name, rule in self.item.items()}


Parameters = Mapping[str, Parameter]


def setting(kind: Kind, meaning: str, default: Any, *, key: str = "", **rule: Any) -> Any:
    """A field of a class of `Settings`, with the rule of what a scenario may write there. `key`: what it is called
    there, if not as the field is but for its unit."""
    return field(default=default, metadata={"rule": Parameter(kind, meaning, default, **rule), "key": key})


def needed(kind: Kind, meaning: str, *, key: str = "", **rule: Any) -> Any:
    """A setting without a default: who writes the thing has to give it."""
    return field(metadata={"rule": Parameter(kind, meaning, **rule), "key": key})


def choice(meaning: str, *names: str) -> Any:
    """A setting that is one of some words, by default the first."""
    return setting("word", meaning, names[0], words=words(*names))


_UNIT = re.compile("_(per_s|s|bytes|value)$")
"""What the name of a field has beyond its key's."""


class _Keys:
    """The parameters of a class of `Settings`, found when they are first asked for."""

    def __get__(self, _: object, cls: type[Settings]) -> Parameters:
        return parameters_of(cls)  # type: ignore[arg-type]


@cache
def parameters_of(cls: Any) -> Parameters:
    """Of a dataclass, by their keys."""
    settings = [f for f in fields(cls) if "rule" in f.metadata]
    return {f.metadata["key"] or _UNIT.sub("", f.name): replace(f.metadata["rule"], attribute=f.name) for f in settings}


class Settings:
    """Base of frozen dataclasses that scenarios fill in and the engine reads. A field that `setting` makes is a key of
    the language. Other fields are the versions' own."""

    __slots__ = ()
    parameters: ClassVar[Parameters] = _Keys()  # type: ignore[assignment]
    versions: ClassVar[Mapping[str, Mapping[str, Any]]] = {"": {}}
    """By name, the fields in which a version differs. The first is what is meant where none is named."""
    some_of: ClassVar[tuple[str, ...]] = ()
    """Keys of which a scenario has to give at least one, if there are any."""

    @classmethod
    def adopt(cls, given: MutableMapping[str, Any]) -> Iterator[Mistake]:
        """Before the keys are read: rewrite, in place, what was pasted from the real system's configuration, and tell
        what has no effect or belongs elsewhere."""
        yield from ()

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[Mistake]:
        """Mistakes between settings, those of the version included; `given` are the keys that the file has."""
        yield from ()

    @classmethod
    def required(cls) -> list[str]:
        """The keys that have no default."""
        defaults = {f.name: f.default for f in fields(cls)}  # type: ignore[arg-type]
        return [key for key, rule in cls.parameters.items() if defaults[rule.attribute] is MISSING]

    @classmethod
    def made(cls, version: str, values: Mapping[str, Any], /, **others: Any) -> Self:
        """A version with some keys, by their names, set to other values."""
        given = {cls.parameters[key].attribute: value for key, value in values.items()}
        return cls(**{**others, **cls.versions[version], **given})


class Signature(NamedTuple):
    """One way to write a thing: the parameters it needs, and those it may take besides."""

    required: tuple[str, ...]
    optional: tuple[str, ...] = ()

    def fits(self, given: Collection[str]) -> bool:
        return set(self.required) <= set(given) <= {*self.required, *self.optional}


class _OneSignature:
    """The form of a class that is written in one way: what has no default is required."""

    def __get__(self, _: object, cls: type[NamedLaw]) -> tuple[Signature, ...]:
        optional = tuple(name for name, rule in cls.parameters.items() if rule.default is not None)
        return (Signature(tuple(name for name in cls.parameters if name not in optional), optional),)


class NamedLaw:
    """Base of distributions, arrival processes and laws of keys: what a person writes as `name: {its parameters}`.

    `build` takes the human parameters, by name and in base units; the dataclass fields are the machine form. Where the
    two differ, a class declares its `parameters` apart from its fields.
    """

    registry: ClassVar[dict[str, Any]]
    """Of the classes of its kind that have a name."""
    name: ClassVar[str]
    parameters: ClassVar[Parameters] = _Keys()  # type: ignore[assignment]
    forms: ClassVar[tuple[Signature, ...]] = _OneSignature()  # type: ignore[assignment]
    also: ClassVar[tuple[str, ...]] = ()
    """Other names that people give it."""
    example: ClassVar[str] = ""
    """As one writes it, where the forms do not tell."""
    unclear: ClassVar[Mapping[str, Callable[..., tuple[float, ...]]]] = {}
    """What else the last number in `name(8ms, 2)` may be, with the parameters that follow from such numbers."""
    single: ClassVar[str | None] = None
    """The parameter that a lone argument means: `exponential(8ms)`."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        if "name" in vars(cls):
            assert cls.name not in cls.registry, f"two are called {cls.name}"
            cls.registry[cls.name] = cls

    @classmethod
    def build(cls, **given: Any) -> Self:
        """From human parameters. Raises DsimError with a sentence for a wrong set of names or a bad value."""
        form = _matching_form(cls, set(given))
        values = {name: cls.parameters[name].check(f"{cls.name}.{name}", value) for name, value in given.items()}
        for name in form.optional:
            values.setdefault(name, cls.parameters[name].default)
        return cls.from_parameters(**values)

    @classmethod
    def from_parameters(cls, **values: Any) -> Self:
        """From checked human parameters, one form's worth. Overridden where they are not the fields one by one."""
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
        """Rules between parameters; raises DsimError."""


Form, Declared = Signature, NamedLaw
"""Their names in released versions, which plugins may use."""


def _matching_form(cls: type[NamedLaw], given: set[str]) -> Signature:
    for form in cls.forms:
        if form.fits(given):
            return form
    allowed = ", or ".join(_form_text(form) for form in cls.forms)
    raise DsimError(f"{cls.name}: got {', '.join(sorted(given)) or 'no parameters'}; must have {allowed}")


def _form_text(form: Signature) -> str:
    text = " and ".join(form.required)
    return f"{text} (optional: {', '.join(form.optional)})" if form.optional else text


def _items(where: str, value: Any) -> list[Any]:
    if isinstance(value, str) or not isinstance(value, Sequence | np.ndarray) or len(value) == 0:
        raise DsimError(f"{where}: got {_shown(value)}; must be a list with at least one item")
    return list(value)


def _instance(where: str, value: Any, kind: Any, noun: str) -> Any:
    if not isinstance(value, kind):
        raise DsimError(f"{where}: got {_shown(value)}; must be {noun}")
    return value


def _shown(value: Any) -> str:
    return str(value) if isinstance(value, float) else repr(value)
