"""Options that several commands share."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

import typer

from sim.core.errors import DsimError

if TYPE_CHECKING:
    from sim.experiment.checking import Budget
    from sim.scenario import Scenario

ScenarioFile = Annotated[
    Path, typer.Argument(help="A scenario file, or a name that dsim list shows.", show_default=False, metavar="FILE")
]
ScenarioOrResults = Annotated[
    Path, typer.Argument(help="A scenario, or a folder of results.", show_default=False, metavar="FILE")
]
Variants = Annotated[list[str] | None, typer.Option(help="Run only this variant. May be repeated.", metavar="NAME")]
Seed = Annotated[
    int | None, typer.Option(help="Another number gives other random numbers.", metavar="N", show_default=False)
]
MostReplications = Annotated[
    int | None,
    typer.Option("--replications", help="Run each variant at most so many times; by default 160.", metavar="MAX"),
]
BudgetTime = Annotated[
    str | None,
    typer.Option("--budget", help="Add no runs that would end after this time; by default 60s.", metavar="TIME"),
]
Changes = Annotated[
    list[str] | None,
    typer.Option(
        "--set", help="Change a value for this run, e.g. nodes.app.count=3. May be repeated.", metavar="KEY=VALUE"
    ),
]
Plugins = Annotated[
    list[Path] | None,
    typer.Option(
        "--plugin", help="A Python file with your own policies, steps or faults. May be repeated.", metavar="FILE"
    ),
]
Out = Annotated[
    Path | None, typer.Option(help="Keep all results in this new folder.", metavar="DIR", show_default=False)
]
Strict = Annotated[bool, typer.Option("--strict", help="Refuse a scenario with lines that have no effect.")]
AsJson = Annotated[bool, typer.Option("--json", help="Print JSON, for programs.")]
Quiet = Annotated[bool, typer.Option("--quiet", help="Print neither progress nor results.")]
Full = Annotated[bool, typer.Option("--full", help="Print the evidence, too: what broke, who knew, every metric.")]


class Plan(TypedDict):
    """Options that `run_scenario` takes as they are."""

    replications: int | None
    seed: int | None
    workers: int | None


@dataclass(frozen=True)
class Running:
    """The options of all commands that simulate. A command takes them as `given`, through `running`."""

    replications: Annotated[
        int | None,
        typer.Option(help="How many times to run each variant. More make the intervals narrower.", metavar="N"),
    ] = None
    seed: Seed = None
    workers: Annotated[
        int | None, typer.Option(help="Runs at the same time; by default as many as pay.", metavar="N")
    ] = None
    cluster: Annotated[
        str | None, typer.Option(help="Run on a Dask cluster; e.g. tcp://host:8786.", metavar="ADDRESS")
    ] = None
    changes: Changes = None
    plugins: Plugins = None
    strict: Strict = False
    quiet: Quiet = False

    @property
    def plan(self) -> Plan:
        return {"replications": self.replications, "seed": self.seed, "workers": self.workers}

    def read(self, file: Path) -> Scenario:
        return read(file, self.changes, self.plugins, strict=self.strict)


def running(*, without: str = "") -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Show Typer a command with the options of `Running` in the place of its parameter `given`."""
    shared = {name: of for name, of in inspect.signature(Running).parameters.items() if name != without}
    hints = inspect.get_annotations(Running, eval_str=True)

    def spread(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def gathering(**values: Any) -> None:
            command(given=Running(**{name: values.pop(name) for name in shared}), **values)

        found = []
        for own in inspect.signature(command, eval_str=True).parameters.values():
            found += [of.replace(annotation=hints[of.name]) for of in shared.values()] if own.name == "given" else [own]
        gathering.__signature__ = inspect.Signature([of.replace(kind=of.KEYWORD_ONLY) for of in found])  # type: ignore[attr-defined]
        gathering.__annotations__ = {of.name: of.annotation for of in found}
        return gathering

    return spread


def read(file: Path, changes: Sequence[str] | None, plugins: Sequence[Path] | None, *, strict: bool) -> Scenario:
    """The scenario of a command. Raises: DsimError, where it is `strict` also for what has no effect."""
    from sim.scenario import load

    scenario = load(file, changes or (), plugins=plugins or ())
    if strict:
        refuse_notes([scenario])
    return scenario


def refuse_notes(scenarios: Iterable[Scenario]) -> None:
    """Raises: ScenarioErrors."""
    from sim.scenario.diagnostics import notes
    from sim.scenario.notes import refuse

    refuse(note for scenario in scenarios for note in notes(scenario))


def read_budget(replications: int | None, time: str | None) -> Budget:
    """How far runs may be added. Raises: DsimError."""
    from sim.core.units import UnitError, parse_duration
    from sim.experiment.checking import BUDGET_S, MOST_REPLICATIONS, Budget
    from sim.experiment.execution import check_plan

    check_plan(replications, None)
    if replications == 1:
        raise DsimError("--replications: got 1; must be at least 2, since one run says nothing of chance")
    try:
        seconds = BUDGET_S if time is None else parse_duration(time)
    except UnitError as error:
        raise DsimError(f"--budget: {error}; write e.g. --budget 60s") from error
    if seconds <= 0.0:
        raise DsimError(f"--budget: got {time}; must be above 0s, e.g. --budget 60s")
    return Budget(replications or MOST_REPLICATIONS, seconds)
