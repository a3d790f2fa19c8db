"""Update the tables of keys in `docs/reference/scenario/`, and that of the faults, from their declarations.

A table says in its header whose keys it has: `<!-- keys: RunForm -->`. That is the name of a form or of a class of
settings; `breaker/resilience4j` for what is chosen by name; `retry`; or `faults`. `hedge.=hedge/hedge` puts something
before the keys, and `-transport` leaves out a key, or those of a form, that the page tells elsewhere.

The page decides the first column: the order of the keys, and which share a row. A new key gets a row at the end. The
defaults and the meanings are written anew. What follows a meaning after a full stop or a colon is the page's own.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import sim.scenario  # noqa: F401 — declares all forms
from sim.core.parameters import Settings
from sim.model.filters import FILTERS
from sim.model.forms import Form
from sim.model.forms.base import example_value, fields_by_key
from sim.model.forms.policy import RETRY
from sim.scenario.defaults import field_default, parameter_default, version_defaults
from sim.systems.failures import FAULT_FORMS
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS

TABLE = re.compile(r"^\|.*<!-- keys: (.*?) -->.*\n(?:\|.*\n)+", re.MULTILINE)
NAME = re.compile(r"`([\w.]+)(?::[^`]*)?`")
"""A key in the first column, perhaps with a value."""


class Key(NamedTuple):
    meaning: str
    default: str = ""
    versions: Mapping[str, str] = {}
    """The defaults of those that have another."""


def rewritten(page: str) -> str:
    """Raises KeyError for a row about a key that does not exist."""
    return TABLE.sub(
        lambda table: "".join(f"| {' | '.join(row)} |\n".replace("|  |", "| |") for row in _table(table)), page
    )


def _table(table: re.Match[str]) -> Iterator[list[str]]:
    header, rule, *rows = ([cell.strip() for cell in line[1:-1].split("|")] for line in table[0].splitlines())
    yield from (header, rule)
    if table[1] == "faults":
        yield from _faults(rows)
        return
    keys = _keys(table[1].split())
    told = {name for row in rows for name in NAME.findall(row[0])}
    rows += [[f"`{name}`", *[""] * (len(header) - 1)] for name in keys if name not in told]
    for first, *_, meaning in rows:
        these = [keys[name] for name in NAME.findall(first)]
        yield [first, *(_defaults(these, title.strip("`")) for title in header[1:-1]), _meaning(these, meaning)]


def _faults(rows: list[list[str]]) -> Iterator[list[str]]:
    """A row has a kind with its own keys. A further row of a kind, and whom a kind applies to, are the page's own."""
    seen: set[str] = set()
    for kind in FAULT_FORMS:
        if not any(NAME.findall(row[0])[0] == kind for row in rows):
            rows.append([f"`{kind}: {example_value(FAULT_FORMS[kind], kind)}`", "", ""])
    for first, whom, meaning in rows:
        kind = NAME.findall(first)[0]
        if kind in FAULT_FORMS and kind not in seen:
            form = FAULT_FORMS[kind]
            own = [key for key in fields_by_key(form) if key not in fields_by_key(form.__base__)]
            own = [key for key in own if not any(row[0].startswith(f"`{key}:") for row in rows) or key == kind]
            first += "".join(f", `{key}: {example_value(form, key)}`" for key in own if key not in NAME.findall(first))
            keys = _of_form(form)
            others = "; ".join(f"`{key}`: {keys[key].meaning}" for key in own if key != kind)
            meaning = _meaning([Key(keys[kind].meaning + (f" ({others})" if others else ""))], meaning)
        seen.add(kind)
        yield [first, whom, meaning]


def _meaning(keys: Sequence[Key], before: str) -> str:
    meaning = "; ".join(dict.fromkeys(key.meaning for key in keys))
    more = re.fullmatch(rf"{re.escape(meaning)}((?:[.:,] .*)?)", before) or re.search(r"((?:\. |: `).*|$)", before)
    return meaning + more[1]


def _defaults(keys: Sequence[Key], column: str) -> str:
    """Of the column `default`, or of one for a version."""
    if column == "default":
        found = [key.default + _others(key.versions) for key in keys]
    else:
        found = [key.versions.get(column, key.default) for key in keys]
    return found[0] if len(set(found)) == 1 else ", ".join(found)


def _others(versions: Mapping[str, str]) -> str:
    """` (3.4: false)`"""
    alike = {default: [name for name, value in versions.items() if value == default] for default in versions.values()}
    told = "; ".join(f"{', '.join(names)}: {default}" for default, names in alike.items())
    return f" ({told})" if told else ""


def _keys(sources: Sequence[str]) -> dict[str, Key]:
    keys: dict[str, Key] = {}
    for source in sources:
        if source.startswith("-"):
            gone = _declared(source[1:]) if source[1].isupper() else [source[1:]]
            keys = {name: key for name, key in keys.items() if name not in gone}
        else:
            before, _, name = source.rpartition("=")
            keys |= {before + key: declaration for key, declaration in _declared(name).items()}
    return keys


def _declared(name: str) -> dict[str, Key]:
    if name == "retry":
        return {key: Key(rule.meaning, parameter_default(rule, key == "attempts")) for key, rule in RETRY.items()}
    if "/" in name:
        place, _, short = name.partition("/")
        kinds: Mapping[str, Any] = {**FILTERS, "by": STRATEGIES, "scaler": SCALERS}[place]
        kind = next(candidate for full, candidate in kinds.items() if full.partition("@")[0] == short)
        return {
            key: Key(rule.meaning, "none" if key in kind.one_of else parameter_default(rule, rule.default is None))
            for key, rule in kind.parameters.items()
        }
    cls = next(candidate for candidate in (*_below(Form), *_below(Settings)) if candidate.__name__ == name)
    return _of_form(cls) if issubclass(cls, Form) else _of_settings(cls)


def _below(base: type) -> Iterator[Any]:
    for kind in base.__subclasses__():
        yield kind
        yield from _below(kind)


def _of_form(form: Any) -> dict[str, Key]:
    return {key: Key(str(info.description), field_default(info)) for key, info in fields_by_key(form).items()}


def _of_settings(cls: type[Settings]) -> dict[str, Key]:
    is_preset = len(cls.versions) > 4  # too many for a cell; `dsim list` shows them
    return {
        key: Key(
            rule.meaning,
            parameter_default(rule, key in cls.required()),
            {} if is_preset else version_defaults(cls, rule),
        )
        for key, rule in cls.parameters.items()
    }
