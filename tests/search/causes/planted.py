"""Score explanations on generated systems with planted causes: `python -m tests.search.causes.planted COUNT FIRST`."""

import json
import sys
from collections import Counter
from random import Random
from statistics import fmean
from typing import NamedTuple

import sim
from sim.answer.causes.cause import RootCause
from sim.answer.causes.harm import Harm, find_harm
from sim.answer.findings.queues import summarize_queues
from tests.search.causes.chain_checks import check_events, check_fixes
from tests.search.causes.plants import PLANTS, Site, threads

MECHANISMS = sorted(PLANTS)
PAIRS, DECOYS = 0.3, 0.6
MATERIAL = 0.2
"""A cause of a pair must be named if it does this share of their joint harm on its own."""


def system(seed: int, kinds: list[str | None]) -> tuple[dict, list[Site]]:
    """Return a system of 5 to 20 services with two traffic classes, and a plant of each kind that is not None."""
    dice = Random(seed)
    names, rate = [f"s{number:02}" for number in range(dice.randint(4, 19))], dice.randint(40, 70)
    callers = {
        name: dice.choice(names[: min(number, len(names) - 2, 6)]) for number, name in enumerate(names) if number
    }
    services = {"ads": {"instances": 2, "io": "2ms"}}
    for name in names:
        calls = [{"call": callee} for callee, caller in callers.items() if caller == name]
        own = [{"cpu": f"exponential({dice.choice((0.3, 1))}ms)"}, {"io": f"exponential({dice.choice((1, 4))}ms)"}]
        services[name] = {
            "instances": dice.randint(2, 3),
            "concurrency": dice.choice(("goroutines", "event_loop", threads(32), threads(128))),
            "steps": own + ([{"parallel": calls}] if len(calls) > 1 and dice.random() < 0.5 else calls),
        }
    services["s00"]["steps"].append({"call": "ads", "optional": True, "timeout": "20ms", "retry": "none"})
    users = {"to": "s00", "timeout": "2s", "slo": {"latency": "400ms"}}
    tree = {
        "run": {"duration": "30s", "warmup": "5s", "drain": "3s", "replications": 2, "seed": seed},
        "network": {"same_zone": {"latency": "0.25ms"}},
        "defaults": {"calls": dice.choice(({}, {"timeout": "1s"}, {"timeout": "1s", "retry": {"attempts": 2}}))},
        "services": services,
        "traffic": {
            "users": users | {"arrivals": f"poisson({rate - 5}/s)"},
            "staff": users | {"arrivals": "poisson(5/s)"},
        },
    }
    if dice.random() < DECOYS:
        decoy = dice.choice(({"crash": "ads-1"}, {"pause": "ads-2"}, {"slow": "s00", "factor": 0.7}))
        tree["failures"] = {"decoy": {"at": f"{dice.randint(4, 12)}s", "for": "15s", **decoy}}
    leaves = dice.sample([name for name in callers if name not in callers.values()], 2)
    sites = [Site(tree, name, callers[name], rate, Random(f"{seed} {name}")) for name in leaves]
    for kind, site in zip(kinds, sites, strict=False):
        if kind:
            PLANTS[kind].apply(site)
    return tree, sites


def kinds_of(seed: int) -> list[str]:
    dice, first = Random(-seed - 1), MECHANISMS[seed % len(MECHANISMS)]
    has_second = PLANTS[first].is_local and dice.random() < PAIRS
    return [first, dice.choice([kind for kind in MECHANISMS if PLANTS[kind].is_local])] if has_second else [first]


def simulate(tree: dict, changes=(), **plan) -> sim.Results:
    return sim.run(sim.load_text(json.dumps(tree), "planted.yaml", changes), workers=1, **plan)


def amount(harm: Harm, results: sim.Results) -> float:
    return fmean(harm.amount(run, results.models["baseline"]) for run in results.runs)


class Score(NamedTuple):
    cause: RootCause
    is_named: bool
    is_false: bool
    """Whether a cause or trigger that was not planted is stated as confirmed."""
    fix_holds: bool | None
    """Whether the fix removes 80 % of the share of the harm that it promises, on fresh seeds; None without a fix."""


def score(seed: int, kinds: list[str]) -> Score | None:
    """Return the score of one system, or None if its plants do no harm."""
    tree, sites = system(seed, kinds)
    results = simulate(tree)
    harm = find_harm(results.models["baseline"], results.runs, summarize_queues(results, "baseline"))
    if harm is None or not harm.is_notable or amount(harm, results) < 0.01:
        return None
    if "incomplete" in harm.label:  # the decoy's only effect
        return None
    cause, planted = sim.why(results)["baseline"], list(zip(kinds, sites, strict=False))
    check_events(results, "baseline", cause)
    check_fixes(results.scenario, "baseline", cause)
    confirmed = cause.factors if cause.is_confirmed else ()

    def is_at(factor, site: Site) -> bool:
        if factor.name.startswith("network.between."):
            return site.name in str(tree["network"]["between"][int(factor.name.split(".")[2])])
        return (
            site.name in f"{factor.name} {factor.text} {factor.services} {factor.holder}"
            or factor.mechanism == "load surge"
        )

    def is_material(site: Site) -> bool:
        alone = system(seed, [kind if other is site else None for kind, other in planted])[0]
        return amount(harm, simulate(alone)) >= MATERIAL * amount(harm, results)

    missed = [
        site for kind, site in planted if not any(one.mechanism == kind and is_at(one, site) for one in confirmed)
    ]
    is_false = any(
        not any(one.mechanism in (kind, *PLANTS[kind].also) and is_at(one, site) for kind, site in planted)
        for one in confirmed
        if one.role in ("cause", "trigger")
    ) or any(one.name == "decoy" for one in confirmed)
    holds = None
    if fix := cause.fix:
        before, after = (amount(harm, simulate(tree, changes, seed=seed + 10**6)) for changes in ((), fix.changes))
        holds = before - after >= 0.8 * before * (1.0 - fix.after / fix.before)
    return Score(cause, len(missed) < len(planted) and not any(map(is_material, missed)), is_false, holds)


def tally(count: int, first: int) -> Counter[str]:
    """Score `count` harmful systems, and print those that fall short."""
    counts, seed = Counter[str](), first
    while counts["systems"] < count:
        if (found := score(seed, kinds := kinds_of(seed))) is None:
            counts["harmless"] += 1
            print("harmless", seed, kinds)
        else:
            flaws = {"missed": not found.is_named, "false": found.is_false, "weak fix": found.fix_holds is False}
            counts.update({"systems": 1, "pairs": len(kinds) - 1, "fixes": found.fix_holds is not None, **flaws})
            counts["no fix"] += bool(found.cause.no_fix)
            counts["contributors"] += sum(one.role == "contributor" for one in found.cause.factors)
            if any(flaws.values()):
                named = [(one.role, one.mechanism, one.name) for one in found.cause.factors]
                print(*filter(flaws.get, flaws), seed, kinds, named, found.cause.reruns, flush=True)
        seed += 1
    return counts


if __name__ == "__main__":
    print(dict(tally(int(sys.argv[1]), int(sys.argv[2]))))
