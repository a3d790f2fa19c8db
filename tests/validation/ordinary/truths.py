"""What must be true of every ordinary system: it gets an answer, its numbers add up, and faults do not help.

python -m tests.validation.ordinary.truths 1 200                          # seeds; prints what is wrong, or refused
NUMBA_BOUNDSCHECK=1 python -m tests.validation.ordinary.truths 1 200      # and checks each index of a table
"""

import io
import sys
import time
import traceback
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from rich.console import Console

import sim
from sim.answer.findings.trends import find_backlog_growth
from sim.core.errors import ScenarioErrors
from sim.core.names import BacklogName
from sim.core.startup import enable_garbage_collector
from sim.core.statistics import mean_estimate
from sim.engine import Run, Simulation
from sim.engine.measures.availability import pooled_availability
from sim.engine.measures.lost_writes import EVENT as LOST_WRITES
from sim.engine.observed.stale_reads import STALE_READS, ReadCounts
from sim.experiment import Results
from sim.kernel.state.codes import NONE
from sim.model import Model
from sim.scenario import Scenario, load_text
from sim.systems.stores.cassandra import Cassandra
from sim.systems.stores.postgres import Postgres
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.sqs.rules import SqsRules
from sim.ui.report import document, print_summary
from tests.answer.busiest import busiest
from tests.systems.stores.kafka_truths import lost_records
from tests.validation.ordinary.systems import Tree, system, text_of
from tests.validation.swarm.conservation import accounts_of, unbalanced

FULL = 0.98
"""The mean utilization from which a resource is overloaded."""
CHANCE = 0.03
"""By how much a system with faults may have the better availability."""
CONFIRMING_RUNS = 8
OVERLAPPING_LEVELS = ("quorum", "quorum"), ("one", "all")


def troubles(tree: Tree) -> list[str]:
    """A sentence for each thing that is wrong. Raises ScenarioErrors where the system is refused."""
    text = text_of(tree)
    scenario = load_text(text, "system.yaml")
    first = sim.run(scenario, workers=1, replications=1)
    second, miscounted = _checked_run(scenario, replication=1)
    results = replace(first, runs=[*first.runs, second])
    return [
        *miscounted,
        *_screens(results),
        *_faults(text, scenario, results),
    ]


def _checked_run(scenario: Scenario, replication: int) -> tuple[Run, list[str]]:
    """Return a run and its violations: every request ends in one place, and nothing that was confirmed is lost."""
    model = scenario.resolve("baseline")
    model = replace(model, run=replace(model.run, record="all"))
    with TemporaryDirectory() as folder:
        simulation = Simulation(model, replication, requests_path=Path(folder) / "rows")
        run = simulation.run()
        found = [*unbalanced(accounts_of(simulation, run))]
    found += [*lost_messages(simulation, run), *lost_commits(model, run), *stale_quorum_reads(model, run)]
    return replace(run, requests=None), found


def lost_messages(simulation: Simulation, run: Run) -> Iterator[str]:
    """A message that the broker has confirmed was handled, was abandoned, or is still in its queue."""
    for row, name in enumerate(simulation.tables.queue_row):
        if BacklogName.parse(name).group:
            yield from lost_records(simulation, run, name)
            continue
        confirmed, queue = run.scope("endpoint", name).total.outcomes["ok"], run.scope("queue", name).total
        calls = [scope.total for scope in run.scopes if scope.kind == "call" and scope.name.startswith(f"{name} → ")]
        handled = min(queue.outcomes["ok"], sum(call.outcomes["ok"] for call in calls))
        given_up = queue.outcomes["error"]
        rules, own = simulation.tables.broker_rules_and_tables(BacklogName.parse(name).queue.service)
        if isinstance(rules, SqsRules):
            kept = _kept_in_sqs(simulation.tables.state, row, own[1][row - own[0]]["hidden_head"])
        else:
            kept = _kept(simulation.tables.state, row)
        if handled + given_up + kept < max(confirmed, queue.offered):
            yield f"lost: {name} confirmed {confirmed} of {queue.offered}; {handled=}, {given_up=}, {kept=}"


def _kept(state: Any, queue: int) -> int:
    """Messages that wait in a queue, or that its consumers have."""
    consumers = state["consumer"][: int(state["consumers"])]
    lists = [(state["queue"][queue][f"{which}_head"], "next") for which in ("returned", "ready")]
    lists += [(first, "after") for first in consumers["first"][consumers["queue"] == queue]]
    return _total_length(state, lists)


def _kept_in_sqs(state: Any, queue: int, first_hidden: int) -> int:
    """Return the number of visible and hidden messages in an SQS queue."""
    heads = first_hidden, state["queue"][queue]["returned_head"], state["queue"][queue]["ready_head"]
    return _total_length(state, [(head, "after") for head in heads])


def _total_length(state: Any, lists: list[tuple[int, str]]) -> int:
    """Return the number of messages in linked lists, each given by its first message and its link field."""
    count = 0
    for message, link in lists:
        following = state["message"][link]
        while message != NONE:
            count, message = count + 1, following[message]
    return count


def lost_commits(model: Model, run: Run) -> Iterator[str]:
    """A write that waited for a replica survives the primary."""
    safe = {
        component.name
        for component in model.components
        if isinstance(component, Postgres) and component.required_sync_replicas
    }
    is_one_crash = sum(line.event == "down" for line in run.journal if line.component == "truth") <= 1
    safe |= {
        component.name
        for component in model.components
        if isinstance(component, RedisCache) and component.wait and is_one_crash
    }
    for _, _, event, database, count in run.journal:
        if event == LOST_WRITES and database in safe:
            yield f"lost: {count} synchronous writes of {database}"


def stale_quorum_reads(model: Model, run: Run) -> Iterator[str]:
    """Yield a problem for each Cassandra store that returned a stale read although its quorums overlap.

    A cache in front of the store may still return stale values.
    """
    overlapping = {
        store.name
        for store in model.components
        if isinstance(store, Cassandra) and (store.read_consistency, store.write_consistency) in OVERLAPPING_LEVELS
    }
    for line in run.logged(STALE_READS):
        counts = ReadCounts.from_json(line.detail)
        if line.component in overlapping and (stale := counts.stale - counts.stale_cache_hits):
            yield f"stale: {stale} reads of {line.component}, although R + W > N"


def _screens(results: Results) -> Iterator[str]:
    """Each has something to say."""
    document(results)
    screen = io.StringIO()
    print_summary(results, Console(file=screen, width=110), full=True)
    if "Outcome" not in screen.getvalue():
        yield "no answer"


def _faults(text: str, scenario: Scenario, results: Results) -> Iterator[str]:
    """A fault does not help, unless the system is overloaded without it: then it may clear the backlog.

    A gain in the first replication is confirmed on further ones, because a circuit breaker may open by chance.
    """
    without = {section: "null" for section in ("failures", "chaos") if f"{section}:" in text}
    if not without:
        return
    healthy = load_text(text, "system.yaml", without)
    calm = sim.run(healthy, workers=1, replications=1)
    # Between regions, a failover can move a server closer to its clients, so that more requests meet the latency SLO.
    share = _success_share if "across_regions" in text else lambda run: pooled_availability([run])
    if not share(results.runs[0]) > share(calm.runs[0]) + CHANCE or _is_overloaded(calm):
        return
    fresh = (sim.run(one, workers=1, replications=1 + CONFIRMING_RUNS).runs[1:] for one in (scenario, healthy))
    gain = mean_estimate([share(struck) - share(well) for struck, well in zip(*fresh, strict=True)])
    if gain.value > CHANCE and gain.low > 0.0:
        yield f"availability is higher with faults, by {gain.value:.4f} ({gain.low:.4f} to {gain.high:.4f})"


def _success_share(run: Run) -> float:
    cohorts = [scope.cohort for scope in run.scopes if scope.kind == "source"]
    return sum(cohort.outcomes["ok"] for cohort in cohorts) / max(sum(cohort.offered for cohort in cohorts), 1)


def _is_overloaded(results: Results) -> bool:
    """Return whether a backlog grows or the bottleneck is saturated; timeouts and limits keep a backlog bounded."""
    found = busiest(results)
    return find_backlog_growth(results, "baseline") is not None or (found is not None and found.utilization >= FULL)


def main() -> None:
    first, last = (int(word) for word in sys.argv[1:3])
    enable_garbage_collector()
    for seed in range(first, last + 1):
        began_s = time.perf_counter()
        print(f"{seed}:", end=" ", flush=True)
        try:
            found = troubles(system(seed))
        except ScenarioErrors as error:
            found = [f"refused: {error}"]
        except Exception:  # whatever it is, it is one of ours
            found = ["traceback: " + traceback.format_exc()[-900:]]
        print(f"{time.perf_counter() - began_s:.1f} s", *found, sep="\n    " if found else " ", flush=True)


if __name__ == "__main__":
    main()
