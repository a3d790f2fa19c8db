"""The disk of a process is a dict, of which each sync takes a deep copy."""

from copy import deepcopy
from dataclasses import dataclass

import numpy as np
import pytest

from sim.engine.processes import mutations
from sim.engine.processes.messages import thaw
from tests.systems.python.test_processes import result


def test_a_change_in_place_survives_a_crash_only_after_a_sync():
    async def script(self):
        if self.now:
            return dict(self.disk)
        self.disk.setdefault("log", []).append(1)
        self.disk["log"].append(2)
        await self.disk.sync()
        self.disk["log"].append(3)
        return None

    assert result(script, {"failures.x": "{crash: kv-1, at: 5s, for: 1s}"}) == {"log": [1, 2]}


@pytest.mark.parametrize("seed", range(3))
def test_random_changes_through_any_reference_are_synced_as_in_a_dict(seed, monkeypatch):
    monkeypatch.setattr(mutations, "BATCH", 2)

    @dataclass(frozen=True)
    class Box:
        items: list

        def __getitem__(self, index):
            return self.items

    shapes = Box, lambda items: [items], lambda items: (items, 1), lambda items: {0: items}

    def change(store, held, action, key, number):
        if action == 0 or key not in store:
            held[number % 9] = []
            store[key] = shapes[number % 4](held[number % 9])
        elif action == 1:
            store[key][0].append(number)
        elif action == 2:
            held[number % 9] = store.get(key)[0]
        elif action == 3:
            store[number % 20] = store.pop(key) if number % 2 else store[key]
        else:
            held[number % 9].append(number)

    async def script(self):
        model, matches, held = {}, 0, [[] for _ in range(9)]
        sides = (self.disk, held), (model, deepcopy(held))
        for index, step in enumerate(np.random.default_rng(seed).integers([6, 20, 999], size=(600, 3)).tolist()):
            for side in sides:
                change(*side, *step)
            if index % 3 == 0:
                await self.disk.sync()
                matches += [(key, thaw(value)) for key, value in self.disk._durable.items()] == list(model.items())
        return matches

    assert result(script) == 200


def test_reads_cause_no_write_and_released_values_are_no_longer_compared():
    async def script(self):
        for key in range(300):
            self.disk[key] = {"items": [key]}
            await self.disk.sync()
        started_s = self.now
        assert self.disk[0] == {"items": [0]}
        await self.disk.sync()
        return self.now - started_s, len(self.disk._mutations._images)

    elapsed_s, watched = result(script)
    assert elapsed_s == 0 and watched <= mutations.BATCH
