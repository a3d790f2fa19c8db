"""A setting that changes a run of users' code never gets the note that it has no effect."""

import sys
from dataclasses import dataclass
from functools import cache

import pytest

import sim
from sim.core.user_code import scenario_value
from sim.engine import simulate
from sim.engine.daemons import Daemon
from sim.systems.registries import REGISTRIES, Registry
from sim.workloads import KeyValue
from tests.systems.python.stores import Replicated, lab

SYSTEM = """
run: {duration: 2s, warmup: 0s, replications: 1}
nodes: {front: {count: 1, cores: 2, zones: [a]}, back: {count: 1, cores: 2, zones: [b]}}
services: {web: {nodes: front, instances: 2}, peer: {nodes: back, cpu: 1ms}}
traffic: {users: {to: web.main, arrivals: poisson(100/s), timeout: 500ms}}
"""


class Answering(Daemon):
    def asked(self, sender, message, reply):
        reply(self.cluster.clock("back-1").wall())


def computes(request):
    yield request.cpu(0.01)


def asks_a_daemon(request):
    cluster, done = request.cluster, request.env.event()
    if not hasattr(cluster, "asking"):
        Answering(cluster, "peer-1", "server")
        cluster.asking = Daemon(cluster, "web-1", "client")
    cluster.asking.ask("peer-1/server", None, done.succeed, 0.1)
    answer = yield done
    if answer.outcome != "ok" or answer.message > request.now + 0.001:
        request.fail()


def restarts_an_instance(request):
    if request.index == 50:
        request.env.call_later(0.001, request.cluster.crash_instance, "web-2")
        request.env.call_later(0.1, request.cluster.restore_instance, "web-2")
    yield request.timeout(0.05)


class Computing(sim.Process):
    async def main(self):
        await self.cpu(0.01)
        await self.call("peer")


def restarting(target):
    """Define the fault within a test, so that its registration is undone."""

    class Restarting(sim.Fault):
        def start(self, cluster):
            cluster.crash_instance(self.target)
            return lambda: cluster.restore_instance(self.target)

    return Restarting(target)


def handler(function):
    return {"services.web.endpoints": {"main": {"behaviour": scenario_value(function)}}}


CODE = {
    "computes": lambda: handler(computes),
    "asks": lambda: handler(asks_a_daemon),
    "restarts": lambda: handler(restarts_an_instance),
    "process": lambda: {"services.web.process": scenario_value(Computing)},
    "fault": lambda: {
        "services.web.io": "50ms",
        "failures.own": {"at": "0.5s", "for": "100ms", **scenario_value(restarting("web-2"))},
    },
}
SETTINGS = [
    "services.web.cpu_scale=200%",
    "services.web.io_scale=200%",
    "services.web.slowdown=[{requests: 1, times: 2}]",
    "services.web.core_contention={each: 0.5, above: 1}",
    "services.web.speed_variation={cv: 0.15, over: 1s}",
    "services.web.cpu_wait=25%",
    "services.web.start={boot: 500ms}",
    "services.web.drain=1s",
    "services.peer.response=1MB",
    "nodes.back.clock={offset: 1s}",
    "nodes.back.clock={drift: 1000ppm}",
    "network={across_zones: {latency: 20ms}}",
    "defaults={calls: {timeout: 500us}}",
    "failures.x={at: 1s, for: 500ms, partition: [{zone: a}, {zone: b}]}",
    "failures.x={at: 1s, for: 500ms, pause: peer-1}",
    "failures.x={at: 1s, clock_jump: back-1, by: 5s}",
]


@cache
def outcome(code, *settings):
    scenario = sim.load_text(SYSTEM, "s.yaml", CODE[code]()).changed(settings)
    users = simulate(scenario.resolve("baseline")).scope("source", "users")
    return (users.cohort, str(users.latency.mean_s)), {str(note) for note in scenario.notes}


@pytest.mark.parametrize("code", CODE)
def test_no_note_denies_an_effect(code):
    before, notes = outcome(code)
    effective = [setting for setting in SETTINGS if outcome(code, setting)[0] != before]
    assert effective and not [note for setting in effective for note in outcome(code, setting)[1] - notes]


def test_a_custom_registry_may_send_any_message_and_is_not_checked():
    given = ["services.web.cpu=1ms", "invariants=[linearizable]", SETTINGS[-3]]
    assert len(sim.load_text(SYSTEM, "s.yaml", given).notes) == 2

    @dataclass(frozen=True)
    class Chain(Registry):
        kind = "test_chain"

        def start(self, cluster):
            Answering(cluster, "peer-1", "server")

    try:
        (note,) = sim.load_text(SYSTEM, "s.yaml", [*given, "registry=test_chain"]).notes
    finally:
        del REGISTRIES[Chain.kind]
    assert "checks only workloads and the locks" in note.reason and "your code is not checked" in note.reason


@pytest.mark.parametrize("local_reads", [False, True])
def test_the_invariant_linearizable_checks_a_workload(local_reads):
    scenario = lab(Replicated(local_reads=local_reads), KeyValue(keys=1), {"invariants": ["linearizable"]})
    assert not scenario.notes
    found = simulate(scenario.resolve("baseline")).violations
    assert [text.startswith("linearizable: kv at") for text in found] == ([True] if local_reads else [])


def test_a_function_of_the_script_can_be_named_as_a_handler(monkeypatch):
    def handle_in_script(request):
        yield request.timeout(0.003)

    given = ["services.web.endpoints={main: {behaviour: '__main__:handle_in_script'}}"]
    with pytest.raises(sim.DsimError, match="the script has no generator function handle_in_script"):
        sim.load_text(SYSTEM, "s.yaml", given)
    handle_in_script.__module__ = "__main__"
    monkeypatch.setattr(sys.modules["__main__"], "handle_in_script", handle_in_script, raising=False)
    run = simulate(sim.load_text(SYSTEM, "s.yaml", given).resolve("baseline"))
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.003)
