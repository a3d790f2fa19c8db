"""Each lint rule finds its weakness, and stops finding it once the fix is applied. Mutated rules are caught."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

import sim
from sim.search.linting.rule import RULES, Urgency
from sim.search.linting.rules.quorums import _QuorumStore
from sim.search.linting.suspects import collect_suspicions
from sim.search.linting.trials import baseline_changes
from sim.search.system import LintedSystem
from sim.systems.stores.cassandra.consistency import LEVELS, required_responses
from tests.marks import slow_for

USERS = "traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 5s}}\n"
FEW_USERS = USERS.replace("20/s", "4/s")
KUBERNETES = "registry: kubernetes\n"
WEAK = {
    "duplicate_effects": """
stores: {db: {postgres: {replicas: 0}}}
services:
  web: {steps: [{call: pay, timeout: 1s, retry: {attempts: 2}}]}
  pay: {steps: [{io: 5ms}, {transaction: {store: db, steps: [{effect: charge}]}}]}
"""
    + USERS,
    "duplicate_effects of a redelivery": """
stores: {db: {postgres: {replicas: 0}}, mq: {rabbitmq: {queues: {jobs: {}}}}}
services:
  web: {steps: [{publish: mq.jobs}]}
  pay: {consume: {mq.jobs: {prefetch: 5}}, steps: [{transaction: {store: db, steps: [{effect: charge}]}}, {io: 20ms}]}
"""
    + USERS,
    "reconnect_storm": """
services: {gateway: {instances: 2, steps: [{call: auth}]}, auth: {cpu: 10ms}}
traffic:
  users: {to: auth, arrivals: poisson(20/s), timeout: 1s}
  sockets:
    {to: gateway, arrivals: {closed: {users: 2000, think: exponential(10h)}}, timeout: 2s,
     health: haproxy, long_lived: {}}
""",
    "single_replica": "services: {web: {cpu: 5ms}}\n" + USERS,
    "single_replica of a database": """
stores: {db: {postgres: {replicas: 0}}}
services: {web: {instances: 2, steps: [{call: db.write}]}}
"""
    + USERS,
    "retry_collapse": """
defaults: {calls: {timeout: 1s, retry: {attempts: 3}}}
services:
  web: {steps: [{call: db}]}
  db: {concurrency: {threads: {workers: 2}}, io: exponential(50ms)}
"""
    + USERS,
    "layered_retries": """
services:
  web: {steps: [{call: api}], calls: {api: {retry: {attempts: 3}}}}
  api: {steps: [{call: db, retry: {attempts: 3}}]}
  db: {io: 2ms}
"""
    + USERS,
    "short_timeout": "services: {web: {steps: [{call: db, timeout: 150ms}]}, db: {io: exponential(50ms)}}\n" + USERS,
    "no_timeout": "services: {web: {steps: [{call: db}]}, db: {instances: 2, io: 5ms}}\n" + USERS,
    "probes": """
services: {web: {instances: 2, concurrency: event_loop, cpu: exponential(60ms), liveness_probe: {}, start: {boot: 30s}}}
traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 20s}}
""",
    "probes of readiness": """
registry: kubernetes
services: {web: {instances: 2, concurrency: event_loop, cpu: exponential(60ms), readiness_probe: {period: 1s}}}
traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 20s}}
""",
    "disruption_budget": KUBERNETES + "services: {web: {instances: 2, cpu: 5ms, start: {boot: 40s}}}\n" + USERS,
    "pre_stop": KUBERNETES + "services: {web: {instances: 4, cpu: 5ms}}\n" + USERS,
    "connections": """
services:
  web: {instances: 4, steps: [{call: db}], calls: {db: {transport: {tcp: {max_connections: 10}}}}}
  db: {io: 2ms, max_connections: 20}
"""
    + USERS,
    "unbounded_clients": """
stores: {db: {postgres: {replicas: 0, max_connections: 20}}}
services: {web: {instances: 2, steps: [{call: db.read}]}}
"""
    + USERS,
    "nested_calls": """
services:
  web: {concurrency: {threads: {workers: 8}}, endpoints: {main: [{io: 5ms}, {call: web.log}], log: [{io: 5ms}]}}
"""
    + USERS,
    "migration_lock": """
stores: {db: {postgres: {replicas: 0}}}
services:
  web:
    endpoints:
      read: [{lock: {store: db, key: users, mode: shared, steps: [{io: 2ms}]}}]
      dump: [{lock: {store: db, key: users, mode: shared, steps: [{io: 30s}]}}]
      alter: [{lock: {store: db, key: users, mode: exclusive, steps: [{io: 10ms}]}}]
traffic:
  users: {to: web.read, arrivals: poisson(10/s), timeout: 1s}
  backup: {to: web.dump, arrivals: {every: {period: 1d, at: 10s}}}
  deploy: {to: web.alter, arrivals: {every: {period: 1d, at: 15s}}}
""",
    "hot_lock": """
stores: {db: {postgres: {replicas: 0}}}
services: {web: {steps: [{lock: {store: db, key: seats, steps: [{io: 40ms}]}}]}}
"""
    + USERS,
    "hot_lock on a busy day": "services: {web: {steps: [{mutex: {key: index, steps: [{io: 60ms}]}}]}}\n" + FEW_USERS,
    "call_under_lock": """
services: {web: {steps: [{mutex: {key: cart, steps: [{cpu: 1ms}, {call: psp}]}}]}, psp: {io: 10ms}}
"""
    + FEW_USERS,
    "cache_stampede": """
stores: {hot: redis}
services:
  web: {steps: [{call: db}], calls: {db: {cache: {shared: {in: hot, ttl: 10s}}}}}
  db: {cores: 4, cpu: 500ms}
traffic: {users: {to: web, arrivals: poisson(20/s), key: uniform(1)}}
""",
    "visibility_timeout": """
stores: {jobs: {sqs: {queues: {mail: {visibility_timeout: 1s}}}}}
services:
  web: {steps: [{publish: jobs.mail}]}
  worker: {instances: 2, io: exponential(500ms), consume: {jobs.mail: {}}}
"""
    + FEW_USERS,
    "no_dead_letters": """
stores: {jobs: {sqs: {queues: {mail: {}}}}}
services: {web: {steps: [{publish: jobs.mail}]}, worker: {io: 10ms, consume: {jobs.mail: {}}}}
"""
    + USERS,
    "weak_quorum": """
stores: {db: {cassandra: {read_consistency: one, write_consistency: one, write_io: exponential(20ms)}}}
services: {web: {steps: [{call: db.write}, {call: db.read}]}}
"""
    + FEW_USERS,
    "fragile_quorum": """
stores: {db: {cassandra: {write_consistency: all}}}
services: {web: {steps: [{call: db.write}]}}
"""
    + FEW_USERS,
    "fragile_quorum in two zones": """
nodes: {data: {count: 3, zones: [a, b]}}
stores: {db: {cassandra: {nodes: data}}}
services: {web: {steps: [{call: db.read}]}}
"""
    + FEW_USERS,
    "blind_retries": """
services: {web: {io: 10ms, limit: {fixed_window: {requests: 60, per: 10s}}}}
traffic: {users: {to: web, arrivals: {every: {period: 1h, at: 20s, requests: 150}}, retry: {attempts: 4}}}
""",
    "overload": "services: {web: {cpu: 120ms, autoscale: {kubernetes: {min: 2, max: 2}}}}\n" + USERS,
    "throttling": "services: {web: {cpu: 15ms, cores: {limit: 0.4}}}\n" + USERS,
    "blind_balancing": """
services: {web: {instances: 8, concurrency: {threads: {workers: 1}}, io: exponential(250ms)}}
traffic: {users: {to: web, arrivals: poisson(20/s), balance: random}}
""",
}
PATIENT = "{timeout: 10s, failures: 6}"
CURED = {
    "reconnect_storm": ("long_lived: {}", "long_lived: {backoff: {initial: 1min}}"),
    "duplicate_effects": ("transaction", "idempotent"),
    "duplicate_effects of a redelivery": ("transaction", "idempotent"),
    "single_replica": ("{cpu: 5ms}", "{cpu: 5ms, instances: 3}"),
    "single_replica of a database": ("replicas: 0", "replicas: 2"),
    "retry_collapse": ("attempts: 3", "attempts: 3, on: [refused]"),
    "layered_retries": ("{call: db, retry: {attempts: 3}}", "{call: db}"),
    "short_timeout": ("150ms", "2s"),
    "no_timeout": ("{call: db}", "{call: db, timeout: 200ms}"),
    "probes": ("liveness_probe: {}", f"liveness_probe: {PATIENT}"),
    "probes of readiness": ("{period: 1s}", PATIENT),
    "disruption_budget": ("instances: 2", "instances: 2, disruption_budget: {min_available: 1}"),
    "pre_stop": ("instances: 4", "instances: 4, stop: {pre_stop: 10s}"),
    "connections": ("max_connections: 20", "max_connections: 50"),
    "unbounded_clients": ("instances: 2", "instances: 2, concurrency: {threads: {workers: 8}}"),
    "nested_calls": ("{call: web.log}", "{io: 5ms}"),
    "migration_lock": ("mode: exclusive", "mode: exclusive, wait: 1s"),
    "hot_lock": ("key: seats", "key: seats, rows: 100"),
    "hot_lock on a busy day": ("key: index", "key: index, mode: shared"),
    "call_under_lock": (", {call: psp}]}}", "]}}, {call: psp}"),
    "cache_stampede": ("ttl: 10s", "ttl: 10s, single_flight: true"),
    "visibility_timeout": ("timeout: 1s", "timeout: 10s"),
    "no_dead_letters": ("{mail: {}", "{mail: {max_receives: 3, dead_letters: failed}, failed: {}"),
    "weak_quorum": ("read_consistency: one", "read_consistency: all"),
    "fragile_quorum": ("all}", "quorum}"),
    "fragile_quorum in two zones": ("[a, b]", "[a, b, c]"),
    "blind_retries": ("attempts: 4", "attempts: 4, retry_after: true"),
    "overload": ("min: 2, max: 2", "min: 5, max: 5"),
    "throttling": ("limit: 0.4", "request: 0.4"),
    "blind_balancing": ("random", "power_of_two"),
}
"""The twin of each weak system: a text in it, and what a person would write instead."""
HEALTHY = """
registry: {kubernetes: {timeout: 10s, failures: 6}}
stores: {db: postgres}
services:
  web: {instances: 3, steps: [{cpu: 2ms}, {call: api}], stop: {pre_stop: 5s}, disruption_budget: {max_unavailable: 1},
        calls: {api: {timeout: 2s, retry: {attempts: 2, on: [refused]}}}}
  api: {instances: 3, steps: [{cpu: exponential(5ms)}, {call: db.read}], stop: {pre_stop: 5s},
        disruption_budget: {max_unavailable: 1}, calls: {db: {timeout: 1s, transport: {tcp: {max_connections: 10}}}}}
"""


def lint(scenario, *rules: str):
    return sim.lint(scenario, rules=rules, budget_s=600.0, workers=1)


def suspected(text: str) -> list:
    return collect_suspicions(LintedSystem(sim.load_text(text, "my.yaml"), "baseline", "my.yaml"))


def test_every_rule_has_a_case_that_triggers_it() -> None:
    assert {case.split()[0] for case in WEAK} == set(RULES)
    for case, text in WEAK.items():
        assert case.split()[0] in {suspicion.rule for suspicion in suspected(text)}, case


@pytest.mark.parametrize("case", WEAK)
def test_the_fixed_scenario_does_not_trigger_the_rule(case: str) -> None:
    assert case.split()[0] not in {suspicion.rule for suspicion in suspected(WEAK[case].replace(*CURED[case]))}


SLOW_CASES = [
    "duplicate_effects", "duplicate_effects of a redelivery", "reconnect_storm", "single_replica",
    "probes of readiness", "disruption_budget", "pre_stop", "unbounded_clients", "migration_lock", "hot_lock",
    "hot_lock on a busy day",
]  # fmt: skip


@pytest.mark.parametrize("case", slow_for(WEAK, SLOW_CASES))
def test_a_weakness_is_found_and_its_fix_removes_the_finding(case: str) -> None:
    scenario, rule = sim.load_text(WEAK[case], "my.yaml"), case.split()[0]
    found = lint(scenario, rule)
    assert len(found.findings) == 1, [dropped.why for dropped in found.dropped]
    after = lint(scenario.changed(found.findings[0].cure.changes), rule)
    assert not after.findings and not after.not_tried


def idle_trials(system: LintedSystem, suspicion):
    """Nothing strikes. A trial of the file as it is runs another file, which lacks the weakness."""
    harmless = (
        baseline_changes(system) | ({} if trial.text else dict(suspicion.cures[0].changes))
        for trial in suspicion.trials
    )
    return replace(suspicion, trials=tuple(replace(trial, changes=next(harmless)) for trial in suspicion.trials))


def idle_cures(system: LintedSystem, suspicion):
    return replace(suspicion, cures=tuple(replace(cure, changes={}) for cure in suspicion.cures))


@pytest.mark.parametrize("mistake", [idle_trials, idle_cures])
@pytest.mark.parametrize("case", slow_for(WEAK, ["retry_collapse", "migration_lock", "hot_lock"]))
def test_a_rule_with_a_broken_proof_or_fix_makes_no_finding(monkeypatch, case: str, mistake) -> None:
    """So the test above fails for it. It is dropped for its figures, not for an error."""
    rule = RULES[name := case.split()[0]]
    monkeypatch.setitem(RULES, name, lambda system: [mistake(system, suspicion) for suspicion in rule(system)])
    found = lint(sim.load_text(WEAK[case], "my.yaml"), name)
    assert not found.findings and len(found.dropped) == 1 and not found.not_tried


def test_a_healthy_system_raises_no_alarm() -> None:
    found = lint(sim.load_text(HEALTHY + USERS, "my.yaml"))
    assert not found.findings and not found.not_tried and found.availability == 1.0


def test_a_suspicion_that_does_no_harm_is_no_finding() -> None:
    text = "services: {web: {instances: 2, steps: [{call: ads, optional: true}]}, ads: {cpu: 1ms}}\n" + USERS
    found = lint(sim.load_text(text, "my.yaml"))
    assert not found.findings
    assert [(dropped.suspicion.subject, dropped.outcome) for dropped in found.dropped] == [("ads", "harmless")]


def test_a_trial_with_too_many_requests_in_python_is_skipped_without_simulating(monkeypatch) -> None:
    monkeypatch.setattr("sim.search.budget.run_experiments", lambda *_, **__: pytest.fail("a trial was simulated"))
    scenario = sim.load_text(WEAK["hot_lock"].replace("20/s", "5000/s"), "my.yaml")
    (skipped,) = sim.lint(scenario, rules=["hot_lock"]).not_tried
    assert skipped.ran_out_of_budget


def test_the_first_fix_of_a_hot_row_moves_the_wait_before_the_lock_and_keeps_the_write() -> None:
    text = WEAK["hot_lock"].replace("{io: 40ms}", "{io: 40ms}, {call: db.write}")
    (found,) = (suspicion for suspicion in suspected(text) if suspicion.rule == "hot_lock")
    fixed = "[{io: 40ms}, {lock: {store: db, key: seats, steps: [{call: db.write}]}}]"
    assert found.cures[0].changes == {"services.web.steps": fixed}


def test_the_quorum_rules_count_replicas_as_the_store_does() -> None:
    nodes = {region: SimpleNamespace(region=region) for region in ("eu", "us")}
    store = _QuorumStore(SimpleNamespace(replication_factor=3), nodes, {})
    for level in LEVELS.values():
        assert store.required_replicas(level) == required_responses(level, 3, 6), level


def test_a_fix_that_does_not_help_makes_no_finding() -> None:
    """Answers that come later are too late for the users anyway."""
    text = WEAK["short_timeout"].replace("timeout: 5s", "slo: {latency: 150ms}")
    found = lint(sim.load_text(text, "my.yaml"), "short_timeout")
    assert not found.findings and len(found.dropped) == 1 and found.availability < 0.97


def test_retries_with_a_short_queue_cause_no_collapse() -> None:
    found = lint(sim.load_text(WEAK["retry_collapse"].replace("2}}", "2, queue: 5}}"), "my.yaml"), "retry_collapse")
    assert not found.findings and [dropped.outcome for dropped in found.dropped] == ["harmless"]


@pytest.mark.parametrize(
    "policy, line, key",
    [
        ("steps: [{call: db}]", 1, "calls.db.timeout"),
        ("steps: [{call: db}]\n    calls:\n      default: {timeout: 9ms}", 7, "calls.db.timeout"),
        ("steps: [{call: db}]\n    calls:\n      db.main:\n        timeout: 9ms", 8, "calls.db.main.timeout"),
        ("steps:\n      - io: 1ms\n      - {call: db, timeout: 9ms}", 7, "steps.1.timeout"),
    ],
)
def test_the_reported_line_and_fix_point_to_the_policy_definition(policy: str, line: int, key: str) -> None:
    text = f"defaults: {{calls: {{timeout: 8ms}}}}\nservices:\n  db: {{io: 10ms}}\n  web:\n    {policy}\n{USERS}"
    (found,) = (suspicion for suspicion in suspected(text) if suspicion.rule == "short_timeout")
    assert found.place == f"my.yaml:{line}" and list(found.cures[0].changes) == [f"services.web.{key}"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "incident, rule",
    [
        ("cpu-throttling", "throttling"),
        ("dead-connection", "connections"),
        ("idle-race", "connections"),
        ("membership-storm", "retry_collapse"),
        ("metastable", "retry_collapse"),
        ("nested-pool", "nested_calls"),
        ("node-upgrade", "disruption_budget"),
        ("pinned-client", "connections"),
        ("probes-under-load", "probes"),
        ("random-routing", "blind_balancing"),
        ("stuck-breaker", "no_timeout"),
        ("too-many-clients", "connections"),
    ],
)
def test_the_first_finding_of_an_incident_is_its_lesson(incident: str, rule: str) -> None:
    first = lint(incident).findings[0]
    assert (first.suspicion.rule, first.trial.when) == (rule, Urgency.NOW)
