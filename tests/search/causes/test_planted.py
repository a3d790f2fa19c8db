"""Every mechanism is accounted for, and is found when it is planted in an ordinary system."""

import pytest

from sim.accounting.registry import mechanisms
from sim.model.forms import CallPolicyForm
from sim.model.steps import STEP_FORMS
from sim.scenario.sections.document import FILE_ONLY, TEXTS, ScenarioForm
from sim.scenario.sections.links import LinkForm
from sim.scenario.sections.machines import PoolForm
from sim.scenario.sections.services import ServiceForm
from sim.systems.stores import STORES
from tests.marks import slow_except
from tests.search.causes.planted import MECHANISMS, score, tally

CANNOT_DELAY = {
    "scenario": " ".join([*TEXTS, *FILE_ONLY, "scenario run judge_by prices invariants recorded include design"])
    + " nodes defaults profiles services stores",  # their own keys are checked
    "service": "calls endpoints profile steps stored free_egress_within",  # likewise; the last two only affect prices
    "call": "profile",  # it only selects other keys
    "step": "read_model",  # it only counts stale reads
    "store": "flush hint_window retention_check tables data stored",  # they concern data, not requests
}
ONLY_THROUGH_ANOTHER = {
    "step": "behaviour coroutine",  # their calls, cores and workers
    "service": "process stateful origin hits "  # likewise; the loss of a node; the calls to the origin
    "refills_in threads_per_process "  # the calls to the origin; the pools of its calls
    "region edge provider",  # the links to their places, and the faults there
    "call": "pool_per limit_counts edns",  # the limit and the pool; the servers that get the load
    "node": "clock first_zone",  # timeouts; faults
    "store": "nodes controller_nodes coordinator_nodes dcs_nodes sentinel_nodes brokers coordinators servers wal "
    # The places and sizes of its servers, for which links and the CPU are reported:
    "region primary per cores leader active_controller "
    # It raises an exception in a process, whose failure is reported:
    "max_message_size "
    # Details of a failover, for which the fault and the main timers are reported:
    "sentinels failover_timeout full_coverage maximum_lag min_replicas_max_lag pre_vote raft_multiplier subscribe "
    # Those of a registry that serves as a lock store, for which the lock is reported:
    "check_ttl check_heartbeat dns "
    "check consistency deregister_critical_after drift failures_before_critical interval keep_alive keep_alive_timeout "
    "ignore_empty lease reads reap_interval request_timeout retry success_before_passing sync_interval timeout",
}


def built_in(things):
    return [thing for thing in things if getattr(thing, "report", thing).__module__.startswith("sim.")]


def test_every_scenario_key_is_accounted_for() -> None:
    """A new key fails here until a mechanism reports it, or it is listed above."""
    forms = {
        "scenario": ScenarioForm,
        "service": ServiceForm,
        "call": CallPolicyForm,
        "link": LinkForm,
        "node": PoolForm,
    }
    keys = {f"{place}.{key}" for place, form in forms.items() for key in form.model_fields}
    keys |= {f"step.{form.kind}" for form in built_in(STEP_FORMS.values()) if "hooked" not in form.__module__}
    keys |= {f"store.{key}" for store in built_in(STORES.values()) for key in store.parameters}
    exempt = {
        f"{place}.{key}" for one in (CANNOT_DELAY, ONLY_THROUGH_ANOTHER) for place in one for key in one[place].split()
    }
    assert keys - exempt == {key for mechanism in built_in(mechanisms()) for key in mechanism.keys}


def test_every_mechanism_has_a_plant() -> None:
    """Those that need a plugin are tested with the command line, and in `tests/systems/python/test_resources.py`."""
    with_code = {"client filter", "plugin step", "resource of a process"}
    assert {mechanism.name for mechanism in built_in(mechanisms())} == {*MECHANISMS, *with_code}


FAST_MECHANISMS = [
    "admission control", "application errors", "batching", "cache purges", "call bandwidth", "client-side limit",
    "concurrency limit", "connection churn", "connection limit", "cut-over pause", "dual write", "duplicated load",
    "expensive health checks", "fan-out", "fault", "geographic distance", "ineffective retries", "long timeout",
    "message size limit", "missing retry", "network bandwidth", "network latency", "no redundancy",
    "no safe idempotency key", "no tenant isolation", "out of memory", "packet loss", "partition limit", "placement",
    "poisonous request", "port exhaustion", "probe restarts", "producer batching", "rate limit", "redelivery",
    "retry backoff", "scatter-gather", "sequential calls", "service time", "short timeout", "slow route convergence",
    "slow start", "stale cache entries", "synchronous replication", "thread pool", "uneven shards",
]  # fmt: skip


@pytest.mark.parametrize("kind", slow_except(MECHANISMS, FAST_MECHANISMS))
def test_a_planted_mechanism_is_named(kind: str) -> None:
    found = next(filter(None, (score(seed, [kind]) for seed in range(1, 6))))
    assert found.is_named and not found.is_false and found.fix_holds is not False, found.cause.sentence


@pytest.mark.slow
def test_two_causes_that_hide_each_other_are_both_named() -> None:
    found = score(1, ["mutex contention", "disk"])
    assert {factor.mechanism for factor in found.cause.factors} == {"mutex contention", "disk"} and found.fix_holds


@pytest.mark.slow
def test_accuracy_on_generated_systems() -> None:
    counts = tally(300, 1000)
    assert counts["fixes"] + counts["no fix"] >= 295  # some plants are facts, which no fix may change
    assert counts["pairs"] >= 50 and counts["fixes"] >= 240 and counts["harmless"] <= 30
    assert counts["missed"] <= 15 and counts["false"] <= 3 and counts["weak fix"] <= 0.05 * counts["fixes"]
