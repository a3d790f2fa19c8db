"""Run one coroutine as a process."""

import sim
from sim.engine import Simulation
from sim.engine.observed.processes import WARNING
from sim.systems.data.value_store import value_stores

STORE_ENDPOINTS = {
    name: (kind._value_endpoints.write, *kind._value_endpoints.reads) for name, kind in value_stores().items()
}
"""The endpoint for writes, and those for reads."""


def run_once(scenario):
    """Simulate without the second start that checks whether a run repeats."""
    simulation = Simulation(sim.load(scenario).resolve("baseline"))
    try:
        return simulation.run()
    finally:
        simulation.tables.release_memory()


def simulated(program, stores, duration_s=100, **sections):
    """Return the result of `await program(process)`, and the run."""
    results = []

    class Program(sim.Process):
        async def on_start(self):
            results.append(await program(self))

    services = {"app": {"process": Program} | sections.pop("app", {})}
    scenario = {"run": {"duration": f"{duration_s}s", "warmup": "0s"}, "stores": stores, "services": services}
    run = run_once(scenario | sections)
    assert results, "the program has not ended"
    return results[-1], run


async def outcome(awaitable):
    """Return a result, or the name of its error."""
    try:
        return await awaitable
    except sim.CallError as error:
        return type(error).__name__


def warnings(run):
    return " ".join(entry.subject for entry in run.journal if entry.event == WARNING)
