"""`dsim sweep`: run a scenario over one or more ranges of values."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.simulate import progress_and_executor, report_cached_runs

if TYPE_CHECKING:
    from rich.console import Console

    from sim.experiment.sweep import Sweep


@options.with_run_options()
def sweep(
    file: options.ScenarioFile,
    over: Annotated[
        list[str],
        typer.Option(
            help="A key and its range: 2..10, 100/s..1000/s:10, {log: 1ms..1s}, \\[random, round_robin]. "
            "Repeat the option to sweep a grid.",
            metavar="KEY=RANGE",
            show_default=False,
        ),
    ],
    variant: options.Variants = None,
    *,
    given: options.RunOptions,
    out: options.Out = None,
    as_json: options.AsJson = False,
) -> None:
    """Run a scenario over a range of values, to see how latency and availability change and where the SLO is missed."""
    with exit_status() as stage:
        from sim.experiment._storage.folder import check_output_folder_free
        from sim.experiment.sweep import run_sweep

        if out is not None:
            check_output_folder_free(out)
        scenario = given.load_scenario(file, variant)
        with progress_and_executor(stage, given) as (progress, executor):
            found = run_sweep(
                scenario, over, variants=variant, executor=executor, progress=progress, **given.run_arguments
            )
        if not given.quiet:
            report_cached_runs(found.stored, found.runs)
        if out is not None:
            _write_sweep_files(found, out)
        if as_json:
            print_json(_json_document(found))
        elif not given.quiet:
            print_rich(lambda console: _print_sweep(found, out, console))
        if any(point.stopped for point in found.points):
            raise typer.Exit(ExitStatus.STOPPED)


def _json_document(sweep: Sweep) -> object:
    from sim.ui.report.sweep import sweep_sentences

    return {
        "title": sweep.title,
        "over": {span.key: list(span.values) for span in sweep.ranges},
        "answer": sweep_sentences(sweep),
        "points": sweep._text_frame().to_dict("records"),
    }


def _print_sweep(sweep: Sweep, out: Path | None, console: Console) -> None:
    from sim.core.grid import to_rich
    from sim.ui.report.screen import print_paragraph
    from sim.ui.report.sweep import sweep_grid, sweep_heading, sweep_sentences

    for sentence in (sweep_heading(sweep), *sweep_sentences(sweep)):
        print_paragraph(console, sentence)
    console.print()
    console.print(to_rich(sweep_grid(sweep), console.width))
    if out is not None:
        console.print(f"The table and the plots are in {out}.", highlight=False, markup=False)


def _write_sweep_files(sweep: Sweep, out: Path) -> None:
    """Save a sweep, with points.csv, points.parquet and a plot of each reported metric. Those are rendered before the
    output folder is created."""
    from sim.core._csv_text import csv_bytes
    from sim.engine.measures import MEASURES
    from sim.experiment._storage.folder import atomic_output_folder
    from sim.ui.report.pictures import render
    from sim.ui.report.sweep import reported_metrics
    from sim.ui.report.sweep_lines import plot_sweep

    table = sweep._text_frame()
    content = {
        "points.csv": csv_bytes(table),
        "points.parquet": table.to_parquet(index=False),
        **{
            f"{MEASURES[metric].label}.png": render(plot_sweep(sweep, metric), "png")
            for metric in reported_metrics(sweep)
        },
    }
    with atomic_output_folder(out) as folder:
        for name, data in content.items():
            (folder / name).write_bytes(data)
        sweep._write(folder)
