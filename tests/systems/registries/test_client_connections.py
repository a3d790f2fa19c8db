"""What follows from the connections of Consul's and etcd's clients, as measured with Consul 1.7.3 and etcd 3.4.16."""

from statistics import median

import pytest

import sim
from sim.systems.base import REGISTRIES

CHECKED_OFTEN = {"nodes": "control", "interval": "1s", "timeout": "1s"}


def run(registry, failures, duration_s, replications, instances=4):
    document = {
        "scenario": "registry",
        "run": {"duration": f"{duration_s}s", "warmup": "0s", "replications": replications, "record": "all"},
        "nodes": {"app": {"count": instances}, "front": {}, "control": {"count": 3, "zones": ["a", "b", "c"]}},
        "registry": registry,
        "services": {
            "web": {"nodes": "front", "registry": "none", "steps": [{"call": "api", "timeout": "500ms"}]},
            "api": {"nodes": "app", "instances": instances, "io": "1ms"},
        },
        "traffic": {"users": {"to": "web", "arrivals": "poisson(2/s)"}},
        "failures": failures,
    }
    return sim.run(document, workers=1)


def dropped_at_s(results, replications):
    """Return when the caller stops listing api-1 in each run; infinity if it never does."""
    log = results.control()
    views = log[(log.event == "view") & (log.subject == "web-1") & ~log.detail.str.contains("api-1")]
    return views.groupby("replication").time_s.min().reindex(range(replications), fill_value=float("inf"))


def gaps_s(results):
    """Return for how long healthy instances were missing, each time that their lease had expired."""
    log, gaps = results.control(), []
    for _, rows in log[log.event.isin(["expired", "registered"])].groupby(["replication", "subject"], observed=True):
        times_s = list(rows.time_s)
        gaps += [back_s - gone_s for gone_s, back_s in zip(times_s[::2], times_s[1::2], strict=False)]
    return gaps


@pytest.mark.parametrize("kind", sorted(name for name, kind in REGISTRIES.items() if "nodes" in kind.parameters))
def test_a_caller_whose_machine_reboots_has_no_list_until_it_fetches_one(kind):
    failures = {
        "registry": {"at": "10s", "crash": ["control-1", "control-2", "control-3"]},
        "caller": {"at": "15s", "for": "1s", "crash": "front-1"},
    }
    settings = {"nodes": "control"} | ({"ttl": "1s"} if kind == "dns" else {})  # a resolver would have the records
    late = run({kind: settings}, failures, 40, 2).requests().query("intended_s > 17")
    assert len(late) > 50 and not (late.outcome == "ok").any()


@pytest.mark.parametrize("consistency, has_list", [("default", False), ("stale", True)])
def test_a_restarted_consul_caller_needs_a_quorum_or_stale_reads(consistency, has_list):
    failures = {
        "quorum": {"at": "10s", "crash": ["consul-1", "consul-2"]},
        "caller": {"at": "25s", "for": "1s", "restart": "web-1"},
    }
    results = run({"consul": CHECKED_OFTEN | {"consistency": consistency}}, failures, 50, 2)
    assert set(results.requests().query("intended_s > 27").outcome == "ok") == {has_list}


@pytest.mark.slow
def test_consul_agents_send_their_state_to_a_new_leader():
    """The measured median was 5.4 s."""
    failures = {"leader": {"at": "20s", "crash": {"leader": "registry"}}, "dies": {"at": "20s", "crash": "api-1"}}
    results = run({"consul": CHECKED_OFTEN | {"raft_multiplier": 1}}, failures, 60, 9)
    assert dropped_at_s(results, 9).median() - 20 < 9


@pytest.mark.slow
def test_a_report_is_lost_with_its_connection():
    """In 12 of 13 real runs, the caller dropped the instance more than 10 s after the repair."""
    failures = {
        "cut": {"at": "20s", "for": "40s", "partition": [{"node": "app-1"}, {"nodes": "control"}]},
        "dies": {"at": "40s", "crash": "api-1"},
    }
    assert (dropped_at_s(run({"consul": CHECKED_OFTEN}, failures, 110, 10), 10) > 70).sum() >= 3


def test_an_agent_that_stops_gracefully_leaves():
    """The real caller dropped its instance within 0.7 s."""
    failures = {"upgrade": {"at": "20s", "for": "15s", "restart": "consul-agent-app-1", "graceful": True}}
    assert dropped_at_s(run({"consul": {"nodes": "control"}}, failures, 35, 4), 4).max() < 20.7


@pytest.mark.slow
def test_keep_alives_wait_for_an_isolated_leader():
    """With leases of 5 s, real etcd dropped 1.2 healthy instances in each run."""
    failures = {"cut": {"at": "20s", "for": "40s", "partition": [{"zone": "a"}, {"zone": ["b", "c"]}]}}
    etcd = {"etcd@3.4": {"nodes": "control", "leader_zone": "a", "lease": "5s"}}
    assert len(gaps_s(run(etcd, failures, 70, 10, instances=6))) >= 5


def test_a_new_lease_has_5_s_for_its_first_keep_alive():
    """The measured gaps had a median of 2.6 s."""
    etcd = {"etcd@3.4": {"nodes": "control", "leader_zone": "a", "lease": "10s"}}
    gaps = gaps_s(run(etcd, {"dies": {"at": "20s", "crash": "control-2"}}, 90, 4, instances=6))
    assert median(gaps) == pytest.approx(2.6, abs=0.65)


@pytest.mark.slow
@pytest.mark.parametrize("version, revokes", [("3.4", True), ("3.5", False)])
def test_a_resumed_leader_of_etcd_3_4_may_revoke_healthy_leases(version, revokes):
    failures = {"pause": {"at": "20s", "for": "20s", "pause": "etcd-1"}}
    log = run({f"etcd@{version}": {"nodes": "control", "leader": "etcd-1"}}, failures, 45, 12, instances=6).control()
    expired = log[(log.event == "expired") & log.time_s.between(40, 41)].groupby("replication").size()
    assert (expired >= 4).any() == revokes
