"""`dsim run`: simulate a scenario and print its summary."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import math
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from sim.core.numbers import format_quantity
from sim.core.overrides import from_options
from sim.experiment import Results
from sim.search.latency_ranges import ForecastRange, latency_ranges
from sim.ui.cli import options
from sim.ui.cli.causes import CauseTests, rerun_permission
from sim.ui.cli.compare import PLOTS
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_answer, print_json, print_rich
from sim.ui.cli.simulate import _simulated, exit_for_results, print_doubts, print_hints, print_output_paths
from sim.ui.report import document
from sim.ui.report.pictures import write_answer


@options.with_run_options()
def run(
    file: options.ScenarioFile,
    variant: options.Variants = None,
    *,
    given: options.RunOptions,
    out: options.Out = None,
    full: options.Full = False,
    as_json: options.AsJson = False,
    why: options.Why = False,
    reruns: options.Reruns = None,
    change: Annotated[
        list[str] | None,
        typer.Option(
            help="Like --set, for the selected variants only; as a Fix line gives it.",
            metavar="KEY=VALUE",
            callback=from_options,
        ),
    ] = None,
) -> None:
    """Simulate a scenario and report load, latency, availability, resources and where the time went."""
    with exit_status() as stage, rerun_permission(reruns), ExitStack() as stack:
        scenario = given.load_scenario(file, variant)
        if change:
            scenario = scenario.changed(change, variant and [scenario.resolve(name).variant for name in variant])
        print_doubts(scenario, variant, given, is_for_tools=as_json)
        results, save = stack.enter_context(_simulated(scenario, variant, stage, given, out))
        causes = CauseTests(results, reruns, stage, given, save, why)
        if as_json or (given.quiet and out):
            save()
            pictures = _write_picture(results, out)
            causes.run()
        if as_json:
            data = document(results)
            for name, ranges in _latency_ranges(results, reruns).items():
                data["variants"][name]["latency_ranges_s"] = {
                    label: {key: end if end < math.inf else None for key, end in span._asdict().items()}
                    for label, span in ranges.items()
                }
            print_json(data | {"pictures": list(map(str, pictures))})
        elif not given.quiet:
            print_rich(lambda console: causes.print_summary(console, full=full))
            sys.stdout.flush()
            save()
            for name, ranges in _latency_ranges(results, reruns).items():
                print_answer([_range_sentence(f" of {name}" if len(results.variants) > 1 else "", ranges)])
            pictures = _write_picture(results, out)
            print_rich(lambda console: _print_footer(causes, pictures, console, full))
        exit_for_results(results, quiet=given.quiet)


def _latency_ranges(results: Results, reruns: bool | None) -> dict[str, dict[str, ForecastRange]]:
    """Return the ranges of the percentiles of each variant of a fitted scenario, unless reruns are switched off."""
    if reruns is False or not (results.scenario and results.scenario.recorded):
        return {}
    found = {name: latency_ranges(results, name) for name in results.variants}
    return {name: {f"p{100 * q:g}": span for q, span in ranges.items()} for name, ranges in found.items() if ranges}


def _range_sentence(owner: str, ranges: dict[str, ForecastRange]) -> str:
    spans = (
        f"{label} {format_quantity(span.low, 'time', 2)} "
        + (f"to {format_quantity(span.high, 'time', 2)}" if span.high < math.inf else "or more")
        for label, span in ranges.items()
    )
    ending = "" if ranges["p50"].high < math.inf else "; with pessimistic values it is overloaded"
    return f"Latency{owner} across the unknowns: {', '.join(spans)}{ending}."


def _write_picture(results: Results, out: Path | None) -> list[Path]:
    """Draw the answer into the results folder, if there is one."""
    if out is None:
        return []
    return write_answer(results, out / PLOTS)


def _print_footer(causes: CauseTests, pictures: Sequence[Path], console: Console, full: bool) -> None:
    results = causes.results
    print_output_paths(results, console, pictures)
    one = [f"--variant {results.variants[0]} shows one in detail"] if len(results.variants) > 1 else []
    print_hints(console, [*causes.hints, *([] if full else ["--full shows more"]), *one])
