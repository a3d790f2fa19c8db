"""memcached between a service and its database: examples worked out by hand, and the mutants that they catch.

Chunk sizes and hit ratios are validated against real servers in `tests/validation/real`.
"""

# The mutants run some examples with smaller arguments than the defaults.
# ruff: noqa: PT028

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.core.errors import DsimError
from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.scenario import load_text
from tests.engine.mutation import plant_all, reduced, run_reduced_examples
from tests.validation.reference.kernel_mutants import Mutant

SHOP = """
scenario: shop
run: {duration: 3s, warmup: 0s, drain: 10s}
nodes: {app: {cores: 4}, cache: {cores: 8}}
stores: {hot: {memcached: {nodes: cache, memory: 2MiB}}}
services:
  api: {nodes: app, steps: [{call: db}], calls: {db: {cache: {shared: {in: hot}}}}}
  db: {nodes: app, io: 1ms, response: 100kB}
traffic: {users: {to: api, arrivals: constant(10/s), key: uniform(1)}}
"""
"""Ten of these answers fit into a page."""
SCAN = {"traffic.scan": "{to: api, arrivals: {ramp: {from: 10/s, to: 400/s, over: 2s}}}"}
"""Each of its requests is about another key."""


def simulation_of(overrides: dict[str, str]) -> Simulation:
    return Simulation(load_text(SHOP, "shop.yaml", overrides).resolve("baseline"))


def fetched(run: Run, endpoint: str = "db.main") -> int:
    return run.scope("endpoint", endpoint).cohort.offered


def test_a_popular_entry_survives_a_scan(scan: dict[str, str] = SCAN) -> None:
    """In the end 40 other answers come between two requests for it, and 20 fit: a plain LRU would forget it."""
    run = simulation_of(scan).run()
    assert fetched(run) == run.scope("source", "scan").cohort.offered + 1


def test_an_entry_expires_after_its_ttl() -> None:
    """Stored 1 ms after a request that missed, asked for every 100 ms: fetched every 0.6 s."""
    assert fetched(simulation_of({"services.api.calls.db.cache.shared.ttl": "550ms"}).run()) == 5


def test_a_crash_empties_the_cache_and_frees_its_pages() -> None:
    crash = {"failures": "{dies: {at: 1.55s, crash: hot-1, for: 1ms}}"}
    assert fetched(simulation_of(crash).run()) == 2
    simulation = simulation_of(crash | SCAN)
    simulation.run()
    assert simulation.tables.state["cache"]["held"][0] == 20 * 100_000


def test_a_late_slab_class_gets_one_page(scan: dict[str, str] = SCAN) -> None:
    """The real server had 16 pages of 451 small answers, and then one of 48 large ones beyond its limit. The large
    ones push out no small one."""
    measured = json.loads((Path(__file__).parents[2] / "validation/real/data/memcached.json").read_text("utf-8"))[
        "fitting"
    ][-1]
    assert measured == {"megabytes": 16, "sizes": [2000, 20_000], "items": 16 * 451 + 48}
    simulation = simulation_of(
        scan
        | {
            "services.db.response": "200kB",
            "services.late": "{nodes: app, steps: [{io: 2s}, {call: pictures, cache: {shared: {in: hot}}}]}",
            "services.pictures": "{nodes: app, io: 1ms, response: 400kB}",
            "traffic.viewers": "{to: late, arrivals: constant(5/s)}",
        }
    )
    simulation.run()
    assert simulation.tables.state["cache"]["held"][0] == 2 * 5 * 200_000 + 2 * 400_000


@pytest.mark.parametrize("threads, per_s", [("null", 400), ("2", 200)])
def test_each_thread_works_on_one_command(threads: str, per_s: int) -> None:
    """Commands of 10 ms, and more users than threads."""
    busy = {"stores.hot.memcached.command": "10ms", "traffic.users.arrivals": "{closed: {users: 8, think: 1us}}"}
    run = simulation_of(busy | ({} if threads == "null" else {"stores.hot.memcached.threads": threads})).run()
    assert fetched(run, "hot.get") + fetched(run, "hot.set") == pytest.approx(3 * per_s, abs=8)


@pytest.mark.parametrize(
    "key, value, text",
    [
        ("services.db.response", "2MB", "no room for an answer of db.main: 2MB; .* raise the largest_item of hot"),
        ("stores.hot.memcached.memory", "1MiB", "memory: got .*; must be at least 2MiB"),
        ("stores.hot.memcached.largest_item", "2MB", "largest_item: got 2MB; must be at most .*half of the memory"),
    ],
)
def test_invalid_memcached_settings_are_reported(key: str, value: str, text: str) -> None:
    with pytest.raises(DsimError, match=text):
        simulation_of({key: value})


COMMANDS = "sim.systems.stores.memcached.commands"
BRIEF_SCAN = {"traffic.scan": "{to: api, arrivals: {spike: {base: 20/s, peak: 400/s, at: 1.5s, for: 200ms}}}"}
"""It fills the cache, and has the final rate of SCAN for only two requests for the popular entry."""
MUTANTS = {
    "no item gets active": (
        Mutant(COMMANDS, "fetch_item", "ACTIVE if item.visited & FETCHED else FETCHED", "FETCHED"),
        reduced(test_a_popular_entry_survives_a_scan, scan=BRIEF_SCAN),
    ),
    "a late class gets no page": (
        Mutant(COMMANDS, "allocate_or_evict", " or memory.has_page[slab] == 0", ""),
        reduced(test_a_late_slab_class_gets_one_page, scan=BRIEF_SCAN),
    ),
    "items never expire": (
        Mutant(
            COMMANDS,
            "MemcachedSet.enter",
            "set_entry_lifetime(S, task, entry)",
            "cache_entries(S)[entry].expires = 1e30",
        ),
        test_an_entry_expires_after_its_ttl,
    ),
}


@pytest.mark.slow
def test_memcached_mutants_are_caught() -> None:
    run_reduced_examples(MUTANTS)
    command, interpreted = [sys.executable, "-m", __name__], os.environ | {"NUMBA_DISABLE_JIT": "1"}
    done = subprocess.run(command, env=interpreted, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and done.stdout.count("AssertionError") == len(MUTANTS), done.stdout + done.stderr


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
