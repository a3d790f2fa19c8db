"""The faults that only processes feel: `intercept`, `clock_drift`, and a crash that keeps unsynced writes."""

import asyncio

import pytest

import sim
from sim.engine import Simulation
from sim.engine.processes.event_loop import UPTIME_S


def simulate(process, *faults, cache=None):
    """Return the processes after five seconds. Each message takes 10 ms."""
    system = sim.System("lab", run={"duration": "6s"}, network={"same_zone": {"latency": "10ms"}})
    if cache:
        system.store("cache", cache)
    system.service("p", instances=2, process=process)
    scenario = sim.scenario.scenario_of(system)
    simulation = Simulation(scenario.resolve("baseline", {f"failures.f{n}": one for n, one in enumerate(faults)}))
    simulation.env.run(until=5)
    return simulation.cluster.components["processes"].processes


class Pinger(sim.Process):
    async def on_start(self):
        self.log = []
        for number in (1, 2) if self.name == "p-1" and not self.now else ():
            self.after(number, self._ask, number)

    async def _ask(self, number):
        try:
            await self._request(number)
            self.log.append((number, round(self.now, 2), "ok"))
        except sim.CallError as error:
            self.log.append((number, round(self.now, 2), "definite" if error.is_definite else error.outcome))

    def _request(self, number):
        return self.call("p-2", "ping", number)

    async def ping(self, number):
        self.log.append((number, round(self.now, 2)))


REQUEST = {"intercept": "ping", "from": "p-1", "to": "p-2", "at": "0.5s", "for": "2.5s"}
REPLY = REQUEST | {"from": "p-2", "to": "p-1", "reply": True}
SECOND = 2, 2.02, "ok"


@pytest.mark.parametrize(
    "fault, served, ended",
    [
        (REQUEST, [(2, 2.01), (1, 3.0)], [SECOND, (1, 3.01, "ok")]),
        (REQUEST | {"skip": 1}, [(1, 1.01), (2, 3.0)], [(1, 1.02, "ok"), (2, 3.01, "ok")]),
        (REQUEST | {"fate": "drop"}, [(2, 2.01)], [SECOND, (1, 3.01, "reset")]),
        (REQUEST | {"fate": "repeat"}, [(1, 1.01), (2, 2.01), (1, 3.0)], [(1, 1.02, "ok"), SECOND]),
        (REQUEST | {"for": "0.1s"}, [(1, 1.01), (2, 2.01)], [(1, 1.02, "ok"), SECOND]),
        (REPLY, [(1, 1.01), (2, 2.01)], [SECOND, (1, 3.01, "ok")]),
        (REPLY | {"fate": "drop"}, [(1, 1.01), (2, 2.01)], [SECOND, (1, 3.01, "reset")]),
    ],
)
def test_one_message_meets_its_fate(fault, served, ended):
    processes = simulate(Pinger, fault)
    assert (processes["p-2"].log, processes["p-1"].log) == (served, ended)


@pytest.mark.parametrize("victim", ["p-1", "p-2"])
def test_a_held_message_outlives_a_restart(victim):
    assert simulate(Pinger, REQUEST, {"crash": victim, "at": "2.5s", "for": "0.1s"})["p-2"].log[-1] == (1, 3.0)


class Incrementer(Pinger):
    async def _request(self, number):
        self.total = await self.redis("cache").incrby("total", number)


@pytest.mark.parametrize(
    "is_reply, fate, total, outcome",
    [(False, "hold", 3, "ok"), (False, "drop", 2, "timeout"), (True, "hold", 1, "ok"), (True, "drop", 3, "timeout")],
)
def test_a_command_to_a_store_meets_its_fate(is_reply, fate, total, outcome):
    fault = (REPLY | {"from": "cache"} if is_reply else REQUEST | {"to": "cache"}) | {
        "intercept": "incrby",
        "fate": fate,
    }
    caller = simulate(Incrementer, fault, cache="redis")["p-1"]
    assert (caller.total, caller.log[-1]) == (total, (1, pytest.approx(3.0, abs=0.03), outcome))


@pytest.mark.parametrize(
    "changes, message",
    [
        ({"from": "p-3"}, "p-3"),
        ({"to": "q"}, "p-1 or p-2"),
        ({"intercept": "pong"}, "ping"),
        (REPLY | {"fate": "repeat"}, "hold or drop"),
    ],
)
def test_a_message_that_cannot_exist_is_refused(changes, message):
    with pytest.raises(sim.DsimError, match=message):
        simulate(Pinger, REQUEST | changes)


@pytest.mark.parametrize("by, woken_s", [("50%", 2.5), ("-25%", 3.25)])
def test_a_drift_moves_pending_timers_and_both_clocks(by, woken_s):
    class Sleeper(sim.Process):
        async def on_start(self):
            await asyncio.sleep(3)
            loop_s = asyncio.get_running_loop().time() - UPTIME_S
            self.times = self.now, self.clock.monotonic(), self.clock.wall(), loop_s

    processes = simulate(Sleeper, {"clock_drift": "p-1", "by": by, "at": "1s", "for": "1s"})
    assert processes["p-1"].times == pytest.approx((woken_s, 3, 3, 3))
    assert processes["p-2"].times == (3, 3, 3, 3)


class Unsynced(sim.Process):
    in_place = False

    async def on_start(self):
        self.found = dict(self.disk)
        self.disk["log"] = []
        await self.disk.sync()
        for step in 1, 2, 3, 4:
            self.disk["value"] = self.disk["checksum"] = step
            if self.in_place:
                self.disk["log"].append(step)
            await asyncio.sleep(0.1)


@pytest.mark.parametrize("share, step", [("0%", None), ("1%", 1), ("50%", 2), ("100%", 4)])
def test_a_crash_keeps_whole_steps_from_the_oldest_on(share, step):
    crash = {"crash": {"instance": "p-1"}, "keeps_unsynced": share, "at": "1s", "for": "1s"}
    found = simulate(Unsynced, crash)["p-1"].found
    assert found.get("value") == found.get("checksum") == step
    found = simulate(Unsynced(in_place=True), crash)["p-1"].found
    assert found.get("value", 0) == len(found["log"]) == (4 if step else 0)
