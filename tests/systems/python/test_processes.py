"""`sim.Process`: its operations take the right simulated time, faults reach it, and mistakes get clear errors."""

import asyncio
import datetime
import itertools
import random
import socket
import threading
import time
import uuid
from time import monotonic

import pytest

import sim
from sim.core.user_code import scenario_value
from sim.engine import Simulation, simulate
from sim.engine.processes import event_loop, isolation
from sim.engine.processes.event_loop import UPTIME_S

global_random, global_state = random.random, random.getstate  # a process must neither use nor change that state
LAB = """
run: {duration: 30s, warmup: 0s, replications: 2}
network: {same_zone: {latency: 5ms}}
nodes: {data: {count: 3, cores: 1, disk: {fsync: 2ms, access: 0s}}}
services: {kv: {nodes: data, instances: 3}, db: {io: 7ms}}
traffic: {users: {to: kv.ping, arrivals: constant(1/s), timeout: 1s}}
"""


def lab(process, changes=()):
    return sim.load_text(LAB, "lab.yaml", {"services.kv.process": process} | dict(changes))


def node_class(script=None):
    class Node(sim.Process):
        async def on_start(self):
            self.received = []
            if script and self.name == "kv-1":
                self.result = await script(self)

        async def ping(self):
            pass

        async def echo(self, value, wait_s=0.0):
            self.received.append((round(self.now, 6), self.sender, value))
            await asyncio.sleep(wait_s)
            return value

        async def refuse(self, via=None):
            if via:
                await self.call(via, "refuse")
            raise sim.CallError("no", is_definite=True)

        def generated(self, peer):
            yield self.cpu(0.001)
            return (yield self.call(peer, "echo", 7))

    return Node


def processes(script, changes=()):
    """Run a script at kv-1, and return all processes."""
    simulation = Simulation(lab(node_class(script), changes).resolve("baseline"))
    simulation.run()
    return simulation.cluster.component("processes").processes


def result(script, changes=()):
    return processes(script, changes)["kv-1"].result


async def failure(call):
    try:
        await call
    except sim.CallError as error:
        return error.outcome, error.is_definite


def test_operations_take_their_simulated_time():
    async def script(self):
        self.disk["a"], times_ms = 1, []
        for operation in (
            lambda: self.call("kv-2", "echo", 1),
            lambda: self.call("db"),
            lambda: asyncio.gather(self.cpu(0.003), self.cpu(0.003)),
            self.disk.sync,
            lambda: self.call("kv-2", "generated", "kv-3"),
            lambda: failure(self.call("kv-2", "echo", 1, wait_s=5, timeout=0.05)),
        ):
            started_s = self.now
            await operation()
            times_ms.append(1e3 * (self.now - started_s))
        return times_ms

    assert result(script) == pytest.approx([10, 17, 6, 2, 21, 50], abs=0.01)


def test_messages_are_copied_when_they_are_sent():
    async def script(self):
        items = [1]
        self.send("kv-2", "echo", items)
        items.append(2)
        (await self.call("kv-2", "echo", value=items)).append(3)

    assert processes(script)["kv-2"].received == [(0.005, "kv-1", [1]), (0.005, "kv-1", [1, 2])]


def test_an_error_is_definite_only_if_nothing_can_have_happened():
    async def script(self):
        calls = ("kv-2", "refuse"), ("kv-2", "refuse", "kv-3"), ("kv-3", "echo", 1, 5), ("kv-3", "ping")
        return [await failure(self.call(*call)) for call in calls]

    expected = [("error", True), ("error", False), ("reset", False), ("refused", True)]
    assert result(script, {"failures.x": "{crash: kv-3, at: 1s}"}) == expected


def test_retries_stay_at_a_named_instance_and_a_service_is_balanced():
    async def script(self):
        await failure(self.call("kv-2", "echo", "slow", 1))
        for _ in range(6):
            await self.call("kv", "echo", "any")

    found = processes(script, {"defaults.calls": "{timeout: 100ms, retry: {attempts: 3}}"})
    received = [[value for *_, value in process.received] for process in found.values()]
    assert received == [["any"] * 2, ["slow"] * 3 + ["any"] * 2, ["any"] * 2]


def test_an_abandoned_message_is_delivered_after_a_pause_and_many_others():
    async def script(self):
        await asyncio.sleep(2)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(self.call("kv-2", "echo", "late"), 0.1)
        for _ in range(30):
            await asyncio.gather(*(self.call("kv-3", "ping") for _ in range(100)))
        return len(self._life.network.messages)

    found = processes(script, {"failures.x": "{pause: kv-2, at: 1s, for: 20s}"})
    assert found["kv-2"].received == [(21.0, "kv-1", "late")] and found["kv-1"].result < 1500


@pytest.mark.parametrize("length, transport, count", [("3s", "ideal", 1), ("20s", "ideal", 0), ("3s", "udp", 0)])
def test_a_one_way_message_outlasts_only_a_short_partition(length, transport, count):
    async def script(self):
        self.after(2, self.send, "kv-2", "echo", 1)

    fault = {"partition": [{"node": "data-1"}, {"node": "data-2"}], "at": "1s", "for": length}
    assert len(processes(script, {"failures.x": fault, "network.transport": transport})["kv-2"].received) == count


@pytest.mark.parametrize("fault, copies", [("duplicate", 1.3), ("reorder", 1.0)])
def test_a_share_of_the_messages_arrives_twice_or_late(fault, copies):
    async def script(self):
        await asyncio.sleep(2)
        for number in range(2000):
            self.send("kv-2", "echo", number)
        return await asyncio.gather(*(self.call("kv-3", "echo", number) for number in range(20)))

    found = processes(script, {"failures.x": {fault: "30%", "within": "1s", "at": "1s"}})
    times_s, _, numbers = zip(*found["kv-2"].received, strict=True)
    assert set(numbers) == set(range(2000)) and found["kv-1"].result == list(range(20))
    four_sigma = 4 * (2000 * 0.3 * 0.7) ** 0.5
    assert (len(numbers), sum(2.005 < t <= 3.005 for t in times_s)) == pytest.approx(
        (2000 * copies, 600), abs=four_sigma
    )


def test_a_crash_loses_memory_timers_and_unsynced_writes():
    async def script(self):
        if self.now:
            return dict(self.disk)
        self.every(1, self.send, "kv-2", "echo", "tick")
        self.disk["synced"] = [1]
        syncing = asyncio.create_task(self.disk.sync())
        await asyncio.sleep(0.001)
        self.disk["unsynced"] = 2
        try:
            return await asyncio.gather(syncing, asyncio.sleep(60))
        finally:
            self.send("kv-2", "echo", "last words")
            await self.disk.sync()

    found = processes(script, {"failures.x": "{crash: kv-1, at: 5s, for: 1s}"})
    assert found["kv-1"].result == {"synced": [1]} and [entry[2] for entry in found["kv-2"].received] == ["tick"] * 5


def test_asyncio_and_the_clocks_follow_the_node_through_a_pause():
    async def script(self):
        lock, queue, began = asyncio.Lock(), asyncio.Queue(), datetime.datetime.now()

        async def hold():
            async with lock:
                await asyncio.sleep(2)
                queue.put_nowait(monotonic() - UPTIME_S)

        async with asyncio.TaskGroup() as group:
            for _ in range(3):
                group.create_task(hold())
        while time.monotonic() < UPTIME_S + 13:
            await asyncio.sleep(0)
        return [await queue.get() for _ in range(3)] + [(datetime.datetime.now() - began).total_seconds()]

    assert result(script, {"failures.x": "{pause: kv-1, at: 3s, for: 7s}"}) == pytest.approx([2, 10, 12, 13], abs=0.002)


def test_a_run_repeats_inside_another_event_loop_and_leaves_nothing_patched():
    async def script(self):
        calls = [self.call("kv-2", "echo", (n, global_random(), uuid.uuid4())) for n in range(20)]
        done, _ = await asyncio.wait([asyncio.create_task(call) for call in calls[10:]])
        return [task.result() for task in done] + [await call for call in asyncio.as_completed(calls[:10])]

    async def notebook():
        task, found = asyncio.current_task(), result(script)
        await asyncio.sleep(0.001)
        assert asyncio.current_task() is task
        return found

    def originals():
        return monotonic, datetime, global_state(), [vars(one.owner)[one.name] for one in isolation._PATCHES.patches]

    before = originals()
    assert asyncio.run(notebook()) == result(script) != result(script, {"run.seed": 99})
    assert originals() == before


def test_a_leader_saturates_at_its_cpu_time_per_message():
    class Forwarder(sim.Process):
        async def ping(self):
            await self.call("kv-1", "work")

        async def work(self):
            await self.cpu(0.004)

    busy = {
        "traffic.users.arrivals": "{closed: {users: 60, think: exponential(50ms)}}",
        "run.duration": "6s",
        "run.warmup": "1s",
    }
    results = sim.run(lab(Forwarder, busy))
    assert results.summary()["throughput_per_s"].iloc[0] == pytest.approx(250, rel=0.02)
    assert not lab(Forwarder, {"services.kv.cpu_scale": "50%", "nodes.data.clock.offset": "1s"}).notes


def test_a_generator_handler_has_the_operations_of_a_process():
    def handle(request):
        assert (yield request.process.call("kv-2", "echo", request.index)) == request.index
        request.process.disk["last"] = request.index
        yield request.process.disk.sync()

    changes = {"services.web": {"endpoints": {"main": {"behaviour": scenario_value(handle), "calls": ["kv.echo"]}}}}
    users = simulate(lab(node_class(), changes | {"traffic.users.to": "web"}).resolve("baseline")).scope(
        "source", "users"
    )
    assert users.cohort.outcomes["ok"] == 30 and users.latency.mean_s == pytest.approx(0.01)


async def divides(self):
    await asyncio.sleep(1.5)
    return 1 / 0


async def spins(self):
    while True:
        pass


async def chatters(self):
    while True:
        await self.cpu(0)


async def forgets(self):
    self.task = asyncio.create_task(divides(self))


COUNTER = itertools.count()


@pytest.mark.parametrize(
    "script, message",
    [
        (divides, r"(?s)kv-1 \(Node\) failed at 1.5 s.*ZeroDivisionError.*in divides: return 1 / 0"),
        (forgets, "failed at 1.5 s.*ZeroDivisionError"),
        (spins, r"(?s)without waiting.*in spins"),
        (chatters, "time stands still"),
        (lambda self: socket.socket(), "real network"),
        (lambda self: threading.Thread().start(), "started a thread"),
        (lambda self: asyncio.to_thread(print), "started a thread"),
        (lambda self: time.sleep(1), "await asyncio.sleep"),
        (lambda self: self.call("kv-9", "echo"), "unknown destination 'kv-9'"),
        (lambda self: self.call("kv-2", "ecco"), "no endpoint 'ecco'"),
        (lambda self: self.effect("charge"), "no rule of the scenario names"),
        (lambda self: self.record("lag", "long"), "a name and a finite number"),
        (lambda self: self.call("kv-2", "echo", threading.Lock()), "cannot copy"),
        (lambda self: self.call("kv-2", "echo", next(COUNTER)), r"does not repeat: at 0 s kv-1 sent echo\(0,\)"),
    ],
)
def test_a_mistake_ends_the_run_with_a_clear_error(script, message, monkeypatch):
    monkeypatch.setattr(isolation, "BUSY_S", 0.3 if script is spins else 5.0)
    monkeypatch.setattr(event_loop, "STANDSTILL_TURNS", 5000)
    with pytest.raises(sim.DsimError, match=message):
        sim.run(lab(node_class(script)))
    assert not hasattr(time.sleep, "__wrapped__")
