"""`dsim rank`: the numbers of a scenario, ordered by their effect on a metric."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from typing import Annotated

import typer

from sim.search.decisions.rank import rank_numbers
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_answer, print_json
from sim.ui.cli.progress import search_arguments
from sim.ui.report.commands.decisions import ranking_document, ranking_grids


@options.with_run_options(without="replications")
def rank(
    file: options.ScenarioFile,
    metric: Annotated[str, typer.Argument(help="A metric of claims, e.g. p99, availability or cost.")] = "p99",
    variant: options.OneVariant = None,
    budget: options.RunLimit = "240runs",
    *,
    given: options.RunOptions,
    plot: options.PlotFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Order the numbers of a scenario by their effect on a metric.

    An effect is the change of the metric when one number rises by 10 %.
    For a scenario with unknowns:, it also says which one is worth measuring.
    """
    with exit_status() as stage:
        options.check_plot_file(plot)
        scenario = given.load_scenario(file, variant)
        with search_arguments(given, stage) as search:
            ranking = rank_numbers(
                scenario,
                metric,
                variant=variant,
                budget=budget,
                seed=given.seed,
                workers=given.workers,
                **search,
            )
        if as_json:
            print_json(ranking_document(ranking))
        elif not given.quiet:
            print_answer(ranking.sentences, ranking_grids(ranking))
        if ranking.is_interrupted:
            raise KeyboardInterrupt
        options.write_plot(plot, ranking.plot)
