"""Users that come from a region of one zone get the same from a policy that counts requests as users from that zone."""

from __future__ import annotations

import pytest

import sim
from sim.experiment._metrics.registry import journals_of
from sim.model import RESOLVERS
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS

REGION, ZONE = {"region": "north"}, {"zone": "north-a"}
STATELESS_BALANCERS = {
    *("envoy_round_robin", "haproxy_roundrobin", "nginx_round_robin", "round_robin", "weighted_round_robin"),
    *("hash_slots", "maglev", "rendezvous_hash", "ring_hash", "pick_first", "random"),
}
COUNTING_FILTERS = {
    "limit": {"limit": {"fixed": {"concurrent": 3}}},
    "breaker": {"breaker": "gobreaker"},
    "eject": {"eject": "envoy"},
    "hedge": {"hedge": {"after": "50ms"}},
    "budget": {"retry": {"attempts": 2, "budget": "finagle"}},
    "cache": {"cache": {"local": {"entries": 10}}, "key": "uniform(100)"},
}
BALANCERS = [name for name, kind in POLICIES.items() if kind.__module__.startswith("sim.")]


def scenario(origin, **policy):
    users = {"to": "map", "from": origin, "arrivals": "poisson(100/s)", "timeout": "2s", **policy}
    service = {
        "region": "north",
        "instances": 4,
        "concurrency": {"threads": {"workers": 2}},
        "cpu": "exponential(30ms)",
    }
    return sim.load(
        {
            "scenario": "users",
            "run": {"duration": "20s", "warmup": "5s", "replications": 1},
            "network": {"regions": {"north": ["north-a"]}},
            "services": {"map": service},
            "traffic": {"users": users},
            "failures": {"slow": {"at": "0s", "slow": "map-1", "factor": 0.2}},
        }
    )


def client_groups(**policy):
    return len(scenario(REGION, **policy).models["baseline"].client_groups)


@pytest.mark.parametrize("name", [name for name in BALANCERS if name not in STATELESS_BALANCERS])
def test_a_balancer_that_sees_the_load_sees_all_of_its_region(name):
    required = {key: "1s" for key, one in POLICIES[name].parameters.items() if one.default is None}
    assert client_groups(balance={name: required}) == 1


def test_other_users_keep_their_separate_resolvers():
    assert client_groups() == client_groups(balance="random", retry={"attempts": 2}) == RESOLVERS


def test_a_filter_that_counts_requests_counts_all_of_its_region():
    assert set(FILTERS) - set(COUNTING_FILTERS) == {"retry", "locality", "subset", "stick", "filters"}
    assert {client_groups(**policy) for policy in COUNTING_FILTERS.values()} == {1}


@pytest.mark.parametrize("policy", [{"balance": "least_outstanding"}, COUNTING_FILTERS["limit"]], ids=str)
def test_a_region_of_one_zone_is_that_zone(policy):
    regional, zonal = (sim.run(scenario(origin, **policy)) for origin in (REGION, ZONE))
    columns = ["throughput_per_s", "latency_mean_s"]
    assert regional.summary()[columns].iloc[0].tolist() == pytest.approx(zonal.summary()[columns].iloc[0].tolist())
    (journal,) = journals_of(regional, "baseline")
    assert [view.client for view in journal.views] == ["source:users@north-1"]
