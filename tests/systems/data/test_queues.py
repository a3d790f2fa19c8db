"""Brokers carry the values of processes."""

import asyncio

import pytest

import sim
from tests.systems.data.programs import run_once

BROKERS = {"kafka": {"topics": {"jobs": {"partitions": 2}}}, "rabbitmq": {"queues": {"jobs": {}}}}
BROKERS["sqs"] = {"queues": {"jobs": {"visibility_timeout": "1s"}}}


def consumed(kind, handle=None, count=4, how=None, duration_s=3, **sections):
    seen = []

    class Sender(sim.Process):
        async def on_start(self):
            await asyncio.gather(*(getattr(self, kind)("bus").send("jobs", {"n": n}, key="a") for n in range(count)))

    class Worker(sim.Process):
        async def main(self, message=None):
            seen.append(message)
            await self.cpu(0.002)
            if handle:
                await handle(message)

    services = {"sender": {"process": Sender}, "worker": {"process": Worker, "consume": {"bus.jobs": how or {}}}}
    scenario = {"run": {"duration": f"{duration_s}s"}, "stores": {"bus": {kind: BROKERS[kind]}}, "services": services}
    run_once(scenario | sections)
    return seen


@pytest.mark.parametrize("kind", BROKERS)
def test_a_rejected_message_returns_with_its_value_and_id(kind):
    async def handle(message):
        message.value["tries"] = message.value.get("tries", 0) + 1
        if message.attempt == 1:
            raise sim.CallError

    seen = sorted(consumed(kind, handle), key=lambda one: one.id)
    assert [(one.value, one.key) for one in seen] == [({"n": n // 2, "tries": 1}, "a") for n in range(8)]
    assert len({one.id for one in seen}) == 4
    assert [one.offset for one in seen[::2]] == ([0, 1, 2, 3] if kind == "kafka" else [None] * 4)


@pytest.mark.parametrize("kind", BROKERS)
@pytest.mark.parametrize("is_early", [True, False])
def test_a_crash_repeats_only_what_was_not_acknowledged(kind, is_early):
    async def handle(message):
        if is_early:
            await message.ack()
        await asyncio.sleep(0.8)

    how = {"commit": "manual", "session_timeout": "6s"} if kind == "kafka" else {}
    crash = {"f": {"at": "0.5s", "crash": "worker-1", "for": "0.1s"}}
    assert len(consumed(kind, handle, 1, how, 15, failures=crash)) == 2 - is_early


def test_an_evicted_consumer_cannot_commit():
    outcomes = []

    async def handle(message):
        await asyncio.sleep(3 if message.attempt == 1 else 0)
        outcomes.extend(await asyncio.gather(message.commit(), return_exceptions=True))

    consumed("kafka", handle, 1, {"commit": "manual", "max_poll_interval": "1s"}, 15)
    assert [type(one).__name__ for one in outcomes] == ["CallError", "NoneType"]


@pytest.mark.parametrize("kind", BROKERS)
def test_a_backlog_keeps_its_values(kind, monkeypatch):
    monkeypatch.setattr("sim.engine.processes.network._MOST_NEW_BYTES", -1)  # collects at each message
    assert sorted(one.value["n"] for one in consumed(kind, count=60)) == list(range(60))
