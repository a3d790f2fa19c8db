"""`dsim advise`: the cheapest design that meets a claim."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from pathlib import Path
from typing import Annotated

import typer

from sim.core.shell import quote_argument
from sim.experiment.storage.folder import check_file_writable
from sim.search.decisions.advise import find_cheapest_design
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import print_answer, print_json
from sim.ui.cli.progress import search_arguments
from sim.ui.report.commands.decisions import advice_document, advice_grid


@options.with_run_options()
def advise(
    file: options.ScenarioFile,
    claim: Annotated[
        str,
        typer.Argument(help="The claim that must hold, e.g. 'p99 < 300ms and errors < 0.1%'.", show_default=False),
    ],
    vary: Annotated[
        list[str] | None,
        typer.Option(
            help="A key that may change, e.g. 'services.*.instances'. May be repeated.", metavar="KEY[=RANGE]"
        ),
    ] = None,
    variant: options.OneVariant = None,
    budget: options.RunLimit = "500runs",
    *,
    given: options.RunOptions,
    out: Annotated[
        Path | None, typer.Option(help="Write the scenario with the best design.", metavar="FILE", show_default=False)
    ] = None,
    plot: options.PlotFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Find the cheapest design that meets a claim under the file's faults.

    The cost is money if the file has prices:, and cores otherwise. The best
    design is confirmed on fresh runs; --replications sets their number.
    The exit status is 1 if no design meets the claim, and 4 if the budget ran
    out before one was confirmed, or if rare faults leave the claim undecided.
    """
    with exit_status() as stage:
        if out is not None:
            check_file_writable(out)
        options.check_plot_file(plot)
        scenario = given.load_scenario(file, variant)
        with search_arguments(given, stage) as search:
            advice = find_cheapest_design(
                scenario,
                claim,
                vary or (),
                variant=variant,
                budget=budget,
                **search,
                **given.run_arguments,
            )
        if as_json:
            print_json(advice_document(advice))
        elif not given.quiet:
            print_answer(advice.sentences, [advice_grid(advice)])
        if advice.is_interrupted:
            raise KeyboardInterrupt
        options.write_plot(plot, advice.plot)
        if advice.best is None:
            is_refuted = advice.is_complete and advice._undecided is None
            raise typer.Exit(ExitStatus.VIOLATED if is_refuted else ExitStatus.UNDECIDED)
        if out is not None:
            advice.save(out)
            if not (as_json or given.quiet):
                command = f"dsim diff {quote_argument(file)} {quote_argument(out)} --as kubernetes"
                print_answer([f"{out} has this design; {command} gives its patches"])
        if advice.best.confirmation and advice.best.confirmation.unproven:
            raise typer.Exit(ExitStatus.UNDECIDED)
