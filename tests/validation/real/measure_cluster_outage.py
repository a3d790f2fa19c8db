"""Measure when a real Redis Cluster serves all slots again after a primary and its replica were down together.

    python -m tests.validation.real.measure_cluster_outage forecast > data/cluster-outage-forecast.csv
    python -m tests.validation.real.measure_cluster_outage /folder/with/redis-server > data/cluster-outage.csv

Both print the seconds from the servers' return to the last failed write. Measuring takes four minutes.
"""

import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import product

import sim
from sim.engine import Simulation
from tests.validation.real.measure_failovers import Link, start

FAULTS, LENGTHS_S, TRIALS, WATCH_S, FIRST_PORT = ("crash", "pause"), (10, 25, 60), 4, 40.0, 7500
SYSTEM = """
run: {duration: %ds, warmup: 0s}
network: {same_zone: {latency: 50us}}
stores: {hot: {redis: {memory: 20MB, shards: 3, replicas: 1}}}
traffic: {users: {to: hot.set, arrivals: constant(30/s), key: uniform(10000), timeout: 100ms}}
failures: {both: {at: 10s, %s: [hot-1, hot-4], for: %ds}}
"""


def simulated_s(fault: str, length_s: int, replication: int) -> float:
    back_s = 10 + length_s
    model = sim.load_text(SYSTEM % (back_s + WATCH_S, fault, length_s), "hot.yaml").resolve("baseline")
    simulation, failed_s = Simulation(model, replication), [back_s]

    def write():
        yield simulation.env.timeout(back_s)
        while True:
            simulation.cluster.issue(
                "source:users", "hot.set", lambda outcome: outcome == "ok" or failed_s.append(simulation.env.now)
            )
            yield simulation.env.timeout(0.02)

    simulation.env.process(write())
    simulation.run()
    return max(failed_s) - back_s


def serves_all_slots(port: int) -> bool:
    """The tags b, c and a lie in the first, the second and the last third of the slots."""
    try:
        owners = [owner[2][1] for owner in sorted(Link(port + 2)("CLUSTER", "SLOTS"))]
        return [Link(owner)("SET", f"{{{tag}}}", 1) for owner, tag in zip(owners, "bca", strict=False)] == ["OK"] * 3
    except OSError:
        return False


def measured_s(folder: str, fault: str, length_s: int, port: int) -> float:
    with ExitStack() as stack:
        settings = 'save ""\nrepl-diskless-sync-delay 0\ncluster-enabled yes'
        servers = {own: start(stack, folder, own, settings) for own in range(port, port + 6)}
        time.sleep(3.0)
        names = [f"127.0.0.1:{own}" for own in servers]
        create = [f"{folder}/redis-cli", "--cluster", "create", *names, "--cluster-replicas", "1", "--cluster-yes"]
        subprocess.run(create, check=True, stdout=subprocess.DEVNULL)
        time.sleep(8.0 + 5.0 * random.Random(port).random())
        assert serves_all_slots(port)
        pair = servers[port], servers[int(Link(port)("ROLE")[2][0][1])]
        for server in pair:
            server.send_signal(signal.SIGKILL if fault == "crash" else signal.SIGSTOP)
        time.sleep(length_s)
        for server in pair:
            if fault == "crash":
                stack.callback(stack.enter_context(subprocess.Popen(server.args, stdout=subprocess.DEVNULL)).kill)
            else:
                server.send_signal(signal.SIGCONT)
        back_s = failed_s = time.monotonic()
        while time.monotonic() < back_s + WATCH_S:
            if not serves_all_slots(port):
                failed_s = time.monotonic()
            time.sleep(0.1)
        return failed_s - back_s


def main(folder: str) -> None:
    print("fault,length_s,recovery_s")
    trials = list(product(LENGTHS_S, range(TRIALS)))
    for fault in FAULTS:
        if folder == "forecast":
            times_s = [simulated_s(fault, *trial) for trial in trials]
        else:
            with ThreadPoolExecutor(len(trials)) as pool:
                jobs = [(folder, fault, length_s, FIRST_PORT + 10 * n) for n, (length_s, _) in enumerate(trials)]
                times_s = list(pool.map(lambda job: measured_s(*job), jobs))
        for (length_s, _), time_s in zip(trials, times_s, strict=True):
            print(f"{fault},{length_s},{time_s:.2f}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
