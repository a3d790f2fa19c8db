"""Systems with a known truth, for traces to be fitted: loops, choices, fan-outs, retries, queues, threads and pools.

python -m tests.importers.fitting.systems 1 50      # seeds; prints what the fit gets wrong
"""

import random
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import sim
from sim.importers.fitting.fit import Fit
from sim.importers.telemetry.export import encode_otlp
from sim.scenario import Scenario
from tests.validation.ordinary.systems import Tree, text_of

RATE = 40
BUSY = 0.5
"""Of the one service that has few threads."""


def system(seed: int) -> Tree:
    dice = random.Random(f"traced {seed}")
    names = ["web", *dice.sample(["cart", "stock", "users", "search", "prices", "ads"], dice.randint(2, 5))]

    def time(most_ms: int) -> Any:
        mean = f"{dice.randint(1, most_ms)}ms"
        return dice.choice(
            [f"exponential({mean})", {"lognormal": {"mean": mean, "cv": 0.6}}, {"gamma": {"mean": mean, "cv": 0.4}}]
        )

    def steps(callees: list[str]) -> Iterator[Any]:
        while callees:
            call, how = {"call": callees.pop()}, dice.randrange(7)
            if how == 0:
                yield {"repeat": {"times": dice.choice([3, "2..6"]), "steps": [call]}}
            elif how == 1:
                yield {"choose": [{"weight": 1, "steps": [call]}, {"weight": dice.randint(1, 4), "steps": []}]}
            elif how == 2:
                yield {"parallel": {"times": 3, "of": [call]}}
            elif how == 3 and callees:
                yield {"parallel": [call, {"call": callees.pop()}]}
            elif how == 4 and callees:
                yield {"choose": [{"weight": 2, "steps": [call]}, {"weight": 1, "steps": [{"call": callees.pop()}]}]}
            else:
                yield call

    below: dict[str, list[str]] = {name: [] for name in names}
    for number, name in enumerate(names[1:], 1):
        below[dice.choice(names[: min(number, 2)])].append(name)
    services: Tree = {
        name: {"instances": dice.choice([1, 1, 2, 3]), "steps": [{"io": time(5 if called else 30)}, *steps(called[:])]}
        for name, called in below.items()
    }
    leaves = [name for name in names if not below[name]]
    tree = {
        "scenario": f"system-{seed}",
        "run": {"duration": "60s", "warmup": "2s", "seed": seed},
        "network": {"same_zone": {"latency": dice.choice(["0.2ms", {"lognormal": {"mean": "0.5ms", "cv": 0.3}}])}},
        "services": services,
        "traffic": {"main": {"to": "web", "from": {"zone": "default"}, "arrivals": f"poisson({RATE}/s)"}},
    }
    if dice.random() < 0.5:
        flaky = dice.choice(leaves)
        services[flaky]["steps"].append({"fail": "5%"})
        caller = next(name for name in names if flaky in below[name])
        services[caller]["calls"] = {flaky: {"retry": {"attempts": 3, "backoff": "10ms"}}}
    if dice.random() < 0.3:
        tree["stores"] = {"jobs": {"rabbitmq": {"queues": {"mail": {}}}}}
        services["web"]["steps"].append({"publish": "jobs.mail"})
        services["mailer"] = {"io": time(30), "consume": {"jobs.mail": {}}}
    if dice.random() < 0.7:
        _limit(tree, dice.choice(leaves), dice.randint(1, 4))
    return tree


def _limit(tree: Tree, name: str, workers: int) -> None:
    """So few threads, and so much work, that they are half busy."""
    service, per_s = tree["services"][name], sim.explain(load(tree)).endpoint(f"{name}.main").rate_per_s
    service["steps"][0] = {"io": f"exponential({1000 * BUSY * workers * service['instances'] / per_s:.3g}ms)"}
    service["concurrency"] = {"threads": {"workers": workers}}


def load(tree: Tree, changes: dict[str, str] | None = None) -> Scenario:
    return sim.load_text(text_of(tree), "system.yaml", changes or {})


def traces_of(scenario: Scenario, file: Path, one_in: int = 1) -> Path:
    model = scenario.resolve(scenario.baseline)
    file.write_bytes(encode_otlp(sim.trace(scenario, from_s=model.run.warmup_s, one_in=one_in), model, file)[0])
    return file


def fitted(scenario: Scenario) -> Fit:
    with TemporaryDirectory() as folder:
        return sim.fit(traces_of(scenario, Path(folder) / "traces.jsonl"))


def mistakes(tree: Tree, found: Fit) -> Iterator[str]:
    """Where the fitted scenario is not the true one: in its parts, and in what it says of a higher load."""
    truth = load(tree)
    true_model, model = truth.resolve("baseline"), found.scenario.resolve("baseline")
    was, now = sim.explain(truth), sim.explain(found.scenario)
    services = {service.name: service for service in model.services}
    for service in (candidate for candidate in true_model.services if candidate.name in tree["services"]):
        if service.name not in services:
            yield f"{service.name} is missing"
            continue
        other, name = services[service.name], f"{service.name}.main"
        if (other.concurrency, len(other.instances)) != (service.concurrency, len(service.instances)):
            yield f"{service.name}: {len(other.instances)} × {other.concurrency}"
        visits = sum(was.endpoint(name).visits.values()), sum(now.endpoint(name).visits.values())
        if abs(visits[1] - visits[0]) > 0.03 * visits[0] + 0.06 * visits[0] ** 0.5:
            yield f"{name}: {visits[1]:.3f} visits a request, not {visits[0]:.3f}"
    if extra := services.keys() - {*tree["services"], "broker"} or ["a limit of calls"] * ("fixed" in found.text):
        yield f"there is no {extra}"
    if ("retry: {attempts: 3, backoff: 10ms}" in found.text) != (
        "retry" in text_of(tree)
    ) and "attempts: 2, b" not in found.text:
        yield "the retry is wrong"
    if _at_a_higher_load(tree, found, "200s"):  # so short a run may differ by chance; a long one decides
        yield from _at_a_higher_load(tree, found, "2000s")


def _at_a_higher_load(tree: Tree, found: Fit, duration: str) -> list[str]:
    more = {"traffic.main.arrivals": f"poisson({1.25 * RATE}/s)", "run.duration": duration, "run.replications": "1"}
    scenarios = load(tree, more), found.changed({key.replace("main", "web"): value for key, value in more.items()})
    true_run, run = (
        sim.run(scenario, workers=1).runs[0].scope("endpoint", "web.main").latency for scenario in scenarios
    )
    return [
        f"p{100 * q:g} at a higher load: {run.quantile_s(q):.4f} s, not {true_run.quantile_s(q):.4f} s"
        for q, most in ((0.5, 0.15), (0.99, 0.25))
        if abs(run.quantile_s(q) / true_run.quantile_s(q) - 1.0) > most
    ]


if __name__ == "__main__":
    for seed in range(int(sys.argv[1]), int(sys.argv[2]) + 1):
        print(seed, *mistakes(system(seed), fitted(load(system(seed)))), sep="  ", flush=True)
