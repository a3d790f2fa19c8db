"""`dsim lint`: find the weaknesses that are likely to hurt first, and confirm each by simulation."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from typing import Annotated

import typer

from sim.experiment.running.budget import parse_budget
from sim.search.linting.lint import lint_scenario
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.progress import search_arguments
from sim.ui.report.commands.comments import lint_comment
from sim.ui.report.commands.lint import lint_document, print_lint


@options.with_run_options(without="replications")
def lint(
    file: options.ScenarioFile,
    variant: Annotated[
        str | None, typer.Option(help="The variant to check; by default the baseline.", metavar="NAME")
    ] = None,
    rule: Annotated[
        list[str] | None, typer.Option(help="Only this rule, e.g. single_replica. May be repeated.", metavar="NAME")
    ] = None,
    budget: options.RunLimit = "1x",
    *,
    given: options.RunOptions,
    full: Annotated[bool, typer.Option("--full", help="Print every finding and every trial.")] = False,
    as_json: options.AsJson = False,
    as_markdown: options.AsMarkdown = False,
) -> None:
    """Find the weaknesses that will hurt first, and confirm them by simulation.

    Each finding has its line in the file, a command that reproduces it, and a fix.
    The exit status is 1 with findings, and 4 without any if a trial was skipped.
    """
    with exit_status() as stage:
        options.check_output_format(as_json, as_markdown)
        parse_budget(budget)  # fails before the scenario is loaded
        scenario = given.load_scenario(file, variant)
        with search_arguments(given, stage) as search:
            found = lint_scenario(
                scenario,
                variant=variant,
                rules=rule,
                budget=budget,
                seed=given.seed,
                workers=given.workers,
                file=str(file),
                **search,
            )
        if as_json:
            print_json(lint_document(found))
        elif as_markdown:
            print(lint_comment(found))
        elif not given.quiet:
            print_rich(lambda console: print_lint(found, console, full))
        if found.is_interrupted:
            raise KeyboardInterrupt
        if found.findings or found.not_tried:
            raise typer.Exit(ExitStatus.VIOLATED if found.findings else ExitStatus.UNDECIDED)
