"""Remove the triggers from the gallery's incidents, and check whether `dsim break` finds their outages again.

    python -m benchmarks.breaking_points [INCIDENT ...]

An outage counts as found if there is a finding that the incident's cure withstands: a collapse from which the cure
recovers, or, for the incidents that end by themselves, a violation that the cure at least halves. The search also runs
on each cure. Five incidents are left out, because they have no trigger to remove.
"""

import sys
import time
from dataclasses import dataclass, field

import sim
from sim.search.budget import RunBudget
from sim.search.decisions.breaking_points import BreakingPoint, BreakingPoints
from sim.search.decisions.fault_trials import FaultTrial, FaultTrials

CONFIRMING_RUNS = 4


@dataclass(frozen=True)
class Incident:
    """`break` leaves out faults and spikes by itself; `without_trigger` removes any other trigger."""

    broken: str
    cure: str
    is_lasting: bool
    without_trigger: dict[str, str] = field(default_factory=dict)
    claim: str = "errors < 1%"


INCIDENTS = {
    "cold-caches": Incident("all_shards", "one_shard", True),
    "dead-connection": Incident("defaults", "ping", False, claim="errors < 10%"),
    "failover-far-away": Incident("quick", "patient", True, claim="p50 < 100ms"),
    "membership-storm": Incident("large_answers", "small_answers", True),
    "node-upgrade": Incident("no_budget", "one_at_a_time", False),
    "pinned-client": Incident("one_connection", "by_request", False, {"traffic.jobs.arrivals": "poisson(25/s)"}),
    "probes-under-load": Incident("default_probes", "patient", True),
    "slow-disk-elections": Incident(
        "slow_disk", "longer_election", False, {"nodes.db.disk.fsync": "exponential(2ms)"}, "errors < 0.1%"
    ),
    "slow-lookups": Incident("glibc", "kept", False, {"network.across_zones.loss": "null"}, "p99 < 1s"),
    "stuck-breaker": Incident("no_timeout", "timeout", True),
    "too-many-clients": Incident("large_pools", "small_pools", False, {"traffic.users.arrivals": "poisson(40/s)"}),
}


def replay(finding: BreakingPoint, search: BreakingPoints) -> FaultTrial:
    """Run a finding on the system of another search, with the seed of its confirmation."""
    claims = [judged.claim for judged in finding.claims]
    trials = FaultTrials(search.system, claims, finding.timeline, int(finding.changes["run.seed"]), RunBudget(100, 1))
    trial = trials.prepare_trial(finding.plan)
    trials.simulate([trial], finding.runs)
    return trial


def is_same_outage(finding: BreakingPoint, incident: Incident, broken: BreakingPoints, cured: BreakingPoints) -> bool:
    if incident.is_lasting:
        return finding.collapsed_runs > 0 and not replay(finding, cured).collapsed_runs
    return replay(finding, cured).mean_excess < replay(finding, broken).mean_excess / 2.0


def main(names: list[str]) -> None:
    found_again = calm_cures = 0
    for name in names:
        incident, began_s = INCIDENTS[name], time.process_time()
        scenario = sim.load(name, incident.without_trigger)
        broken, cured = (
            sim.break_(scenario, incident.claim, variant=variant, replications=CONFIRMING_RUNS, workers=1)
            for variant in (incident.broken, incident.cure)
        )
        same = next((one for one in broken.findings if is_same_outage(one, incident, broken, cured)), None)
        found_again, calm_cures = found_again + (same is not None), calm_cures + (not cured.collapses)
        print(f"{name} ({broken.runs} and {cured.runs} runs, {time.process_time() - began_s:.0f} CPU-seconds)")
        print(f"  found again: {same.describe_harm(incident.claim)}" if same else f"  missed: {broken.sentences[0]}")
        print(f"  cure: {cured.sentences[0] if cured.collapses else 'no collapse'}", flush=True)
    print(f"Found again: {found_again} of {len(names)}. Cures without a collapse: {calm_cures} of {len(names)}.")


if __name__ == "__main__":
    main(sys.argv[1:] or list(INCIDENTS))
