"""Of two mutually exclusive policies the more specific one wins, and a default applies wherever it can."""

import pytest

from sim.model import CallPolicy
from sim.model.steps.step import calls_in
from sim.scenario import Scenario, load_text

pytestmark = pytest.mark.quick

SHOP = """\
scenario: s
nodes: {app: {count: 4, zones: [a, b]}}
network: {across_zones: {latency: 1ms}}
stores: {db: postgres}
defaults: {calls: DEFAULTS}
services:
  web: {nodes: app, steps: [{call: stock}, {call: pay}, {call: db.read}], calls: CALLS}
  stock: {nodes: app, instances: 3, cpu: 5ms}
  pay: {nodes: app, instances: 2, endpoints: {main: [{cpu: 5ms}], live: [{cpu: 1us}]}}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
"""


def loaded(defaults: str, calls: str = "{}") -> Scenario:
    return load_text(SHOP.replace("DEFAULTS", defaults).replace("CALLS", calls), "f.yaml")


def policies(scenario: Scenario) -> dict[str, CallPolicy]:
    """By the service that is called."""
    [web, *_] = scenario.resolve("baseline").services
    return {call.service: call.policy for call in calls_in(web.steps)}


@pytest.mark.parametrize(
    "default, own",
    [
        ("hedge: {after: 5ms}", "retry: {attempts: 3}"),
        ("retry: {attempts: 3}", "hedge: {after: 5ms}"),
        ("hedge: tied", "retry: envoy"),
        ("subset: {random: {size: 2}}", "locality: envoy"),
        ("locality: envoy", "subset: {random: {size: 2}}"),
    ],
)
def test_the_more_specific_of_two_exclusive_policies_wins(default: str, own: str) -> None:
    """Hedge all reads, but retry payments."""

    def has(policy: CallPolicy, key: str) -> bool:
        return policy.retry is not None if key == "retry" else key in policy.filters

    scenario = loaded(f"{{{default}}}", f"{{pay: {{{own}}}}}")
    wide, narrow = default.partition(":")[0], own.partition(":")[0]
    found = policies(scenario)
    assert [has(found[service], wide) for service in ("stock", "pay")] == [True, False]
    assert [has(found[service], narrow) for service in ("stock", "pay")] == [False, True]
    assert not scenario.notes


def test_a_default_that_every_call_replaces_has_no_effect() -> None:
    own = "retry: {attempts: 2}"
    scenario = loaded("{hedge: {after: 5ms}}", f"{{stock: {{{own}}}, pay: {{{own}}}, db: {{{own}}}}}")
    assert [str(note) for note in scenario.notes] == [
        "No effect: defaults.calls.hedge, since these calls have retry instead."
    ]


def test_connections_are_balanced_where_there_are_some() -> None:
    found = policies(loaded("{transport: tcp, balance_by: connection}", "{pay: {transport: udp}}"))
    assert {service: policy.by_connection for service, policy in found.items()} == {
        "stock": True, "pay": False, "db": True,
    }  # fmt: skip


def test_retry_defaults_apply_to_calls_that_are_retried() -> None:
    found = policies(loaded("{retry: {backoff: 7ms}}", "{pay: {retry: {attempts: 3}}}"))
    assert found["stock"].retry is None
    assert found["pay"].retry is not None and found["pay"].retry.initial_s == 0.007


def test_a_server_list_default_applies_where_it_fits() -> None:
    found = policies(loaded("{balance: {weighted_round_robin: {weights: [3, 1]}}}"))
    assert {service: policy.balance.policy for service, policy in found.items()} == {
        "stock": "round_robin", "pay": "weighted_round_robin", "db": "weighted_round_robin",
    }  # fmt: skip


def test_servers_without_the_endpoint_of_a_default_are_probed_by_connections() -> None:
    found = policies(loaded("{health: {haproxy: {endpoint: live}}}"))
    assert {service: policy.health and policy.health.endpoint for service, policy in found.items()} == {
        "stock": None, "pay": "live", "db": None,
    }  # fmt: skip


def test_a_default_counts_where_it_matters_for_one_call() -> None:
    """Only the primary answers, so nothing is near for that call."""
    assert not loaded("{locality: prefer_close}").notes


def test_messages_are_not_answered_from_a_cache() -> None:
    """A default cache is for questions: with it, a message for the same customer would never be sent."""
    text = (
        "scenario: s\nstores: {jobs: {rabbitmq: {queues: {mail: {}}}}}\n"
        "defaults: {calls: {cache: {local: {entries: 9}}}}\n"
        "services:\n  web: {steps: [{call: stock}, {publish: jobs.mail}]}\n  stock: {io: 1ms}\n"
        "  mailer: {io: 1ms, consume: {jobs.mail: {}}}\n"
        "traffic: {users: {to: web, arrivals: poisson(9/s), key: uniform(9)}}\n"
    )
    scenario = load_text(text, "f.yaml")
    assert {service: "cache" in policy.filters for service, policy in policies(scenario).items()} == {
        "stock": True, "jobs": False,
    }  # fmt: skip
    assert not scenario.notes


def test_a_locality_default_applies_alongside_canaries() -> None:
    canary = "{at: 9s, service: stock, change: {cpu: 6ms}, by: {flagger: {step: 9%, while: errors < 1%}}}"
    text = f"{SHOP}rollouts: {{two: {canary}}}\n".replace("DEFAULTS", "{locality: envoy}")
    scenario = load_text(text.replace("CALLS", "{}"), "f.yaml")
    assert {service: "locality" in policy.filters for service, policy in policies(scenario).items()} == {
        "stock": True, "pay": True, "db": True,
    }  # fmt: skip


def test_a_new_version_has_the_weights_of_the_old_one() -> None:
    own = "{pay: {balance: {weighted_round_robin: {weights: [3, 1]}}}}"
    text = SHOP.replace("DEFAULTS", "{}").replace("CALLS", own) + "rollouts: {two: {at: 9s, service: pay}}\n"
    weights = policies(load_text(text, "f.yaml"))["pay"].balance.params["weights"]
    assert weights == (3.0, 1.0) + (3.0, 1.0) * 2, "the new version has a slot on each of four nodes"
