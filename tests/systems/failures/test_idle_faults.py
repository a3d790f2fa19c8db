"""A fault on a built-in part has the note "No effect" exactly if the run with it equals the run without it."""

from collections.abc import Iterator
from functools import cache

import pytest

import sim
from sim.engine.simulation import Simulation
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.diagnostics import scenario_notes
from sim.systems.failures.form import FAULT_FORMS
from sim.systems.registries import REGISTRIES, STORES

SYSTEM = """
run: {{duration: 8s, warmup: 0s, replications: 1}}
services:
  front: {{steps: [{{cpu: 1ms}}, {{call: api}}]}}
  api: {{steps: [{{cpu: 1ms}}, {steps}]}}
{parts}
traffic: {{users: {{to: front, arrivals: poisson(20/s), timeout: 1s}}}}
"""
WORKER = "  worker: {cpu: 1ms, consume: {s.q: {}}}\n"
KEYS, ROWS, CACHED = "{call: s.get}, {call: s.put}", "{call: s.read}, {call: s.write}", "{call: s.get}, {call: s.set}"
STORE_USES = {
    "cassandra": ("{}", ROWS),
    "consul": ("{}", KEYS),
    "etcd": ("{}", KEYS),
    "kafka": ("{topics: {q: {partitions: 3}}}", "{publish: s.q}"),
    "memcached": ("{}", CACHED),
    "postgres": ("{replicas: 1}", f"{ROWS}, {{call: s.read_stale}}"),
    "rabbitmq": ("{queues: {q: {}}}", "{publish: s.q}"),
    "redis": ("{replicas: 1}", CACHED),
    "redlock": ("{}", "{lock: {store: s, key: k, wait: 1s, lease: 5s, steps: [{io: 1ms}]}}"),
    "sqs": ("{queues: {q: {}}}", "{publish: s.q}"),
}
SYSTEMS = {f"registry {kind}": SYSTEM.format(steps="{io: 1ms}", parts=f"registry: {kind}") for kind in REGISTRIES}
SYSTEMS |= {
    f"store {kind}": SYSTEM.format(
        steps=steps, parts=f"{WORKER if 'publish' in steps else ''}stores: {{s: {{{kind}: {settings}}}}}"
    )
    for kind, (settings, steps) in STORE_USES.items()
}
FAULTS = {
    "slow": ("slow: {{instance: {instance}}}, factor: 0.001", "slow: {{node: {node}}}, factor: 0.001"),
    "stress": ("stress: {node}, cores: 1000",),
    "errors": ("errors: {instance}, share: 100%",),
    "slow_disk": ("slow_disk: {node}, factor: 0.001",),
    "memory_pressure": ("memory_pressure: {{instance: {instance}}}, bytes: 1000GB",),
    "clock_drift": ("clock_drift: {instance}, by: 10%",),
}
"""The faults that act on a resource of their target, which it may lack."""
OTHER_FAULTS = (
    "crash pause restart rolling_restart outage drain "  # stop any process
    "partition latency loss link_down link_slow duplicate reorder intercept "  # aim at messages
    "replica_lag dns_outage clock_jump"  # name the kinds of target that they affect
)


def load(system: str, fault: str = "") -> Scenario:
    return sim.load_text(SYSTEMS[system] + (f"failures: {{x: {{at: 1s, {fault}}}}}" if fault else ""), "idle.yaml")


def observed(model: Model) -> str:
    """Return the calls, the use of CPU and the events of a run, without those of the fault itself."""
    run = Simulation(model).run()
    calls = [(scope.name, scope.total.outcomes, scope.latency.mean_s) for scope in run.scopes]
    events = [(entry.time_s, entry.event) for entry in run.journal if entry.time_s != 1.0]
    return repr((calls, events, [gauge.in_system_mean for gauge in run.gauges]))


@cache
def undisturbed(system: str) -> str:
    return observed(load(system).resolve("baseline"))


def faults_by_part(system: str) -> Iterator[list[str]]:
    """Yield, for each built-in part and each spelling of a fault, that fault on each of the part's instances."""
    scenario = load(system)
    for part in scenario.resolve("baseline").services:
        if part.name not in scenario.forms["baseline"].services:
            for text in (text for spellings in FAULTS.values() for text in spellings):
                yield [text.format(instance=one.name, node=one.node) for one in part.instances]


def test_every_kind_is_covered() -> None:
    assert {kind.partition("@")[0] for kind in STORES} == set(STORE_USES)
    assert set(FAULT_FORMS) == {*FAULTS, *OTHER_FAULTS.split()}


@pytest.mark.slow
@pytest.mark.parametrize("system", SYSTEMS)
def test_a_fault_has_a_note_or_an_effect(system: str) -> None:
    """Any instance may get a role that has work, so one effect among a part's instances suffices."""
    wrong = []
    for faults in faults_by_part(system):
        scenarios = [load(system, fault) for fault in faults]
        has_note = any("No effect" in str(note) for note in scenario_notes(scenarios[0]))
        if has_note == any(observed(one.resolve("baseline")) != undisturbed(system) for one in scenarios):
            wrong.append(f"{faults[0]}: {'a note and an effect' if has_note else 'neither a note nor an effect'}")
    assert not wrong, "\n".join(wrong)


def test_a_slow_consul_agent_has_a_note() -> None:
    [note] = scenario_notes(load("registry consul", "slow: consul-agent, factor: 0.1"))
    assert "No effect" in str(note)
    assert "consul-agent" in str(note)


def test_registry_servers_with_given_costs_have_no_note() -> None:
    text = SYSTEM.format(steps="{io: 1ms}", parts="registry: {etcd: {watch_cpu: 5ms}}")
    assert not scenario_notes(sim.load_text(text + "failures: {x: {at: 1s, slow: etcd, factor: 0.1}}", "idle.yaml"))
