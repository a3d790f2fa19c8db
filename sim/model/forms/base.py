"""Forms: the human side of a scenario, a pydantic class per mapping, and the sentences that name what is wrong.

pydantic declares the keys and finds what is missing or too much; every sentence is written here, never by pydantic.
A mistake travels as a pair of location and text inside an exception, and each form on its way out prefixes the
location, so that one reading of a file gathers all of its mistakes.
"""

from __future__ import annotations

import difflib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from typing import Any, ClassVar, Self, TypeVar

from pydantic import (
    BaseModel,
    ConfigDict,
    ModelWrapValidatorHandler,
    PrivateAttr,
    ValidationError,
    ValidationInfo,
    model_validator,
)
from pydantic.fields import FieldInfo
from pydantic_core import ErrorDetails

from sim.core.errors import InputProblem as InputProblem
from sim.core.errors import Location as Location
from sim.core.readings import matching_names
from sim.core.words import MOST_LISTED, first_few, listed
from sim.model.forms.schemas import Rules, Schema, schema_of
from sim.model.forms.spellings import note

ADVICE = ("write ", "did you mean ", "remove ", "put ", "keep ", "give ", "lower ", "add ")
"""How the last part of a sentence begins when it says what to do."""
MOST_COMPARED = 500
"""Among more names than this, a suggestion must begin alike and be about as long."""
"""Of more names than these, a sentence lists those that are most like the given one."""
_Item = TypeVar("_Item")
_Form = TypeVar("_Form", bound="Form")
FORMS: dict[str, type[Form]] = {}
"""Those that the schema refers to by name."""

READ = "read"
"""In the context of a reading: forms that are there already, by the `id` of their mappings."""


class MistakeError(ValueError):
    """One wrong value: what was given; what is allowed; what to do (the form adds an example where this is missing)."""

    def __init__(self, text: str) -> None:
        self.text = text
        super().__init__(text)

    @property
    def has_advice(self) -> bool:
        """Does the text already end in what to do?"""
        return "such as {" in self.text or self.text.rpartition("; ")[2].startswith(ADVICE)

    def advising(self, key: str, example: str) -> str:
        """The text, with an example of what to write unless it says what to do."""
        return self.text if self.has_advice or not example else f"{self.text}; write e.g. {key}: {example}"


class MistakesError(ValueError):
    """Several mistakes, each with its location inside the thing that was being read."""

    def __init__(self, found: Iterable[InputProblem]) -> None:
        self.found = tuple(found)
        super().__init__("; ".join(mistake.text for mistake in self.found))


class Form(BaseModel):
    """A mapping of the language. Subclasses declare the keys (`sim.model.forms.fields.declare`)."""

    model_config = ConfigDict(extra="forbid", frozen=True, arbitrary_types_allowed=True, defer_build=True)
    """Validators are built when first used: most files use few of the forms."""

    shape: ClassVar[str] = "a mapping"
    """What stands here, for the sentence about a value that is no mapping."""
    shorthand: ClassVar[dict[str, Any] | None] = None
    """JSON schema of what `expand` takes beside the mapping."""
    alone: ClassVar[str] = ""
    """The key that a text in the place of the mapping stands for."""
    rules: ClassVar[Rules] = ()
    """JSON schema of what `problems` refuses, as far as it can be said there."""
    later: ClassVar[frozenset[str]] = frozenset()
    """Keys that the language will have and this version does not."""
    also: ClassVar[Mapping[str, str]] = {}
    """Keys by the names that other tools give them."""
    known_as: ClassVar[Mapping[str, str]] = {}
    """What to write instead of keys that other tools have."""

    @classmethod
    def schema_part(cls, *, shorthand: bool = True) -> Schema:
        """A reference to its part of the JSON schema; without `shorthand`, to the mapping alone."""
        FORMS[cls.__name__] = cls
        return schema_of(cls.__name__ if shorthand or cls.shorthand is None else f"{cls.__name__}.mapping")

    @classmethod
    def names(cls) -> dict[str, tuple[str, ...]]:
        """The keys, each with its other names."""
        return {key: tuple(other for other, of in cls.also.items() if of == key) for key in keys_of(cls)}

    @classmethod
    def place_of(cls, key: str) -> str:
        """What to do about an unknown key that people look for here: `put it …`."""
        if key in cls.known_as:
            return f"write {cls.known_as[key]}"
        way = _way_to(cls, key)
        return f"did you mean {'.'.join(way)}?" if way else ""

    _given: Mapping[str, Any] = PrivateAttr(default_factory=dict)

    @property
    def given(self) -> Mapping[str, Any]:
        """The mapping as it was read, with the marks of its keys."""
        return self.__pydantic_private__["_given"]  # type: ignore  # ten times as fast as `self._given`

    @classmethod
    def expand(cls, value: Any) -> Any:
        """The mapping that a shorthand stands for; any other value as it is."""
        return {cls.alone: value} if cls.alone and isinstance(value, str) else value

    def problems(self) -> Iterator[InputProblem]:
        """Mistakes between the keys of one mapping whose values are fine one by one."""
        yield from ()

    @model_validator(mode="wrap")
    @classmethod
    def _read(cls, value: Any, handler: ModelWrapValidatorHandler[Self], context: ValidationInfo) -> Self:
        if isinstance(value, cls):
            return value
        if context.context and isinstance(known := context.context.get(READ, {}).get(id(value)), cls):
            return known
        given = cls.expand(value)
        if not isinstance(given, Mapping):
            raise MistakeError(f"got {show(value)}; must be {cls.shape}")
        try:
            form = handler({key: item for key, item in given.items() if item is not None})
        except ValidationError as error:
            form, wrong = None, error
        if form is None and rename_keys(given, cls.names()):
            return cls.model_validate(given, context=context.context)
        empty = [str(key) for key, item in given.items() if item is None]
        if form is None:
            raise MistakesError([*_mistakes_of(cls, wrong, given), *_without_value(cls, empty)])
        form._given = given
        if found := [*_without_value(cls, empty), *form.problems()]:
            raise MistakesError(found)
        return form


def show(value: Any) -> str:
    """A value as a sentence quotes it."""
    match value:
        case None:
            return "nothing"
        case bool():
            return "true" if value else "false"
        case str():
            short = value if len(value) <= 60 else value[:57] + "…"
            if not short or not short.isprintable():
                return ascii(short)
            return f"'{short}'" if " " in short else short
        case Mapping():
            return f"a mapping with {_keys(value)}" if value else "an empty mapping"
        case list() | tuple():
            return "a list" if value else "an empty list"
        case _:
            text = str(value)
            return text if len(text) <= 60 else text[:57] + "…"


def suggestion(given: str, known: Iterable[str]) -> str:
    """`; did you mean x?` where something close exists, or nothing."""
    names = list(known)
    if len(names) > MOST_COMPARED:
        names = [name for name in names if name[:1] == given[:1] and abs(len(name) - len(given)) <= 1]
    close = _alike(given, names, 1, 0.6)
    return f"; did you mean {close[0]}?" if close else ""


def _alike(given: str, names: Sequence[str], most: int, least: float) -> list[str]:
    """The closest names first, then those that contain the given one."""
    lower = {name.lower(): name for name in reversed(names)}
    close = difflib.get_close_matches(given.lower(), lower, most, least)
    containing = sorted((name for name in lower if len(given) > 2 and given.lower() in name), key=len)
    return [lower[name] for name in dict.fromkeys([*close, *containing])][:most]


def unknown(kind: str, given: str, known: Iterable[str], otherwise: str = "") -> str:
    """The sentence about a name that stands for nothing."""
    if isinstance(known, Mapping) and len(found := matching_names(given, other_names(known))) > 1:
        return f"got {show(given)}, which several systems have, each in its own way; write {listed(found, 'or')}"
    names = sorted(known)
    one_of = "one of " if len(names) > 1 else ""
    hint = suggestion(given, names) or (f"; {otherwise}" if otherwise else "")
    alike = _alike(given, names, 5, 0.5) if len(names) > MOST_LISTED else []
    shown = [*alike, f"{len(names) - len(alike)} more"] if alike else first_few(names)
    have = f"must be {one_of}{listed(shown, 'or')}" if names else f"there is no {kind}"
    return f"got the unknown {kind} {show(given)}; {have}{hint}"


def not_one(value: Any, what: str) -> str:
    """The sentence about a value that should be one of several kinds, by name."""
    text = f"got {show(value)}; must be {what}"
    if isinstance(value, Mapping) and len(value) > 1:
        text += "; keep one key"
    return text


def read_named(value: Any, what: str, read: Callable[[str, Mapping[str, Any]], _Item]) -> _Item:
    """A thing by its name alone, or as a mapping from its name to its keys; `what`: a sentence's words for it."""
    if isinstance(value, str):
        return read(value, {})
    if not isinstance(value, Mapping) or len(value) != 1:
        raise MistakeError(not_one(value, what))
    [(name, given)] = value.items()
    if not isinstance(given, Mapping):
        read(name, {})  # names the keys that are required
        text = f"got {show(given)}; must be a mapping of its keys; write {name}: {{}} for none"
        raise MistakesError([InputProblem((name,), text)])
    with inside(name):
        return read(name, given)


def with_version(name: str, known: Mapping[str, Any]) -> str:
    """`grpc-go@1.60` of `grpc-go`: without a version, the first of that name. Other spellings, and the names that other
    systems have (`also`), lead there too; a name that stands for nothing, or for several things, stays as it is."""
    if name in known:
        return name
    exact = next((full for full in known if name == full.partition("@")[0]), "")
    found = [exact] if exact else matching_names(name, other_names(known))
    if len(found) == 1 and not exact:
        note(name, found[0] if "@" in name else found[0].partition("@")[0])
    return found[0] if len(found) == 1 else name


def other_names(known: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """What else the entries of a registry, or parameters, are called. Classes do not inherit that."""
    return {
        name: vars(of).get("also", ()) if isinstance(of, type) else getattr(of, "also", ())
        for name, of in known.items()
    }


def rename_keys(given: Mapping[str, Any], known: Mapping[str, Collection[str]]) -> bool:
    """Give the keys of a mapping their usual names, in place; did any change? Raises MistakesError where that makes two
    keys the same."""
    others = {key: found[0] for key in given if key not in known and len(found := matching_names(str(key), known)) == 1}
    for old, new in others.items():
        if new in given:
            raise MistakesError(
                [InputProblem((old,), f"is another name of {new}, which is here too; remove one of the two")]
            )
        note(old, new)
        if hasattr(given, "rename"):
            given.rename(old, new)
        elif isinstance(given, dict):
            items = [(new if key == old else key, value) for key, value in given.items()]
            given.clear()
            given.update(items)
    return bool(others)


@contextmanager
def inside(*location: str | int) -> Iterator[None]:
    """Puts a location in front of what goes wrong within."""
    try:
        yield
    except MistakesError as error:
        raise MistakesError([mistake.below(*location) for mistake in error.found]) from None
    except MistakeError as error:
        raise MistakesError([InputProblem(location, error.text)]) from None


def read_each(items: Sequence[Any] | Mapping[Any, Any], read: Callable[[Any], _Item]) -> list[_Item]:
    """Read every item, or every pair of a mapping, so that one that is wrong does not hide another's mistakes. Raises
    MistakesError."""
    result: list[_Item] = []
    found: list[InputProblem] = []
    places = items if isinstance(items, Mapping) else range(len(items))
    for place, item in zip(places, items.items() if isinstance(items, Mapping) else items, strict=True):
        try:
            with inside(place):
                result.append(read(item))
        except MistakesError as error:
            found += error.found
    if found:
        raise MistakesError(found)
    return result


def read_as(form: type[_Form], value: Any, context: Any = None) -> _Form:
    """Validate a value that a shorthand or a registry leads to. Raises MistakesError."""
    try:
        return form.model_validate(value, context=context)
    except ValidationError as error:
        raise MistakesError(mistakes_in(error)) from None


def mistakes_in(error: ValidationError) -> Iterator[InputProblem]:
    """All mistakes of a reading, with complete sentences."""
    for detail in error.errors(include_url=False):
        inner = detail.get("ctx", {}).get("error")
        if isinstance(inner, MistakesError):
            yield from (mistake.below(*_location(detail)) for mistake in inner.found)
        else:
            text = inner.text if isinstance(inner, MistakeError) else f"got {show(detail['input'])}"
            yield InputProblem(_location(detail), text)


def _mistakes_of(cls: type[Form], error: ValidationError, given: Mapping[str, Any]) -> Iterator[InputProblem]:
    for detail in error.errors(include_url=False):
        location = _location(detail)
        key = str(location[0]) if location else ""
        inner = detail.get("ctx", {}).get("error")
        if isinstance(inner, MistakesError):
            yield from (mistake.below(*location) for mistake in inner.found)
        elif detail["type"] == "missing" and (key in given or _is_misspelt(cls, key, given)):
            continue  # it is there, without a value or misspelt
        elif detail["type"] == "missing":
            yield InputProblem((key,), f"the key {key} is missing{_advice(cls, key)}", example_of(cls, key))
        elif detail["type"] == "extra_forbidden":
            yield InputProblem(location, _unknown_key(cls, key, given))
        else:
            yield InputProblem(
                location, _sentence(cls, detail, inner), example_of(cls, key) if len(location) == 1 else ""
            )


def _is_misspelt(cls: type[Form], missing: str, given: Iterable[str]) -> bool:
    """Is there an unknown key that may stand for the missing one?"""
    keys = keys_of(cls)
    return any(suggestion(key, keys) == suggestion(missing, keys) for key in given if key not in keys)


def _without_value(cls: type[Form], keys: Iterable[str]) -> Iterator[InputProblem]:
    for key in keys:
        if key in keys_of(cls):
            yield InputProblem((key,), f"got nothing; must have a value{_advice(cls, key)}", example_of(cls, key))
        else:
            yield InputProblem((key,), _unknown_key(cls, key, {}))


def _sentence(cls: type[Form], detail: ErrorDetails, inner: Any) -> str:
    key = str(_location(detail)[0])
    if isinstance(inner, MistakeError):
        return inner.advising(key, example_of(cls, key))
    ways = {"dict_type": "be a mapping", "list_type": "be a list", "too_short": "have at least one entry"}
    return f"got {show(detail['input'])}; must {ways.get(detail['type'], 'be something else')}{_advice(cls, key)}"


def _location(detail: ErrorDetails) -> Location:
    """Without pydantic's marker of a mapping's key."""
    return tuple(part for part in detail["loc"] if part != "[key]")


@cache
def keys_of(cls: type[Form]) -> dict[str, FieldInfo]:
    """Its fields, by the keys that a file has for them."""
    return {info.alias or name: info for name, info in cls.model_fields.items()}


def _way_to(cls: type[Form], key: str) -> list[str]:
    """The keys that lead to a key of a mapping further in."""
    forms = {name: info.annotation for name, info in keys_of(cls).items()}
    below = {name: form for name, form in forms.items() if isinstance(form, type) and issubclass(form, Form)}
    near = [[name, key] for name, form in below.items() if key in keys_of(form)]
    far = ([name, *way] for name, form in below.items() if (way := _way_to(form, key)))
    return near[0] if near else next(far, [])


def _advice(cls: type[Form], key: str) -> str:
    sample = example_of(cls, key)
    return f"; write e.g. {key}: {sample}" if sample else ""


def example_of(cls: type[Form], key: str) -> str:
    """A valid value of a key, as one writes it."""
    info = keys_of(cls).get(key)
    example = info.examples[0] if info and info.examples else ""
    return show(example) if isinstance(example, bool) else str(example)


def _unknown_key(cls: type[Form], key: str, given: Mapping[str, Any]) -> str:
    keys = list(keys_of(cls))
    if key in cls.later:
        return f"{key} is not supported yet; allowed here: {', '.join(keys)}; remove it"
    inner = [f"did you mean {outer}.{key}?" for outer, of in given.items() if isinstance(of, Mapping) and key in of]
    place = cls.place_of(key) or _nested(key, keys) or next(iter(inner), "")
    hint = f"; {place}" if place else suggestion(key, keys) or "; remove it or correct its name"
    return f"unknown key {show(key)}; allowed here: {', '.join(keys) or 'none'}{hint}"


def _nested(key: str, known: Iterable[str]) -> str:
    """What to write instead of a path with dots, as `--set` takes it."""
    first, *others = key.split(".")
    if not others or first not in known:
        return ""
    return f"write {first}: {': '.join(f'{{{part}' for part in others)}: …{'}' * len(others)}"


def _keys(value: Mapping[str, Any]) -> str:
    names = first_few([show(key) for key in value], 4)
    return f"the key{'s' if len(names) > 1 else ''} {listed(names)}"
