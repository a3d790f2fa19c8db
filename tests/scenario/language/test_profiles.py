"""Profiles give a service the defaults of a product, and the scenario's own keys override them."""

import re
from pathlib import Path

import pytest
import yaml

import sim
from sim.core.errors import ScenarioErrors
from sim.model import Threads
from sim.model.steps.step import calls_in
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.profiles.catalog import built_in_profile, written_client_keys, written_service_keys
from sim.scenario.resolved import model_to_plain_data
from sim.scenario.sections.profile_names import BUILT_IN

pytestmark = pytest.mark.quick

SCENARIO = """\
services:
  proxy: {profile: nginx, steps: [{call: web}]}
  web: {profile: gunicorn, instances: 3, cpu: 20ms}
traffic: {users: {to: proxy, arrivals: poisson(40/s), timeout: 1s}}
"""
FOR_SERVICES = [name for name in BUILT_IN if not built_in_profile(name).client_of]
SERVERS = [name for name in FOR_SERVICES if not {"consume", "provider"} & written_service_keys(name, {}).keys()]


def load(changes=(), more=""):
    return sim.load_text(SCENARIO + more, "shop.yaml", changes)


def service(scenario, name, variant="baseline"):
    return next(service for service in scenario.resolve(variant).services if service.name == name)


def policy(scenario, variant="baseline"):
    return next(calls_in(service(scenario, "proxy", variant).steps)).policy


def errors(changes=(), more=""):
    with pytest.raises(ScenarioErrors) as raised:
        load(changes, more)
    return raised.value.messages


@pytest.mark.parametrize("name", BUILT_IN)
def test_each_profile_has_a_version_sources_and_evidence(name):
    profile = built_in_profile(name)
    assert profile.description and profile.version and profile.sources and profile.evidence


@pytest.mark.parametrize("name", SERVERS)
def test_a_profile_equals_its_keys_written_out_and_gets_no_notes(name):
    keys = {key: value for key, value in written_service_keys(name, {}).items() if value is not None}
    keys.pop("profile", None)
    written = {**keys, "steps": [{"call": "web"}], "calls": {"web": written_client_keys(name, {})}}
    by_name, by_keys = load({"services.proxy.profile": name}), load({"services.proxy": written})
    assert model_to_plain_data(by_name.resolve("baseline")) == model_to_plain_data(by_keys.resolve("baseline"))
    assert scenario_notes(by_name) == ()


def test_no_code_that_applies_profiles_names_a_product():
    for file in (Path(sim.__file__).parent / "scenario" / "profiles").glob("*.py"):
        assert not re.search("|".join(f"[\"']{name}[\"']" for name in BUILT_IN), file.read_text("utf-8")), file


def test_own_keys_override_the_profile_key_by_key():
    scenario = load({"services.web.concurrency": "{threads: {queue: 5}}", "services.web.stop": "{grace_period: 5s}"})
    web = service(scenario, "web")
    assert (web.concurrency, web.stop.grace_s, web.accepting.backlog) == (Threads(1, 5), 5.0, 2048)


@pytest.mark.parametrize(
    "key", ["defaults.calls", "services.proxy.calls.default", "services.proxy.calls.web", "services.proxy.steps.0"]
)
def test_every_level_of_call_policy_overrides_the_profile(key):
    found = policy(load({f"{key}.timeout": "2s", f"{key}.retry": "{attempts: 2}"}))
    assert (found.timeout_s, found.retry.attempts, found.retry.server) == (2.0, 2, "once")
    assert policy(load({f"{key}.hedge": "{after: 10ms}"})).retry is None


def test_null_removes_a_key_of_the_profile():
    scenario = sim.load_text(SCENARIO.replace("cpu: 20ms", "cpu: 20ms, backlog: null"), "shop.yaml")
    assert service(scenario, "web").accepting.backlog is None


def test_a_variant_that_changes_the_profile_keeps_nothing_of_the_old_one():
    scenario = load(more="variants: {a: {}, b: {services: {proxy: {profile: HAProxy}}}}")
    assert (policy(scenario, "a").read_timeout_s, policy(scenario, "b").read_timeout_s) == (60.0, None)
    assert service(scenario, "proxy", "b").accepting.keep_alive_s is None


def test_the_client_policy_does_not_apply_to_stores():
    found = policy(load({"stores.db": "postgres", "services.proxy.steps": "[{call: db.read}, {call: web}]"}))
    assert found.timeout_s is None and found.retry is None


def test_traffic_gets_the_client_policy():
    [source] = load({"traffic.users.profile": "grpc-go"}).resolve("baseline").sources
    assert (source.policy.balance.policy, source.policy.timeout_s) == ("pick_first", 1.0)


def test_shards_and_new_versions_keep_the_profile():
    rollout = "rollouts: {next: {at: 10s, service: proxy, change: {cpu: 1ms}}}"
    scenario = load({"services.web.shards": 2}, rollout)
    assert {one.when_caller_leaves for one in scenario.resolve("baseline").services} == {"stop", "continue"}
    assert {call.policy.read_timeout_s for call in calls_in(service(scenario, "proxy").version.steps)} == {60.0}


def test_own_profiles_come_from_an_included_file_and_build_on_others(tmp_path):
    profiles = {"edge": {"service": {"profile": "nginx", "backlog": 64}, "client": {"timeout": "5s"}}}
    (tmp_path / "company.yaml").write_text(yaml.safe_dump({"profiles": profiles}), "utf-8")
    (tmp_path / "shop.yaml").write_text("include: company.yaml\n" + SCENARIO.replace("nginx", "edge"), "utf-8")
    scenario = sim.load(tmp_path / "shop.yaml")
    accepting = service(scenario, "proxy").accepting
    assert (accepting.backlog, accepting.keep_alive_s, scenario.notes) == (64, 75.0, ())
    assert (policy(scenario).timeout_s, policy(scenario).balance.policy) == (5.0, "nginx_round_robin")


@pytest.mark.parametrize(
    "changes, more, expected",
    [
        ({"services.proxy.profile": "ngnix"}, "", "unknown profile ngnix; .*did you mean nginx"),
        ({"traffic.users.profile": "grpc"}, "", "grpc-go.*grpc-python"),
        ({"services.proxy.profile": "[nginx]"}, "", "services.proxy.profile: got a list"),
        ({}, "profiles: {nginx: {}}", "nginx is a built-in profile"),
        ({}, "profiles: {a: {service: {profile: b}}, b: {service: {profile: a}}}", "a → b → a is a cycle"),
        ({}, "profiles: {a: {service: {keepalife: 5s}}}", "profiles.a.service.keepalife: .*did you mean keep_alive"),
        ({}, "profiles: {a: {client: {timeout: soon}}}", "profiles.a.client.timeout: got soon"),
        (
            {"services.web.profile": "a"},
            "profiles: {a: {service: {backlog: -1}}}",
            "5: profiles.a.service.backlog: got -1",
        ),
    ],
)
def test_errors_name_their_place_and_cause(changes, more, expected):
    assert re.search(expected, errors(changes, more)[0])


@pytest.mark.parametrize(
    "changes, expected",
    [
        ({"services.proxy.calls.web.hedge": "{after: 10ms}"}, "nginx sends no hedged requests"),
        ({"services.proxy.profile": "grpc-go", "services.proxy.steps.0.retry": "{attempts: 6}"}, "at most 5"),
        ({"traffic.users.retry": "{grpc: {attempts: 9}}"}, "at most 5"),
        ({"registry": "kubernetes", "services.web.readiness_probe": "{period: 200ms}"}, "whole seconds"),
        ({"stores.q": "{sqs: {queues: {a: {visibility_timeout: 500ms}}}}", "services.web.consume": "{q.a: {}}"}, "SQS"),
        (
            {"stores.q": "{kafka: {topics: {a: {}}}}", "services.web.consume": "{q.a: {session_timeout: 4s}}"},
            "from 6 s",
        ),
        ({"services.proxy.profile": "grpc-go", "services.proxy.steps.0.retry": "{attempts: 5}"}, None),
        ({"services.proxy.calls.web.hedge": "none"}, None),
        ({"defaults.calls.health": "haproxy"}, "defaults.calls.health: haproxy cannot be configured"),
        ({"defaults.calls.health": "haproxy", "services.proxy.calls.web.health": "none"}, None),
        ({"services.proxy.profile": "grpc-go", "defaults.calls.retry": "{attempts: 9}"}, "at most 5"),
        (
            {
                "services.proxy.profile": "grpc-go",
                "defaults.calls.retry": "{attempts: 9}",
                "services.proxy.calls.web.retry.attempts": "3",
            },
            None,
        ),
        (
            {
                "services.proxy.profile": "mine",
                "profiles.mine": "{service: {profile: grpc-go}, client: {retry: {attempts: 9}}}",
            },
            "at most 5",
        ),
        ({"registry": "kubernetes", "services.web.readiness_probe": "{period: 2s}"}, None),
    ],
)
def test_a_value_that_the_product_would_refuse_gets_a_note(changes, expected):
    notes = [str(note) for note in scenario_notes(load(changes)) if "real product" in str(note)]
    assert [expected in note for note in notes] == ([True] if expected else [])


@pytest.mark.parametrize("key, is_noted", [("timout", True), ("timeout", False), ("retry.*", False)])
def test_a_limit_for_a_misspelt_key_gets_a_note(key, is_noted):
    scenario = load(more=f"profiles: {{mine: {{accepts: {{{key}: {{at_most: 9s, because: a rule}}}}}}}}")
    notes = [str(note) for note in scenario_notes(scenario) if "accepts" in str(note)]
    assert ["did you mean timeout" in note for note in notes] == [True] * is_noted


@pytest.mark.parametrize("name", FOR_SERVICES)
def test_traffic_with_a_profile_that_has_no_call_policy_gets_a_note(name):
    notes = [note for note in load({"traffic.users.profile": name}).notes if "has no call policy" in str(note)]
    assert bool(notes) == (not written_client_keys(name, {}))


@pytest.mark.parametrize(
    "instances, retry, is_noted",
    [
        (1, "{attempts: 2}", True),
        (1, "{attempts: 2, server: any}", False),
        (2, "{attempts: 2}", False),
        (1, "nginx", False),
    ],
)
def test_a_retry_that_has_no_server_left_gets_a_note(instances, retry, is_noted):
    scenario = load({"services.web.instances": instances, "services.proxy.calls.web.retry": retry})
    assert any("never retries" in str(note) for note in scenario_notes(scenario)) == is_noted
