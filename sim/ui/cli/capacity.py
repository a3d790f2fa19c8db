"""`dsim capacity`: the highest load at which a claim holds."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from sim.core.errors import DsimError
from sim.core.grid import to_rich
from sim.core.startup import enable_garbage_collector
from sim.core.tables.csv_text import csv_bytes
from sim.core.words import listed
from sim.experiment.running.cluster import dask_executor
from sim.experiment.storage.folder import atomic_output_folder, check_output_folder_free
from sim.scenario import Scenario
from sim.search.capacity.highest_load import UnfinishedSearchError, find_capacity
from sim.search.capacity.least import find_least
from sim.search.capacity.results import Capacities, SearchProgress
from sim.ui.cli import options
from sim.ui.cli.errors import CommandStage, ExitStatus, exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.progress import status_line
from sim.ui.report.commands.capacity import (
    capacity_caveats,
    capacity_document,
    capacity_sentences,
    curve_grid,
    draw_capacity,
)
from sim.ui.report.pictures import write_picture
from sim.ui.report.terminal.screen import print_paragraph


@options.with_run_options()
def capacity(
    file: options.ScenarioFile,
    claim: Annotated[
        str,
        typer.Argument(
            help="The claim that must hold, e.g. 'p99 < 300ms and availability >= 99.9%'.", show_default=False
        ),
    ],
    over: Annotated[
        list[str] | None,
        typer.Option(
            help="Search this range instead of the load, for the first value at which the claim holds.",
            metavar="KEY=RANGE",
        ),
    ] = None,
    variant: options.Variants = None,
    *,
    given: options.RunOptions,
    out: Annotated[
        Path | None,
        typer.Option(
            help="Write the load curve to this new folder, as PNG and CSV.", metavar="DIR", show_default=False
        ),
    ] = None,
    as_json: options.AsJson = False,
    budget: Annotated[
        str | None,
        typer.Option(help="Stop with a partial answer after 200runs, 60s or 5x the default.", metavar="AMOUNT"),
    ] = None,
) -> None:
    """Find the highest load at which a claim holds, and the busiest resource there.

    The load is that of all traffic together (run.load). Variants are ranked by
    capacity, the highest first.

    With --over, the load stays fixed and a setting is searched instead:
    --over services.api.instances=2..20 finds how many instances are enough.

    The exit status is 4 if nothing was decided.
    """
    with exit_status() as stage:
        if out is not None:
            check_output_folder_free(out)
        scenario = given.load_scenario(file, variant)
        enable_garbage_collector()
        if over:
            if len(over) > 1:
                keys = listed([text.partition("=")[0] for text in over])
                raise DsimError(
                    f"--over: got {len(over)} keys ({keys}); capacity searches one; give the others a value with "
                    "--set, or try all combinations with dsim sweep"
                )
            if out is not None or (variant and len(variant) > 1):
                raise DsimError("--over: cannot be combined with --out or with several --variant options; remove them")
            _search_range(scenario, claim, over[0], variant[0] if variant else None, stage, given, as_json, budget)
            return
        with dask_executor(given.cluster) as executor, _progress_line(stage, given.quiet) as show_status:

            def progress(attempt: SearchProgress) -> None:
                show_status(attempt.text)

            try:
                found = find_capacity(
                    scenario,
                    claim,
                    variants=variant,
                    executor=executor,
                    progress=progress,
                    budget=budget,
                    **given.run_arguments,
                )
            except UnfinishedSearchError:
                stage.outcome = "nothing was decided"
                raise
        if out is not None:
            _write_output_files(found, out)
        if as_json:
            print_json(capacity_document(found))
        elif not given.quiet:
            print_rich(lambda console: _print_capacities(found, out, console))
        if found.is_interrupted:
            raise KeyboardInterrupt
        if all(one.confirmation and one.confirmation.unproven for one in found):
            raise typer.Exit(ExitStatus.UNDECIDED)


def _search_range(
    scenario: Scenario,
    claim: str,
    over: str,
    variant: str | None,
    stage: CommandStage,
    given: options.RunOptions,
    as_json: bool,
    budget: str | None,
) -> None:
    """Run the search of `--over`, and print the first value at which the claim holds."""
    with dask_executor(given.cluster) as executor, _progress_line(stage, given.quiet) as show_status:
        found = find_least(
            scenario,
            claim,
            over,
            variant=variant,
            executor=executor,
            progress=show_status,
            budget=budget,
            **given.run_arguments,
        )
    if as_json:
        tried = [
            {"value": one.value, "holds": one.holds, "why": one.why, "runs": one.worst_claim.runs}
            for one in found.tried
        ]
        fresh = found.enough and found.enough.confirmation and found.enough.confirmation.to_json_data()
        enough = None if found.enough is None else found.enough.value
        ends = {"low": found.corners.get("optimistic", enough), "high": found.corners.get("pessimistic", enough)}
        across = {"value": enough, **ends, "depends_on": [unknown.key for unknown in found.depends_on]}
        document = {"key": found.key, "claim": claim, "enough": enough, "range": across, "tried": tried}
        print_json({**document, "confirmation": fresh, "answer": found.sentences})
    elif not given.quiet:
        for sentence in found.sentences:
            print_rich(partial(print_paragraph, text=sentence))
    if found.is_interrupted:
        raise KeyboardInterrupt
    if found._is_undecided:
        raise typer.Exit(ExitStatus.UNDECIDED)


def _progress_line(stage: CommandStage, quiet: bool) -> AbstractContextManager[Callable[[str], None]]:
    def searching() -> None:
        stage.outcome = "no such load was found"

    return status_line(quiet, searching)


def _write_output_files(found: Capacities, out: Path) -> None:
    with atomic_output_folder(out) as folder:
        write_picture(draw_capacity(found), folder / "capacity.png")
        (folder / "capacity.csv").write_bytes(csv_bytes(found.curve()))


def _print_capacities(found: Capacities, out: Path | None, console: Console) -> None:
    for sentence in (*capacity_sentences(found), *capacity_caveats(found)):
        print_paragraph(console, sentence)
    console.print()
    console.print(to_rich(curve_grid(found), console.width))
    if out is not None:
        console.print(f"The plot and the table are in {out}.", highlight=False, markup=False, soft_wrap=True)
