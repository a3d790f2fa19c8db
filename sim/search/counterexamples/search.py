"""`sim.break_`, and the checks of its arguments."""

import math
import re
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor
from datetime import timedelta

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.measures.workloads import guarantees
from sim.engine.observed.workloads import LIVE
from sim.experiment.replays.events import claimed_guarantees
from sim.experiment.running.budget import parse_budget
from sim.experiment.running.execution import check_plan, check_workers
from sim.model import Model
from sim.model.forms import unknown
from sim.scenario import scenario_of
from sim.scenario.loader import ScenarioLike
from sim.search.budget import RunBudget
from sim.search.counterexamples.campaign import Campaign
from sim.search.counterexamples.plans import Planner, workloads_of
from sim.search.counterexamples.result import Counterexamples
from sim.search.counterexamples.schedules import FATES, FAULT_KINDS
from sim.search.counterexamples.timeouts import outage_limits_s
from sim.search.decisions import fault_search
from sim.search.decisions.breaking_points import BreakingPoints
from sim.search.system import LintedSystem
from sim.systems.sharding.router import maps_by_shard

DEFAULT_RUNS, DEFAULT_COST = 5000, 1_500_000
"""The default budget ends with whichever comes first: the runs, or their work in turns of processes."""


def break_(
    scenario: ScenarioLike,
    claim: str | None = None,
    *,
    variant: str | None = None,
    budget: int | str | timedelta | None = None,
    faults: str | Sequence[str] | None = None,
    exempt: str | Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> BreakingPoints | Counterexamples:
    """Find the smallest faults that violate a claim.

    For a claim about a metric it finds the smallest fault, pair of faults or load spike, above all those from which the
    system does not recover, and returns `BreakingPoints`. The scenario's own faults, rollouts and spikes are left out.
    For the guarantees of a workload it searches many short runs with faults of its own, and returns `Counterexamples`.
    Ctrl-C ends the search and returns what is known.

    Args:
        claim: such as `linearizable and live`, or `p99 < 300ms`. By default `live` and the guarantees that the scenario
            expects, or else all that its workloads check; without a workload `errors < 1%`. A metric is judged over the
            whole run of a trial.
        variant: by default the baseline.
        budget: runs, a wall time (`60s`) or a multiple (`5x`). For metrics the default is 200 runs, including the
            confirmations. For guarantees it is 5,000 runs, or fewer if they are long; shrinking may take a few hundred
            more.
        faults: the kinds that a guarantee must survive: crash, partition, pause, loss, latency, clock_jump,
            clock_drift, failover, duplicate, reorder, drop and rollout, or `none`; by default all.
        exempt: for a guarantee, the services, stores and instances that get no faults.
        replications: for a metric, the number of fresh runs that confirm each finding; by default 6.
        seed, workers, executor: as for `sim.run`.
        progress: called repeatedly with a line about the state of the search.
    Raises: DsimError if an argument is invalid.
    """
    scenario = scenario_of(scenario)
    system = LintedSystem(scenario, variant or scenario.baseline, scenario.name)
    selects_faults = faults is not None or exempt is not None
    if not (sought := _read_guarantees(claim, system, selects_faults)):
        if selects_faults:
            name = "exempt" if faults is None else "faults"
            raise DsimError(f"{name}: applies only to a workload's guarantees, such as linearizable; remove it")
        return fault_search.find_breaking_points(
            scenario,
            fault_search.DEFAULT_CLAIM if claim is None else claim,
            variant=variant,
            budget=fault_search.DEFAULT_BUDGET if budget is None else budget,
            replications=replications,
            seed=seed,
            workers=workers,
            executor=executor,
            progress=progress,
        )
    if replications is not None:
        raise DsimError("the search for a counterexample takes no replications; give it a budget")
    check_plan(None, seed)
    budget, seed = "1x" if budget is None else budget, system.model.run.seed if seed is None else seed
    limit = RunBudget.parse(budget, DEFAULT_RUNS, check_workers(workers, executor), progress)
    most_cost = (
        math.inf if math.isfinite(limit.seconds) else DEFAULT_COST * parse_budget(budget, is_unit_optional=True).work
    )
    kinds, spared = read_kinds(faults), _read_exempt(exempt or (), system.model)
    limits_s = outage_limits_s(system) if faults is None else {}
    return Campaign(Planner(system), sought, kinds, spared, seed, limit, most_cost, limits_s).run()


def _read_guarantees(claim: str | None, system: LintedSystem, selects_faults: bool) -> list[str]:
    """Return the guarantees to violate, or nothing if the claim is about metrics."""
    workloads = workloads_of(system.model)
    own = [name for workload in workloads for name in workload.guarantees]
    checked = list(dict.fromkeys([*own, LIVE])) if workloads else []
    if claim is None:
        expected = claimed_guarantees(system.scenario.expectations, system.variant)
        names = [*(expected or checked), LIVE] if workloads and (own or expected or selects_faults) else []
    else:
        names, is_one_word = re.split(r"\s+and\s+", claim.strip()), claim.strip().isidentifier()
        if guarantees().keys().isdisjoint(names) and not (own and is_one_word):
            return []
    if unchecked := [name for name in names if name not in checked]:
        allowed = f"must be {listed(checked, 'or')}" if checked else "give the traffic a workload"
        raise DsimError(f"claim: got {unchecked[0]}, which no workload of this scenario checks; {allowed}")
    return list(dict.fromkeys(names))


def _words(given: str | Sequence[str]) -> list[str]:
    return (
        [word.strip() for word in given.split(",")]
        if isinstance(given, str)
        else list(map(str, given if isinstance(given, Iterable) else [given]))
    )


def read_kinds(faults: str | Sequence[str] | None) -> list[str]:
    aliases = {fate: kind for kind, fate in FATES.items()}
    kinds = [aliases.get(word, word) for word in _words(FAULT_KINDS if faults is None else faults)]
    if kinds != ["none"] and (wrong := [kind for kind in kinds if kind not in FAULT_KINDS]):
        raise DsimError(f"faults: got {wrong[0]!r}; must be none alone, or some of {', '.join(FAULT_KINDS)}")
    return [kind for kind in FAULT_KINDS if kind in kinds]


def _read_exempt(exempt: str | Sequence[str], model: Model) -> set[str]:
    """Return the instances that some names stand for."""
    parts: dict[str, list[str]] = {}
    maps = maps_by_shard(model)
    for service in model.services:
        group = maps.get(service.name, service).name
        for instance in service.all_instances:
            for name in instance.name, service.name, group:
                parts.setdefault(name, []).append(instance.name)
    for name in (name for name in _words(exempt) if name not in parts):
        raise DsimError(f"exempt: {unknown('service, store or instance', str(name), parts)}")
    return {instance for name in _words(exempt) for instance in parts[name]}
