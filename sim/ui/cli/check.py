"""`dsim check`: verify the claims under `expect:`, for continuous integration."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from sim.answer.judgements.claims import checked_claim_lines, junit_xml
from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.checking import CheckResult, check_scenario
from sim.experiment.running.execution import check_workers
from sim.experiment.running.jobs import Workers
from sim.experiment.storage.folder import check_file_writable
from sim.scenario import Scenario
from sim.scenario.collection import load_scenarios_with_expectations
from sim.ui.cli import options
from sim.ui.cli.errors import CommandStage, ExitStatus, exit_status
from sim.ui.cli.options import read_budget
from sim.ui.cli.output import escape_control_characters
from sim.ui.cli.progress import search_arguments
from sim.ui.cli.simulate import simulate
from sim.ui.report.commands.comments import check_comment


@options.with_run_options(without="replications")
def check(
    paths: Annotated[
        list[Path],
        typer.Argument(
            help="Scenario files, names from dsim list, or folders of scenarios with an expect: section.",
            metavar="PATH…",
        ),
    ],
    replications: options.MostReplications = None,
    budget: options.BudgetTime = None,
    *,
    given: options.RunOptions,
    junit: Annotated[
        Path | None, typer.Option(help="Also write the result as JUnit XML.", metavar="FILE", show_default=False)
    ] = None,
    as_markdown: options.AsMarkdown = False,
) -> None:
    """Check the claims under expect: in scenarios.

    Each claim holds (✓), fails (✗), or is undecided (?). Runs are added until
    every claim is decided or the budget is spent. The exit status is 0 if all
    hold, 1 if one fails, and 4 if one is undecided.

    If the runs see too few faults, a claim is judged by its long-run estimate,
    or is undecided if its measure has none.
    """
    with exit_status() as stage:
        if junit is not None and not junit.parent.is_dir():
            raise DsimError(f"--junit {junit}: there is no folder {junit.parent}; create it first")
        if junit is not None:
            check_file_writable(junit)
        allowed = read_budget(replications, budget)
        scenarios = load_scenarios_with_expectations(paths, given.changes or (), given.plugins or ())
        if given.strict:
            options.reject_ineffective(scenarios.values())

        def run(scenario: Scenario, variants: Sequence[str], number: int) -> Results:
            return simulate(scenario, variants, stage, replace(given, replications=number))

        checked: dict[str, CheckResult] = {}
        for path, scenario in scenarios.items():
            looks = allowed.for_sequential_test(len(scenario.variants))
            checked[path] = check_scenario(scenario, run, looks, partial(_long_run_context, stage, given))
            if not given.quiet and not as_markdown:
                heading = [f"{path}:"] if len(scenarios) > 1 else []
                print(
                    *map(escape_control_characters, [*heading, *map(str, checked_claim_lines(checked[path]))]),
                    sep="\n",
                    flush=True,
                )
        if junit is not None:
            _write_junit_file(junit, checked)
        if as_markdown:
            print(check_comment(checked))
        statuses = {line.status for result in checked.values() for line in checked_claim_lines(result)}
        if statuses != {"holds"}:
            raise typer.Exit(ExitStatus.VIOLATED if "fails" in statuses else ExitStatus.UNDECIDED)


@contextmanager
def _long_run_context(
    stage: CommandStage, given: options.RunOptions
) -> Iterator[tuple[Callable[[str], None], Workers]]:
    with search_arguments(given, stage) as arguments:
        yield arguments["progress"], check_workers(given.workers, arguments["executor"])


def _write_junit_file(file: Path, checked: dict[str, CheckResult]) -> None:
    file.write_text(junit_xml(checked), encoding="utf-8")
