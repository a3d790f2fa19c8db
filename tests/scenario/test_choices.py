"""Design choices and facts of the world."""

import pytest

import sim
from sim.model.forms import CallPolicyForm
from sim.scenario.choices import _FORMS, changed_facts, is_fact
from sim.search.challenges.definition import catalog_files

SHOP = """
run: {duration: 20s, replications: 2}
network: {same_zone: {latency: 1ms}}
stores: {db: postgres}
services:
  api: {steps: [{cpu: 12ms}, {call: db.read}, {call: bank}]}
  bank: {io: 20ms, limit: {token_bucket: {rate: 500/s, burst: 100}}}
traffic: {users: {to: api, arrivals: poisson(100/s), slo: {latency: 200ms}}}
"""
CHOICES = {
    "services": "region edge origin "
    "nodes zone instances spare autoscale cores scheduler concurrency endpoints steps calls consume memory "
    "stop disruption_budget readiness_probe liveness_probe startup_probe limit batch drain max_connections keep_alive "
    "max_connection_age max_requests_per_connection backlog registry leader_elected channels workers shards "
    "bandwidth buffering max_request_size profile when_caller_leaves stateful threads_per_process",
    "traffic": " ".join(["priority long_lived profile", *CallPolicyForm.model_fields.keys() - {"bandwidth"}]),
    "nodes": "count zones first_zone cores speed racks at reserve memory disk autoscale bandwidth",
}


def shop(design: str = "{}") -> sim.Scenario:
    return sim.load_text(f"{SHOP}design: {design}", "shop.yaml")


@pytest.mark.parametrize("section", CHOICES)
def test_every_key_is_declared(section: str) -> None:
    """A new key fails here until it is listed in `FACTS` or above."""
    keys = {field.alias or name for name, field in _FORMS[section].model_fields.items()}
    assert {key for key in keys if not is_fact((section, "name", key))} == set(CHOICES[section].split())


@pytest.mark.parametrize(
    "design, change, is_allowed",
    [
        ("{}", "services.api.instances=2", True),
        ("{}", "services.api.steps=[{parallel: [{call: db.read}, {call: bank}]}, {cpu: 12ms}]", True),
        ("{}", "stores.db={postgres: {replicas: 2}}", True),
        ("{}", "stores.db={postgres: {read_cpu: 1us}}", False),
        ("{}", "services.api.steps.0.cpu=1ms", False),
        ("{}", "services.bank.limit=null", False),
        ("{}", "network.same_zone.latency=1us", False),
        ("{}", "traffic.users.key=uniform(9)", False),
        ("{}", "traffic.users.slo=null", False),
        ("{choices: [services.bank]}", "services.bank.limit=null", True),
        ("{choices: [services.api.cpu]}", "services.api.cpu_scale=50%", True),
        ("{facts: [services.*.replicas]}", "services.api.instances=2", False),
        ("{facts: [services], choices: [services.api.cores]}", "services.api.cores=2", True),
        ("{only: [services.*.instances=1..3]}", "services.api.instances=3", True),
        ("{only: [services.*.instances=1..3]}", "services.api.instances=4", False),
        ("{only: [services.*.instances=1..3]}", "services.api.cores=2", False),
    ],
)
def test_what_a_fix_may_change(design: str, change: str, is_allowed: bool) -> None:
    before = shop(design)
    forms = [scenario.forms["baseline"] for scenario in (before, before.changed([change]))]
    assert (not changed_facts(*forms, before.models["baseline"])) == is_allowed


@pytest.mark.parametrize("key", ["servces", "services.apo", "services.api.coers", "run.load", "services..cpu", "3"])
def test_a_key_that_matches_nothing_is_an_error(key: str) -> None:
    with pytest.raises(sim.DsimError, match=r"shop.yaml:9: design.facts"):
        shop(f"{{facts: [{key}]}}")


def test_without_a_choice_there_is_no_fix() -> None:
    fixed, stuck = (sim.why(sim.run(shop(one), workers=1))["baseline"] for one in ("{}", "{only: [stores]}"))
    assert fixed.fix.changes == ("services.api.instances=2",) and "1 more instance" in fixed.fix.price[-1]
    assert stuck.is_confirmed and stuck.fix is None and stuck.no_fix.startswith("None found")


@pytest.mark.parametrize("name", catalog_files())
def test_a_challenge_narrows_the_choices(name: str) -> None:
    challenge = sim.challenge(name)
    for form in challenge.load_scenario().forms.values():
        assert form.design.only == tuple(change.text for change in challenge.definition.may_change)
