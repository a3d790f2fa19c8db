"""`dsim states`: find the failure states that faults cause, without simulating requests."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from typing import Annotated

import typer
from rich.console import Console

from sim.core.grid import to_rich
from sim.core.startup import enable_garbage_collector
from sim.experiment.state_runs import WeightedStates, simulate_requests
from sim.experiment.states import States
from sim.experiment.states import states as find_states
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.report.tables.states import states_grid, states_sentences


def states(
    file: options.ScenarioFile,
    variant: Annotated[
        str | None,
        typer.Option(help="The variant to simulate; by default the baseline.", metavar="NAME", show_default=False),
    ] = None,
    years: Annotated[
        float | None,
        typer.Option(help="Years in each replication; by default enough for about a million faults.", metavar="N"),
    ] = None,
    replications: Annotated[int, typer.Option(help="The number of replications.", metavar="N")] = 20,
    requests: Annotated[
        bool,
        typer.Option("--requests", help="Also simulate requests, for their availability in each state."),
    ] = False,
    seed: options.Seed = None,
    changes: options.Changes = None,
    plugins: options.Plugins = None,
    strict: options.Strict = False,
    as_json: options.AsJson = False,
) -> None:
    """Simulate years of faults alone, to find how often how many instances are up."""
    with exit_status():
        enable_garbage_collector()
        scenario = options.load_command_scenario(file, changes, plugins, strict=strict)
        found = find_states(scenario, variant, years=years, replications=replications, seed=seed)
        weighted = simulate_requests(found) if requests else None
        if as_json:
            print_json(_json_document(found, weighted))
        else:
            print_rich(lambda console: _print_states(found, weighted, console))


def _print_states(found: States, weighted: WeightedStates | None, console: Console) -> None:
    console.print(to_rich(states_grid(found, weighted), console.width))
    for sentence in states_sentences(found, weighted):
        console.print(sentence, highlight=False, markup=False)


def _json_document(found: States, weighted: WeightedStates | None) -> dict[str, object]:
    document: dict[str, object] = {
        "scenario": found.model.scenario,
        "variant": found.model.variant,
        "seed": found.seed,
        "replications": found.replications,
        "duration_s": found.duration_s,
        "instances": dict(found.instances),
        "states": found.to_frame().to_dict("records"),
        "notes": states_sentences(found, weighted),
    }
    if found.independent is not None:
        document["independent_states"] = found.independent.to_frame().to_dict("records")
    if weighted is not None:
        document["requests"] = weighted.to_frame().to_dict("records")
    return document
