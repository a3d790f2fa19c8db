"""Measures how Linux and CPython share out CPU time, and prints what `data/cpu.json` keeps.

python -m tests.validation.real.measure_cpu CGROUP > tests/validation/real/data/cpu.json

CGROUP is a new folder in a hierarchy of the version 1 controller `cpu`; it is made, and removed afterwards.
"""

import json
import os
import platform
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Thread

import numpy as np

WORK_S, PER_S, REQUESTS = 0.030, 10.0, 1200
SHORT_S, PAUSE_S, USERS = 0.00274, 0.020, 8


def work(seconds: float) -> None:
    end_s = time.thread_time() + seconds
    while time.thread_time() < end_s:
        pass


@contextmanager
def inside(cgroup: Path) -> Iterator[None]:
    """This process, with a weight that keeps others on the machine out of its way."""
    cgroup.mkdir()
    try:
        (cgroup / "cpu.shares").write_text("262144")
        (cgroup / "cgroup.procs").write_text(str(os.getpid()))
        yield
    finally:
        (cgroup.parent / "cgroup.procs").write_text(str(os.getpid()))
        cgroup.rmdir()


def limited(cgroup: Path) -> dict[str, float]:
    """One thread serves a Poisson stream in turn, with 50 ms in each 100 ms."""
    (cgroup / "cpu.cfs_quota_us").write_text("50000")
    arrivals_s = time.perf_counter() + np.cumsum(np.random.default_rng(1).exponential(1.0 / PER_S, REQUESTS))
    latencies_s = []
    for arrival_s in arrivals_s:
        time.sleep(max(arrival_s - time.perf_counter(), 0.0))
        work(WORK_S)
        latencies_s.append(time.perf_counter() - arrival_s)
    counters = dict(line.split() for line in (cgroup / "cpu.stat").read_text("utf-8").splitlines())
    (cgroup / "cpu.cfs_quota_us").write_text("-1")
    quantiles = {f"p{q}_s": float(np.percentile(latencies_s, q)) for q in (25, 50, 75, 95)}
    throttled = int(counters["throttled_time"]) / 1e9 / (arrivals_s[-1] - arrivals_s[0])
    return {"mean_s": float(np.mean(latencies_s)), **quantiles, "throttled_share": throttled}


def threads(seconds: float = 20.0) -> dict[str, float]:
    """Eight threads of CPython wait and work in turn."""
    end_s, done, waits_s = time.perf_counter() + seconds, [], []

    def user() -> None:
        while time.perf_counter() < end_s:
            time.sleep(PAUSE_S)
            work(SHORT_S)
            done.append(1)

    users = [Thread(target=user) for _ in range(USERS)]
    for thread in users:
        thread.start()
    for thread in users:
        thread.join()
    busy = Thread(target=work, args=(2.0,))
    busy.start()
    while busy.is_alive():
        began_s = time.perf_counter()
        time.sleep(0.001)
        waits_s.append(time.perf_counter() - began_s - 0.001)
    return {"per_s": len(done) / seconds, "wait_for_the_lock_s": float(np.median(waits_s))}


if __name__ == "__main__":
    with inside(folder := Path(sys.argv[1])):
        found = {"limited": limited(folder), "threads": threads()}
    versions = {"linux": platform.release().partition("-")[0], "python": platform.python_version()}
    print(json.dumps(found | versions, indent=1))
