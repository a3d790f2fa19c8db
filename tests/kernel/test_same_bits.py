"""Same file, seed and versions: the same bits, however the run is carried out (contract 2)."""

from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from sim.core.compiled.jit import INTERPRETED
from sim.core.distributions import DISTRIBUTIONS
from sim.core.traffic import ARRIVALS
from sim.engine import Simulation
from sim.engine.observed.traces import Tracing
from sim.engine.recording.tracer import Tracer
from sim.experiment import run_scenario
from sim.model.steps import KINDS
from sim.model.steps.by_region import ByRegion, RelayPerRegion
from sim.model.steps.cached_block import CachedBlock, MergeVersions
from sim.model.steps.commands import ServeCommand
from sim.model.steps.crash import Crash
from sim.model.steps.effects.base import EffectStep
from sim.model.steps.guard import Guard
from sim.model.steps.held_connection import HeldConnection
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock
from sim.model.steps.mutex import Mutex
from sim.model.steps.origin_cache import OriginCache
from sim.model.steps.process import RunProcess, StatementCall
from sim.model.steps.replicate import Replicate
from sim.model.steps.transaction import Transaction, TransactionSession
from sim.systems.sharding.steps import RelayPerShard
from sim.systems.stores.cassandra.steps import Coordinate, Respond
from sim.systems.stores.postgres.row_versions import BeginWrite, TrackVersion
from tests.kernel.fingerprint import (
    Fingerprint,
    differences,
    everything,
    fingerprint,
    in_new_process,
    model_of,
    run_of,
)

NEED_A_STORE = (
    ByRegion,
    RelayPerRegion,
    HeldConnection,
    Guard,
    RelayPerShard,
    ServeCommand,
    StatementCall,
    Leads,
    Lock,
    Replicate,
    Transaction,
    TransactionSession,
    Coordinate,
    Respond,
    BeginWrite,
    TrackVersion,
)
RANDOM = ("random:36", "random:37", "random:57", "random:116", "random:136")
AT_SCALE = ("digested:shards", "digested:geography", "digested:links", "named:keys")
NAMES = ("everything:as_it_is", "everything:batched", *RANDOM)


@cache
def whole(name: str) -> Fingerprint:
    """The run to which the others are held: compiled, in this process, in one piece."""
    return run_of(name)


def events_of(name: str) -> int:
    return int(whole(name)["events"])


def all_in(thing: Any) -> Iterator[Any]:
    """Every object of a model."""
    yield thing
    inner = [getattr(thing, name) for name in getattr(thing, "__dataclass_fields__", ())]
    for part in inner or (
        thing if isinstance(thing, tuple | list) else thing.values() if isinstance(thing, dict) else ()
    ):
        yield from all_in(part)


BLOCKS = CachedBlock, MergeVersions, OriginCache
"""The steps of caches, which have no instructions of their own but those of a choice and a hook."""


def test_the_everything_scenario_uses_every_feature() -> None:
    """The scenario uses each step, arrival process and distribution that is registered, but for those that need a
    store: its daemons cut runs into slices of their own. `tests/engine` compares replicated writes. A mutex and a
    process run in Python, like the scenario's behaviour."""
    found = list(all_in([model_of(name) for name in (*NAMES[:2], *AT_SCALE)]))
    classes = {type(thing) for thing in found}
    # `tests/validation/effects` compares the steps of effects. Some of them are imported on first use.
    others = (kind for kind in KINDS if not issubclass(kind, EffectStep))
    written = [kind for kind in others if kind not in (*NEED_A_STORE, Mutex, RunProcess, Crash, *BLOCKS)]
    # The kernel runs `once` as a trace, and `rate_table` as steps.
    arrivals = [kind for name, kind in ARRIVALS.items() if name not in ("once", "rate_table")]
    unused = [cls.__name__ for cls in (*written, *arrivals, *DISTRIBUTIONS.values()) if cls not in classes]
    assert not unused


@pytest.mark.slow
@pytest.mark.skipif(INTERPRETED, reason="compares with compiled runs")
@pytest.mark.parametrize(
    "names",
    [*((name,) for name in (*NAMES[:2], "every:policy")), RANDOM, AT_SCALE],
    ids=["everything", "batched", "every policy", "random", "shards and regions"],
)
def test_same_bits_compiled_or_interpreted(names: tuple[str, ...]) -> None:
    interpreted = in_new_process(names, NUMBA_DISABLE_JIT="1")
    assert not {name: differences(whole(name), interpreted[name]) for name in names if whole(name) != interpreted[name]}


@pytest.mark.slow
def test_same_bits_in_another_process() -> None:
    """Where sets, and dictionaries by hash, have another order."""
    again = in_new_process(NAMES, PYTHONHASHSEED="12345")
    assert not {name: differences(whole(name), again[name]) for name in NAMES if whole(name) != again[name]}


@pytest.mark.parametrize("name", NAMES)
def test_same_bits_whole_or_in_a_thousand_slices(name: str) -> None:
    slices = 0

    def count(simulation: Simulation) -> None:
        def another() -> None:
            nonlocal slices
            slices += 1

        simulation.env.on_look = another

    sliced = run_of(name, max(events_of(name) // 2500, 1), count)
    assert slices >= min(1000, 0.9 * events_of(name))
    assert not differences(whole(name), sliced)


@pytest.mark.skipif(INTERPRETED, reason="interpreted runs hold the interpreter, so that nobody calls them back")
@pytest.mark.parametrize("name", NAMES[:2])
def test_same_bits_with_callbacks_at_any_moment(name: str) -> None:
    """As Ctrl-C, a progress bar and the page do it, by the clock on the wall."""
    looks = 0

    def hurry(simulation: Simulation) -> None:
        def another() -> None:
            nonlocal looks
            looks += 1

        simulation.env.on_look, simulation.env.look_every_s = another, 1e-5

    assert not differences(whole(name), run_of(name, disturb=hurry))
    assert looks >= 5


@pytest.mark.parametrize("name", NAMES)
def test_same_bits_whatever_the_control_plane_observes(name: str) -> None:
    """A process that wakes up a thousand times to do nothing splits the kernel's run at times of its own."""
    wakes = 0

    def watch(simulation: Simulation) -> Iterator[Any]:
        nonlocal wakes
        while True:
            yield simulation.env.timeout(0.00137)
            wakes += 1

    disturbed = run_of(name, disturb=lambda simulation: simulation.env.process(watch(simulation)))
    assert wakes >= 500
    assert not differences(whole(name), disturbed)


@pytest.mark.parametrize("name", NAMES)
def test_same_bits_traced_or_not(name: str) -> None:
    def trace(simulation: Simulation) -> None:
        simulation.tracer = Tracer(simulation.tables, Tracing(one_in=2))

    assert not differences(whole(name), run_of(name, disturb=trace))


@pytest.mark.slow
def test_same_bits_with_one_worker_or_two(tmp_path: Path) -> None:
    runs = [run_scenario(everything(), workers=workers, directory=tmp_path / str(workers)).runs for workers in (1, 2)]
    assert len(runs[0]) == 6
    for one, two in zip(*runs, strict=True):
        assert not differences(fingerprint(one), fingerprint(two))
        assert one.requests is not None
    assert not differences(fingerprint(runs[0][0]), whole("everything:as_it_is"))


@pytest.mark.parametrize("replication, seed", [(1, None), (0, 12)], ids=["replication", "seed"])
def test_the_fingerprint_detects_changes(replication: int, seed: int | None, tmp_path: Path) -> None:
    """Another replication and another seed change each part of it."""
    results = run_scenario(
        everything(), variants=["as_it_is"], seed=seed, replications=replication + 1, directory=tmp_path / "out"
    )
    other = fingerprint(results.runs[replication])
    same = set(whole("everything:as_it_is").items()) & set(other.items())
    parts = ("moments", "histogram", "averages", "series offered", "requests latency_s", "requests intended_s")
    assert not [what for what, _ in same if what.endswith(parts)]
