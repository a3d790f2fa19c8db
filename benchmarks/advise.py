"""Compare `dsim advise` with the optimum, with random search and with sizing for 70 % CPU, on generated systems.

    python -m benchmarks.advise [SYSTEMS]

The optimum is that of an exhaustive sweep: the cheapest design for which the claim holds on `SWEEP_RUNS` runs.
Designs are tried in the order of their cost, and those with an overloaded service are skipped,
which gives the same result sooner.
"""

import math
import sys
from dataclasses import dataclass
from itertools import product

import numpy as np

import sim
from sim.experiment.verdicts.judging import judge_claim
from sim.scenario import Scenario
from sim.scenario.sections.expectations import parse_claims

MAX_INSTANCES, SWEEP_RUNS, CHECK_RUNS, CHECK_SEED = 16, 10, 40, 777
Counts = tuple[int, ...]


@dataclass
class GeneratedSystem:
    """Three services in a chain with different CPU times and sizes; in every second one, an instance crashes."""

    scenario: Scenario
    claim: str
    cores: list[int]
    needed: list[float]
    """The number of instances that each service keeps busy."""

    def cost(self, counts: Counts) -> int:
        return sum(count * cores for count, cores in zip(counts, self.cores, strict=True))

    def status(self, counts: Counts, runs: int, seed: int = 1) -> str:
        """Return whether the claim `holds`, `fails` or is `undecided` for a design."""
        changed = self.scenario.changed({f"services.s{n}.instances": count for n, count in enumerate(counts)})
        results = sim.run(changed, replications=runs, seed=seed, workers=1)
        return judge_claim(results, parse_claims(self.claim)[0], "baseline").status

    def passes(self, counts: Counts, runs: int) -> bool:
        keeps_up = all(count > needed for count, needed in zip(counts, self.needed, strict=True))
        return keeps_up and self.status(counts, runs) == "holds"


def generate(seed: int) -> GeneratedSystem:
    random = np.random.default_rng(seed)
    rate, cores = 100, random.choice([1, 1, 2], 3).tolist()
    cpu_ms = [round(random.uniform(1.5, 6.0) * size * 1000 / rate) for size in cores]
    lines = ["run: {duration: 60s, warmup: 5s}", "defaults: {calls: {balance: round_robin}}", "services:"]
    for n in range(3):
        call = f", {{call: s{n + 1}, retry: {{attempts: 3}}}}" if n < 2 else ""
        lines.append(
            f"  s{n}: {{instances: 12, cores: {cores[n]}, steps: [{{cpu: exponential({cpu_ms[n]}ms)}}{call}]}}"
        )
    lines.append(f"traffic: {{users: {{to: s0, arrivals: poisson({rate}/s)}}}}")
    if seed % 2:
        lines.append("failures: {crash: {at: 20s, crash: s1-1, for: 20s}}")
    unloaded_p99_ms = np.quantile(random.exponential(cpu_ms, (20_000, 3)).sum(axis=1), 0.99)
    claim = f"p99 < {round(unloaded_p99_ms * random.uniform(1.6, 2.8))}ms"
    needed = [rate * ms / 1000 / size for ms, size in zip(cpu_ms, cores, strict=True)]
    return GeneratedSystem(sim.load_text("\n".join(lines), f"generated-{seed}.yaml"), claim, cores, needed)


def optimum(system: GeneratedSystem, designs: list[Counts]) -> int:
    """Return the cost of the cheapest design that passes. A design needs no run if one of its services fails alone."""
    least = []
    for n in range(3):
        others_large = (
            (*[MAX_INSTANCES] * n, count, *[MAX_INSTANCES] * (2 - n)) for count in range(1, MAX_INSTANCES + 1)
        )
        least.append(next(counts[n] for counts in others_large if system.passes(counts, SWEEP_RUNS)))
    possible = sorted((d for d in designs if all(a >= b for a, b in zip(d, least, strict=True))), key=system.cost)
    return next(system.cost(d) for d in possible if system.status(d, 2) != "fails" and system.passes(d, SWEEP_RUNS))


def random_search(system: GeneratedSystem, designs: list[Counts], budget: int, seed: int) -> float:
    """Return the lowest cost of the random designs that pass, if each takes four runs of the budget."""
    drawn = [designs[index] for index in np.random.default_rng(seed).choice(len(designs), budget // 4, replace=False)]
    return next((system.cost(d) for d in sorted(drawn, key=system.cost) if system.passes(d, 4)), math.inf)


def main(systems: int) -> None:
    designs: list[Counts] = list(product(range(1, MAX_INSTANCES + 1), repeat=3))
    print(f"An exhaustive sweep takes {len(designs) * SWEEP_RUNS:,} runs. Costs are in cores.")
    print("seed  optimum  advise  runs  on fresh runs  random  70 % rule  on fresh runs")
    for seed in range(1, systems + 1):
        system = generate(seed)
        advice = sim.advise(system.scenario, system.claim, f"services.*.instances=1..{MAX_INSTANCES}", workers=1)
        assert advice.best is not None, advice.sentences
        best = tuple(int(advice.best.changes.get(f"services.s{n}.instances", 12)) for n in range(3))
        rule = tuple(math.ceil(needed / 0.7) for needed in system.needed)
        print(
            f"{seed:4} {optimum(system, designs):8} {system.cost(best):7} {advice.runs:5} "
            f"{system.status(best, CHECK_RUNS, CHECK_SEED):>14} {random_search(system, designs, advice.runs, seed):7} "
            f"{system.cost(rule):10} {system.status(rule, SWEEP_RUNS, CHECK_SEED):>14}",
            flush=True,
        )


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 20)
