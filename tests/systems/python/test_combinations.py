"""A process works with stores, gateways, steps, effects, measures and links."""

import asyncio

import pytest

import sim
from sim.engine import Simulation
from sim.engine.measures import CLAIMED, MEASURES
from sim.engine.observed.workloads import check_outcomes
from sim.scenario.calls import processes as resolution
from sim.ui.page.content.time_series import call_flow_series
from tests.systems.python.test_processes import lab, node_class, processes, result

SHORT = {"run.duration": "2s", "run.replications": 1}
PARTS = {
    "stores": "{pg: postgres, parts: {postgres: {shards: 2}}, cache: redis, memo: memcached, locks: etcd, wide: "
    "cassandra, bus: {rabbitmq: {queues: {jobs: {}, idle: {}}}}, log: {kafka: {topics: {events: {}}}}}",
    "services.worker": "{cpu: 1ms, consume: {bus.jobs: {}, log.events: {}}}",
}


def run(process, changes):
    return Simulation(lab(process, SHORT | changes).resolve("baseline")).run()


def notes(process, changes):
    return " ".join(map(str, sim.run(lab(process, SHORT | changes), workers=1).notes))


@pytest.mark.parametrize("most_calls", [0, resolution.MOST_CALLS])
def test_every_part_can_be_called_and_only_the_calls_made_are_drawn(most_calls, monkeypatch):
    monkeypatch.setattr(resolution, "MOST_CALLS", most_calls)
    targets = ["pg.write", "parts.read", "cache.set", "memo.get", "locks.put", "wide.read", "bus.jobs", "log.events"]

    class Caller(sim.Process):
        async def ping(self):
            await asyncio.gather(*(self.call(target, key=0) for target in targets))

    found = run(Caller, PARTS)
    drawn = sorted(flow["to"].partition("-")[0] for flow in call_flow_series(found) if flow["from"] == "kv")
    assert drawn == sorted(target.partition(".")[0] for target in targets)
    assert found.scope("source", "users").cohort.outcomes["ok"] == 2
    with pytest.raises(sim.DsimError, match="a queue needs a consumer"):
        result(lambda self: self.call("bus", "idle"), PARTS)


GATEWAYS = [
    "[{call: kv.NAME}]",
    "[{call: kv.ping}, {cpu: 1ms}, {call: kv.NAME}, {call: db}, {call: kv.ping}]",
    "[{parallel: [{call: db}, {call: kv.NAME}]}]",
    "[{call: inner.NAME}]",
    "[{call: kv.NAME, retry: {attempts: 2, on: [error]}}]",
    "[{call: kv.NAME, hedge: {after: 1ms}}]",
    "[{call: kv.NAME, mirror: {to: inner.NAME}}]",
    "[{broadcast: kv.NAME}]",
    "[{lock: {store: pg, key: rows, steps: [{call: kv.NAME}]}}]",
]


def gateway(steps, *names):
    layers = {"gate": steps, "inner": GATEWAYS[0]}.items()
    return {
        f"services.{at}": "{endpoints: {" + ", ".join(f"{name}: {text.replace('NAME', name)}" for name in names) + "}}"
        for at, text in layers
    }


@pytest.mark.parametrize("steps", GATEWAYS)
def test_arguments_results_and_errors_pass_through_a_gateway(steps):
    async def script(self):
        values = await asyncio.gather(*(self.call("gate", "echo", [n], wait_s=n % 3 / 100) for n in range(20)))
        with pytest.raises(sim.CallError) as caught:
            await self.call("gate", "refuse", None)
        return values, caught.value.detail, caught.value.is_definite

    is_alone = steps in (GATEWAYS[0], GATEWAYS[3])
    found = result(script, gateway(steps, "echo", "refuse") | {"stores.pg": "postgres"})
    assert found[:2] == ([[n] for n in range(20)], "no") and (found[2] == is_alone or "mirror" in steps)


def test_a_branch_that_outlives_its_request_keeps_the_arguments():
    async def script(self):
        await self.call("gate", "echo", "late")
        await asyncio.gather(*(self.call("db") for _ in range(1100)))

    found = processes(
        script, gateway("[{parallel: {of: [{io: 1ms}, [{io: 1s}, {call: kv.NAME}]], need: 1, rest: continue}}]", "echo")
    )
    assert [entry[2] for process in found.values() for entry in process.received] == ["late"]


def memory_class():
    class Memory(sim.Process):
        async def read(self, key):
            return self.disk.get(key)

        async def write(self, key, value):
            self.disk[key] = value

    return Memory


WORKLOAD = {"traffic.users": "{to: gate, arrivals: poisson(100/s), workload: key_value}"}


@pytest.mark.parametrize("balance, is_correct", [("ring_hash", True), ("round_robin", False)])
def test_a_workload_checks_the_processes_behind_a_gateway(balance, is_correct):
    found = run(memory_class(), gateway(f"[{{call: kv.NAME, balance: {balance}}}]", "read", "write") | WORKLOAD)
    [outcome] = check_outcomes(found, "linearizable")
    assert (outcome.violations == 0) == (outcome.text == "") == is_correct


@pytest.mark.parametrize(
    "changes, message",
    [
        (gateway("[{call: db}]", "read", "write"), "must run or call a `process`"),
        (gateway("[{call: kv.NAME, cache: {local: {entries: 9}}}]", "read", "write"), "keeps no data"),
        (gateway("[{coroutine: NAME}]", "read", "write"), "has no `process`"),
        (gateway(GATEWAYS[0], "read", "write") | {"services.kv.steps": "[{coroutine: reed}]"}, "unknown coroutine"),
    ],
)
def test_a_combination_that_cannot_work_is_refused(changes, message):
    with pytest.raises(sim.DsimError, match=message):
        lab(memory_class(), changes | WORKLOAD)


def test_a_cache_that_loses_results_gets_a_warning():
    process = node_class(lambda self: self.call("gate", "echo", 1))
    assert "return None" in notes(process, gateway("[{call: kv.NAME, cache: {local: {entries: 9}}}]", "echo"))


@pytest.mark.parametrize("store", [None, "etcd", "redis", "postgres"])
def test_a_lock_around_a_coroutine_excludes_other_requests(store):
    class Counter(sim.Process):
        async def on_start(self):
            self.count = 0
            if self.name == "kv-1":
                self.counts = await asyncio.gather(*(self.call("kv-2", "add", 1, key=7) for _ in range(4)))

        async def ping(self):
            pass

        async def add(self, amount, key):
            count = self.count + amount
            await self.call("locks.write" if store == "postgres" else "db")
            self.later, self.count = asyncio.gather(self.cpu(0.05), self.after(0.1, self.call, "db")), count
            await asyncio.sleep(0)
            return count

    steps = (
        "[{lock: {store: locks, key: counter, steps: [{coroutine: self}]}}, {cpu: 1ms}]"
        if store
        else "[{coroutine: self}]"
    )
    changes = {"services.kv.endpoints.add": steps, "stores.locks": store or "redis"}
    (simulation := Simulation(lab(Counter, changes).resolve("baseline"))).run()
    counts = simulation.cluster.component("processes").processes["kv-1"].counts
    assert sorted(counts) == ([1, 2, 3, 4] if store else [1] * 4)


def shop_class():
    class Shop(sim.Process):
        async def ping(self):
            pass

        async def pay(self):
            self.effect("charge")

        async def later(self):
            self.after(0.9, self.send, "kv-2", "pay")

        async def refund(self):
            await self.effect("charge")
            await self.undo("charge")

    return Shop


def effect_lines(found):
    return [line[2:] for line in found.journal if line.component == "effects" and "timeline" not in line.event]


@pytest.mark.parametrize(
    "steps",
    [
        "[WORK, {fail: 50%}]",
        "[{transaction: {store: pg, steps: [WORK, {fail: 50%}]}}]",
        "[{lock: {store: pg, key: rows, steps: [WORK, {fail: 50%}]}}]",
        "[{idempotent: {store: pg, steps: [WORK]}}, {fail: 50%}]",
    ],
)
@pytest.mark.parametrize("name, work", [("pay", "{effect: charge}"), ("refund", "{effect: charge}, {undo: charge}")])
def test_effects_of_code_count_as_those_of_steps(steps, name, work):
    traffic = "{to: {kv.buy: 1, kv.ping: 1}, arrivals: constant(30/s), retry: {attempts: 3, on: [error]}}"
    changes = {"stores.pg": "postgres", "effects.exactly_once": "[charge]", "traffic.users": traffic}
    of_code, of_steps = (
        effect_lines(run(shop_class(), changes | {"services.kv.endpoints.buy": steps.replace("WORK", text)}))
        for text in (f"{{coroutine: {name}}}", f"{{coroutine: ping}}, {work}")
    )
    assert of_code == of_steps and len(of_code) >= 2


@pytest.mark.parametrize("drain", ["0.3s", "5s"])
def test_later_work_counts_for_its_request_and_a_read_needs_no_effect(drain):
    changes = {
        "effects.exactly_once": "[charge]",
        "traffic.users": "{to: {kv.later: 1, kv.ping: 1}, arrivals: constant(20/s)}",
    }
    results = sim.run(lab(shop_class(), SHORT | changes | {"run.drain": drain}), workers=1)
    is_missing = any("timeline" in line.event for line in results.runs[0].journal)
    assert is_missing == ("drain" in str(results)) == (drain == "0.3s"), str(results)
    assert "no request had the effect charge" in notes(shop_class(), {"effects.at_most_once": "[charge]"})


def test_a_protocol_without_traffic_reports_its_own_measure():
    class Ticker(sim.Process):
        async def on_start(self):
            for tick in range(100):
                self.record("tick", tick)
                await asyncio.sleep(1)

    class Ticks(sim.Measure):
        def value(self, requests, run):
            return run.recorded("tick").sum + run.recorded("other").count

    try:
        system = sim.System("lab", run={"duration": "4.5s", "warmup": "1.5s", "replications": 2})
        system.service("p", instances=2, process=Ticker)
        results = sim.run(system, workers=1)
        assert results.summary()["ticks"].tolist() == [2 * (2 + 3 + 4)] and "Ticks" in str(results)
        assert "Latency" not in str(results) and results.plot() is not None
    finally:
        del MEASURES["ticks"], CLAIMED["ticks"]


LINK = {"network.same_zone": "{latency: 0s, bandwidth: 8Mbps}"}


@pytest.mark.parametrize(
    "to, changes, elapsed_s",
    [
        ("kv-2", {}, 0.2),
        ("kv-2", {"services.kv.request": "10kB"}, 0.11),
        ("kv-2", {"services.kv.endpoints.echo": "{steps: [{coroutine: self}], response: 20kB}"}, 0.12),
        ("gate", gateway(GATEWAYS[0], "echo"), 0.4),
    ],
)
def test_a_size_follows_the_content_unless_it_is_stated(to, changes, elapsed_s):
    async def script(self):
        await self.call(to, "echo", [bytes(1000)] * 100)
        return self.now

    assert result(script, LINK | changes) == pytest.approx(elapsed_s, rel=0.01)  # pickle adds 5 bytes an entry
    assert ("stated size" in notes(node_class(script), LINK | changes)) == (elapsed_s < 0.2)


def test_a_stated_size_that_is_too_small_is_named_without_a_bandwidth():
    async def script(self):
        await self.call("kv-2", "echo", [bytes(1000)] * 100)

    assert "stated size" in notes(
        node_class(script), {"network.same_zone": "{latency: 5ms}", "services.kv.request": "10kB"}
    )


def test_followers_burden_a_leader_or_a_warning_says_that_they_are_free():
    class Leader(sim.Process):
        async def ping(self):
            self.send("db")
            await asyncio.gather(*(self.call("db") for _ in range(4)))

    changes = {"services.kv.instances": 1, "services.kv.cpu": "1ms", "traffic.users.arrivals": "constant(50/s)"}
    assert "no CPU time" in notes(Leader, changes)
    changes["services.kv.message_cpu"] = "0.5ms"
    [gauge] = (gauge for gauge in run(Leader, changes).gauges if gauge.name == "kv-1")
    assert gauge.busy_cores_mean == pytest.approx(50 * (0.001 + 9 * 0.0005), rel=0.02)  # the last 2 of 100 requests
    assert "no CPU time" not in notes(Leader, changes)


@pytest.mark.parametrize("steps, has_process", [("[{cpu: 1ms}]", False), ("[{coroutine: ping}]", True)])
def test_a_change_to_steps_replaces_a_process_unless_they_run_it(steps, has_process):
    scenario = lab(node_class(), {"services.kv.steps": steps, "traffic.users.to": "kv.main"})
    assert bool(scenario.forms["baseline"].services["kv"].process) == has_process
