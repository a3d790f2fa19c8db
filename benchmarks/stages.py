"""How each stage of `dsim run` grows with the number of services: `python -m benchmarks.stages [SHAPE …]`.

Each shape is run with `--services` and with ten times as many. The table has the CPU time of the larger system, and in
brackets its ratio to that of the smaller one, which is 10 for a linear stage.
"""

import argparse
import gc
import io
import json
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from rich.console import Console

from sim.answer import Overview
from sim.answer.diagnosis import needs_reruns
from sim.engine import Simulation
from sim.experiment.results import build_results
from sim.experiment.running.execution import Experiment
from sim.experiment.store import save_results
from sim.scenario import load_text
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.findings import Findings
from sim.scenario.resolution.resolver import resolve
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.includes import read_document
from sim.ui.report import document, print_summary

Tree = dict[str, object]
GROWTH = 10
WORK = {"cpu": "1ms"}
RUN = {"duration": "2s", "warmup": "0s", "replications": 1}
"""Each service gets a few requests at any size, so that the number of events grows like the number of services."""


def system(services: Tree, entries: list[str], **sections: object) -> Tree:
    traffic = {f"to-{name}": {"to": name, "arrivals": "constant(2/s)"} for name in entries}
    return {"run": RUN, "services": services, "traffic": traffic, **sections}


def calling(*callees: str) -> Tree:
    return {"steps": [WORK, *({"call": callee} for callee in callees)]}


def names(count: int) -> list[str]:
    return [f"s{number}" for number in range(count)]


def independent(count: int) -> Tree:
    """Each service has its own traffic."""
    return system(dict.fromkeys(names(count), WORK), names(count))


def chain(count: int) -> Tree:
    """Each service calls the next one."""
    services = names(count)
    return system({name: calling(*services[at + 1 : at + 2]) for at, name in enumerate(services)}, ["s0"])


def tree(count: int) -> Tree:
    """Each service calls two others."""
    services = names(count)
    return system({name: calling(*services[2 * at + 1 : 2 * at + 3]) for at, name in enumerate(services)}, ["s0"])


def fan_out(count: int) -> Tree:
    """One service calls all others."""
    first, *others = names(count)
    return system({first: calling(*others), **dict.fromkeys(others, WORK)}, [first])


def shared_store(count: int) -> Tree:
    """All services write to one database."""
    return system(dict.fromkeys(names(count), calling("db.write")), names(count), stores={"db": "postgres"})


def own_stores(count: int) -> Tree:
    """Every fourth service is an application, which has its own database and cache."""
    applications = names(count // 4)
    services: Tree = {name: calling(f"{name}cache.get", f"{name}db.write") for name in applications}
    stores = {name + role: kind for name in applications for role, kind in (("db", "postgres"), ("cache", "redis"))}
    return system(services, applications, stores=stores)


def protected(count: int) -> Tree:
    """A tree with timeouts, retries, breakers and worker pools, in which a service crashes."""
    policy = {"timeout": "1min", "retry": {"attempts": 2}, "breaker": "gobreaker"}
    pool = {"instances": 2, "concurrency": {"threads": {"workers": 4}}}
    services = names(count)
    return system(
        {name: calling(*services[2 * at + 1 : 2 * at + 3]) | pool for at, name in enumerate(services)},
        ["s0"],
        defaults={"calls": policy},
        failures={"crash": {"at": "500ms", "for": "1s", "crash": ["s1-1", "s1-2"]}},
    )


def registered(count: int) -> Tree:
    """A tree whose services find each other through etcd."""
    return tree(count) | {"registry": "etcd"}


def queues(count: int) -> Tree:
    """Half of the services publish, each to a queue of its own, which one of the others consumes."""
    producers = names(count // 2)
    services: Tree = {"front": calling(*producers)}
    for name in producers:
        services[name] = {"steps": [{"publish": f"bus.{name}"}]}
        services[f"{name}worker"] = {**WORK, "consume": {f"bus.{name}": {}}}
    return system(services, ["front"], stores={"bus": {"rabbitmq": {"queues": {name: {} for name in producers}}}})


SHAPES = {
    shape.__name__: shape
    for shape in (independent, chain, tree, fan_out, shared_store, own_stores, protected, registered, queues)
}


def run_stages(scenario_tree: Tree, measure: Callable[[str], AbstractContextManager[None]]) -> None:
    """Do the work of `dsim run --out` and of `--json`, with each stage inside `measure(stage)`.

    The stage `loading` finds the parsed text in a cache, repeats validation and resolving, and checks the whole file.
    """
    text = json.dumps(scenario_tree, indent=1)
    with measure("parsing"):
        parsed = read_document(text, "stages.yaml", None).tree
    with measure("validation"):
        form = ScenarioForm.model_validate(parsed, context={"folder": None})
    with measure("resolving"):
        resolve(form, "baseline", Findings())
    with measure("loading"):
        scenario = load_text(text, "stages.yaml")
    with measure("notes"):
        scenario_notes(scenario)
    model = scenario.resolve("baseline")
    with measure("lowering"):
        simulation = Simulation(model)
    with measure("simulating"):
        run = simulation.run()
    simulation.tables.release_memory()
    with measure("summary"):
        results = build_results(scenario, Experiment([model], [run], None), 0.0)
    with measure("answer"):
        needs_reruns(results, "baseline", thorough=False)
        Overview(results).blocks()
    with measure("printing"):
        print_summary(results, Console(file=io.StringIO(), width=120))
    with measure("json"):
        document(results)
    with TemporaryDirectory() as folder, measure("saving"):
        save_results(results, Path(folder))


def cpu_times_s(scenario_tree: Tree) -> dict[str, float]:
    """Return the CPU time of each stage. Garbage is collected between runs, so that no stage pays for another."""
    times_s = {}

    @contextmanager
    def measure(stage: str) -> Iterator[None]:
        started_s = time.process_time()
        yield
        times_s[stage] = time.process_time() - started_s

    gc.collect()
    gc.disable()
    try:
        run_stages(scenario_tree, measure)
    finally:
        gc.enable()
    return times_s


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shapes", nargs="*", metavar="SHAPE", help=f"some of {', '.join(SHAPES)}")
    parser.add_argument("--services", type=int, default=100, help="the size of the smaller system")
    arguments = parser.parse_args()
    if unknown := set(arguments.shapes) - set(SHAPES):
        parser.error(f"there is no shape {', '.join(sorted(unknown))}")
    for number, name in enumerate(arguments.shapes or SHAPES):
        cpu_times_s(SHAPES[name](GROWTH))  # imports, and fills caches
        small, large = (cpu_times_s(SHAPES[name](factor * arguments.services)) for factor in (1, GROWTH))
        if number == 0:
            print(f"| shape | {' | '.join(large)} |\n{'| --- ' * (len(large) + 1)}|")
        cells = (f"{large[stage]:.2f} s ({large[stage] / small[stage]:.0f})" for stage in large)
        print(f"| {name} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
