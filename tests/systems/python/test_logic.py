"""Balancers, limits, autoscalers, faults, measures and handlers in plain Python equal their built-in counterparts."""

import os
import signal
import threading
from dataclasses import dataclass

import pytest
import simpy
from pandas.testing import assert_frame_equal

import sim
from sim.core.plugins import load_plugin
from sim.core.user_code import scenario_value
from tests.raw_tables import scope_table
from tests.systems.python.cells import BALANCE, handled_by, mean_s, run, scenario, served

FAULTS = {"failures.a": "{crash: web-2, at: 3s, for: 1s}", "failures.b": "{crash: api-1, at: 5s, for: 1s}"}


def test_round_robin_equals_the_built_in_one_also_through_crashes():
    class RoundRobin(sim.Balancer):
        def __init__(self):
            self.cursor = 0

        def pick(self, servers, request):
            if self.cursor == 0 and self.client_number > 0:
                self.cursor = int(request.uniform() * len(servers))
            self.cursor += 1
            return servers[(self.cursor - 1) % len(servers)]

    assert scenario_value(RoundRobin) == "my_round_robin"
    own, built_in = (run(FAULTS | {BALANCE: one, "traffic.users.balance": one}) for one in (RoundRobin, "round_robin"))
    assert_frame_equal(scope_table(own), scope_table(built_in), check_exact=True)


def test_a_balancer_sees_its_outstanding_requests_and_their_responses(capsys):
    responses, keys = [], set()

    class Counting(sim.Balancer):
        def __init__(self):
            self.sent = {}

        def pick(self, servers, request):
            assert all(server.outstanding == self.sent.get(server, 0) for server in servers)
            keys.add(request.key)
            server = self.random.choice(servers)
            self.sent[server] = self.sent.get(server, 0) + 1
            print(server.name)
            return server

        def on_response(self, server, response):
            self.sent[server] -= 1
            responses.append((self.now, response))

    results = run(FAULTS | {BALANCE: Counting, "services.api.cpu": None, "services.api.io": "30ms"}, replications=1)
    assert keys == set(range(10)) and capsys.readouterr().out.count("api-2") == served(results)[1]
    assert {round(response.latency_s, 9) for _, response in responses if response.ok} == {0.03}
    assert {int(now) for now, response in responses if response.outcome == "refused"} == {5}


def test_numbers_among_class_attributes_are_parameters():
    class Fixed(sim.Balancer):
        index = 0

        def pick(self, servers, request):
            return servers[self.index]

    @dataclass
    class Data(Fixed):
        index: int = 1

    choices = [Fixed, Fixed(index=1), "{fixed: {index: 2}}", Data, Data(0), Data(2), "{data: {index: 0}}"]
    systems = [scenario({BALANCE: choice}) for choice in choices]
    assert [(counts := served(sim.run(one))).index(sum(counts)) for one in systems] == [0, 1, 2, 1, 0, 2, 0]
    with pytest.raises(sim.DsimError, match="indx"):
        scenario({BALANCE: Fixed(indx=1)})


def test_a_limit_equals_a_bounded_pool():
    class AtMostTwo(sim.Limit):
        def __init__(self):
            self.open = 0

        def admit(self, request):
            assert self.open == self.present
            self.open += self.present < 2
            return self.present < 2

        def on_done(self, response):
            self.open -= 1

    busy = FAULTS | {"services.api.cpu": "exponential(25ms)", "services.api.cores": 1}
    own = run(busy | {"services.api.limit": AtMostTwo})
    built_in = run(busy | {"services.api.concurrency": "{threads: {workers: 2, queue: 0}}"})
    assert own.runs[0].scope("service", "api").cohort.outcomes["shed"] > 50
    assert_frame_equal(scope_table(own), scope_table(built_in))


def test_an_autoscaler_gets_fresh_metrics_and_keeps_its_bounds():
    seen = []

    class Halves(sim.Autoscaler):
        def decide(self, metrics):
            seen.append(metrics)
            return metrics.utilization * metrics.instances / 0.11 if self.now < 6 else 0

    steady = {"services.api.cpu": "5ms", "traffic.users.arrivals": "constant(100/s)"}
    run(steady | {"services.api.autoscale": Halves(min=2, every_s=1)}, replications=1)
    assert [metrics.instances for metrics in seen] == [3, 5, 5, 5, 5, 5, 2, 2, 2]
    assert (seen[0].utilization, seen[0].requests_per_s) == pytest.approx((0.5 / 3, 100))


def test_a_fault_equals_the_built_in_one():
    ended = []

    class Overheat(sim.Fault):
        factor = 0.5

        def start(self, cluster):
            return cluster.slow_instance(self.target, self.factor)

        def end(self, cluster):
            ended.append(self.now)

    own = run({"failures.hot": scenario_value(Overheat("api-1", factor=0.2)) | {"at": "2s", "for": "3s"}})
    assert ended == [5.0, 5.0]
    assert_frame_equal(
        scope_table(own), scope_table(run({"failures.hot": "{slow: api-1, factor: 0.2, at: 2s, for: 3s}"}))
    )


def test_a_measure_appears_in_the_summary():
    class Slowest(sim.Measure):
        unit = "time"

        def value(self, requests, run):
            return requests.latency.max_s

    results = run()
    expected = sum(one.scope("source", "users").latency.max_s for one in results.runs) / 2
    assert results.summary()["slowest"].iloc[0] == pytest.approx(expected)


def test_a_handler_equals_its_steps_and_can_be_preempted():
    def plain(request):
        yield request.cpu(0.01)
        yield request.timeout(0.02) & request.timeout(0.01)

    def preempted(request):
        machine = request.state.setdefault("machine", simpy.PreemptiveResource(request.env))
        with machine.request(priority=-request.index) as turn:
            try:
                yield turn
                yield request.timeout(0.03)
            except simpy.Interrupt:
                request.fail()

    steps = scenario(["services.api.cpu=10ms", "services.api.io=20ms", "services.api.scheduler=none"])
    assert mean_s(handled_by(plain).changed(["services.api.scheduler=none"])) == mean_s(steps)
    users = sim.run(handled_by(preempted)).runs[0].scope("source", "users")
    assert users.cohort.outcomes["error"] > 100 and users.cohort.outcomes["timeout"] == 0


@pytest.mark.parametrize(
    "pick, message",
    [
        (lambda self, servers, request: 1 / 0, r"(?s)Wrong failed at 0\.\d+ s.*ZeroDivisionError.*test_logic.py:\d+"),
        (lambda self, servers, request: None, "pick returned None; must return one of the servers"),
        (lambda self, servers, request: 0, "pick returned 0"),
        (sim.Balancer.pick, "has no method pick"),
    ],
)
def test_a_mistake_ends_the_run_with_its_reason(pick, message):
    with pytest.raises(sim.DsimError, match=message):
        run({BALANCE: type("Wrong", (sim.Balancer,), {"pick": pick})})


@pytest.mark.skipif(os.name != "posix", reason="sends a signal")
@pytest.mark.parametrize("delay_s", [0.001, 0.003, 0.01, 0.02, 0.03])
def test_ctrl_c_ends_a_run_wherever_it_arrives(delay_s, monkeypatch):
    timer = threading.Timer(delay_s, os.kill, (os.getpid(), signal.SIGUSR1))

    class First(sim.Balancer):
        def pick(self, servers, request):
            if request.index == 0:
                timer.start()
            return servers[0]

    before = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run({BALANCE: First, "run.duration": "2h"}, replications=1)
    finally:
        signal.signal(signal.SIGUSR1, before)


def test_a_plugin_class_warns_if_a_class_in_use_has_its_name(tmp_path, forget_plugins, recwarn):
    for expected in ("contested", "contested_2"):

        class Contested(sim.Process):
            pass

        assert scenario_value(Contested) == expected
    assert not recwarn  # the definitions of a loop are meant to coexist
    (file := tmp_path / "rival.py").write_text("import sim\nclass Contested(sim.Process): pass\n")
    with pytest.warns(UserWarning, match=f"rival.Contested is named contested_3, .* from {__name__}") as caught:
        assert scenario_value(load_plugin(file).Contested) == "contested_3"
    assert [(one.filename, one.lineno) for one in caught] == [(str(file.resolve()), 2)]
