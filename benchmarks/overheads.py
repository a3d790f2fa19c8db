"""Rank commands and Python calls by their CPU time over that of their simulation: `python -m benchmarks.overheads`.

Each case runs on a system of `--services` and on one of ten times that size, in this process and with one worker. Its
simulation is what it simulates itself, plus the runs whose results it reads. If it has neither, the plain runs of the
scenario count instead. A plot includes its drawing. Imports do not count, because each case first runs once unmeasured.

Left out are what waits for a user or a client (`play`, `mcp`), what needs another program or a download (`maelstrom`,
`site`), and the grading of challenges, which have a fixed size.
"""

import argparse
import gc
import io
import os
import pickle
import re
import shlex
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, field, replace
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple
from unittest.mock import patch

import yaml
from matplotlib import pyplot
from rich.console import Console

import sim
from benchmarks.stages import GROWTH, Tree, calling, names
from sim.engine import Simulation
from sim.importers.loadtests.stage import Stage
from sim.ui.cli.commands import build_app

TEAM = 5
REFUSED = 2
LIMIT_S = 8.0
"""The CPU time after which a case is stopped. Its time is then shown with `>`."""
CASES = """
dsim run shop.yaml --variant today
dsim run shop.yaml --variant today --full --no-reruns
dsim run shop.yaml --variant today --json --no-reruns
dsim compare shop.yaml --out NEW
dsim check shop.yaml --replications 2
dsim sweep shop.yaml --variant today --over services.s0.instances=2..3
dsim capacity shop.yaml "p99 < 1s" --variant today --budget 8runs
dsim advise shop.yaml "p99 < 1s" --vary services.s0.instances=1..3 --replications 2 --budget 26runs
dsim break shop.yaml --replications 1 --budget 13runs
dsim rank shop.yaml p50 --budget 12runs
dsim lint shop.yaml --variant today --budget 4runs
dsim report shop.yaml --out NEW.html
dsim explain shop.yaml
dsim diff shop.yaml --variant faster
dsim states shop.yaml --variant today --years 1 --replications 2
dsim fit TRACES --out NEW.yaml
dsim verify shop.yaml TRACES --variant today
dsim format shop.yaml --check
dsim upgrade shop.yaml --check
dsim new NEW --from shop.yaml
dsim list .
dsim schema
dsim challenge
scenario = sim.load("shop.yaml")
scenario.changed({"services.s0.instances": 3})
sim.load_text(Path("shop.yaml").read_text(), "shop.yaml")
sim.structure(scenario).to_dict()
sim.explain(scenario).to_dict()
sim.diff(scenario, variant="faster")
sim.format("shop.yaml", check=True)
sim.upgrade("shop.yaml", check=True)
sim.new("NEW", "shop.yaml")
sim.list(".")
sim.schema()
sim.states(scenario, years=1, replications=2).to_frame()
sim.check(scenario, replications=2)
sim.follow(scenario, lambda series: None)
live = sim.start(scenario); [live.advance("1s") for _ in range(20)]; live.finish()
results = sim.run(scenario)
str(results)
results.only(["today"]).fates(), results.unstable(), results.violations()
results.more(1)
results.summary()
results.flows()
results.resources()
results.control()
results.registry()
results.events("today")
results.to_networkx("today")
results.network_graph("today")
results.availability()
results.downtime()
results.burn_rate()
saved = "NEW"; results.save(saved)
sim.load_results(saved)
sim.run(scenario.changed({"run.record": "all"})).requests()
comparison = sim.compare(results)
str(comparison), comparison.scorecard(), comparison.to_frame()
sim.why(results)
sim.check_prediction(results, "p50", "10ms", variant="today")
sim.report(results, "NEW.html")
sim.report.document(results)
sim.report.results_html(results)
sim.report.print_summary(results, console)
sim.report.comparison_document(results, comparison)
sim.report.comparison_html(comparison)
sim.report.print_comparison(results, comparison, console)
results.plot.answer()
results.plot.availability()
results.plot.elections()
results.plot.forest()
results.plot.lag()
results.plot.latency_ccdf()
results.plot.network()
results.plot.overview()
results.plot.system()
results.plot.time_series()
results.plot.views()
results.select().table()
results.select(service="*").table(every="5s")
results.select(resource="*").table()
results.select(call="*").table()
results.select().plot()
results.select().compare()
results.select().downtime_by_cause()
results.select().plot_downtime()
results.select(source="to-s0").plot_periods()
results.select().breakdown().table()
results.select().breakdown().failures()
results.select(source="to-s0").breakdown().plot()
results.select(source="to-s0").waterfall(variant="today")
results.select().plot_network("today")
sweep = sim.sweep(scenario, {"services.s0.instances": [2, 3]}, replications=1)
sweep.to_frame()
sweep.plot()
swept = "NEW"; sweep.save(swept)
sim.load_sweep(swept)
sweep.select().table()
sweep.select().compare()
sweep.select().breakdown().table()
capacity = sim.capacity(scenario, "p99 < 1s", variants=["today"], budget=8)
capacity.summary(), capacity.curve(), sim.report.capacity_document(capacity)
sim.least(scenario, "p99 < 1s", "services.s0.instances=1..3", budget=8)
advice = sim.advise(scenario, "p99 < 1s", "services.s0.instances=1..3", replications=2, budget=26)
advice.to_frame(), advice.save("NEW.yaml"), advice.plot()
points = sim.break_(scenario, replications=1, budget=13)
points.to_frame(), points.screening_frame(), points.save("NEW"), points.plot()
ranking = sim.rank(scenario, "p50", budget=12)
ranking.to_frame(), ranking.plot()
sim.lint(scenario, variant="today", budget="4runs")
traced = sim.trace(scenario, "today"); traced.requests, traced.spans
traces = "NEW.jsonl"; dsim("trace", "shop.yaml", "--variant", "today", "--out", traces)
fit = sim.fit(traces)
fit.summary(), fit.save("NEW.yaml")
sim.verify(scenario, traces, variant="today").summary()
sim.calibrate(scenario, Stage(source="test", duration_s=20.0, rate_per_s=10.0, mean_s=0.02)).summary()
""".strip().splitlines()
"""The commands and statements. NEW is a path that does not exist yet. Statements can use what others assign."""
ASSIGNING = {case.partition(" = ")[0]: case for case in CASES if re.match(r"\w+ = ", case)}


def shop(services: int) -> Tree:
    """Return teams of five services, each with its traffic and its queue, in three zones.

    The first team registers with etcd, and one of its instances crashes.
    """
    described: Tree = {}
    fronts = names(services)[::TEAM]
    for at, front in enumerate(fronts):
        _, search, orders, stock, worker = names(services)[TEAM * at : TEAM * (at + 1)]
        team = {
            front: calling(search, orders),
            search: calling(f"s{TEAM * (at // 2) + 3}"),
            orders: {"steps": [{"call": "db.write"}, {"call": stock}, {"publish": f"bus.{front}"}]},
            stock: {"cpu": "exponential(4ms)"},
            worker: {"cpu": "2ms", "consume": {f"bus.{front}": {}}},
        }
        common = {"instances": 2, "nodes": "pool"} | ({"registry": "none"} if at else {})
        described |= {name: keys | common for name, keys in team.items()}
    slo = {"availability": "99%"}
    return {
        "run": {"duration": "20s", "warmup": "2s", "replications": 2, "long_run": "none"},
        "nodes": {"pool": {"count": services, "cores": 2, "zones": ["a", "b", "c"]}},
        "network": {"across_zones": {"latency": "1ms", "bandwidth": "1Gbps"}},
        "registry": "etcd",
        "defaults": {"calls": {"timeout": "500ms", "retry": {"attempts": 2}}},
        "stores": {"db": "postgres", "bus": {"rabbitmq": {"queues": {front: {} for front in fronts}}}},
        "services": described,
        "traffic": {f"to-{front}": {"to": front, "arrivals": "poisson(10/s)", "slo": dict(slo)} for front in fronts},
        "failures": {"crash": {"at": "8s", "for": "3s", "crash": "s3-1"}},
        "variants": {"today": {}, "faster": {"services.s3.cpu": "exponential(2ms)"}},
        "expect": ["p50 < 1s"],
    }


class Cost(NamedTuple):
    total_s: float
    simulation_s: float
    is_stopped: bool = False

    @property
    def ratio(self) -> float:
        return self.total_s / self.simulation_s

    def __str__(self) -> str:
        return f"{'>' if self.is_stopped else ''}{self.total_s:.2f} s ({self.ratio:.1f})"


class TooSlow(BaseException):
    """Stops a case at `LIMIT_S`."""


@contextmanager
def timing_simulation() -> Iterator[list[float]]:
    """Yield a list that receives the CPU time of each outermost call that builds or advances a simulation."""
    times_s: list[float] = []
    depth = 0

    def timed(method: Callable[..., Any]) -> Callable[..., Any]:
        def call(*arguments: Any, **keywords: Any) -> Any:
            nonlocal depth
            depth, started_s = depth + 1, time.process_time()
            try:
                return method(*arguments, **keywords)
            finally:
                depth -= 1
                times_s.append(0.0 if depth else time.process_time() - started_s)

        return call

    with ExitStack() as patches:
        for name in ("__init__", "run", "_advance"):
            patches.enter_context(patch.object(Simulation, name, timed(getattr(Simulation, name))))
        yield times_s


@dataclass
class Bench:
    """Measures cases on one system, in the current folder."""

    text: str
    values: dict[str, Any] = field(default_factory=dict)
    costs: dict[str, Cost] = field(default_factory=dict)
    numbers: Iterator[int] = field(default_factory=count)

    def cost(self, case: str) -> Cost:
        """Return the cost of a case, after running those whose values it uses."""
        if case not in self.costs:
            used = {"traces"} if "TRACES" in case else set(re.findall(r"(?<![\w.\"])\w+", case)) & set(ASSIGNING)
            if case.startswith("dsim"):
                used &= {"traces"}
            inputs = {name: self.cost(ASSIGNING[name]) for name in sorted(used) if ASSIGNING[name] != case}
            read_s = max((cost.simulation_s for name, cost in inputs.items() if name != "scenario"), default=0.0)
            own = self.costs[case] = self._measure(case)  # the plain runs may need its value
            needed_s = own.simulation_s + read_s or self.cost(ASSIGNING["results"]).simulation_s
            self.costs[case] = own._replace(simulation_s=needed_s)
        return self.costs[case]

    def _measure(self, case: str) -> Cost:
        number = next(self.numbers)
        Path("shop.yaml").write_text(f"# {number}\n{self.text}", encoding="utf-8")  # a new text is in no cache
        if results := self.values.get("results"):  # and neither are new runs
            self.values["results"] = replace(results, runs=pickle.loads(pickle.dumps(results.runs)), causes={})
        code = case.replace("NEW", f"new{number}").replace("TRACES", self.values.get("traces", ""))
        gc.collect()
        with timing_simulation() as times_s, redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            started_s, is_stopped = time.process_time(), False
            signal.setitimer(signal.ITIMER_PROF, 0.0 if case in ASSIGNING.values() else LIMIT_S)
            try:
                self._execute(code)
            except TooSlow:
                is_stopped = True
            finally:
                signal.setitimer(signal.ITIMER_PROF, 0.0)
            return Cost(time.process_time() - started_s, sum(times_s), is_stopped)

    def _execute(self, code: str) -> None:
        known = {"sim": sim, "dsim": dsim, "Path": Path, "Stage": Stage, "console": Console(width=120)}
        if code.startswith("dsim"):
            dsim(*shlex.split(code)[1:])
        elif ".plot" in code or ".waterfall" in code:
            value = eval(code, known, self.values)
            (value[-1] if isinstance(value, tuple) else value).savefig(io.BytesIO(), format="png")
            pyplot.close("all")
        else:
            exec(code, known | self.values, self.values)


def dsim(*arguments: str) -> None:
    if build_app(arguments[0])(arguments, standalone_mode=False) == REFUSED:
        sys.exit(f"dsim {shlex.join(arguments)} was refused; run it to see why")


def measure(cases: list[str], services: int) -> dict[str, Cost]:
    bench = Bench(yaml.safe_dump(shop(services), sort_keys=False, default_flow_style=None))
    with TemporaryDirectory() as folder, chdir(folder):
        return {case: bench.cost(case) for case in cases}


def stop_case(number: int, frame: object) -> None:
    raise TooSlow


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("texts", nargs="*", metavar="TEXT", help="measure only the cases that contain one of these")
    parser.add_argument(
        "--services", type=int, default=TEAM, help=f"the size of the smaller system, a multiple of {TEAM}"
    )
    arguments = parser.parse_args()
    if not (cases := [case for case in CASES if any(text in case for text in arguments.texts or [""])]):
        parser.error("no case contains such a text")
    os.environ["DSIM_STORE"] = "off"
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # one core gives one worker
    signal.signal(signal.SIGPROF, stop_case)
    sizes = arguments.services, GROWTH * arguments.services
    _, *columns = (measure(cases, services) for services in (TEAM, *sizes))
    print(f"| CPU time (over simulation) | {' | '.join(f'{size} services' for size in sizes)} |\n{'| --- ' * 3}|")
    for case in sorted(cases, key=lambda case: -columns[-1][case].ratio):
        print(f"| `{case}` | {' | '.join(str(column[case]) for column in columns)} |")


if __name__ == "__main__":
    main()
