"""What `break` finds beyond safety under plain faults, what it leaves alone, and what it says without a finding."""

import asyncio
import inspect
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.build import closed
from sim.search.counterexamples.coverage import Probes, functions_of, sources_of
from sim.workloads import Counter, KeyValue, Mutex, UniqueIds, Workload


def lab(process, workload, instances=1, cache=None):
    run = {"duration": "2s", "warmup": "0s", "replications": 1}
    system = sim.System("lab", run=run, network={"same_zone": {"latency": "1ms"}})
    if cache:
        system.store("cache", cache)
    system.service("p", instances=instances, process=process)
    system.traffic("clients", to="p", arrivals="constant(5/s)", timeout="1s", workload=workload)
    return system


def finding(system, *claim, **options):
    result = sim.break_(system, *claim, **{"budget": 400, "workers": 1} | options)
    assert result.findings, result
    return result.findings[0]


class RandomIds(sim.Process):
    async def generate(self):
        if self.now < 0:
            return None
        return self.random.random()


class Wedges(RandomIds):
    async def on_start(self):
        self.is_stuck = self.disk.get("locked", False)

    async def generate(self):
        if self.is_stuck:
            await asyncio.Event().wait()
        for is_locked in True, False:
            self.disk["locked"] = is_locked
            await self.disk.sync()
            await asyncio.sleep(0.005)
        return await super().generate()


@pytest.mark.parametrize("instances", [1, 3])
def test_a_permanent_outage_is_a_finding_that_replays(instances):
    found = finding(lab(Wedges, UniqueIds(), instances), faults="crash")
    assert (found.guarantee, len(found.faults), len(found.operations)) == ("live", 1, 1)
    assert "in generate: await asyncio.Event().wait()" in found.text
    assert any(line.startswith("✗ live fails") for line in claim_lines(sim.run(found.scenario, workers=1)))


def test_a_scenario_can_expect_liveness():
    system = lab(Wedges, UniqueIds(script="1s c1 generate()"))
    assert "live_violations" not in sim.run(system).summary()
    system.expect("live")
    assert list(sim.run(system).summary()["live_violations"]) == [0]
    system.failure("x", crash={"instance": "p-1"}, at="1.003s", for_="0.1s")
    assert list(sim.run(system).summary()["live_violations"]) == [1]


def test_a_deadlock_says_where_each_task_waits_although_operations_succeed():
    class Crossed(RandomIds):
        async def on_start(self):
            first, second = asyncio.Lock(), asyncio.Lock()
            await asyncio.gather(self._take(first, second), self._take(second, first))

        async def _take(self, outer, inner):
            async with outer:
                await asyncio.sleep(0.001)
                await inner.acquire()

    text = finding(lab(Crossed, UniqueIds()), faults="none").text
    assert re.search(r"(?s)a deadlock.*p-1: 2 tasks wait at \w+.py:\d+, in _take: await inner.acquire", text)


def test_intended_rejections_are_no_outage():
    class Limited(RandomIds):
        _left = 3

        async def generate(self):
            self._left -= 1
            if self._left < 0:
                raise sim.CallError("sold out", is_definite=True)
            return await super().generate()

    result = sim.break_(lab(Limited, UniqueIds()), budget=30, workers=1)
    assert not result.findings and "rejected for good even without faults" in str(result)


class RedisLock(sim.Process):
    lease = 200

    async def exclusive(self, key):
        if not await self.redis("cache").set("lock", self.name, nx=True, ex=self.lease or None):
            return None
        start = self.now
        await asyncio.sleep(0.01)
        end = self.now
        await self.redis("cache").delete("lock")
        return start, end


@pytest.mark.slow
def test_liveness_waits_for_the_leases_in_use():
    leased, endless = (lab(RedisLock(lease=lease), Mutex(), cache="redis") for lease in (200, 0))
    assert not sim.break_(leased, faults="crash", budget=40, workers=1).findings
    assert finding(endless, faults="crash", budget=40).guarantee == "live"


@pytest.mark.slow
def test_a_pause_outlasts_the_leases_in_use():
    system = lab(RedisLock, Mutex(), 2, cache="redis")
    assert max(one.for_s for one in finding(system, "mutual_exclusion", faults="pause")._trial.plan.faults) > 200


def test_clocks_drift():
    class Timed(RandomIds):
        async def generate(self):
            assert abs(self.clock.monotonic() - self.now) < 1e-6, "the clock has drifted"
            return await super().generate()

    [(_, text)] = finding(lab(Timed, UniqueIds(), 2), budget=50).faults
    assert "runs 2 %" in text


def test_an_unsynced_write_can_survive():
    class Torn(RandomIds):
        async def on_start(self):
            self._lock = asyncio.Lock()
            assert self.disk.get("value") == self.disk.get("checksum"), "a torn record"

        async def generate(self):
            async with self._lock:
                number = self.disk["value"] = self.disk.get("value", 0) + 1
                await asyncio.sleep(0.05)
                self.disk["checksum"] = number
                await self.disk.sync()
            return number

    assert "a torn record" in finding(lab(Torn, UniqueIds()), faults="crash", budget=100).text


@pytest.mark.slow
def test_a_failover_loses_writes_unless_the_store_is_exempt():
    class Tally(sim.Process):
        async def add(self, amount):
            await self.redis("cache").incrby("total", amount)

        async def read(self):
            return int(await self.redis("cache").get("total") or 0)

    system = lab(Tally, Counter(), cache={"redis": {"replicas": 1, "down_after": "1s"}})
    assert "cache-" in finding(system, "no_lost_writes", faults="failover").faults[0][1]
    spared = sim.break_(system, "no_lost_writes", faults="failover,crash", exempt="cache, p-1", budget=20, workers=1)
    assert (spared.findings, spared.fault_kinds, spared.is_complete) == ((), [], False)


@pytest.mark.slow
def test_the_scenarios_rollouts_are_tried():
    class Before(sim.Process):
        async def write(self, key, value):
            await self.redis("cache").set(f"{type(self).__name__}:{key}", value)

        async def read(self, key):
            return (value := await self.redis("cache").get(f"{type(self).__name__}:{key}")) and int(value)

    class After(Before):
        pass

    system = lab(Before, KeyValue(), 2, cache="redis")
    system.rollout("new names", at="1s", service="p", change={"process": After})
    assert [text for _, text in finding(system, "linearizable", faults="rollout").faults] == ["the rollouts begin"]
    assert not sim.break_(system, "linearizable", faults="none", budget=20).findings


def test_without_a_finding_the_lines_that_never_ran_are_named():
    code, line = RandomIds.generate.__code__, inspect.getsourcelines(RandomIds.generate)[1] + 2
    result = sim.break_(lab(RandomIds, UniqueIds()), budget=10)
    assert result.sentences[-1] == f"These lines never ran: test_hostile_search.py:{line}, in generate."
    assert RandomIds.generate.__code__ is code


class Branches:
    def run(self, number):
        def inner():
            return "inner"

        for item in range(number):
            if item == 2:
                break
        else:
            return inner()
        try:
            return 1 / (number - 3)
        except ZeroDivisionError:
            return super().__repr__()[0]


@pytest.mark.parametrize("number, missed", [(0, [5, 9, 12]), (3, [2, 8]), (4, [2, 8, 12])])
def test_probes_change_no_result_and_see_each_branch(number, missed):
    probes, first = (
        Probes(functions := functions_of([Branches]), sources_of(functions)),
        Branches.run.__code__.co_firstlineno,
    )
    with probes.installed():
        result = Branches().run(number)
    starts = [int(re.search(r":(\d+)", text)[1]) - first for text in probes.missed_lines(probes.hits)]
    assert (result, starts) == (Branches().run(number), missed)
    assert not Probes(functions, {file: "\n" + text for file, text in sources_of(functions).items()}).blocks


@pytest.mark.slow
def test_the_result_is_the_same_with_any_workers():
    system = lab(Wedges, UniqueIds(), 2)
    with ThreadPoolExecutor(2) as threads:
        for faults in "crash", "pause":
            places = {"workers": 1}, {"workers": 2}, {"executor": threads}
            assert len({str(sim.break_(system, faults=faults, budget=40, **place)) for place in places}) == 1


@pytest.mark.slow
def test_a_single_closed_loop_user_gets_no_concurrent_operations():
    class Racy(sim.Process):
        last = 0

        async def generate(self):
            number = self.last + 1
            await asyncio.sleep(0.01)
            self.last = number
            return number

    system = lab(Racy, UniqueIds())
    assert len(finding(system, faults="none").operations) == 2
    system.traffic("clients", to="p", arrivals=closed(users=1, think="100ms"), workload=UniqueIds())
    assert not sim.break_(system, faults="none", budget=30).findings


def test_checks_may_rely_on_what_arguments_has_remembered():
    class Mirror(sim.Process):
        async def on_start(self):
            self.sign = -1 if self.now else 1

        async def echo(self, value):
            return self.sign * value

    class Remembered(Workload):
        def mix(self):
            return {"echo": 1}

        def arguments(self, endpoint):
            vars(self).setdefault("issued", []).append(self.unique())
            return (self.issued[-1],)

        def check_issued(self, history):
            issued = set(self.issued)
            yield from (f"{one}" for one in history if one.status == "ok" and one.result not in issued)

    assert not sim.break_(lab(Mirror, Remembered()), faults="pause", budget=12).findings
    assert finding(lab(Mirror, Remembered()), faults="crash").guarantee == "issued"
