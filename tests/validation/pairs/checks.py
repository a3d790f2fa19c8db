"""What must hold for any set of features. Each check raises an AssertionError whose text starts with its subject."""

import io
import json
import math
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, reduce
from operator import getitem
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from rich.console import Console

from sim.core.errors import ScenarioErrors
from sim.engine import Simulation, simulate
from sim.engine.observed.run import Run
from sim.experiment.results import build_results
from sim.experiment.running.execution import Experiment
from sim.kernel.state.tables import annex
from sim.scenario import Scenario
from sim.scenario.analysis import explain_scenario
from sim.scenario.analysis.text import print_explanation
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import Note
from sim.systems.failures import FAULT_FORMS
from sim.systems.scaling import Autoscaling
from sim.ui.report.commands.summary import print_summary
from tests.validation.pairs.covering import recorded_rows
from tests.validation.pairs.features import (
    FRAGMENTS,
    NEUTRAL,
    Row,
    completed,
    load_tree,
    matches,
    merged,
    substitute,
    tree_of,
)
from tests.validation.pairs.healing import check_healing, expected_failures
from tests.validation.pairs.paths import FOLLOW_ALL, check_paths
from tests.validation.swarm.conservation import Accounts, accounts_of, unbalanced

Tree = dict[str, Any]
MOVING_STEPS = {"neutral=one shard", "neutral=one branch", "neutral=shared mutex"}
LAST_PERIOD_S = 10
WITHOUT_FAULTS = {"failures": None, "traffic": {"burst": None}}
"""The patch that removes the faults of a row, and the load spike of the early incident."""


def refusal(row: Row) -> str | None:
    """Return the first error with which the scenario is refused, without its file and line."""
    try:
        load_tree(tree_of(row))
    except ScenarioErrors as errors:
        return errors.messages[0].partition(": ")[2]
    return None


def measurements(run: Run) -> dict[tuple[str, str], object]:
    return {
        (scope.kind, scope.name): (scope.total.outcomes, f"{scope.latency.mean_s:.9f}")
        for scope in run.scopes
        if scope.total.offered and scope.kind in ("source", "instance")
    }


def run_tree(tree: Tree, duration: str = "20s", load: str = "100%") -> Run:
    """Run a scenario, by default until its faults have ended."""
    return simulate(load_tree(merged(tree, {"run": {"duration": duration, "load": load}})).resolve("baseline"))


def outbox_rows(simulation: Simulation) -> Iterator[int]:
    """Yield the edge of each row that waits in an outbox. The log is released at the end of the run.

    A relay keeps the order, so an unhandled row before a handled one does not wait: it is lost.
    """
    if recorder := simulation.cluster.effects:
        for row in annex(simulation.tables.state)["effect_block"]["first"].tolist():
            waiting: list[int] = []
            while row:
                entry = recorder.log[row]
                if entry["ended"] == math.inf:
                    waiting.append(int(entry["position"]))
                else:
                    waiting.clear()
                row = entry["next"]
            yield from waiting


@contextmanager
def accounts_of_run(scenario: Scenario) -> Iterator[Accounts]:
    """Run a scenario that records all requests. Its tables are released afterwards."""
    with TemporaryDirectory() as folder:
        simulation = Simulation(scenario.resolve("baseline"), requests_path=Path(folder) / "rows", tracing=FOLLOW_ALL)
        waiting: list[int] = []
        simulation.cluster.on_run_end.insert(0, lambda: waiting.extend(outbox_rows(simulation)))
        run = simulation.run()
        scalers = [one for one in simulation.model.components if isinstance(one, Autoscaling)]
        activated = [one.service for one in scalers if one.scaler.name.startswith("knative")]
        yield replace(accounts_of(simulation, run), outbox_rows=waiting, activated=activated)
    simulation.tables.release_memory()
    run.requests = None


def conserving_run(tree: Tree) -> tuple[Scenario, Run, float]:
    """Run a scenario and check its accounts. Also return the share of its last requests that succeeded."""
    scenario = load_tree(merged(tree, {"run": {"record": "all"}}))
    with accounts_of_run(scenario) as accounts:
        problems = unbalanced(accounts)
    run, rows = accounts.run, accounts.rows
    assert not problems, f"conservation: {problems[0]}"
    assert run.stopped is None, f"stopped: {run.stopped}"
    check_paths(run)
    last = rows[(rows.source == "users") & (rows.intended_s > run.duration_s - LAST_PERIOD_S)]
    return scenario, run, (last.outcome == "ok").mean()


def final_success_share(tree: Tree, duration: str, has_faults: bool) -> float:
    """Return the share of the last requests that succeed, in a run with or without the faults."""
    return conserving_run(merged(tree, {"run": {"duration": duration}} | ({} if has_faults else WITHOUT_FAULTS)))[2]


def check_notes(row: Row) -> None:
    """Deleting every setting that is said to have no effect must change nothing."""
    tree = substitute(tree_of(row))
    scenario, run = load_tree(tree), run_tree(tree)
    paths = {note.place.split(": ")[1] for note in scenario.notes if type(note) is Note and note.place}
    for path in sorted(paths, reverse=True):
        # The name of a queue, such as bus.q, and a version number contain a dot.
        *parents, key = re.split(r"(?<!consume\.bus)\.(?!\d)", path)
        if parents[:-1] == ["failures"] and key in FAULT_FORMS:  # the note is about the whole fault
            *parents, key = parents
        # Deleting a step would renumber random streams, and an unused store may still be named.
        if "[" not in path and parents != ["stores"]:
            reduce(getitem, parents, tree).pop(key, None)
    assert measurements(run_tree(tree)) == measurements(run), f"false note: one of {sorted(paths)}"


def check_row(row: Row) -> None:
    """The system conserves requests and heals, and it can be explained and answered."""
    tree = tree_of(row)
    scenario, run, share = conserving_run(tree)
    print_explanation(explain_scenario(scenario, "baseline"), Console(file=io.StringIO()))
    results = build_results(scenario, Experiment([scenario.resolve("baseline")], [run], None), 0.0)
    answer = str(results)
    if "Not shown: the traffic table" in answer:  # it did not fit on one screen
        print_summary(results, Console(file=(full_text := io.StringIO())), full=True)
        answer += full_text.getvalue()
    assert "users" in answer and not re.search(r"\bnan\b", answer), f"answer: {answer}"

    @cache
    def final_share(duration: str, has_faults: bool) -> float:
        if has_faults and duration == tree["run"]["duration"]:
            return share
        return final_success_share(tree, duration, has_faults)

    check_healing(final_share, expected_failures().get(row, ()), is_recorded=row in recorded_rows())


def renumbered(tree: Tree, depth: int) -> Tree:
    """Return the same system with other random numbers in its handlers, whose streams depend on a step's position."""
    tree = substitute(tree)
    for endpoints in (service.get("endpoints", {}) for service in tree["services"].values()):
        if isinstance(endpoints.get("main"), list):
            endpoints["main"] = [{"repeat": {"times": 1, "steps": endpoints["main"]}}]
    return renumbered(tree, depth - 1) if depth > 1 else tree


def with_delayed_batches(tree: Tree) -> Tree:
    """Return a system whose channel batches wait briefly before their steps.

    A handler's last step can fill a batch at the instant at which it frees its thread. The batch and the next request
    then tie for the core, and a block around that step changes which of them comes first.
    """
    tree = substitute(tree)
    for pool in (pool for service in tree["services"].values() for pool in service.get("workers", {}).values()):
        if "batch" in pool:
            pool["steps"].insert(0, {"io": "1us"})
    return tree


def with_delayed_responses(tree: Tree) -> Tree:
    """Return a system whose `front` waits briefly before it responds, if all nodes of a zone share one link.

    Its response can otherwise join that link's queue at the same instant as a response of `api`, and a block around
    the steps of `api` changes which of them comes first.
    """
    tree = substitute(tree)
    if "bandwidth" in tree["network"].get("same_zone", {}):
        tree["services"]["front"]["endpoints"]["main"].append({"io": "1us"})
    return tree


def differences(first: Tree, second: Tree) -> list[object]:
    one_caller = {"services": {"front": {"instances": 1}}}  # a second one starts its round robin at random
    without_ties = (with_delayed_responses(with_delayed_batches(tree)) for tree in (first, second))
    one, other = (measurements(run_tree(merged(tree, one_caller))) for tree in without_ties)
    return [(name, one.get(name), other.get(name)) for name in one | other if one.get(name) != other.get(name)]


def check_neutral(row: Row) -> bool:
    """Adding the neutral features changes nothing. Return whether that was also shown for those that move steps, which
    cannot be compared if the steps draw random numbers."""
    neutral = {one for one in NEUTRAL if not matches(completed(row), FRAGMENTS[one].get("excludes", ()))}
    simpler = tree_of(row)
    if "neutral=one shard" in neutral:  # random streams are named after the service
        simpler = json.loads(re.sub(r'"api\b', '"api-s1', json.dumps(simpler)))
    if not (found := differences(simpler, tree_of(row | neutral))):
        return True
    if any(differences(simpler, renumbered(simpler, depth)) for depth in (1, 2, 3)):
        found = differences(tree_of(row), tree_of(row | neutral - MOVING_STEPS))
    assert not found, f"not neutral: {found[0]}"
    return False


@cache
def observed(row: Row, duration: str, load: str) -> int:
    """Return a hash of the measurements of a system, and of the business effects that it recorded."""
    run = run_tree(tree_of(row), duration, load)
    reads = [scope.total for scope in run.scopes if scope.kind == "call" and scope.total.offered]
    return hash(repr((measurements(run), reads, [line for line in run.journal if line.component == "effects"])))


def shows_effect(feature: str, row: Row) -> bool:
    """Return whether a feature of a row changes the measurements, or else adds a note."""
    without = completed(row - {feature})
    runs = ("20s", "100%"), ("60s", "300%")  # autoscalers need time, and the limits of shards need more load
    if any(observed(row, *run) != observed(without, *run) for run in runs):
        return True
    after, before = ({str(note) for note in scenario_notes(load_tree(tree_of(one)))} for one in (row, without))
    return bool(after - before)


def shrink(row: Row, fails: Callable[[Row], object]) -> Row:
    """Return a part of a failing row that still fails, by removing ever smaller groups of features."""
    for size in (8, 4, 2, 1, 1):
        features = sorted(row)
        for start in range(0, len(features), size):
            smaller = completed(row - set(features[start : start + size]))
            if smaller < row and fails(smaller):
                row = smaller
    return row
