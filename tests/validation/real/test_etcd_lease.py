"""etcd 3.4.23: a lease of 5 s whose owner is killed, from the last keep-alive to a watcher's delete event.

Measured, 45 samples: mean 5.24 s, from 5.01 to 5.49. To hold: the measured mean lies inside the 99 % prediction
interval that the simulation gives for a mean of 45 samples. Nothing is fitted: the times follow from the lease, and
from the half second after which the leader looks for leases that are over (`lease/lessor.go`).
"""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from sim.engine import Simulation
from sim.model import Once
from sim.scenario import load
from sim.systems.failures.crash import Crash
from sim.systems.registries.etcd.server import LeaseKeepAlive, WatchEvents
from sim.systems.registries.etcd.state import Lessor

FILE = Path(__file__).parent / "etcd-lease.yaml"
SAMPLES, MEAN_S, LOW_S, HIGH_S = 45, 5.24, 5.01, 5.49
RUNS = 5
Z99 = 2.576


def waits_s(seed: int) -> list[float]:
    """Each owner is killed at a random phase of its keep-alives."""
    model = load(FILE).resolve("baseline")
    at_s = np.random.default_rng(seed).uniform(8.0, 12.0, SAMPLES)
    faults = tuple(Crash(f"{n}", "kill", "instance", f"owner-{n + 1}", Once(at)) for n, at in enumerate(at_s))
    simulation = Simulation(replace(model, faults=faults, run=replace(model.run, seed=seed)))
    simulation.cluster.messages.trace = letters = []
    simulation.run()
    kept: dict[str, float] = {}
    found = []
    for letter in letters:
        if isinstance(letter.message, LeaseKeepAlive):
            kept[letter.sender.partition("/")[0]] = letter.sent_s
        elif isinstance(letter.message, WatchEvents):
            assert letter.arrived_s is not None
            for event in letter.message.events:
                if event.before is not None:
                    found.append(letter.arrived_s - kept[event.before.value])
    assert len(found) == SAMPLES
    return found


def predicts(simulated: np.ndarray) -> bool:
    half = Z99 * simulated.std(ddof=1) * np.sqrt(1.0 / SAMPLES + 1.0 / len(simulated))
    print(f"simulated {simulated.mean():.3f} ±{half:.3f} ({simulated.min():.3f} to {simulated.max():.3f})")
    return bool(abs(simulated.mean() - MEAN_S) < half)


def test_a_lease_ends_as_measured() -> None:
    simulated = np.concatenate([waits_s(seed) for seed in range(1, RUNS + 1)])
    assert predicts(simulated)
    assert simulated.min() == pytest.approx(LOW_S, abs=0.02)
    assert simulated.max() == pytest.approx(HIGH_S, abs=0.02)


@pytest.mark.parametrize("every_s", [0.0001, 0.25, 1.0], ids=["as documented", "twice as often", "half as often"])
def test_other_expiry_scan_intervals_do_not_match(every_s: float, monkeypatch: pytest.MonkeyPatch) -> None:
    """Mutants; the first ends leases when their time is over, as the documentation has it."""
    if every_s < 0.01:
        late = Lessor.expired_leases
        monkeypatch.setattr(Lessor, "expired_leases", lambda self, now_s: late(self, now_s + 0.25))
    else:
        monkeypatch.setattr("sim.systems.registries.etcd.server.CHECK_EVERY_S", every_s)
    assert not predicts(np.array(waits_s(1)))
