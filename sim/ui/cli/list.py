"""`dsim list`: the gallery, the scenarios of a folder, or what the language offers."""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from importlib import import_module
from pathlib import Path
from textwrap import wrap
from typing import TYPE_CHECKING, Annotated, Any

import typer

from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_json, print_rich

if TYPE_CHECKING:
    from rich.console import Console

    from sim.core.parameters import NamedLaw, Parameter, Settings
    from sim.kernel.rpc.hooked import Hooked
    from sim.model.forms import Form
    from sim.systems.registries import Registry

SHELVES = {"questions": "Questions that people ask", "incidents": "Outages that really happened"}
"""Folders of the gallery."""
HINT = "Run one: dsim run {0}. Copy one: dsim new shop --from {0}"


@dataclass(frozen=True, slots=True)
class Entry:
    """Something that a scenario may name."""

    name: str
    does: str
    parameters: dict[str, str]
    example: str
    key: str = ""
    """Under which it stands, where several keys have something of its name."""


@dataclass(frozen=True, slots=True)
class Listed:
    """A scenario file; `problem` says why it cannot be read."""

    file: str
    scenario: str
    title: str
    question: str
    problem: str = ""


def list_(
    what: Annotated[
        str | None,
        typer.Argument(
            help="A folder with scenarios of yours; or one of policies, filters, limits, scalers, strategies, steps, "
            "faults, registries, stores, transports, distributions, arrivals, keys.",
            show_default=False,
            metavar="[FOLDER|KIND]",
        ),
    ] = None,
    plugins: options.Plugins = None,
    as_json: options.AsJson = False,
) -> None:
    """List the scenarios that come with dsim, or what a scenario can contain.

    For example, dsim list faults shows everything that can break.
    """
    with exit_status("nothing was listed"):
        from sim.core.plugins import load_plugin

        for path in plugins or []:
            load_plugin(path)
        if what is None:
            _show(_gallery(), as_json, _print_gallery)
        elif what in KINDS:
            import_module("sim.scenario")  # it knows how some kinds of parameters are written
            _show_kind(what, list(KINDS[what]()), as_json)
        elif not Path(what).exists() and (shelf := [of for of in _gallery() if _shelf(of) == what]):
            _show(shelf, as_json, _print_titles)
        else:
            _show(_in_folder(_folder(what)), as_json, _print_files)


# What the language offers ---------------------------------------------------------------------------------------------


def _hooked(kinds: Mapping[str, type[Hooked]], written: str) -> Iterator[Entry]:
    """Classes with compiled hooks; `written` has {} where one stands."""
    from sim.model.forms.hooked import canonical

    for name, kind in sorted(kinds.items()):
        yield Entry(
            name,
            _described(name, kind),
            _parameters(kind.parameters, kind.one_of),
            written.format(canonical(kinds, name)),
        )


def _retries() -> Iterator[Entry]:
    """Retries are written by their keys, or as what a real client does."""
    from sim.model.filters.clients import CLIENTS
    from sim.model.filters.retry import Retry
    from sim.model.forms.parameters import mapping_example
    from sim.model.forms.policy import RETRY

    yield Entry("retry", _described("retry", Retry), _parameters(RETRY), f"retry: {mapping_example(RETRY)}")
    for name, settings in CLIENTS.items():
        keys = {key: str(of).replace("'", "") for key, of in settings.items()}
        yield Entry(name, f"repeats what failed as {name} does by default.", keys, f"retry: {name}", "retry")


def _filters() -> Iterator[Entry]:
    from sim.model.filters import FILTERS

    yield from _retries()
    for stage, kinds in FILTERS.items():
        if stage != "retry":
            inside = {"filters": "filters: [{}]", "budget": "retry: {{attempts: 3, budget: {}}}"}
            for name, kind in kinds.items():
                written = inside.get(stage, "{}" if name == stage else f"{stage}: {{}}")
                yield from (replace(entry, key=stage) for entry in _hooked({name: kind}, written))


def _described(name: str, kind: type) -> str:
    """By its file where that is one of ours, else by itself."""
    documented = sys.modules[kind.__module__] if kind.__module__.startswith("sim.") else kind
    text = " ".join((inspect.getdoc(documented) or "").partition("\n\n")[0].split())
    _, *parts = re.split(r"`([\w@.]+)`: ", text)
    of_each = dict(zip(parts[::2], parts[1::2], strict=True))  # where the file has several
    return of_each.get(name, of_each.get(name.partition("@")[0], re.sub(r"^`.*?: ", "", _says(documented)))).strip()


def _steps() -> Iterator[Entry]:
    from sim.model.steps import STEP_FORMS

    for kind, form in STEP_FORMS.items():
        yield _form(kind, form, f"{{{kind}: {(form.model_fields[kind].examples or ['…'])[0]}}}")


def _faults() -> Iterator[Entry]:
    import sim.systems.failures as failures
    import sim.systems.stores  # noqa: F401 — some may have faults of their own

    return (_form(kind, form, form.example) for kind, form in failures.FAULT_FORMS.items())


def _form(kind: str, form: type[Form], example: str) -> Entry:
    """With the keys that may stand beside its own."""
    from sim.model.forms.base import example_of, keys_of

    beside = {key: f"e.g. {example_of(form, key)}" for key in keys_of(form) if key != kind}
    return Entry(kind, _described(kind, form), beside, example)


def _systems(kinds: Mapping[str, type[Registry]], written: str) -> Iterator[Entry]:
    for name, kind in kinds.items():
        versions = f" ({' or '.join(kind.names()[1:])})" if kind.names()[1:] else ""
        yield Entry(
            name + versions, _described(name, kind), _parameters(kind.parameters), written.format(_written(name, kind))
        )


def _written(name: str, kind: type[Settings]) -> str:
    """With the first key that it needs, or else has."""
    from sim.model.forms.parameters import example

    keys = [*kind.required(), *kind.parameters]
    return f"{{{name}: {{{keys[0]}: {example(kind.parameters[keys[0]])}}}}}" if keys else name


def _transports() -> Iterator[Entry]:
    from sim.model.forms.clients import TRANSPORTS
    from sim.model.forms.parameters import written_default

    for name, kind in TRANSPORTS.items():
        if changes := kind.versions.get(name):
            rules = {key: rule for key, rule in kind.parameters.items() if rule.attribute in changes}
            own = {key: written_default(replace(rule, default=changes[rule.attribute])) for key, rule in rules.items()}
            yield Entry(name, "tcp with this client's settings; other keys as in tcp.", own, f"transport: {name}")
        else:
            yield Entry(name, _says(kind), _parameters(kind.parameters), f"transport: {_written(name, kind)}")


def _known(module: str, registry: str) -> Any:
    """A registry of the language; its module is imported when somebody asks for it."""
    return getattr(import_module(module), registry)


def _laws(module: str, registry: str) -> Iterator[Entry]:
    return (_declared(cls) for _, cls in sorted(_known(module, registry).items()))


KINDS: Mapping[str, Callable[[], Iterator[Entry]]] = {
    "policies": lambda: _hooked(_known("sim.model.balancing", "POLICIES"), "balance: {}"),
    "filters": _filters,
    "limits": lambda: _hooked(_known("sim.model.limits", "LIMITS"), "limit: {}"),
    "scalers": lambda: _hooked(_known("sim.systems.scaling", "SCALERS"), "autoscale: {}"),
    "strategies": lambda: _hooked(_known("sim.systems.rollouts", "STRATEGIES"), "by: {}"),
    "steps": _steps,
    "faults": _faults,
    "registries": lambda: _systems(_known("sim.systems.registries", "REGISTRIES"), "registry: {}"),
    "stores": lambda: _systems(_known("sim.systems.stores", "STORES"), "stores: {{mine: {}}}"),
    "transports": _transports,
    "distributions": lambda: _laws("sim.core.distributions", "DISTRIBUTIONS"),
    "arrivals": lambda: _laws("sim.core.traffic", "ARRIVALS"),
    "keys": lambda: _laws("sim.core.traffic", "KEYS"),
}


def _declared(cls: type[NamedLaw]) -> Entry:
    from sim.model.forms.declared import canonical
    from sim.model.forms.parameters import example

    lone = cls.parameters.get(cls.single or "")
    short = [f"{cls.name}({example(lone)})"] if lone and not lone.is_list else []
    return Entry(cls.name, _says(cls), _parameters(cls.parameters), " or ".join([*short, canonical(cls)]))


def _parameters(parameters: Mapping[str, Parameter], one_of: Sequence[str] = ()) -> dict[str, str]:
    """`one_of`: those of which exactly one is given."""
    from sim.model.forms.parameters import written_default

    found = {}
    for name, parameter in parameters.items():
        inner = ", ".join(f"{key} ({rule.meaning})" for key, rule in parameter.item.items())
        has_default = parameter.default is not None and (parameter.default or parameter.admits(0.0))
        usual = parameter.left_out or (written_default(parameter) if has_default and name not in one_of else "")
        default = f"; {usual} if left out" if usual else ""
        found[name] = parameter.meaning + (f": {inner}" if inner else "") + default
    return found


def _says(thing: object) -> str:
    """The first line of its docstring."""
    return (inspect.getdoc(thing) or "–").splitlines()[0]


def _show_kind(kind: str, entries: list[Entry], as_json: bool) -> None:
    if as_json:
        print_json({kind: [asdict(entry) for entry in entries]})
        return
    from rich.markup import escape

    def render(console: Console) -> None:
        for entry in entries:
            name = f"{entry.key}: {entry.name}" if entry.key not in ("", entry.name) else entry.name
            console.print(f"[bold]{name}[/bold]  {escape(entry.does)}", highlight=False)
            for name, meaning in entry.parameters.items():
                _print_below(console, f"{name}: {meaning}")
            _print_below(console, entry.example, style="green")
        page = "policies" if kind in ("policies", "filters", "limits") else "scenario/index"
        console.print(f"What each means in full: docs/reference/{page}.md", highlight=False, style="dim")

    print_rich(render)


# Scenarios ------------------------------------------------------------------------------------------------------------


def _gallery() -> list[Listed]:
    from sim.scenario.gallery import gallery

    return [listed for file in gallery().values() for listed in _scenarios(file)]


def _folder(given: str) -> Path:
    """Where to look. Raises DsimError."""
    from sim.core.errors import DsimError
    from sim.model.filters import FILTERS
    from sim.model.forms import suggestion

    if Path(given).is_dir():
        return Path(given)
    if Path(given).exists():
        raise DsimError(f"{given}: is a file; give a folder, or look into the file with dsim explain {given}")
    kinds = ", ".join(KINDS)
    meant = "; did you mean filters?" if given.removesuffix("s") in FILTERS else suggestion(given, KINDS)
    raise DsimError(f"{given}: there is no such folder; give one, or one of {kinds}{meant}")


def _in_folder(folder: Path) -> list[Listed]:
    from sim.core.errors import DsimError
    from sim.scenario.files import SUFFIXES

    found = [listed for file in sorted(folder.rglob("*")) if file.suffix in SUFFIXES for listed in _scenarios(file)]
    if not found:
        raise DsimError(f"there are no scenarios in {folder}; give a folder that has some, or begin one: dsim new shop")
    return found


def _show(found: list[Listed], as_json: bool, render: Callable[[list[Listed], Console], None]) -> None:
    if as_json:
        print_json({"scenarios": [asdict(listed) for listed in found]})
    else:
        print_rich(lambda console: render(found, console))


def _shelf(listed: Listed) -> str:
    return Path(listed.file).parent.name


def _print_gallery(found: list[Listed], console: Console) -> None:
    """On one screen: of the large folders only the names."""
    _print_titles([of for of in found if _shelf(of) not in SHELVES], console, hint=False)
    for shelf, what in SHELVES.items():
        if names := [of.scenario for of in found if _shelf(of) == shelf]:
            console.print(f"{what} (dsim list {shelf} shows their titles):", highlight=False)
            _print_below(console, ", ".join(names), "bold", hanging=0)
    console.print(HINT.format(found[0].scenario))


def _print_titles(found: list[Listed], console: Console, hint: bool = True) -> None:
    from rich.table import Table

    table = Table.grid(padding=(0, 2))
    table.add_column(style="bold", no_wrap=True)
    for listed in found:
        table.add_row(listed.scenario, listed.title)
    console.print(table)
    if hint:
        console.print(HINT.format(found[0].scenario))


def _print_files(found: list[Listed], console: Console) -> None:
    for listed in found:
        console.print(listed.file, highlight=False, markup=False, style="bold")
        for line in (listed.title, listed.question, listed.problem):
            if line:
                _print_below(console, line)


def _print_below(console: Console, text: str, style: str = "", hanging: int = 4) -> None:
    """With an indent, and a larger one where the line goes on."""
    lines = wrap(text, min(console.width, 110) - 8, break_long_words=False, break_on_hyphens=False)
    console.print(
        "    " + f"\n    {' ' * hanging}".join(lines), highlight=False, markup=False, soft_wrap=True, style=style
    )


def _scenarios(file: Path) -> Iterator[Listed]:
    """The scenario in a file; nothing for other YAML."""
    from sim.core.errors import DsimError
    from sim.scenario.files import read_scenario
    from sim.scenario.reader import read_tree

    try:
        tree, _ = read_tree(read_scenario(file), str(file))
    except DsimError as error:
        yield Listed(str(file), "", "", "", str(error).splitlines()[0])
        return
    if "scenario" in tree:
        yield Listed(str(file), str(tree["scenario"]), _text(tree, "title"), _text(tree, "question"))


def _text(tree: Mapping[str, Any], key: str) -> str:
    value = tree.get(key) or ""
    return (" ".join(map(str, value)) if isinstance(value, list) else str(value)).strip()
