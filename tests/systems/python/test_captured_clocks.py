"""A clock that a library has captured at import time follows the simulation, and is restored afterwards."""

import asyncio
import time
from dataclasses import dataclass, field
from datetime import datetime

import pytest

import sim
from sim.engine import Simulation
from tests.systems.python.test_processes import lab


@dataclass
class Entry:
    created_s: float = field(default_factory=time.time)
    created: datetime = field(default_factory=datetime.now)
    clock = time.monotonic
    static_clock = staticmethod(time.time)

    def readings(self, timer=time.monotonic, *, counter=time.perf_counter):
        return self.created_s, self.created.timestamp(), self.clock(), self.static_clock(), timer(), counter()


def test_default_arguments_factories_and_class_attributes_read_simulated_time():
    class Reader(sim.Process):
        async def on_start(self):
            before = Entry().readings()
            await asyncio.sleep(7)
            self.elapsed_s = [end - start for start, end in zip(before, Entry().readings(), strict=True)]

        async def ping(self):
            pass

    def captured():
        cells = [cell.cell_contents for cell in Entry.__init__.__closure__]
        return dict(vars(Entry)), Entry.readings.__defaults__, Entry.readings.__kwdefaults__, cells

    originals, simulation = captured(), Simulation(lab(Reader).resolve("baseline"))
    simulation.run()
    assert simulation.cluster.component("processes").processes["kv-1"].elapsed_s == pytest.approx([7] * 6)
    assert captured() == originals
