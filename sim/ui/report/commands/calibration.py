"""The output of `dsim fit` for a calibration with a load test: the capacity, the changed values, and the measured and
simulated figures side by side."""

from collections.abc import Callable, Iterator
from dataclasses import asdict
from typing import Any

from rich.console import Console

from sim.core.grid import TextTable
from sim.core.numbers import MISSING, Kind, format_quantity
from sim.core.shell import quote_argument
from sim.core.words import listed, truncate_names
from sim.importers.calibration.evidence import MEAN, StageStatistics
from sim.importers.calibration.result import Calibration, StageResult
from sim.scenario.analysis.ranges import SaturationRange
from sim.ui.report.commands.lint import print_command
from sim.ui.report.terminal.screen import print_heading, print_paragraph, print_parts

MOST_SHOWN = 8


def headline(calibration: Calibration) -> str:
    """Return the saturation range of the calibrated scenario as a sentence."""
    if calibration.is_near_saturation:
        return f"The calibrated scenario {calibration.saturation.range_text}."
    return (
        f"The calibrated scenario {calibration.saturation.range_text}. The stages do not show that the system was near "
        "saturation, so this rests on the structure of the scenario; test both a low and a higher load to narrow it."
    )


def changes_grid(calibration: Calibration, most: int | None) -> TextTable:
    """Return the table of the changed values."""
    columns: dict[str, Any] = {
        "key": lambda change: change.key,
        "before": lambda change: change.old or ("100%" if change.key.endswith("_scale") else "not set"),
        "after": lambda change: change.new or "not set",
    }
    return TextTable.of("Changed values", calibration.changed, columns, most=most, more="more: --full")


def stages_grid(calibration: Calibration) -> TextTable:
    """Return a table of the load test's stages, with each figure as measured and as simulated after calibration."""

    def column(value: Callable[[StageStatistics], float | None], kind: Kind) -> Callable[[StageResult], str] | None:
        def cell(result: StageResult) -> str:
            numbers = (value(result.measured), value(result.after))
            return " → ".join(
                MISSING if n is None else format_quantity(n, kind, 2 if kind == "share" else 3) for n in numbers
            )

        return cell if any(value(result.measured) is not None for result in calibration.stages) else None

    reported = {q for result in calibration.stages for q in result.measured.quantiles_s}
    has_medians = all(0.5 in result.measured.quantiles_s for result in calibration.stages)
    has_means = any(result.measured.mean_s for result in calibration.stages)
    middle = MEAN if has_means and not has_medians else 0.5
    tail = max((q for q in reported if 0.5 < q <= 0.99), default=0.99)
    columns: dict[str, Any] = {
        "load": lambda result: result.stage.load,
        "throughput": column(lambda figures: figures.throughput_per_s, "rate"),
        "mean" if middle == MEAN else "p50": column(lambda figures: figures.latency_s(middle), "time"),
        f"p{100 * tail:g}": column(lambda figures: figures.latency_s(tail), "time"),
        "errors": column(lambda figures: figures.error_share, "share"),
    }
    return TextTable.of("Load test: measured → simulated", calibration.stages, columns)


def undetermined_sentences(calibration: Calibration, most: int | None = MOST_SHOWN) -> Iterator[str]:
    """Yield sentences about the scenario values that the load test could not determine."""
    for group in calibration.undetermined:
        if len(group) > 1:
            keys = listed(truncate_names(list(group), most or len(group)))
            yield f"The load test could not tell apart {keys}: other combinations of them fit as well."
    if alone := [group[0] for group in calibration.undetermined if len(group) == 1]:
        yield f"The load test says little about {listed(truncate_names(alone, most or len(alone)))}."


def print_calibration(calibration: Calibration, file: str, console: Console, full: bool = False) -> None:
    """Print the result of a calibration whose scenario was written to `file`."""
    most, count = None if full else MOST_SHOWN, len(calibration.stages)
    print_heading(console, f"{file} is written", f"calibrated against {count} {'stage' if count == 1 else 'stages'}")
    print_paragraph(console, headline(calibration))
    changes = changes_grid(calibration, most) if calibration.changed else "No value had to be changed."
    print_parts(console, [changes, *undetermined_sentences(calibration, most), stages_grid(calibration)])
    for label, sentences in (("Warning: ", calibration.warnings), ("Note: ", calibration.notes)):
        shown = sentences if full or label.startswith("Warning") else sentences[:MOST_SHOWN]
        if shown:
            console.print()
        for sentence in shown:
            print_paragraph(console, sentence, label, indent=len(label))
    print_parts(console, ["Simulate it:"])
    print_command(console, "", f"dsim run {quote_argument(file)}")


def calibration_document(calibration: Calibration, file: str) -> dict[str, Any]:
    """Return the result of a calibration as plain data for `--json`."""
    return {
        "file": file,
        "saturation_per_s": range_document(calibration.saturation),
        "saturation_before_per_s": range_document(calibration.saturation_before),
        "near_saturation": calibration.is_near_saturation,
        "changed": [asdict(change) for change in calibration.changed],
        "undetermined": [list(group) for group in calibration.undetermined],
        "stages": [_stage_document(result) for result in calibration.stages],
        "warnings": list(calibration.warnings),
        "notes": list(calibration.notes),
    }


def range_document(saturation: SaturationRange) -> dict[str, float | None]:
    """Return the range of the saturation load as plain data, with None where there is no bound."""
    ends = {"value": saturation.value, "low": saturation.low, "high": saturation.high}
    return {name: rate if rate < float("inf") else None for name, rate in ends.items()}


def _stage_document(result: StageResult) -> dict[str, Any]:
    stage = result.stage
    document: dict[str, Any] = {
        key: getattr(stage, key) for key in ("source", "duration_s", "rate_per_s", "users", "think_s", "count")
    }
    for side, figures in (("measured", result.measured), ("before", result.before), ("after", result.after)):
        document[side] = {
            "throughput_per_s": figures.throughput_per_s,
            "mean_s": figures.mean_s,
            **{f"p{100 * q:g}_s": value for q, value in figures.quantiles_s.items()},
            "error_share": figures.error_share,
        }
    return document | {"miss": result.miss or None}
