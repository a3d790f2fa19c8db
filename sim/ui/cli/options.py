"""Options that several commands share."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import inspect
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import Annotated, Any, TypedDict

import typer

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.overrides import from_options
from sim.experiment.running.budget import Budget, sequential_budget
from sim.experiment.storage.folder import check_file_writable
from sim.scenario import Scenario, load
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import raise_notes_as_errors
from sim.ui.report.pictures import write_picture

ScenarioFile = Annotated[
    Path, typer.Argument(help="A scenario file, or a name that dsim list shows.", show_default=False, metavar="FILE")
]
ScenarioOrResults = Annotated[
    Path, typer.Argument(help="A scenario, or a folder of results.", show_default=False, metavar="FILE")
]
Variants = Annotated[list[str] | None, typer.Option(help="Run only this variant. May be repeated.", metavar="NAME")]
OneVariant = Annotated[
    str | None, typer.Option("--variant", help="The variant to study; by default the baseline.", metavar="NAME")
]
_BUDGET_HELP = "How much to simulate: runs (200runs), wall time (60s), or a multiple of the default (5x)."
RunLimit = Annotated[str, typer.Option("--budget", help=_BUDGET_HELP, metavar="AMOUNT")]
PlotFile = Annotated[
    Path | None,
    typer.Option("--plot", help="Write a plot to this PNG or SVG file.", metavar="FILE", show_default=False),
]
Seed = Annotated[int | None, typer.Option(help="The seed of the random numbers.", metavar="N", show_default=False)]
MostReplications = Annotated[
    int | None,
    typer.Option("--replications", help="The maximum number of runs per variant; by default 160.", metavar="MAX"),
]
BudgetTime = Annotated[
    str | None,
    typer.Option("--budget", help=f"{_BUDGET_HELP} Default: 60s.", metavar="AMOUNT"),
]
Changes = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        help="Change a value for this run, e.g. nodes.app.count=3. May be repeated.",
        metavar="KEY=VALUE",
        callback=from_options,
    ),
]
Plugins = Annotated[
    list[Path] | None,
    typer.Option(
        "--plugin", help="A Python file with your own policies, steps or faults. May be repeated.", metavar="FILE"
    ),
]
Out = Annotated[
    Path | None, typer.Option(help="Save all results in this new folder.", metavar="DIR", show_default=False)
]
Strict = Annotated[bool, typer.Option("--strict", help="Reject a scenario with settings that have no effect.")]
AsJson = Annotated[bool, typer.Option("--json", help="Print the result as JSON.")]
AsMarkdown = Annotated[bool, typer.Option("--markdown", help="Print a short comment for a pull request.")]
LogFormat = Annotated[
    str | None,
    typer.Option(help="The layout of access logs: nginx's log_format or HAProxy's log-format.", metavar="FORMAT"),
]
Quiet = Annotated[bool, typer.Option("--quiet", help="Print neither progress nor results.")]
Reruns = Annotated[
    bool | None,
    typer.Option(
        "--reruns/--no-reruns",
        help="Like --why, with up to 60 reruns; or make no reruns at all.",
        show_default=False,
    ),
]
Why = Annotated[
    bool, typer.Option("--why", help="If there is harm, try changes in a few reruns, and report causes and fixes.")
]
Full = Annotated[
    bool, typer.Option("--full", help="Print all rows of each table, and the details of queues, caches and registries.")
]


class RunArguments(TypedDict):
    """The options that are passed to `run_scenario` unchanged."""

    replications: int | None
    seed: int | None
    workers: int | None


@dataclass(frozen=True)
class RunOptions:
    """The options of all commands that simulate. `with_run_options` passes them to a command as `given`."""

    replications: Annotated[
        int | None,
        typer.Option(help="The number of runs per variant. More runs narrow the intervals.", metavar="N"),
    ] = None
    seed: Seed = None
    workers: Annotated[
        int | None, typer.Option(help="The number of parallel runs; by default automatic.", metavar="N")
    ] = None
    cluster: Annotated[
        str | None, typer.Option(help="Run on a Dask cluster; e.g. tcp://host:8786.", metavar="ADDRESS")
    ] = None
    changes: Changes = None
    plugins: Plugins = None
    strict: Strict = False
    quiet: Quiet = False

    @property
    def run_arguments(self) -> RunArguments:
        return {"replications": self.replications, "seed": self.seed, "workers": self.workers}

    def load_scenario(self, file: Path, selected: Sequence[str] | str | None = None) -> Scenario:
        """Load the scenario. The overrides need to be valid only for the `selected` variants; "" is the baseline."""
        try:
            return load_command_scenario(file, self.changes, self.plugins, strict=self.strict)
        except ScenarioErrors as errors:
            if not (selected and self.changes):
                raise
            try:
                plain = load_command_scenario(file, None, self.plugins, strict=False)
            except ScenarioErrors:
                raise errors from None
        names = [selected] if isinstance(selected, str) else selected
        scenario = plain.changed(self.changes, [plain.resolve(name or plain.baseline).variant for name in names])
        reject_ineffective([scenario] if self.strict else [])
        return scenario


def with_run_options(*, without: str = "") -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Return a decorator that replaces a command's parameter `given` with the options of `RunOptions`, for Typer."""
    shared = {
        name: parameter for name, parameter in inspect.signature(RunOptions).parameters.items() if name != without
    }
    hints = inspect.get_annotations(RunOptions, eval_str=True)

    def spread(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def gathering(**values: Any) -> None:
            command(given=RunOptions(**{name: values.pop(name) for name in shared}), **values)

        found = []
        for own in inspect.signature(command, eval_str=True).parameters.values():
            found += (
                [parameter.replace(annotation=hints[parameter.name]) for parameter in shared.values()]
                if own.name == "given"
                else [own]
            )
        keywords = [parameter.replace(kind=parameter.KEYWORD_ONLY) for parameter in found]
        gathering.__signature__ = inspect.Signature(keywords)  # type: ignore[attr-defined]
        gathering.__annotations__ = {parameter.name: parameter.annotation for parameter in found}
        return gathering

    return spread


def load_command_scenario(
    file: Path, changes: Sequence[str] | None, plugins: Sequence[Path] | None, *, strict: bool
) -> Scenario:
    """Load a command's scenario. Raises: DsimError if it is invalid, or with `strict` if a setting has no effect."""
    scenario = load(file, changes or (), plugins=plugins or ())
    if strict:
        reject_ineffective([scenario])
    return scenario


def reject_ineffective(scenarios: Iterable[Scenario]) -> None:
    """Check that every setting of the scenarios has an effect. Raises: ScenarioErrors."""
    raise_notes_as_errors(note for scenario in scenarios for note in scenario_notes(scenario))


def check_output_format(as_json: bool, as_markdown: bool) -> None:
    """Check that at most one output format is chosen. Raises: DsimError."""
    if as_json and as_markdown:
        raise DsimError("--json cannot be combined with --markdown; give only one")


def check_plot_file(path: Path | None) -> None:
    """Check that the file of `--plot` can be written. Raises: DsimError."""
    if path is not None:
        if path.suffix not in (".png", ".svg"):
            raise DsimError(f"--plot: got {path}; must end in .png or .svg")
        check_file_writable(path)


def write_plot(path: Path | None, draw: Callable[[], Any]) -> None:
    """Write the figure that `draw` returns, if `--plot` was given."""
    if path is not None:
        write_picture(draw(), path)


def read_budget(replications: int | None, time: str | None) -> Budget:
    """Return the limits on adding runs, from `--replications` and `--budget`. Raises: DsimError."""
    return sequential_budget(time, replications)
