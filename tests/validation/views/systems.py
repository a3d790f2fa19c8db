"""The results on which all views must agree: shortened gallery scenarios, and generated systems.

python -m tests.validation.views.systems 7        # prints system 7
"""

import random
import sys

import yaml

import sim
from sim.scenario import Scenario
from tests.validation.gallery.gallery import FOLDER
from tests.validation.gallery.gallery import NAMES as GALLERY
from tests.validation.ordinary import systems as ordinary
from tests.validation.ordinary.systems import Tree, text_of
from tests.validation.views.cells import Case

SEEDS = range(1, 101)
NAMES = [*(f"system-{seed}" for seed in SEEDS), *GALLERY]
REPLICATIONS = 3
SHORT_RUN = {"run.duration": "8s", "run.warmup": "1s", "run.window": "1s", "run.drain": "2s"}
CLAIMS = ["errors < 5%", "availability > 90%", "mean < 50ms", "p50 < 50ms", "p99_ok < 1s", "throughput > 5/s"]


def system(seed: int) -> Tree:
    """Return a system with two variants, a fault, and claims about its traffic class `users`."""
    dice = random.Random(f"views {seed}")
    tree = _sampled_system(dice) if seed % 10 == 0 else _ordinary_system(seed, dice)
    tree["variants"] = {"today": {}, "changed": dice.choice(({"run.load": "130%"}, {"traffic.users.timeout": "60ms"}))}
    late_s = 400.0 if seed % 10 == 0 else 4.5
    tree["expect"] = [f"users.{claim}" for claim in CLAIMS]
    tree["expect"] += [{"that": f"users.{claim}", "after": f"{late_s}s"} for claim in CLAIMS]
    return tree | {"scenario": f"system-{seed}"}


def _ordinary_system(seed: int, dice: random.Random) -> Tree:
    """Return an ordinary system whose runs differ in size, because faults strike closed loops at random times."""
    tree = ordinary.system(seed)
    tree["run"] = {"duration": "10s", "warmup": "1s", "window": "1s", "drain": "3s", "record": "all", "load": "40%"}
    users, web = tree["traffic"]["users"], tree["services"]["web"]
    if seed % 2:
        users["arrivals"] = {"closed": {"users": dice.choice((10, 20)), "think": "exponential(300ms)"}}
    if seed % 4 == 0 and "instances" in web:
        web["autoscale"] = {"kubernetes": {"min": web["instances"], "max": web["instances"] + 2, "cpu": "5%"}}
    fault: Tree = {"crash": {"instance": "web-1"}, "mtbf": "exponential(4s)", "mttr": "exponential(1s)"}
    if seed % 6 == 1:  # users hang on the paused instance until the end
        users.pop("timeout", None)
        fault = {"pause": {"instance": "web-1"}, "at": "5.3s", "for": "1h"}
    tree.setdefault("failures", {})["trouble"] = fault
    return tree


def _sampled_system(dice: random.Random) -> Tree:
    """Return a small system that runs long enough for its steady periods to be sampled."""
    arrivals = dice.choice(("poisson(60/s)", {"closed": {"users": 30, "think": "exponential(500ms)"}}))
    return {
        "run": {"duration": "20min", "warmup": "10s", "window": "1min", "sampling": "always"},
        "services": {"web": {"instances": 2, "cpu": f"exponential({dice.randint(2, 6)}ms)"}},
        "traffic": {"users": {"to": "web", "arrivals": arrivals, "timeout": "1s"}},
        "failures": {"trouble": {"crash": "web-1", "at": f"{dice.randint(700, 800)}.5s", "for": "20s"}},
    }


def _shortened(name: str) -> Scenario:
    """Return a gallery scenario with a short run, and without the events that it would not reach."""
    path = FOLDER / f"{name}.yaml"
    try:
        return sim.load(path, SHORT_RUN)
    except sim.DsimError:
        events = [key for key in ("failures", "rollouts") if key in yaml.safe_load(path.read_text(encoding="utf-8"))]
        return sim.load(path, SHORT_RUN | dict.fromkeys(events))


def case(name: str) -> Case:
    """Simulate one of `NAMES`. Of a gallery scenario, the first and the last variant run."""
    if name in GALLERY:
        scenario = _shortened(name)
        variants = list(dict.fromkeys([scenario.variants[0], scenario.variants[-1]]))
        return Case(name, scenario, sim.run(scenario, variants=variants, replications=2, workers=1))
    scenario = sim.load_text(text_of(system(int(name.removeprefix("system-")))), f"{name}.yaml")
    return Case(name, scenario, sim.run(scenario, replications=REPLICATIONS, workers=1))


if __name__ == "__main__":
    print(text_of(system(int(sys.argv[1]))))
