"""`dsim explain`: describe a scenario and its saturation load, without simulating."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import sys
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.model.forms.spellings import record_spellings
from sim.scenario import Scenario
from sim.scenario.analysis import Explanation, explain_scenario
from sim.scenario.analysis.text import print_explanation
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.resolved import model_to_plain_data, model_to_yaml
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import PIPED_WIDTH, is_unicode, print_json, print_rich
from sim.ui.report import plots
from sim.ui.report.pictures import write_picture

PICTURES = (".png", ".svg", ".pdf")


def explain(
    file: options.ScenarioFile,
    variant: Annotated[
        str | None, typer.Option(help="Explain this variant; by default the baseline.", metavar="NAME")
    ] = None,
    changes: options.Changes = None,
    plugins: options.Plugins = None,
    strict: options.Strict = False,
    resolved: Annotated[
        bool, typer.Option("--resolved", help="Print the scenario with all defaults filled in instead, as YAML.")
    ] = False,
    picture: Annotated[
        Path | None, typer.Option(help="Draw services and nodes into this file: .png, .svg or .pdf.", metavar="FILE")
    ] = None,
    network: Annotated[
        Path | None, typer.Option(help="Draw the network into this file: .png, .svg or .pdf.", metavar="FILE")
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Find the bottleneck of a scenario without simulating it.

    It first shows the system as dsim has understood it: where each part runs,
    the calls that cross regions, the scope of locks and caches, and the timeouts
    and retries of calls. Then come the utilization of each resource, the
    saturation load, and the latency without queueing.
    """
    with exit_status():
        pictures = {kind: path for kind, path in (("topology", picture), ("network", network)) if path is not None}
        _check_pictures(pictures)

        scenario = options.load_command_scenario(file, changes, plugins, strict=strict)
        name = variant or scenario.baseline
        model = scenario.resolve(name)
        for kind, path in pictures.items():
            _draw_plot(kind, model, path)
        if resolved:
            _print_resolved(model, as_json)
        elif as_json:
            print_json(_json_document(scenario, variant))
        else:
            print_rich(lambda console: _print_explanations(scenario, name, variant is None, console))
        for kind, path in pictures.items():
            print(f"The {kind} is in {path}.", file=sys.stderr)


def _print_explanations(scenario: Scenario, name: str, others: bool, console: Console) -> None:
    print_explanation(explain_scenario(scenario, name), console)
    if found := scenario_notes(scenario, () if others else [name]):
        console.print()
    for note in found:
        console.print(str(note), highlight=False, markup=False, soft_wrap=True)
    if spelt := [f"{given} as {usual}" for given, usual in _spelling_notes(scenario).items()]:
        console.print(f"\nRead: {'; '.join(spelt)}.", highlight=False, markup=False, soft_wrap=True)
    rest = [other for other in scenario.variants if other != name] if others else []
    if rest:
        console.print("\nThe other variants (--variant NAME explains one)", style="italic", highlight=False)
    alike: dict[str, list[str]] = {}
    for other in rest:
        is_known = other not in scenario.without_plugin
        text = (
            _brief_explanation(explain_scenario(scenario, other)) if is_known else "needs a plugin that is not loaded."
        )
        alike.setdefault(text, []).append(other)
    for text, names in alike.items():
        console.print(f"{listed(names)}: {text}", highlight=False, markup=False)


def _spelling_notes(scenario: Scenario) -> dict[str, str]:
    """Return how each value with a non-standard spelling was interpreted."""
    with record_spellings() as noted:
        scenario.changed(())
    texts = " ".join([*scenario.files.values(), *scenario.overrides])

    def stands_alone(given: str) -> bool:
        within = sum(texts.count(other) * other.count(given) for other in noted if other != given)
        return texts.count(given) > within

    return {given: " or ".join(usual) for given, usual in noted.items() if stands_alone(given)}


def _brief_explanation(found: Explanation) -> str:
    return " ".join((*found.outlook[:1], *found.verdict[:2]))


def _json_document(scenario: Scenario, variant: str | None) -> dict[str, Any]:
    """Return the JSON document for all variants, or only for the given one."""
    names = scenario.variants if variant is None else (variant,)
    found = {name: explain_scenario(scenario, name).to_dict() for name in names}
    remarks = [asdict(note) | {"sentence": str(note)} for note in scenario_notes(scenario, names)]
    head = {"scenario": scenario.name, "baseline": scenario.baseline}
    return head | {"variants": found, "notes": remarks, "read_as": _spelling_notes(scenario)}


def _print_resolved(model: Any, as_json: bool) -> None:
    if as_json:
        print_json(model_to_plain_data(model))
    else:
        print(model_to_yaml(model, PIPED_WIDTH, unicode=is_unicode()), end="")


def _check_pictures(pictures: Mapping[str, Path]) -> None:
    """Check that the plot files can be written. Raises: DsimError."""
    for kind, path in pictures.items():
        option = {"topology": "--picture"}.get(kind, f"--{kind}")
        if path.suffix.lower() not in PICTURES:
            example = f"{option} {option.strip('-')}.png"
            raise DsimError(f"{option} {path}: must end in .png, .svg or .pdf; write e.g. {example}")
        if not path.absolute().parent.is_dir():
            raise DsimError(f"{option} {path}: there is no folder {path.parent}; create it first")


def _draw_plot(kind: str, model: Any, path: Path) -> None:
    write_picture(getattr(plots, kind)(model), path)
