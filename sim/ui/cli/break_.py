"""`dsim break`: the smallest faults that violate a claim, or from which the system does not recover."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from pathlib import Path
from typing import Annotated

import typer

from sim.experiment.storage.folder import check_output_folder_free
from sim.search.counterexamples import search as searches
from sim.search.counterexamples.result import Counterexamples
from sim.search.decisions.breaking_points import BreakingPoints
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import escape_control_characters, print_answer, print_json
from sim.ui.cli.progress import search_arguments
from sim.ui.report.commands.breaking_points import breaking_point_grids, breaking_points_document


@options.with_run_options()
def break_(
    file: options.ScenarioFile,
    claim: Annotated[
        str | None,
        typer.Argument(
            help="The claim to violate, e.g. 'p99 < 300ms' or linearizable.",
            show_default="a workload's guarantees, or errors < 1%",
        ),
    ] = None,
    variant: options.OneVariant = None,
    budget: options.RunLimit = "1x",
    *,
    given: options.RunOptions,
    out: Annotated[
        Path | None,
        typer.Option(help="Save each finding as a scenario in this new folder.", metavar="DIR", show_default=False),
    ] = None,
    faults: Annotated[
        str | None,
        typer.Option(help="For a guarantee: only these kinds of fault, e.g. crash,partition.", metavar="KINDS"),
    ] = None,
    exempt: Annotated[
        str | None,
        typer.Option(help="For a guarantee: no faults in these services, stores or instances.", metavar="NAMES"),
    ] = None,
    plot: options.PlotFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Find the smallest fault, pair of faults or load spike that breaks a claim.

    Faults from which the system does not recover come first. Each finding is
    confirmed on fresh runs; --replications sets their number. The exit status
    is 1 with findings, and 4 without any if the budget was too small.

    For a workload's guarantee, it searches seeds and faults for a violation,
    shrinks it, and prints the commands that replay it and open it in the
    browser. A budget of 1x is then up to 5,000 runs, and otherwise 200.
    """
    with exit_status() as stage:
        if out is not None:
            check_output_folder_free(out)
        options.check_plot_file(plot)
        scenario = given.load_scenario(file, variant)
        with search_arguments(given, stage) as search:
            found = searches.break_(
                scenario,
                claim,
                variant=variant,
                budget=budget,
                faults=faults,
                exempt=exempt,
                **search,
                **given.run_arguments,
            )
        saved = found.save(out) if out is not None and found.findings and not found.is_interrupted else []
        if isinstance(found, Counterexamples):
            _print_counterexamples(found, saved, as_json=as_json, quiet=given.quiet)
            plot = plot if found.findings else None
        else:
            _print_result(found, saved, as_json=as_json, quiet=given.quiet)
        if found.is_interrupted:
            raise KeyboardInterrupt
        options.write_plot(plot, found.plot)
        if found.findings or not found.is_complete:
            raise typer.Exit(ExitStatus.VIOLATED if found.findings else ExitStatus.UNDECIDED)


def _print_counterexamples(found: Counterexamples, saved: list[Path], *, as_json: bool, quiet: bool) -> None:
    if as_json:
        print_json(found._document() | {"files": list(map(str, saved))})
    elif not quiet:
        print_answer([*"\n".join(found.sentences).splitlines(), *(f"Saved as {path}" for path in saved)])
        for finding in found.findings:
            for label, command in ("Replay it", finding.command), ("Open it in the browser", finding.play_command):
                if command:
                    print(f"\n{label}:\n{escape_control_characters(command)}")


def _print_result(found: BreakingPoints, saved: list[Path], *, as_json: bool, quiet: bool) -> None:
    if as_json:
        print_json(breaking_points_document(found) | {"files": list(map(str, saved))})
    elif not quiet:
        print_answer(found.sentences, breaking_point_grids(found))
        if saved:
            print()
            print_answer([f"{saved[0].parent} has a scenario for each finding; dsim run {saved[0]} repeats the first"])
