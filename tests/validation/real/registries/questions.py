"""Questions about Consul, etcd and Kubernetes, simulated and scored against the real programs.

    python -m tests.validation.real.registries.questions [--replications N] [NUMBER…]

`measured.json` has each question's method with the programs' versions, the figures of every real run, and the forecast
that dsim 0.7.0 made before the measurement. Only that first forecast is a score at first sight. `scoring.py`
has the rules.
"""

import argparse
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from math import inf
from pathlib import Path
from statistics import mean
from typing import NamedTuple

import sim
from tests.validation.real.registries.figures import READERS, Figures, Observation
from tests.validation.real.scoring import is_right, verdict

HERE = Path(__file__).parent
MEASURED = json.loads((HERE / "measured.json").read_text(encoding="utf-8"))["questions"]
KUBERNETES = [name for name in MEASURED if "kubernetes" in name]
CONSUL_AND_ETCD = [name for name in MEASURED if name not in KUBERNETES]
REPLICATIONS = 60
"""Enough for a standard error well below the tolerance, where a few runs decide the mean."""
Means = Mapping[str, Mapping[str, float]]
"""The mean of each figure, by design. It is infinite if the event did not happen in some run."""


class Score(NamedTuple):
    wrong_figures: list[str]
    figures: int
    wrong_verdicts: list[str]
    verdicts: int

    def __str__(self) -> str:
        figures, verdicts = self.figures - len(self.wrong_figures), self.verdicts - len(self.wrong_verdicts)
        return f"{figures} of {self.figures} figures and {verdicts} of {self.verdicts} verdicts are right"


def mean_or_never(values: Iterable[float | None]) -> float:
    return mean(inf if value is None else value for value in values)


def measured(name: str) -> Means:
    return {
        design: {figure: mean_or_never(found["runs"]) for figure, found in figures.items()}
        for design, figures in MEASURED[name]["designs"].items()
    }


def first_forecast(name: str) -> Means:
    return {
        design: {figure: mean_or_never([found["first_forecast"]]) for figure, found in figures.items()}
        for design, figures in MEASURED[name]["designs"].items()
    }


def simulated_runs(name: str, replications: int) -> Iterator[tuple[str, Figures]]:
    """Yield the design and the figures of each run. The only design of a question is called `only`."""
    number = int(name[:2])
    needs_requests = any("failed_pct" in figures for figures in MEASURED[name]["designs"].values())
    settings = {"run.replications": replications} | ({"run.record": "all"} if needs_requests else {})
    scenario = sim.load(HERE / "scenarios" / f"{name}.yaml", settings)
    results = sim.run(scenario, workers=1)
    requests = results.requests() if needs_requests else None
    caller = "source:users" if name in KUBERNETES else "web-1"
    for design, logs in results.control().groupby("variant", observed=True):
        model = scenario.resolve(str(design))
        instances = next(tuple(one.name for one in api.instances) for api in model.services if api.name == "api")
        for replication, log in logs.groupby("replication"):
            own = None
            if requests is not None:
                own = requests[(requests.variant == design) & (requests.replication == replication)]
            figures = READERS[number](Observation(log, own, caller, instances, model.run.duration_s))
            yield "only" if "only" in MEASURED[name]["designs"] else str(design), figures


@cache
def simulated(name: str, replications: int = REPLICATIONS) -> Means:
    runs = list(simulated_runs(name, replications))
    return {
        design: {figure: mean_or_never(run[figure] for own, run in runs if own == design) for figure in figures}
        for design, figures in MEASURED[name]["designs"].items()
    }


def score(forecasts: Mapping[str, Means]) -> Score:
    """Score the forecasts of some questions, by name."""
    figures = {
        f"{name[:2]} {design} {figure}": is_right(figure, forecast[design][figure], real)
        for name, forecast in forecasts.items()
        for design, means in measured(name).items()
        for figure, real in means.items()
    }
    compared = [name for name, forecast in forecasts.items() if len(forecast) == 2]
    wrong_verdicts = [name for name in compared if verdict(forecasts[name]) != verdict(measured(name))]
    return Score([label for label, right in figures.items() if not right], len(figures), wrong_verdicts, len(compared))


def print_table(names: Sequence[str], replications: int) -> None:
    def cell(figure: str, forecast: float, real: float) -> str:
        return f"{forecast:.1f}".replace("inf", "never") + ("" if is_right(figure, forecast, real) else " (miss)")

    print("| question | design | figure | real | first forecast | now |\n| --- | --- | --- | --- | --- | --- |")
    for name in names:
        real, first, now = measured(name), first_forecast(name), simulated(name, replications)
        for design, means in real.items():
            for figure, value in means.items():
                cells = " | ".join(cell(figure, one[design][figure], value) for one in (real, first, now))
                print(f"| {name} | {design} | {figure} | {cells} |", flush=True)
        if len(real) == 2:
            print(f"| {name} | | verdict | {verdict(real)} | {verdict(first)} | {verdict(now)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("numbers", nargs="*", type=int, help="the questions; by default all")
    parser.add_argument("--replications", type=int, default=REPLICATIONS)
    arguments = parser.parse_args()
    chosen = [name for name in MEASURED if not arguments.numbers or int(name[:2]) in arguments.numbers]
    print_table(chosen, arguments.replications)
    for title, group in ("Consul and etcd", CONSUL_AND_ETCD), ("Kubernetes", KUBERNETES):
        if names := [name for name in chosen if name in group]:
            print(f"\n{title}, at first sight: {score({name: first_forecast(name) for name in names})}")
            print(f"{title}, now: {score({name: simulated(name, arguments.replications) for name in names})}")


if __name__ == "__main__":
    main()
