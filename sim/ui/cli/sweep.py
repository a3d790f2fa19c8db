"""`dsim sweep`: run a scenario over one or more ranges of values."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from sim.core.grid import to_rich
from sim.core.tables.csv_text import csv_bytes
from sim.engine.measures import MEASURES, Measure
from sim.experiment.storage.folder import atomic_output_folder, check_output_folder_free
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.sweeps.sweep import Sweep, run_sweep
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.simulate import progress_and_executor, report_cached_runs
from sim.ui.report.commands.sweep import (
    judged_measure,
    measure_report,
    reported_metrics,
    sweep_grid,
    sweep_heading,
    sweep_sentences,
)
from sim.ui.report.pictures import render
from sim.ui.report.terminal.screen import print_paragraph

type AskedMeasures = Mapping[str, tuple[Sweep, Measure]]
"""For each `--measure`, the sweep with only that measure."""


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
    measure: Annotated[
        list[str] | None,
        typer.Option(
            help="Also report this measure, e.g. detect_s, p90 or api.utilization. Repeat the option for several.",
            metavar="NAME",
            show_default=False,
        ),
    ] = None,
    *,
    given: options.RunOptions,
    out: options.Out = None,
    as_json: options.AsJson = False,
) -> None:
    """Run a scenario over a range of values, to see how latency and availability change and where the SLO is missed."""
    with exit_status() as stage:
        if out is not None:
            check_output_folder_free(out)
        scenario = given.load_scenario(file, variant)
        with progress_and_executor(stage, given) as (progress, executor):
            found = run_sweep(
                scenario, over, variants=variant, executor=executor, progress=progress, **given.run_arguments
            )
        if not given.quiet:
            report_cached_runs(found.stored, found.runs)
        asked = {name: found.select()._measured(name) for name in measure or ()}
        if out is not None:
            _write_sweep_files(found, asked, out)
        if as_json:
            print_json(_json_document(found, asked))
        elif not given.quiet:
            print_rich(lambda console: _print_sweep(found, asked, out, console))
        if any(point.stopped for point in found.points):
            raise typer.Exit(ExitStatus.STOPPED)


def _json_document(sweep: Sweep, asked: AskedMeasures) -> object:
    return {
        "title": sweep.title,
        "over": {span.key: list(span.values) for span in sweep.ranges},
        "answer": [*sweep_sentences(sweep), *(line for one in asked.values() for line in measure_report(*one)[0])],
        "points": sweep._text_frame().to_dict("records"),
        **({"measures": _measure_rows(asked)} if asked else {}),
    }


def _measure_rows(asked: AskedMeasures) -> list[dict[str, object]]:
    return [
        {"variant": point.variant}
        | dict(zip((span.key for span in sweep.ranges), point.values, strict=True))
        | {"subject": subject, "measure": measure.select_name}
        | {"value": found.value, "low": found.low, "high": found.high, "note": found.reason}
        for sweep, measure in asked.values()
        for point in sweep.points
        for subject, estimates in point.estimates.items()
        for found in estimates.values()
    ]


def _print_sweep(sweep: Sweep, asked: AskedMeasures, out: Path | None, console: Console) -> None:
    reports = [(sweep_sentences(sweep), sweep_grid(sweep)), *(measure_report(*one) for one in asked.values())]
    for sentence in (sweep_heading(sweep), *(sentence for sentences, _ in reports for sentence in sentences)):
        print_paragraph(console, sentence)
    for _, table in reports:
        console.print()
        console.print(to_rich(table, console.width))
    if out is not None:
        console.print(f"The table and the plots are in {out}.", highlight=False, markup=False)


def _write_sweep_files(sweep: Sweep, asked: AskedMeasures, out: Path) -> None:
    """Save a sweep, with points.csv, points.parquet and a plot of each reported metric. Those are rendered before the
    output folder is created."""
    table = sweep._text_frame()
    content = {
        "points.csv": csv_bytes(table),
        "points.parquet": table.to_parquet(index=False),
        **{
            f"{MEASURES[metric].label}.png": render(sweep._draw(judged_measure(sweep, metric), "lines", None), "png")
            for metric in reported_metrics(sweep)
        },
    }
    if asked:
        content["measures.csv"] = csv_bytes(make_data_frame(_measure_rows(asked)))
    for name, (measured, measure) in asked.items():
        content[f"{re.sub(r'[^\w.]+', '_', name)}.png"] = render(measured._draw(measure, "lines", None), "png")
    with atomic_output_folder(out) as folder:
        for name, data in content.items():
            (folder / name).write_bytes(data)
        sweep._write(folder)
