"""`python -m benchmarks.against_simgrid [AT_ONCE...]`: the CPU time of 10,000 transfers, over that of SimGrid.

Each user moves one file of 1 to 19 MB after the other, between two random hosts of a fat tree with 1,024 hosts and
links of 1 Gbit/s. Neither time includes loading or building the network. Both programs take turns, and the figures are
medians of the rounds. dsim's time for setting up and summarizing its measurements, which SimGrid does not make and
which does not depend on the transfers, is shown separately. It needs `g++` and Debian's `libsimgrid-dev`.
"""

import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

import sim
from sim.engine import Simulation

TRANSFERS, ROUNDS = 10_000, 5
SLOW_ROUND_S = 10.0
"""After a round in which SimGrid has taken this long, no more follow."""
FIRST_INSTANT_S = 1e-9
SCENARIO = """
run: {duration: 1s, warmup: 0s, drain: 0s}
network: {topology: {fat_tree: {k: 16, latency: 10us, bandwidth: 1Gbps}}}
nodes: {hosts: {count: 1024}}
services:
  reader: {nodes: hosts, instances: 1024, cores: 0.5, steps: [{call: files, balance: random}]}
  files: {nodes: hosts, instances: 1024, cores: 0.5, io: 0s, request: 1B, response: {uniform: {low: 1MB, high: 19MB}}}
traffic: {users: {to: reader, balance: random, arrivals: {closed: {users: 1, think: 0s}}}}
"""


class Timing(NamedTuple):
    cpu_s: float
    transfers: int
    mean_s: float
    """The simulated duration of a transfer."""
    measurements_s: float = 0.0


def time_dsim(at_once: int, duration_s: float) -> Timing:
    changes = {"traffic.users.arrivals.closed.users": at_once, "run.duration": f"{duration_s}s"}
    scenario = sim.load_text(SCENARIO, "transfers").changed(changes)
    simulation = Simulation(scenario.resolve(scenario.baseline))
    built_s = time.process_time()
    simulation.env.run(FIRST_INSTANT_S)
    started_s = time.process_time()
    simulation.env.run(duration_s)
    simulating_s = time.process_time() - started_s
    latency = simulation.run().scope("source", "users").latency
    return Timing(simulating_s, latency.count, latency.mean_s, time.process_time() - built_s - simulating_s)


def time_simgrid(program: Path, at_once: int) -> Timing:
    command = [str(program), str(at_once), str(TRANSFERS), "--log=root.thres:critical"]
    cpu_s, transfers, mean_s = subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()
    return Timing(float(cpu_s), int(transfers), float(mean_s))


def compare(program: Path, at_once: int) -> str:
    duration_s = 1.0
    while (trial := time_dsim(at_once, duration_s)).transfers < TRANSFERS:
        duration_s *= min(1.02 * TRANSFERS / max(trial.transfers, 1), 10.0)
    rounds: list[tuple[Timing, Timing]] = []
    while len(rounds) < ROUNDS and all(other.cpu_s < SLOW_ROUND_S for _, other in rounds):
        rounds.append((time_dsim(at_once, duration_s), time_simgrid(program, at_once)))
    ratio = median(own.cpu_s / other.cpu_s for own, other in rounds)
    sides = (
        f"{name} {median(one.cpu_s for one in side):.2f} CPU s for {side[0].transfers:,} of {side[0].mean_s:.3f} s"
        for name, side in zip(("dsim", "SimGrid"), zip(*rounds, strict=True), strict=True)
    )
    measurements_s = median(own.measurements_s for own, _ in rounds)
    return f"{at_once:,} at once: {ratio:.3f} × SimGrid ({'; '.join(sides)}); measurements {measurements_s:.2f} CPU s"


def main() -> None:
    with TemporaryDirectory() as folder:
        program, source = Path(folder, "simgrid"), Path(__file__).with_name("simgrid_transfers.cpp")
        subprocess.run(["g++", "-O2", "-std=c++17", str(source), "-o", str(program), "-lsimgrid"], check=True)
        for at_once in map(int, sys.argv[1:] or ("100", "1000")):
            print(compare(program, at_once), flush=True)


if __name__ == "__main__":
    main()
