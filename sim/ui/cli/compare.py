"""`dsim compare`: show variants side by side, with verdicts on their differences and optional plots."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated

import typer

from sim.core.errors import DsimError
from sim.core.overrides import from_options
from sim.core.statistics.means import CONFIDENCE
from sim.core.units import UnitError, parse_share
from sim.experiment import Results
from sim.experiment.checking import replications_to_decide
from sim.experiment.metrics.replications import Replications
from sim.experiment.running.execution import without_recording
from sim.experiment.verdicts.comparison import Comparison
from sim.model.forms import unknown
from sim.scenario import Scenario
from sim.scenario.editing.pairing import ScenarioPair, pair_scenarios
from sim.ui.cli import during as during_module
from sim.ui.cli import options
from sim.ui.cli.causes import CauseTests, rerun_permission
from sim.ui.cli.errors import CommandStage, ExitStatus, exit_status
from sim.ui.cli.options import read_budget
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.simulate import (
    _simulated,
    exit_for_results,
    load_saved_results,
    print_doubts,
    print_hints,
    print_output_paths,
    simulate,
    with_long_runs,
)
from sim.ui.report import comparison_document, print_comparison
from sim.ui.report.commands.comments import comparison_comment
from sim.ui.report.pictures import write_pictures

CHANGED = "changed"
"""Name of the variant that `--change` creates."""
PLOTS = "plots"
"""Name of the subfolder for plots in a results folder."""


@options.with_run_options()
def compare(
    file: options.ScenarioOrResults,
    new: Annotated[
        Path | None,
        typer.Argument(help="A changed scenario, to compare with FILE on the same requests.", show_default=False),
    ] = None,
    variant: Annotated[
        list[str] | None,
        typer.Option(help="Compare only this variant with the baseline. May be repeated.", metavar="NAME"),
    ] = None,
    baseline: Annotated[
        str | None,
        typer.Option(help="The variant to compare with; by default the scenario's.", metavar="NAME"),
    ] = None,
    change: Annotated[
        list[str] | None,
        typer.Option(
            help="Compare the file as it is with the file after this change. May be repeated.",
            metavar="KEY=VALUE",
            callback=from_options,
        ),
    ] = None,
    margin: Annotated[
        str,
        typer.Option(help="Differences below this share of the value count as equal.", metavar="SHARE"),
    ] = "5%",
    until_known: Annotated[
        bool,
        typer.Option("--until-known", help="Add runs until every verdict is decided or --budget is spent."),
    ] = False,
    budget: options.BudgetTime = None,
    *,
    during: Annotated[
        str | None,
        typer.Option(
            help="Judge only this period: the name of a fault, or a range such as 30s..60s.", metavar="PERIOD"
        ),
    ] = None,
    given: options.RunOptions,
    out: options.Out = None,
    plots: Annotated[
        Path | None,
        typer.Option(help="Write plots to this folder; by default to DIR/plots of --out.", metavar="DIR"),
    ] = None,
    full: options.Full = False,
    as_json: options.AsJson = False,
    as_markdown: options.AsMarkdown = False,
    why: options.Why = False,
    reruns: options.Reruns = None,
) -> None:
    """Simulate the variants of a scenario, or two files, and report which differences are significant."""
    with exit_status() as stage, rerun_permission(reruns), ExitStack() as stack:
        options.check_output_format(as_json, as_markdown)
        share = _parse_margin(margin)
        _check_options(plots, budget, until_known)
        if why and during is not None:
            raise DsimError("--why: tests the causes of whole runs, not of the period of --during; leave one out")
        selection = _Selection(file, new, variant or [], baseline, change or [])
        confidence = None
        save: Callable[[], None] = lambda: None  # noqa: E731
        is_folder = new is None and file.is_dir()
        if is_folder:
            results = _saved_results(selection, given, out, until_known)
        else:
            scenario, variants = _scenario_and_variants(selection, given)
            if during is not None:
                during_module.check_period(during, scenario, variants)
            print_doubts(scenario, variants, given, is_for_tools=as_json or as_markdown)
            if until_known:
                given, confidence = _plan_until_known(scenario, variants, stage, given, share, budget, during)
            has_whole_runs = during is None or as_json or bool(scenario.expectations)
            simulated = _simulated(scenario, variants, stage, given, out, needs_long_runs=has_whole_runs)
            results, save = stack.enter_context(simulated)
            if any(map(scenario.unknowns_in, variants)):
                save()  # the verdict needs further runs, which the user may interrupt
        output = _Output(plots or (out / PLOTS if out else None), full, as_json, as_markdown, given.quiet)
        if during is None:
            comparison = _compare_results(results, stage, given, share, confidence)
            causes = CauseTests(results, reruns, stage, given, save, why)
            _report_whole_runs(causes, comparison, output, is_saved=bool(out))
        else:
            save()
            comparison = _report_period(results, during, output, share, confidence, may_replay=full or not is_folder)
        if until_known:
            _exit_if_undecided(comparison)
        exit_for_results(results, quiet=given.quiet or until_known)


@dataclass(frozen=True)
class _Selection:
    """The arguments of the command that say what to compare."""

    file: Path
    new: Path | None
    variants: Sequence[str]
    baseline: str | None
    changes: Sequence[str]


@dataclass(frozen=True)
class _Output:
    """The arguments of the command that say what to print and draw."""

    plots: Path | None
    full: bool
    as_json: bool
    as_markdown: bool
    quiet: bool

    @property
    def is_for_tools(self) -> bool:
        return self.as_json or self.as_markdown


def _report_whole_runs(causes: CauseTests, comparison: Comparison, output: _Output, *, is_saved: bool) -> None:
    if not (output.is_for_tools or output.quiet):
        _print_comparison_output(causes, comparison, output.plots, output.full)
        return
    causes.save()
    pictures = _write_plots(causes.results, comparison, output.plots)
    if output.is_for_tools or is_saved:
        causes.run()
    if output.is_for_tools:
        _print_for_tools(causes.results, comparison, pictures, as_json=output.as_json)


def _report_period(
    results: Results, period: str, output: _Output, margin: float, confidence: float | None, *, may_replay: bool
) -> Comparison:
    """Compare the variants in one period, print that, and return it. Causes are left out: they concern whole runs."""
    selection = during_module.select_period(period, results)
    comparison = replace(selection.compare(margin=margin, confidence=confidence or CONFIDENCE), _may_replay=may_replay)
    pictures = _write_plots(results, comparison, output.plots)
    if output.is_for_tools:
        during_module.print_period_for_tools(results, selection, comparison, pictures, as_json=output.as_json)
    elif not output.quiet:
        during_module.print_period_text(results, selection, comparison, pictures, full=output.full)
    return comparison


def _check_options(plots: Path | None, budget: str | None, until_known: bool) -> None:
    if plots is not None and plots.exists() and not plots.is_dir():
        raise DsimError(f"{plots}: cannot write plots there: it is a file; choose another folder")
    if budget is not None and not until_known:
        raise DsimError(
            "--budget: applies only to --until-known, which adds runs; add that option, or leave this one out"
        )


def _saved_results(selection: _Selection, given: options.RunOptions, out: Path | None, until_known: bool) -> Results:
    """Load the selected variants from a results folder. Raises: DsimError for an option that needs a simulation."""
    unusable = {"out": out, "change": selection.changes or None, "until-known": until_known or None}
    results = load_saved_results(selection.file, given, unusable)
    return results.only(_select_variants(selection.file, results.variants, selection.variants, selection.baseline))


def _scenario_and_variants(selection: _Selection, given: options.RunOptions) -> tuple[Scenario, list[str]]:
    """Load the scenario to simulate, and return it with the variants to compare. Raises: DsimError."""
    file, variants, baseline, changes = selection.file, selection.variants, selection.baseline, selection.changes
    if selection.new is not None:
        pair = _load_pair(file, selection.new, given, variants, baseline, changes)
        return pair, _select_variants(file, pair.variants, [], None)
    scenario = given.load_scenario(
        file, [*variants, baseline or ""] if variants and not changes else variants or baseline
    )
    if changes:
        if len(variants) == 1 and baseline is None:
            baseline, variants = variants[0], []
        if variants:
            raise DsimError("--variant: --change compares one variant, --baseline, with itself; remove one of them")
        scenario = scenario.beside(changes, baseline or scenario.baseline, CHANGED)
    return scenario, _select_variants(file, scenario.variants, variants, baseline)


def _plan_until_known(
    scenario: Scenario,
    variants: Sequence[str],
    stage: CommandStage,
    given: options.RunOptions,
    margin: float,
    budget: str | None,
    during: str | None,
) -> tuple[options.RunOptions, float]:
    """Return the options with enough replications to decide every verdict, and the confidence level to judge with."""

    def look(replications: int) -> Replications:
        results = simulate(without_recording(scenario), variants, stage, replace(given, replications=replications))
        if during is None:
            return with_long_runs(results, stage, given)
        return during_module.select_period(during, results)._restricted()

    allowed = read_budget(given.replications, budget).for_sequential_test(len(variants))
    enough, confidence = replications_to_decide(look, margin, allowed)
    return replace(given, replications=enough), confidence


def _compare_results(
    results: Results, stage: CommandStage, given: options.RunOptions, margin: float, confidence: float | None
) -> Comparison:
    def run_corner(corner: Scenario, replications: int) -> Results:
        return with_long_runs(simulate(corner, None, stage, replace(given, replications=replications)), stage, given)

    return results.compare(results.variants[0], margin=margin, confidence=confidence or CONFIDENCE, corners=run_corner)


def _write_plots(results: Results, comparison: Comparison, folder: Path | None) -> list[Path]:
    if folder is None:
        return []
    return write_pictures(results, comparison, folder)


def _print_for_tools(results: Results, comparison: Comparison, pictures: Sequence[Path], *, as_json: bool) -> None:
    """Print the comparison as JSON, or else as a Markdown comment."""
    if as_json:
        extra = {"pictures": [str(path) for path in pictures]} | _changes_document(results)
        print_json(comparison_document(results, comparison) | extra)
    else:
        print(comparison_comment(results, comparison))


def _exit_if_undecided(comparison: Comparison) -> None:
    if any(verdict.word == "undecided" for verdict in comparison.overall.values()):
        raise typer.Exit(ExitStatus.UNDECIDED)


def _load_pair(
    old: Path,
    new: Path,
    given: options.RunOptions,
    variants: Sequence[str],
    baseline: str | None,
    change: Sequence[str],
) -> Scenario:
    """Load two files as the variants `before` and `now` of one scenario. Raises: DsimError."""
    for path in (old, new):
        if path.is_dir():
            raise DsimError(f"{path}: is a folder; to compare two versions, give two scenario files")
    if change:
        raise DsimError("--change compares one file with itself; with two files, use --set to change both")
    if len(set(variants)) > 1:
        raise DsimError(f"--variant: got {', '.join(variants)}; two files are compared in one variant at a time")
    before = replace(given, strict=False).load_scenario(old)  # the change may be what removes an ineffective setting
    return pair_scenarios(before, given.load_scenario(new), variants[0] if variants else None, baseline)


def _changes_document(results: Results) -> dict[str, object]:
    """Return the settings that differ between two files, as in `dsim diff --json`; nothing for a single file."""
    if not isinstance(results.scenario, ScenarioPair):
        return {}
    return {"changes": [change.to_json_data() for change in results.scenario.key_changes]}


def _select_variants(file: Path, known: Sequence[str], wanted: Sequence[str], baseline: str | None) -> list[str]:
    """Return the variants to compare, the baseline first; all if none is `wanted`. Raises: DsimError for fewer than
    two."""
    for option, name in [("--baseline", baseline), *(("--variant", name) for name in wanted)]:
        if name is not None and name not in known:
            raise DsimError(f"{option}: {unknown('variant', name, known)}")
    if len(known) < 2:
        raise DsimError(
            f"{file}: has one variant, {known[0]}, and a comparison needs two; add them, e.g. "
            "variants: {before: {}, after: {services: {api: {instances: 2}}}}"
        )
    first = baseline or known[0]
    others = [name for name in wanted or known if name != first]
    if not others:
        rest = ", ".join(name for name in known if name != first)
        raise DsimError(f"--variant {first}: is the baseline itself; name another one to compare with it: {rest}")
    return [first, *dict.fromkeys(others)]


def _parse_margin(text: str) -> float:
    try:
        share = parse_share(text)
    except UnitError as error:
        raise DsimError(f"--margin: {error}; for what counts as equal write e.g. --margin 5%") from error
    if not 0 <= share < 1:
        raise DsimError(f"--margin: got {text}; must be at least 0% and below 100%, e.g. --margin 5%")
    return share


def _print_comparison_output(causes: CauseTests, comparison: Comparison, plots: Path | None, full: bool) -> None:
    """Print the verdict first; then save the results, test the causes and draw the plots."""
    results = causes.results
    with suppress(BrokenPipeError):  # the files are written even if the reader has gone
        print_rich(
            lambda console: print_comparison(
                results, comparison, console, full=full, pending=causes.variants, file_notes=False
            )
        )
        sys.stdout.flush()
        causes.run_and_print(full=full)
        sys.stdout.flush()
    causes.save()
    pictures = _write_plots(results, comparison, plots)
    print_rich(lambda console: print_output_paths(results, console, pictures))
    print_rich(lambda console: print_hints(console, [*causes.hints, *_option_hints(comparison, full)]))


def _option_hints(comparison: Comparison, full: bool) -> list[str]:
    """Return hints about command-line options that show more detail, or that add runs to settle undecided
    comparisons."""
    is_open = any(verdict.needs_more_runs for verdict in comparison.overall.values())
    return [
        *([] if full else ["--full shows more"]),
        *(["--until-known adds runs until every verdict is decided"] if is_open else []),
    ]
