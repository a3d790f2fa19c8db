"""Inside a process, asyncio and finalizers behave as they do outside."""

import asyncio
import gc
import subprocess
import sys
import time
import weakref

import pytest

import sim
from sim.core.memory import paused_garbage_collection
from sim.engine import Simulation
from sim.engine.processes import cleanup, isolation
from tests.systems.python import programs
from tests.systems.python.test_processes import failure, lab, node_class, processes, result


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize("seeds", [range(40), range(40, 600)], ids=str)
def test_generated_programs_log_the_same_as_on_the_loop_of_asyncio(seeds, monkeypatch):
    monkeypatch.setattr(gc, "collect", lambda generation=2: 0)  # Python does not say when cycles are collected
    sources = [programs.generate(seed) for seed in seeds]
    functions = list(map(programs.compiled, sources))

    async def script(self):
        return [await function([]) for function in functions]

    with paused_garbage_collection():
        expected = [programs.run_on_asyncio(function([])) for function in functions]
        found = result(script, {"run.duration": "17h", "traffic.users.arrivals": "constant(1/h)"})
    for source, inside, outside in zip(sources, found, expected, strict=True):
        assert inside == outside, source
    assert sum(len(events) for events, _ in expected) > 5 * len(seeds)


def throw(error):
    raise error


ENDINGS = {
    "value": (lambda: 1, None),
    "current task": (lambda: asyncio.current_task().get_name(), None),
    "refusal": (lambda: throw(sim.CallError(is_definite=True)), ("error", True)),
    "timeout": (lambda: throw(TimeoutError()), ("error", False)),
    "cancellation": (lambda: throw(asyncio.CancelledError()), ("error", False)),
    "group": (lambda: throw(ExceptionGroup("", [sim.CallError(), TimeoutError()])), ("error", False)),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_an_endpoint_ends_alike_whether_or_not_it_can_wait(ending):
    end, expected = ENDINGS[ending]

    class Styles(sim.Process):
        async def on_start(self):
            self.replaced = self.waits
            names = "plain", "waits", "yields", "replaced"
            self.outcomes = [await failure(self.call("kv-2", name)) for name in names]

        async def ping(self):
            pass

        async def replaced(self):
            pass

        async def plain(self):
            return end()

        async def waits(self):
            await asyncio.sleep(0.001)
            return end()

        def yields(self):
            yield asyncio.sleep(0)
            return end()

    (simulation := Simulation(lab(Styles).resolve("baseline"))).run()
    assert simulation.cluster.component("processes").processes["kv-1"].outcomes == [expected] * 4


def test_failed_task_groups_and_later_timeouts_end_only_their_round():
    async def script(self):
        rounds = []

        async def beat():
            rounds.append(self.now)
            if len(rounds) == 8:
                timer.cancel()
            async with asyncio.timeout(1 if len(rounds) % 2 else 0.01), asyncio.TaskGroup() as group:
                group.create_task(self.call("kv-2", "echo", 1, wait_s=1, timeout=0.05))

        timer = self.every(1, beat)
        return rounds

    assert len(result(script)) == 8


def test_an_abandoned_generator_releases_its_lock_also_after_a_failed_call():
    async def script(self):
        lock, states = asyncio.Lock(), []

        async def rows():
            async with lock:
                yield 1

        async def scan(endpoint):
            await anext(source := rows())
            await self.call("kv-2", endpoint)
            return source.ag_running

        for endpoint in "ping", "refuse":
            await failure(scan(endpoint))
            await asyncio.sleep(0.01)
            states.append(lock.locked())
        return states

    assert result(script) == [False, False]


def test_sets_of_tasks_and_their_names_repeat():
    async def script(self):
        done, _ = await asyncio.wait([asyncio.gather(asyncio.sleep(1, number)) for number in range(30)])
        return [future.result() for future in done], self.after(1, int).get_name(), hash(asyncio.current_task())

    assert result(script) == result(script)


def test_the_settings_of_the_garbage_collector_and_pauses_do_not_change_a_run():
    class Cycle:
        def __init__(self, log):
            self.log, self.cycle = log, self

        def __del__(self):
            self.log.append(time.time())

    async def script(self):
        log, alive = [], weakref.WeakSet()
        for _ in range(1200):
            alive.add(Cycle(log))
            log.append(len(alive))
            await asyncio.sleep(0.01)
        return list(log)

    def stepped():
        simulation = Simulation(lab(node_class(script)).resolve("baseline"))
        for time_s in range(1, 10):
            simulation.env.run(until=time_s)
            assert [[] for _ in range(3000)]
        simulation.run()
        return simulation.cluster.component("processes").processes["kv-1"].result

    thresholds = gc.get_threshold()
    try:
        with paused_garbage_collection():
            expected = result(script)
        gc.set_threshold(50)
        assert result(script) == stepped() == expected and len(expected) > 2000
    finally:
        gc.set_threshold(*thresholds)


def test_a_series_of_short_runs_frees_the_finished_ones(monkeypatch):
    monkeypatch.setattr(cleanup, "RUNS_PER_FULL_COLLECTION", 4)

    async def script(self):
        await asyncio.sleep(0.01)

    model, alive = lab(node_class(script)).resolve("baseline"), weakref.WeakSet()
    with paused_garbage_collection():
        for _ in range(8):
            simulation = Simulation(model)
            simulation.run()
            alive.add(simulation.cluster)
        assert 1 <= len(alive) <= cleanup.RUNS_PER_FULL_COLLECTION


async def ignoring_all(action):
    while True:
        try:  # noqa: SIM105
            await action()
        except:  # noqa: E722
            pass


@pytest.mark.parametrize(
    "action, message", [(lambda: time.sleep(1), "time.sleep"), (lambda: sum(range(9999)), "without waiting")]
)
def test_a_bare_except_hides_no_mistake(action, message, monkeypatch):
    monkeypatch.setattr(isolation, "BUSY_S", 0.1)
    with pytest.raises(sim.DsimError, match=f"(?s){message}.*in ignoring_all"):
        processes(lambda self: ignoring_all(action))


async def stubborn(self):
    async def with_timeout():
        async with asyncio.timeout(1), asyncio.TaskGroup() as group:
            group.create_task(asyncio.sleep(2))

    async def write():
        self.disk[0] = 0
        await self.disk.sync()

    async def rows():
        yield await nested()

    def nested():
        return ignoring_all(lambda: asyncio.sleep(1))

    self.source = rows()
    for action in with_timeout, write, nested, lambda: anext(rows()), lambda: self.call("kv-2", "echo", 1, 1):
        self.after(0, ignoring_all, action)
    self.direct = asyncio.Task(nested())
    await anext(self.source)


@pytest.mark.slow
def test_loops_around_a_bare_except_end_quietly_at_a_crash_the_end_and_the_exit():
    program = """if True:
        from tests.systems.python.test_asyncio import *
        scenario = lab(node_class(stubborn), {"run.duration": "3s", "failures.x": "{crash: kv-1, at: 1s, for: 1s}"})
        sim.run(scenario, workers=1)
        Simulation(scenario.resolve("baseline")).env.run(until=0.5)
        gc.collect()
        (unfinished := Simulation(scenario.resolve("baseline"))).env.run(until=0.5)
    """
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60)
    assert (ended.returncode, ended.stderr) == (0, "")
