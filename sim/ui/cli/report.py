"""`dsim report`: write the interactive page as one self-contained HTML file."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import typer

from sim.core.errors import DsimError
from sim.core.plugins import load_plugin
from sim.core.shell import join_command
from sim.core.units import format_duration
from sim.experiment import Results
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.results import build_results
from sim.experiment.running.execution import Experiment, check_workers, run_experiments
from sim.experiment.running.user_code import code_used_by, code_version
from sim.experiment.storage.folder import check_file_writable, write_atomically
from sim.scenario import Scenario, load
from sim.scenario.variants.ranges import read_ranges
from sim.ui.cli import options
from sim.ui.cli.errors import CommandStage, exit_status
from sim.ui.cli.output import escape_control_characters
from sim.ui.cli.simulate import load_saved_results, progress_and_executor, with_long_runs
from sim.ui.page.html_report.document import report as written
from sim.ui.page.html_report.precomputed import PrecomputedReport, RunAll, rebuild_scenario

SAMPLE, SAMPLE_S = 4, 2.0
"""How many slider positions, and how many seconds, must have been simulated before the remaining time of `dsim report`
is estimated."""
FORECAST_TOLERANCE = 1.5
"""The estimate of the remaining time is printed again if the previous one turns out to be wrong by this factor."""


@options.with_run_options(without="cluster")
def report(
    file: options.ScenarioOrResults,
    over: Annotated[
        list[str] | None,
        typer.Option(
            help="Add a slider with precomputed results, e.g. run.load=50%..300%. May be repeated.",
            metavar="KEY=RANGE",
            show_default=False,
        ),
    ] = None,
    ask: Annotated[
        bool, typer.Option("--ask", help="Show the scenario's question before revealing the results.")
    ] = False,
    out: Annotated[
        Path | None,
        typer.Option(help="The file to write; by default NAME.html.", metavar="FILE", show_default=False),
    ] = None,
    why: options.Why = False,
    *,
    given: options.RunOptions,
) -> None:
    """Write a scenario's page as one HTML file, which works offline and without dsim."""
    with exit_status() as stage:
        estimate = partial(with_long_runs, stage=stage, given=given)
        target = write_report(file, over, ask, out, given, partial(_run_all, stage, given), why=why, estimate=estimate)
        if not given.quiet:
            print(f"The report is in {escape_control_characters(str(target))}. Open it in a browser.")


def write_report(
    file: Path | Scenario | Results,
    over: Sequence[str] | None,
    ask: bool,
    out: Path | None,
    given: options.RunOptions,
    run_all: RunAll,
    *,
    why: bool = False,
    estimate: Callable[[Results], Results] = lambda results: results,
) -> Path:
    """Write the report of a scenario or a folder of results, and return its path. Raises: DsimError.

    `estimate` can add the long runs to fresh results, with progress. Otherwise they are estimated silently.
    """
    plan = {"replications": given.replications, "seed": given.seed}
    fixed = [*(given.changes or ()), *(f"run.{key}={value}" for key, value in plan.items() if value is not None)]
    if isinstance(file, Results):
        precomputed, results = _report_from_results(file, why=why)
    elif isinstance(file, Path) and file.is_dir():
        saved = load_saved_results(file, replace(given, workers=None, plugins=None), {"over": over or None})
        for plugin in given.plugins or ():
            load_plugin(plugin)
        precomputed, results = _report_from_results(saved, why=why)
    else:
        scenario = (
            options.load_command_scenario(file, fixed, given.plugins, strict=given.strict)
            if isinstance(file, Path)
            else load(file, fixed)
        )
        check_file_writable(out or Path(f"{scenario.name}.html"))
        precomputed, results = _report_from_scenario(
            scenario, over or (), run_all, estimate, quiet=given.quiet, why=why
        )
    given_options = {"--over": over, "--set": fixed, "--plugin": map(_without_folder, given.plugins or ())}
    words = [word for name, values in given_options.items() for value in values or () for word in (name, str(value))]
    name, overrides = next(iter(precomputed.scenario.files)), list(precomputed.scenario.overrides)
    command = f"sim.report(sim.load({name!r}, {overrides}), …)"
    if isinstance(file, Path):
        flags = [flag for flag, is_given in (("--ask", ask), ("--why", why)) if is_given]
        command = join_command(["dsim", "report", _without_folder(file), *words, *flags])
    target = out or Path(f"{precomputed.scenario.name}.html")
    write_atomically(target, written(precomputed, results, command, ask=ask).encode())
    for refusal in dict.fromkeys(precomputed.refused_replays.values()):
        print(escape_control_characters(refusal), file=sys.stderr)
    return target


def _without_folder(path: str | Path) -> str:
    """Return a file path as it should appear in a shared report: paths outside the working directory are reduced to the
    file name."""
    is_local = not Path(path).is_absolute() and ".." not in Path(path).parts
    return str(path) if is_local else Path(path).name


def _run_all(stage: CommandStage, given: options.RunOptions, groups: Any, finish: Any) -> None:
    with progress_and_executor(stage, given) as (progress, _):
        run_experiments(groups, finish, check_workers(given.workers, None), progress)


def _report_from_results(results: Results, *, why: bool = False) -> tuple[PrecomputedReport, Results]:
    """Build the report's data from saved results. Only the runs whose traces it shows are simulated again."""
    precomputed = PrecomputedReport(rebuild_scenario(results), results.variants, why=why)
    models = [precomputed.scenario.resolve(variant) for variant in results.variants]
    if code_used_by(models) and results._code not in (None, code_version(models)):
        raise DsimError("the Python code of this scenario has changed since these runs; run the scenario again")
    precomputed.add_results(results)
    return precomputed, results


def _report_from_scenario(
    scenario: Scenario,
    over: Sequence[str],
    run_all: RunAll,
    estimate: Callable[[Results], Results],
    *,
    quiet: bool,
    why: bool = False,
) -> tuple[PrecomputedReport, Results]:
    precomputed = PrecomputedReport(scenario, list(scenario.models), read_ranges(over) if over else (), why=why)
    started = time.perf_counter()
    built: list[Results] = []

    def long_runs_of(experiment: Experiment) -> LongRuns:
        built.append(estimate(build_results(scenario, experiment, time.perf_counter() - started)))
        return built[0]._long_runs

    precomputed.simulate_variants(run_all, _long_runs_of=long_runs_of)
    if precomputed.slider_position_count:
        forecast = RemainingTimeEstimator(precomputed.slider_position_count, SAMPLE + len(precomputed.variants))

        def report_progress(done: int, share: float) -> None:
            if not quiet and (text := forecast.updated_estimate_text(done, share, time.perf_counter() - started)):
                print(text, file=sys.stderr)

        if not quiet:
            print(
                f"The sliders have {precomputed.slider_position_count:,} positions, which are simulated now.",
                file=sys.stderr,
            )
        started = time.perf_counter()
        precomputed.simulate_positions(run_all, report_progress)
    return precomputed, built[0]


@dataclass
class RemainingTimeEstimator:
    """Estimates how long the slider positions will take, from the pace so far.

    The scenario's own runs are no guide, since an overloaded position takes many times as long.
    """

    positions: int
    sample: int = SAMPLE
    _announced_s: float = 0.0

    def updated_estimate_text(self, done: int, share: float, spent_s: float) -> str:
        """Return a sentence with the estimated remaining time when it first becomes known, and again if the last
        estimate proved wrong. Otherwise return ""."""
        all_s = spent_s / share
        if done < self.sample or min(spent_s, all_s - spent_s) < SAMPLE_S:
            return ""
        if 1 / FORECAST_TOLERANCE < self._announced_s / all_s < FORECAST_TOLERANCE:
            return ""
        self._announced_s = all_s
        return f"{done:,} of {self.positions:,} are done. Estimated total time: {format_duration(all_s, 2)}."
