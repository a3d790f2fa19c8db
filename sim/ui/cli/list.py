"""`dsim list`: list the gallery, the scenarios in a folder, or the components of the scenario language."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from importlib import import_module
from pathlib import Path
from textwrap import wrap
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.markup import escape
from rich.table import Table

from sim.core.distributions import DISTRIBUTIONS
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameterized, Settings
from sim.core.plugins import load_plugin
from sim.core.shell import quote_argument
from sim.core.traffic import ARRIVALS, KEYS
from sim.kernel.rpc.hooked import HookPlugin
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.clients import CLIENTS, PRESET_SOURCES
from sim.model.filters.retry import RetryFilter
from sim.model.forms import Form, suggestion
from sim.model.forms.clients import TRANSPORTS
from sim.model.forms.parameters import default_as_yaml, mapping_example
from sim.model.forms.policy import RETRY
from sim.model.forms.scalar import to_inline_yaml
from sim.model.limits import LIMITS
from sim.model.steps import STEP_FORMS
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.profiles.catalog import built_in_profile, built_in_tree
from sim.scenario.sections.profile_names import BUILT_IN
from sim.scenario.yaml.files import SUFFIXES, read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.systems.base import System
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.stores import STORES
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.profiles import find_profile, show_profile
from sim.ui.descriptions import kind_description, summary_line
from sim.ui.gallery_folders import GALLERY_FOLDERS

HINT = "Run one: dsim run {0}. Copy one: dsim new shop --from {0}"


@dataclass(frozen=True, slots=True)
class CatalogEntry:
    """A component that a scenario can name, such as a policy or a fault."""

    name: str
    does: str
    parameters: dict[str, str]
    example: str
    key: str = ""
    """The scenario key under which this component is written, if several keys accept a component of the same name."""


@dataclass(frozen=True, slots=True)
class ListedScenario:
    """A scenario file in a listing. `problem` says why it cannot be read, if it cannot."""

    file: str
    scenario: str
    title: str
    question: str
    problem: str = ""


def list_(
    what: Annotated[
        str | None,
        typer.Argument(
            help="A folder with your own scenarios; a profile, such as nginx; or one of profiles, policies, filters, "
            "limits, scalers, strategies, steps, faults, registries, stores, transports, distributions, arrivals, "
            "keys.",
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
        for path in plugins or []:
            load_plugin(path)
        if what is None:
            _print_listing(_gallery_scenarios(), as_json, _print_gallery)
        elif what in KINDS:
            import_module("sim.scenario")  # registers the syntax of some parameter types
            _show_kind(what, list(KINDS[what]()), as_json)
        elif not Path(what).exists() and (profile := find_profile(what)):
            show_profile(profile, as_json)
        elif not Path(what).exists() and (
            in_folder := [listed for listed in _gallery_scenarios() if gallery_folder(listed) == what]
        ):
            _print_listing(in_folder, as_json, _print_titles)
        else:
            _print_listing(scenarios_in_folder(folder_to_list(what)), as_json, _print_files)


# What the language offers ---------------------------------------------------------------------------------------------


def _hook_plugin_entries(kinds: Mapping[str, type[HookPlugin]], written: str) -> Iterator[CatalogEntry]:
    """Yield a `dsim list` entry for each plugin class with compiled hooks, such as a balancer or filter. `written` is
    an example of its syntax, with `{}` in place of the component."""
    from sim.model.forms.hooked import canonical_example

    for name, kind in sorted(kinds.items()):
        yield CatalogEntry(
            name,
            kind_description(name, kind),
            _parameter_descriptions(kind.parameters, kind.one_of),
            written.format(canonical_example(kinds, name)),
        )


def _retry_entries() -> Iterator[CatalogEntry]:
    """Yield the entry for explicit retry settings, and one for each preset that imitates a real client."""
    yield CatalogEntry(
        "retry",
        kind_description("retry", RetryFilter),
        _parameter_descriptions(RETRY),
        f"retry: {mapping_example(RETRY)}",
    )
    for name, settings in CLIENTS.items():
        keys = {key: str(value).replace("'", "") for key, value in settings.items()}
        does = f"retries failed calls as {PRESET_SOURCES[name]}."
        yield CatalogEntry(name, does, keys, f"retry: {name}", "retry")


def _filter_entries() -> Iterator[CatalogEntry]:
    yield from _retry_entries()
    for stage, kinds in FILTERS.items():
        if stage != "retry":
            inside = {"filters": "filters: [{}]", "budget": "retry: {{attempts: 3, budget: {}}}"}
            for name, kind in kinds.items():
                written = inside.get(stage, "{}" if name == stage else f"{stage}: {{}}")
                yield from (replace(entry, key=stage) for entry in _hook_plugin_entries({name: kind}, written))


def _profile_entries() -> Iterator[CatalogEntry]:
    for name in BUILT_IN:
        profile, tree = built_in_profile(name), built_in_tree(name)
        evidence = "measured" if profile.evidence == "measured" else "only read from documentation"
        keys = {part: to_inline_yaml(tree[part]) for part in ("service", "client") if part in tree}
        yield CatalogEntry(
            name, profile.description, {"version": f"{profile.version}; {evidence}", **keys}, f"profile: {name}"
        )


def _step_entries() -> Iterator[CatalogEntry]:
    for kind, form in STEP_FORMS.items():
        yield _form_entry(kind, form, f"{{{kind}: {(form.model_fields[kind].examples or ['…'])[0]}}}")


def _fault_entries() -> Iterator[CatalogEntry]:
    return (_form_entry(kind, form, form.example) for kind, form in FAULT_FORMS.items())


def _form_entry(kind: str, form: type[Form], example: str) -> CatalogEntry:
    """Return the entry of a step or fault, with the other keys that it accepts."""
    from sim.model.forms.base import example_value, fields_by_key

    beside = {key: f"e.g. {example_value(form, key)}" for key in fields_by_key(form) if key != kind}
    return CatalogEntry(kind, kind_description(kind, form), beside, example)


def _system_entries(kinds: Mapping[str, type[System]], written: str) -> Iterator[CatalogEntry]:
    for name, kind in kinds.items():
        versions = f" ({' or '.join(kind.names()[1:])})" if len(kind.names()) > 1 else ""
        yield CatalogEntry(
            name + versions,
            kind_description(name, kind),
            _parameter_descriptions(kind.parameters),
            written.format(_example_text(name, kind)),
        )


def _example_text(name: str, kind: type[Settings]) -> str:
    """Return an example of a component with its first required key, or else its first key."""
    from sim.model.forms.parameters import example_value

    keys = [*kind.required(), *kind.parameters]
    return f"{{{name}: {{{keys[0]}: {example_value(kind.parameters[keys[0]])}}}}}" if keys else name


def _transport_entries() -> Iterator[CatalogEntry]:
    for name, kind in TRANSPORTS.items():
        if changes := kind.versions.get(name):
            rules = {key: rule for key, rule in kind.parameters.items() if rule.attribute in changes}
            own = {key: default_as_yaml(replace(rule, default=changes[rule.attribute])) for key, rule in rules.items()}
            yield CatalogEntry(
                name, "tcp with this client's settings; other keys as in tcp.", own, f"transport: {name}"
            )
        else:
            yield CatalogEntry(
                name,
                summary_line(kind),
                _parameter_descriptions(kind.parameters),
                f"transport: {_example_text(name, kind)}",
            )


def _distribution_entries(kinds: Mapping[str, type[Parameterized]]) -> Iterator[CatalogEntry]:
    return (_distribution_entry(cls) for _, cls in sorted(kinds.items()))


KINDS: Mapping[str, Callable[[], Iterator[CatalogEntry]]] = {
    "profiles": _profile_entries,
    "policies": lambda: _hook_plugin_entries(POLICIES, "balance: {}"),
    "filters": _filter_entries,
    "limits": lambda: _hook_plugin_entries(LIMITS, "limit: {}"),
    "scalers": lambda: _hook_plugin_entries(SCALERS, "autoscale: {}"),
    "strategies": lambda: _hook_plugin_entries(STRATEGIES, "by: {}"),
    "steps": _step_entries,
    "faults": _fault_entries,
    "registries": lambda: _system_entries(REGISTRIES, "registry: {}"),
    "stores": lambda: _system_entries(STORES, "stores: {{mine: {}}}"),
    "transports": _transport_entries,
    "distributions": lambda: _distribution_entries(DISTRIBUTIONS),
    "arrivals": lambda: _distribution_entries(ARRIVALS),
    "keys": lambda: _distribution_entries(KEYS),
}


def _distribution_entry(cls: type[Parameterized]) -> CatalogEntry:
    from sim.model.forms.declared import canonical_example
    from sim.model.forms.parameters import example_value

    lone = cls.parameters.get(cls.single or "")
    short = [f"{cls.name}({example_value(lone)})"] if lone and not lone.is_list else []
    return CatalogEntry(
        cls.name,
        summary_line(cls),
        _parameter_descriptions(cls.parameters),
        " or ".join([*short, canonical_example(cls)]),
    )


def _parameter_descriptions(parameters: Mapping[str, Parameter], one_of: Sequence[str] = ()) -> dict[str, str]:
    """Return each parameter's description with its default. Exactly one of the parameters in `one_of` must be given."""
    found = {}
    for name, parameter in parameters.items():
        inner = ", ".join(f"{key} ({rule.meaning})" for key, rule in parameter.item.items())
        has_default = parameter.default is not None and (parameter.default or parameter.is_within_limits(0.0))
        usual = parameter.left_out or (default_as_yaml(parameter) if has_default and name not in one_of else "")
        default = f"; {usual} if left out" if usual else ""
        found[name] = parameter.meaning + (f": {inner}" if inner else "") + default
    return found


def _show_kind(kind: str, entries: list[CatalogEntry], as_json: bool) -> None:
    if as_json:
        print_json({kind: [asdict(entry) for entry in entries]})
        return

    def render(console: Console) -> None:
        for entry in entries:
            name = f"{entry.key}: {entry.name}" if entry.key not in ("", entry.name) else entry.name
            console.print(f"[bold]{name}[/bold]  {escape(entry.does)}", highlight=False)
            for name, meaning in entry.parameters.items():
                _print_indented(console, f"{name}: {meaning}")
            _print_indented(console, entry.example, style="green")
        pages = {"policies": "guide/balancing", "filters": "guide/calls", "limits": "guide/services"}
        page = pages.get(kind, "reference/scenario/index")
        more = "With its sources: dsim list nginx" if kind == "profiles" else f"Full reference: docs/{page}.md"
        console.print(more, highlight=False, style="dim")

    print_rich(render)


# Scenarios ------------------------------------------------------------------------------------------------------------


def _gallery_scenarios() -> list[ListedScenario]:
    return [listed for file in gallery_scenarios().values() for listed in _scenarios_in_file(file)]


def folder_to_list(given: str) -> Path:
    """Return the folder to list. Raises: DsimError if it is not one."""
    if Path(given).is_dir():
        return Path(given)
    if Path(given).exists():
        raise DsimError(
            f"{given}: is a file; give a folder, or look into the file with dsim explain {quote_argument(given)}"
        )
    kinds = ", ".join(KINDS)
    meant = "; did you mean filters?" if given.removesuffix("s") in FILTERS else suggestion(given, [*KINDS, *BUILT_IN])
    raise DsimError(f"{given}: there is no such folder; give one, or one of {kinds}{meant}")


def scenarios_in_folder(folder: Path) -> list[ListedScenario]:
    found = [
        listed for file in sorted(folder.rglob("*")) if file.suffix in SUFFIXES for listed in _scenarios_in_file(file)
    ]
    if not found:
        raise DsimError(f"there are no scenarios in {folder}; give a folder that has some, or begin one: dsim new shop")
    return found


def _print_listing(
    found: list[ListedScenario], as_json: bool, render: Callable[[list[ListedScenario], Console], None]
) -> None:
    if as_json:
        print_json({"scenarios": [asdict(listed) for listed in found]})
    else:
        print_rich(lambda console: render(found, console))


def gallery_folder(listed: ListedScenario) -> str:
    return Path(listed.file).parent.name


def _print_gallery(found: list[ListedScenario], console: Console) -> None:
    """Print the gallery on one screen; its large subfolders get only names."""
    _print_titles([listed for listed in found if gallery_folder(listed) not in GALLERY_FOLDERS], console, hint=False)
    groups = []
    for folder, heading in GALLERY_FOLDERS.items():
        if names := [listed.scenario for listed in found if gallery_folder(listed) == folder]:
            label = f"[bold]{heading}[/bold] (dsim list {folder})"
            if heading.lower() == folder:
                label = f"dsim list [bold]{folder}[/bold]"
            groups.append(f"{label}: {', '.join(names)}")
    console.print(" | ".join(groups), highlight=False, markup=True, soft_wrap=False)
    console.print(HINT.format(found[0].scenario))


def _print_titles(found: list[ListedScenario], console: Console, hint: bool = True) -> None:
    table = Table.grid(padding=(0, 2))
    table.add_column(style="bold", no_wrap=True)
    for listed in found:
        table.add_row(listed.scenario, listed.title)
    console.print(table)
    if hint:
        console.print(HINT.format(found[0].scenario))


def _print_files(found: list[ListedScenario], console: Console) -> None:
    for listed in found:
        console.print(listed.file, highlight=False, markup=False, style="bold")
        for line in (listed.title, listed.question, listed.problem):
            if line:
                _print_indented(console, line)


def _print_indented(console: Console, text: str, style: str = "", hanging: int = 4) -> None:
    """Print indented text, with a hanging indent on continuation lines."""
    lines = wrap(text, min(console.width, 110) - 8, break_long_words=False, break_on_hyphens=False)
    console.print(
        "    " + f"\n    {' ' * hanging}".join(lines), highlight=False, markup=False, soft_wrap=True, style=style
    )


def _scenarios_in_file(file: Path) -> Iterator[ListedScenario]:
    """Yield the scenario in a file, or nothing if it is other YAML."""
    try:
        tree, _ = read_tree(read_scenario(file), str(file))
    except DsimError as error:
        yield ListedScenario(str(file), "", "", "", str(error).splitlines()[0])
        return
    if "scenario" in tree:
        yield ListedScenario(
            str(file), str(tree["scenario"]), _text_of_key(tree, "title"), _text_of_key(tree, "question")
        )


def _text_of_key(tree: Mapping[str, Any], key: str) -> str:
    value = tree.get(key) or ""
    return (" ".join(map(str, value)) if isinstance(value, list) else str(value)).strip()
