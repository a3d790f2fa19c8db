"""The names of services do not decide what `Why` says."""

import re
from pathlib import Path

import pytest

import sim
from sim.answer.why.event_log import CausalLog
from sim.ui.cli import app
from tests.search.causes.candidates import failed_text, known_cause
from tests.ui.cli.command import CachingRunner

FAILOVER = """
run: {duration: 80s, warmup: 5s, replications: 1}
stores: {db: {postgres: {replicas: 2}}}
services:
  web: {instances: 2, steps: [{call: db.write, timeout: 1s}]}
  NAME: {instances: 2, cpu: 1ms}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
failures:
  primary dies: {at: 20s, crash: db-1, for: 50s}
  unused tool restarts: {at: 25s, crash: NAME-1, for: 40s}
"""
OUTAGE = """
run: {duration: 40s, warmup: 5s, replications: 1}
nodes: {app: {count: 1, cores: 4}}
services:
  web: {steps: [{call: api, timeout: 1s}]}
  api: {nodes: app, cpu: 1ms}
  NAME: {nodes: app, cpu: 1ms}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
failures: {node dies: {at: 10s, crash: app-1, for: 20s}}
"""
TARGETS = """
run: {duration: 10s, warmup: 0s, replications: 1}
nodes: {app: {count: 2, cores: 4}, app-large: {count: 1, cores: 4}}
registry: etcd
stores: {db: {postgres: {replicas: 0}}}
services:
  web: {nodes: app, steps: [{call: db.read}]}
  registry: {nodes: app-large, cpu: 1ms}
traffic: {users: {to: web, arrivals: poisson(1/s)}}
failures:
  drain: {at: 1s, drain: app, for: 1s}
  database: {at: 5s, crash: {leader: db}, for: 1s}
  discovery: {at: 5s, crash: {leader: registry}, for: 1s}
"""


def chain(text: str, name: str) -> list[str]:
    """Return the lines of `Why` with the times of their causes. `name` takes the place of `NAME` in the scenario."""
    results = sim.run(sim.load_text(text.replace("NAME", name), "renamed.yaml"), workers=1)
    observations = known_cause(results).observations
    return [f"{link.text}, caused at {link.cause_s}" for observation in observations for link in observation.links]


@pytest.mark.parametrize(
    "text, name, expected",
    [(FAILOVER, "db-admin", "is elected leader"), (OUTAGE, "api-dcs", "api-1 goes down")],
    ids=["db-admin", "api-dcs"],
)
def test_renaming_an_unrelated_service_changes_nothing(text: str, name: str, expected: str) -> None:
    lines = chain(text, name)
    assert lines == chain(text, "admin")
    assert any(expected in line for line in lines)


def test_services_that_are_only_named_like_shards_are_told_apart() -> None:
    text = """
    run: {duration: 5s, warmup: 0s, replications: 1}
    services: {api-s1: {io: 1ms, fail: 50%}, api-s2: {io: 1ms, fail: 50%}}
    traffic: {users: {to: {api-s1: 50%, api-s2: 50%}, arrivals: poisson(20/s)}}"""
    cause = known_cause(sim.run(sim.load_text(text, "renamed.yaml"), workers=1))
    assert sorted(one.sentence.split()[-1] for one in cause.observations) == ["api-s1", "api-s2"]


def test_a_fault_does_not_concern_what_only_has_a_similar_name() -> None:
    scenario = sim.load_text(TARGETS, "targets.yaml")
    results = sim.run(scenario, workers=1)
    log = CausalLog(results.runs[0], scenario.models["baseline"], results.models["baseline"])
    hosts = {event.subject: event.hosts for event in log.events if event.fault}
    assert "web-1" in hosts["drain"] and "registry-1" not in hosts["drain"] | hosts["discovery"]
    assert hosts["database"] == {"db-1"}


GENERATED = """
run: {duration: 40s, warmup: 2s, replications: 1}
nodes: {<pool>: {count: 3, cores: 8}}
stores: {<db>: {postgres: {replicas: 0}}, <bus>: {rabbitmq: {queues: {<jobs>: {}}}}}
services:
  <web>: {nodes: <pool>, steps: [{call: <api>, timeout: 1s}, {publish: <bus>.<jobs>}]}
  <api>: {nodes: <pool>, steps: [{io: 20ms}, STEP]}
  <worker>: {io: 20ms, consume: {<bus>.<jobs>: {}}}
  <admin>: {instances: 2, cpu: 1ms}
traffic: {<users>: {to: <web>, arrivals: constant(10/s), timeout: 3s}}
failures:
  <noise>: {at: 12s, crash: <admin>-1, for: 20s}
  <fault>: {at: 10s, for: 15s, FAULT}
"""
STEPS = ["{call: <db>.write, timeout: 500ms}", "{lock: {store: <db>, key: <rows>, wait: 200ms, steps: [{io: 40ms}]}}"]
FAULTS = ["crash: <db>-1", "pause: <api>-1", "restart: <api>-1, graceful: true", "crash: <worker>-1"]
FAULTS += ["slow: <api>, factor: 0.01"]
PARTS = ["admin", "api", "bus", "db", "fault", "jobs", "noise", "pool", "rows", "users", "web", "worker"]
PLAIN = {part: f"q{number:02}{part}" for number, part in enumerate(PARTS)}
RENAMINGS = {
    "reversed": {part: f"q{len(PARTS) - number:02}{part}" for number, part in enumerate(PARTS)},
    "like parts of the database": PLAIN
    | {part: f"{PLAIN['db']}-{suffix}" for part, suffix in (("admin", "admin"), ("api", "sentinel"), ("web", "proxy"))},
    "like shards and events": PLAIN
    | {"admin": "q01api-s1", "worker": "q01api-s2", "noise": "chaos", "fault": "leader"},
}


def why_in_general(template: str, names: dict[str, str]) -> str:
    """Return `Why` and the failures with `<part>` for each name. Names select random numbers, so figures are masked."""
    text = re.sub(r"<(\w+)>", lambda found: names[found[1]], template)
    results = sim.run(sim.load_text(text, "renamed.yaml"), workers=1)
    parts = {name: part for part, name in names.items()}
    any_name = "|".join(map(re.escape, sorted(parts, key=len, reverse=True)))
    said = re.sub(
        any_name, lambda found: f"<{parts[found[0]]}>", f"{known_cause(results).sentence} | {failed_text(results)}"
    )
    return re.sub(r"\d[\d.,]*", "#", said)


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("step", STEPS)
def test_renaming_all_parts_changes_nothing_but_the_names(step: str, fault: str) -> None:
    template = GENERATED.replace("STEP", step).replace("FAULT", fault)
    expected = why_in_general(template, PLAIN)
    assert "<noise>" not in expected
    assert {name: why_in_general(template, names) for name, names in RENAMINGS.items()} == dict.fromkeys(
        RENAMINGS, expected
    )


READS = """
run: {duration: 20s, warmup: 5s, replications: 2}
stores: {NAME: {postgres: {replicas: 2}}}
services:
  web: {steps: [{call: NAME.read, timeout: 500ms, server_cpu: 30ms}]}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["pg", "pg-s3"])
def test_a_store_that_is_named_like_a_shard_gets_the_same_fix(name: str, tmp_path: Path) -> None:
    path = tmp_path / "reads.yaml"
    path.write_text(READS.replace("NAME", name), "utf-8")
    output = CachingRunner().invoke(app, ["run", str(path), "--workers", "1", "--why"]).output
    assert "reads from the replicas" in " ".join(output.split())
