"""Relations that every verdict must satisfy, on ordinary generated systems with background work, stores and faults.

python -m tests.experiment.verdicts.scorecard.relations 200        # prints each violation, and the rates
"""

import copy
import itertools
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

import sim
from sim.experiment.verdicts.scorecard.readings import read_variant
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, judge
from tests.validation.ordinary.systems import System, Tree, system, text_of

MIRRORED = {"better": "worse", "worse": "better"}
DEFAULT_RUNS, HIGHEST_RATE_PER_S = 5, 50
DAMAGES = ("slower requests", "slower jobs", "failing requests", "lost jobs")


def seeds_with_jobs(first: int = 0) -> Iterator[int]:
    """Yield the systems with a consumer and a low load. They are cheap, and their figures are the noisiest."""
    light = (seed for seed in itertools.count(first) if System(seed).rate <= HIGHEST_RATE_PER_S)
    return (seed for seed in light if "mailer" in system(seed)["services"])


def damaged(tree: Tree, damage: str) -> Tree:
    tree = copy.deepcopy(tree)
    web, mailer = tree["services"]["web"], tree["services"]["mailer"]
    if damage == "slower requests":
        web["steps"] = [*web["steps"], {"io": "250ms"}]
    elif damage == "failing requests":
        web["steps"] = [{"fail": "25%"}, *web["steps"]]
    else:
        work = mailer.pop("steps", None) or [{"io": mailer.pop("io")}]
        mailer.pop("fail", None)
        mailer["steps"] = [*work, {"io": "400ms"} if damage == "slower jobs" else {"fail": "100%"}]
    return tree


def with_unrelated_system(tree: Tree) -> Tree:
    """Add a slow report with its own machine, queue and users."""
    tree = copy.deepcopy(tree)
    alone = {"registry": "static", "calls": {}}
    tree["stores"]["exports"] = {"sqs": {"queues": {"files": {}}}}
    tree["services"]["reports"] = {**alone, "steps": [{"io": "300ms"}, {"publish": "exports.files"}]}
    tree["services"]["exporter"] = {**alone, "io": "900ms", "consume": {"exports.files": {}}}
    tree["traffic"]["analysts"] = {"to": "reports", "arrivals": "poisson(3/s)"}
    return tree


def run(tree: Tree, seed: int = 1) -> sim.Results:
    return sim.run(sim.load_text(text_of(tree), "system.yaml"), replications=DEFAULT_RUNS, seed=seed, workers=1)


def is_clearly_harmed(before: sim.Results, after: sim.Results) -> bool:
    """Return whether the table of flows shows one that fails far more, or takes twice as long without failing less."""
    old, new = (results.flows().loc["baseline"].query("offered > 0") for results in (before, after))
    both = old.index.intersection(new.index)
    old, new = old.loc[both], new.loc[both]
    lost = old.ok / old.offered - new.ok / new.offered
    return bool(((lost > 0.1) | ((lost >= 0.0) & (new.latency_mean_s > 2.0 * old.latency_mean_s + 0.01))).any())


def figures(verdict: OverallVerdict) -> dict[tuple[str, str], tuple[float, float, str]]:
    return {(one.flow, one.metric): (one.before, one.after, one.state) for one in verdict.cells if one.topic != "cost"}


@dataclass
class Outcome:
    """What one system showed. `checks` counts the relations that applied to it."""

    violations: list[str] = field(default_factory=list)
    checks: Counter[str] = field(default_factory=Counter)

    def check(self, relation: str, holds: bool, detail: object) -> None:
        self.checks[relation] += 1
        if not holds:
            self.violations.append(f"{relation}: {detail}")


def check_system(seed: int) -> Outcome:
    tree, damage, outcome = system(seed), DAMAGES[seed % len(DAMAGES)], Outcome()
    results = run(tree), run(damaged(tree, damage)), run(with_unrelated_system(damaged(tree, damage))), run(tree, 2)
    plain, worse, extended, again = (read_variant(one, "baseline") for one in results)
    forward, backward = judge(plain, worse), judge(worse, plain)
    if is_clearly_harmed(*results[:2]):
        outcome.check("harm is never equal or better", forward.word not in ("equal", "better"), forward)
        outcome.check("an obvious winner is decided", forward.word != "undecided", f"{damage}: {forward.text}")
    outcome.check("a swap mirrors", backward.word == MIRRORED.get(forward.word, forward.word), (forward, backward))
    if "chaos" not in tree:  # chaos draws its targets from all instances, so nothing is unrelated to it
        outcome.check("an unrelated system is no gain", not (added := judge(worse, extended)).gains, added)
        own, beside = figures(forward), figures(judge(plain, extended))
        changed = {key: (own[key], beside.get(key)) for key in own if own[key] != beside.get(key)}
        outcome.check("an unrelated system changes no cell", not changed, changed)
    itself = judge(plain, again)
    outcome.check("a design is no better than itself", itself.word in ("equal", "undecided"), itself.text)
    return outcome


def main(count: int, first: int = 0) -> None:
    checks, violations = Counter[str](), Counter[str]()
    for seed in itertools.islice(seeds_with_jobs(first), count):
        outcome = check_system(seed)
        checks += outcome.checks
        for violation in outcome.violations:
            print(f"system {seed}: {violation}", flush=True)
            violations[violation.partition(":")[0]] += 1
    for relation, total in checks.items():
        print(f"{relation}: violated in {violations[relation]} of {total}")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
