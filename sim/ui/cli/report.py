"""`dsim report`: the page as one file, for those who have nothing installed."""

from __future__ import annotations

import shlex
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from sim.core.units import format_duration
from sim.ui.cli import options
from sim.ui.cli.errors import Stage, exit_status
from sim.ui.cli.output import printable
from sim.ui.cli.simulate import load_kept, watched

if TYPE_CHECKING:
    from sim.experiment import Results
    from sim.scenario import Scenario
    from sim.ui.page.precomputed import Baked, RunAll

SAMPLE, SAMPLE_S = 4, 2.0
"""So many positions, and so much time, tell the pace."""
WRONG = 1.5
"""A forecast that turns out to be off by this factor is made anew."""


@options.running(without="cluster")
def report(
    file: options.ScenarioOrResults,
    over: Annotated[
        list[str] | None,
        typer.Option(
            help="A slider that works in the file itself, e.g. run.load=50%..300%. May be repeated.",
            metavar="KEY=RANGE",
            show_default=False,
        ),
    ] = None,
    ask: Annotated[bool, typer.Option("--ask", help="Begin with the scenario's question, before any answer.")] = False,
    out: Annotated[
        Path | None,
        typer.Option(help="The file to write; by default NAME.html.", metavar="FILE", show_default=False),
    ] = None,
    *,
    given: options.Running,
) -> None:
    """Write the page of a scenario into one HTML file, which opens anywhere, without dsim and without a network."""
    with exit_status() as stage:
        from sim.experiment.folder import check_file, write_atomically
        from sim.ui.page.report import report as written

        plan = {"replications": given.replications, "seed": given.seed}
        fixed = [*(given.changes or ()), *(f"run.{key}={value}" for key, value in plan.items() if value is not None)]
        if file.is_dir():
            baked, results = _of_results(load_kept(file, replace(given, workers=None), {"over": over or None}))
        else:
            run_all = partial(_run_all, stage, given)
            scenario = options.read(file, fixed, given.plugins, strict=given.strict)
            check_file(out or Path(f"{scenario.name}.html"))
            baked, results = _of_scenario(scenario, over or (), run_all, quiet=given.quiet)
        given_options = {"--over": over, "--set": fixed, "--plugin": given.plugins}
        words = [
            word for name, values in given_options.items() for value in values or () for word in (name, str(value))
        ]
        command = shlex.join(["dsim", "report", str(file), *words, *(["--ask"] if ask else [])])
        place = out or Path(f"{baked.scenario.name}.html")
        write_atomically(place, written(baked, results, command, ask=ask).encode())
        if not given.quiet:
            print(f"The report is in {printable(str(place))}. Open it in a browser.")


def _run_all(stage: Stage, given: options.Running, groups: Any, finish: Any) -> None:
    from sim.experiment.execution import check_workers, run_experiments

    with watched(stage, given) as (progress, _):
        run_experiments(groups, finish, check_workers(given.workers, None), progress)


def _of_results(results: Results) -> tuple[Baked, Results]:
    """As they are in their folder; nothing is simulated but the messages that are shown."""
    from sim.experiment.execution import Experiment
    from sim.ui.page.precomputed import Baked, scenario_of

    baked = Baked(scenario_of(results), results.variants)
    plans = {variant: replace(results.models[variant].run, record="none") for variant in results.variants}
    models = [replace(baked.scenario.resolve(variant), run=plan) for variant, plan in plans.items()]
    baked.take(Experiment(models, results.runs, results.warmup))
    return baked, results


def _of_scenario(scenario: Scenario, over: Sequence[str], run_all: RunAll, *, quiet: bool) -> tuple[Baked, Results]:
    from sim.experiment.results import results_of
    from sim.scenario.ranges import read_ranges
    from sim.ui.page.precomputed import Baked

    baked = Baked(scenario, list(scenario.models), read_ranges(over) if over else ())
    started = time.perf_counter()
    results = results_of(scenario, baked.bake_variants(run_all), time.perf_counter() - started)
    if baked.positions:
        forecast = Forecast(baked.positions, SAMPLE + len(baked.variants))

        def tell(done: int, share: float) -> None:
            if not quiet and (text := forecast.after(done, share, time.perf_counter() - started)):
                print(text, file=sys.stderr)

        if not quiet:
            print(f"The sliders have {baked.positions:,} positions, which are simulated now.", file=sys.stderr)
        started = time.perf_counter()
        baked.bake_positions(run_all, tell)
    return baked, results


@dataclass
class Forecast:
    """How long the positions of the sliders will take, by the pace so far. The file's own runs cannot tell: an
    overloaded position takes many times as long."""

    positions: int
    sample: int = SAMPLE
    _told_s: float = 0.0

    def after(self, done: int, share: float, spent_s: float) -> str:
        """A sentence when the pace is known, and again if the last one was wrong; else nothing."""
        all_s = spent_s / share
        if done < self.sample or min(spent_s, all_s - spent_s) < SAMPLE_S:
            return ""
        if 1 / WRONG < self._told_s / all_s < WRONG:
            return ""
        self._told_s = all_s
        return f"{done:,} of {self.positions:,} are done. All together take about {format_duration(all_s, 2)}."
