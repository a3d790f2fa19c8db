"""The base class of forms, the pydantic classes that validate each mapping of a scenario, and their error messages.

pydantic declares the keys and finds missing and unknown ones, but every message is written here. A problem travels in
an exception as a location and a text. Each enclosing form prefixes the location, so one pass over a file collects all
of its errors.
"""

import difflib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from typing import Any, ClassVar, Self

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

from sim.core.errors import InputProblem, Location
from sim.core.readings import matching_names
from sim.core.words import MOST_LISTED, listed, truncate_names
from sim.model.forms.schemas import Rules, Schema, schema_reference
from sim.model.forms.spellings import record_spelling

ADVICE = ("write ", "did you mean ", "remove ", "put ", "keep ", "give ", "lower ", "add ")
"""Words that begin the last clause of an error message if that clause says how to fix the error."""
MOST_COMPARED = 500
"""Number of names above which suggestions are limited to those with the same first letter and a similar length."""
FORMS: dict[str, type[Form]] = {}
"""The pydantic form classes that the scenario JSON schema refers to, by class name."""

READ = "read"
"""Key in pydantic's validation context for the cache of already validated mappings, which is indexed by their `id`."""


class MistakeError(ValueError):
    """One invalid value. The message says what was given, what is allowed and what to do; a form may add an example."""

    def __init__(self, text: str) -> None:
        self.text = text
        super().__init__(text)

    @property
    def has_advice(self) -> bool:
        """Whether the error message already ends with advice on how to fix the error."""
        return "such as {" in self.text or self.text.rpartition("; ")[2].startswith(ADVICE)

    def with_example(self, key: str, example: str) -> str:
        """Return the message, with an example appended unless it already has advice."""
        return self.text if self.has_advice or not example else f"{self.text}; write e.g. {key}: {example}"


class MistakesError(ValueError):
    """Several validation problems, each with its location in the object being read."""

    def __init__(self, found: Iterable[InputProblem]) -> None:
        self.found = tuple(found)
        super().__init__("; ".join(problem.text for problem in self.found))


class Form(BaseModel):
    """Base class of a mapping in the scenario language. Subclasses declare its keys with
    `sim.model.forms.fields.declare_optional`."""

    model_config = ConfigDict(extra="forbid", frozen=True, arbitrary_types_allowed=True, defer_build=True)
    """Pydantic settings. Validators are built on first use, because most scenario files use few of the forms."""

    shape: ClassVar[str] = "a mapping"
    """Description of the expected value, for the error about a value that is not a mapping."""
    shorthand: ClassVar[dict[str, Any] | None] = None
    """JSON schema of the short syntax that a scenario may use in place of this mapping (see `expand`)."""
    alone: ClassVar[str] = ""
    """The key whose value may be written alone, as a string, in place of the mapping."""
    rules: ClassVar[Rules] = ()
    """JSON schema for the constraints that `problems` checks, as far as they can be expressed."""
    later: ClassVar[frozenset[str]] = frozenset()
    """Keys that are reserved for a later version and rejected by this one."""
    also: ClassVar[Mapping[str, str]] = {}
    """Key aliases: maps the name that another tool uses for a setting to dsim's key."""
    known_as: ClassVar[Mapping[str, str]] = {}
    """Advice on what to write instead of other tools' keys that have no direct equivalent."""

    @classmethod
    def schema_part(cls, *, shorthand: bool = True) -> Schema:
        """Return a reference to the form's JSON schema; without `shorthand`, to the schema of the mapping only."""
        FORMS[cls.__name__] = cls
        return schema_reference(cls.__name__ if shorthand or cls.shorthand is None else f"{cls.__name__}.mapping")

    @classmethod
    def names(cls) -> dict[str, tuple[str, ...]]:
        """Return the keys that this scenario mapping accepts, each with its aliases."""
        return {key: tuple(other for other, entry in cls.also.items() if entry == key) for key in fields_by_key(cls)}

    @classmethod
    def place_of(cls, key: str) -> str:
        """Return a hint for the error about an unknown key, if the key belongs in another section or has another name;
        otherwise an empty string."""
        if key in cls.known_as:
            return f"write {cls.known_as[key]}"
        path = _path_to_nested_key(cls, key)
        return f"did you mean {'.'.join(path)}?" if path else ""

    _given: Mapping[str, Any] = PrivateAttr(default_factory=dict)

    @property
    def given(self) -> Mapping[str, Any]:
        """The YAML mapping that this object was parsed from, including the source positions of its keys."""
        return self.__pydantic_private__["_given"]  # type: ignore  # ten times as fast as `self._given`

    @classmethod
    def expand(cls, value: Any) -> Any:
        """Expand a shorthand into the full mapping. Return any other value unchanged."""
        return {cls.alone: value} if cls.alone and isinstance(value, str) else value

    def problems(self) -> Iterator[InputProblem]:
        """Yield conflicts between keys whose values are valid individually."""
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
            raise MistakesError([*_form_problems(cls, wrong, given), *_empty_key_problems(cls, empty)])
        form._given = given
        if found := [*_empty_key_problems(cls, empty), *form.problems()]:
            raise MistakesError(found)
        return form


def show(value: Any) -> str:
    """Format a value for quoting in an error message."""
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
            return f"a mapping with {_describe_keys(value)}" if value else "an empty mapping"
        case list() | tuple():
            return "a list" if value else "an empty list"
        case _:
            text = str(value)
            return text if len(text) <= 60 else text[:57] + "…"


def suggestion(given: str, known: Iterable[str]) -> str:
    """Return `; did you mean x?` if a known name is close to `given`, or an empty string."""
    names = list(known)
    if len(names) > MOST_COMPARED:
        names = [name for name in names if name[:1] == given[:1] and abs(len(name) - len(given)) <= 1]
    close = _similar_names(given, names, 1, 0.6)
    return f"; did you mean {close[0]}?" if close else ""


def _similar_names(given: str, names: Sequence[str], most: int, least: float) -> list[str]:
    """Return up to `most` similar names: the closest first, then those that contain `given`."""
    lower = {name.lower(): name for name in reversed(names)}
    close = difflib.get_close_matches(given.lower(), lower, most, least)
    containing = sorted((name for name in lower if len(given) > 2 and given.lower() in name), key=len)
    return [lower[name] for name in dict.fromkeys([*close, *containing])][:most]


def unknown(kind: str, given: str, known: Iterable[str], otherwise: str = "") -> str:
    """Return the error message for an unknown name, with the known names and a suggestion."""
    if isinstance(known, Mapping) and len(found := matching_names(given, aliases_of(known))) > 1:
        return f"got {show(given)}, which several systems implement differently; write {listed(found, 'or')}"
    names = sorted(known)
    one_of = "one of " if len(names) > 1 else ""
    hint = suggestion(given, names) or (f"; {otherwise}" if otherwise else "")
    alike = _similar_names(given, names, 5, 0.5) if len(names) > MOST_LISTED else []
    shown = [*alike, f"{len(names) - len(alike)} more"] if alike else truncate_names(names)
    have = f"must be {one_of}{listed(shown, 'or')}" if names else f"there is no {kind}"
    return f"got the unknown {kind} {show(given)}; {have}{hint}"


def not_one_kind_message(value: Any, expected: str) -> str:
    """Return the error message for a value that should name exactly one kind."""
    text = f"got {show(value)}; must be {expected}"
    if isinstance(value, Mapping) and len(value) == 2 and isinstance(value.get("per"), str):
        kind = next(key for key in value if key != "per")
        text += f"; put per among its keys: {{{kind}: {{per: {value['per']}}}}}"
    elif isinstance(value, Mapping) and len(value) > 1:
        text += "; keep one key"
    return text


def read_named_kind[Item](value: Any, expected: str, read: Callable[[str, Mapping[str, Any]], Item]) -> Item:
    """Read a value written as `name` or `{name: {keys}}`. `expected` describes it for error messages."""
    if isinstance(value, str):
        return read(value, {})
    if not isinstance(value, Mapping) or len(value) != 1:
        raise MistakeError(not_one_kind_message(value, expected))
    [(name, given)] = value.items()
    if not isinstance(given, Mapping):
        read(name, {})  # names the keys that are required
        text = f"got {show(given)}; must be a mapping of its keys; write {name}: {{}} for none"
        raise MistakesError([InputProblem((name,), text)])
    with inside(name):
        return read(name, given)


def resolve_name(name: str, known: Mapping[str, Any]) -> str:
    """Resolve a name to its full registry key: `grpc-go` gives `grpc-go@1.60`, the first version of that name.

    Other spellings and aliases (`also`) are resolved too. An unknown or ambiguous name is returned unchanged.
    """
    if name in known:
        return name
    exact = next((full for full in known if name == full.partition("@")[0]), "")
    found = [exact] if exact else matching_names(name, aliases_of(known))
    if len(found) == 1 and not exact:
        record_spelling(name, found[0] if "@" in name else found[0].partition("@")[0])
    return found[0] if len(found) == 1 else name


def aliases_of(known: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """Return the aliases of each registry entry or parameter. Classes do not inherit aliases."""
    return {
        name: vars(entry).get("also", ()) if isinstance(entry, type) else getattr(entry, "also", ())
        for name, entry in known.items()
    }


def rename_keys(given: Mapping[str, Any], known: Mapping[str, Collection[str]]) -> bool:
    """Replace aliases and other spellings of keys with their canonical names, in place, and return whether any changed.

    Raise MistakesError if two keys would get the same name.
    """
    others = {key: found[0] for key in given if key not in known and len(found := matching_names(str(key), known)) == 1}
    for old, new in others.items():
        if new in given:
            raise MistakesError(
                [InputProblem((old,), f"is an alias of the key {new}, which is also given; remove one of the two")]
            )
        record_spelling(old, new)
        if hasattr(given, "rename"):
            given.rename(old, new)
        elif isinstance(given, dict):
            items = [(new if key == old else key, value) for key, value in given.items()]
            given.clear()
            given.update(items)
    return bool(others)


@contextmanager
def inside(*location: str | int) -> Iterator[None]:
    """Prefix `location` to the location of any validation error raised in the `with` block."""
    try:
        yield
    except MistakesError as error:
        raise MistakesError([problem.nested_under(*location) for problem in error.found]) from None
    except MistakeError as error:
        raise MistakesError([InputProblem(location, error.text)]) from None


def read_each[Item](items: Sequence[Any] | Mapping[Any, Any], read: Callable[[Any], Item]) -> list[Item]:
    """Read every item of a list or mapping, collecting all errors into one MistakesError instead of stopping
    early."""
    result: list[Item] = []
    found: list[InputProblem] = []
    locations = items if isinstance(items, Mapping) else range(len(items))
    for location, item in zip(locations, items.items() if isinstance(items, Mapping) else items, strict=True):
        try:
            with inside(location):
                result.append(read(item))
        except MistakesError as error:
            found += error.found
    if found:
        raise MistakesError(found)
    return result


def validate_form[FormType: Form](form: type[FormType], value: Any, context: Any = None) -> FormType:
    """Validate a value as the given form and return it. Raise MistakesError if it is invalid."""
    try:
        return form.model_validate(value, context=context)
    except ValidationError as error:
        raise MistakesError(mistakes_in(error)) from None


def mistakes_in(error: ValidationError) -> Iterator[InputProblem]:
    """Yield all problems in a pydantic ValidationError, with their locations and messages."""
    for detail in error.errors(include_url=False):
        inner = detail.get("ctx", {}).get("error")
        if isinstance(inner, MistakesError):
            yield from (problem.nested_under(*_error_location(detail)) for problem in inner.found)
        else:
            text = inner.text if isinstance(inner, MistakeError) else f"got {show(detail['input'])}"
            yield InputProblem(_error_location(detail), text)


def _form_problems(cls: type[Form], error: ValidationError, given: Mapping[str, Any]) -> Iterator[InputProblem]:
    for detail in error.errors(include_url=False):
        location = _error_location(detail)
        key = str(location[0]) if location else ""
        inner = detail.get("ctx", {}).get("error")
        if isinstance(inner, MistakesError):
            yield from (problem.nested_under(*location) for problem in inner.found)
        elif detail["type"] == "missing" and (key in given or _is_misspelt(cls, key, given)):
            continue  # it is there, without a value or misspelt
        elif detail["type"] == "missing":
            yield InputProblem((key,), f"the key {key} is missing{_example_advice(cls, key)}", example_value(cls, key))
        elif detail["type"] == "extra_forbidden":
            yield InputProblem(location, _unknown_key_message(cls, key, given))
        else:
            yield InputProblem(
                location,
                _value_error_message(cls, detail, inner),
                example_value(cls, key) if len(location) == 1 else "",
            )


def _is_misspelt(cls: type[Form], missing: str, given: Iterable[str]) -> bool:
    """Return whether an unknown key may be a misspelling of the missing key."""
    keys = fields_by_key(cls)
    return any(suggestion(key, keys) == suggestion(missing, keys) for key in given if key not in keys)


def _empty_key_problems(cls: type[Form], keys: Iterable[str]) -> Iterator[InputProblem]:
    for key in keys:
        if key in fields_by_key(cls):
            yield InputProblem(
                (key,), f"got nothing; must have a value{_example_advice(cls, key)}", example_value(cls, key)
            )
        else:
            yield InputProblem((key,), _unknown_key_message(cls, key, {}))


def _value_error_message(cls: type[Form], detail: ErrorDetails, inner: Any) -> str:
    key = str(_error_location(detail)[0])
    if isinstance(inner, MistakeError):
        return inner.with_example(key, example_value(cls, key))
    needs = {"dict_type": "be a mapping", "list_type": "be a list", "too_short": "have at least one entry"}
    need = needs.get(detail["type"], "be something else")
    return f"got {show(detail['input'])}; must {need}{_example_advice(cls, key)}"


def _error_location(detail: ErrorDetails) -> Location:
    """Return an error's location, without pydantic's `[key]` marker."""
    return tuple(part for part in detail["loc"] if part != "[key]")


@cache
def fields_by_key(cls: type[Form]) -> dict[str, FieldInfo]:
    """Return a form's fields by their keys in scenario files."""
    return {info.alias or name: info for name, info in cls.model_fields.items()}


def _path_to_nested_key(cls: type[Form], key: str) -> list[str]:
    """Return the path of keys that leads to `key` inside a nested mapping of `cls`, or an empty list if no nested
    mapping has that key."""
    forms = {name: info.annotation for name, info in fields_by_key(cls).items()}
    below = {name: form for name, form in forms.items() if isinstance(form, type) and issubclass(form, Form)}
    near = [[name, key] for name, form in below.items() if key in fields_by_key(form)]
    far = ([name, *path] for name, form in below.items() if (path := _path_to_nested_key(form, key)))
    return near[0] if near else next(far, [])


def _example_advice(cls: type[Form], key: str) -> str:
    sample = example_value(cls, key)
    return f"; write e.g. {key}: {sample}" if sample else ""


def example_value(cls: type[Form], key: str) -> str:
    """Return an example value for a key, in scenario syntax."""
    info = fields_by_key(cls).get(key)
    example = info.examples[0] if info and info.examples else ""
    return show(example) if isinstance(example, bool) else str(example)


def _unknown_key_message(cls: type[Form], key: str, given: Mapping[str, Any]) -> str:
    keys = list(fields_by_key(cls))
    if key in cls.later:
        return f"{key} is not supported yet; allowed here: {', '.join(keys)}; remove it"
    inner = [
        f"did you mean {outer}.{key}?" for outer, entry in given.items() if isinstance(entry, Mapping) and key in entry
    ]
    advice = cls.place_of(key) or _dotted_key_advice(key, keys) or next(iter(inner), "")
    hint = f"; {advice}" if advice else suggestion(key, keys) or "; remove it or correct its name"
    return f"unknown key {show(key)}; allowed here: {', '.join(keys) or 'none'}{hint}"


def _dotted_key_advice(key: str, known: Iterable[str]) -> str:
    """Return advice to write a dotted path, as used by `--set`, as nested mappings; or an empty string."""
    first, *others = key.split(".")
    if not others or first not in known:
        return ""
    return f"write {first}: {': '.join(f'{{{part}' for part in others)}: …{'}' * len(others)}"


def _describe_keys(value: Mapping[str, Any]) -> str:
    names = truncate_names([show(key) for key in value], 4)
    return f"the key{'s' if len(names) > 1 else ''} {listed(names)}"
