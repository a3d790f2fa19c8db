"""Measure the CPU time and the peak memory of reading logs and load tests: `python -m benchmarks.readers [FORMAT…]`."""

import subprocess
import sys
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from tests.importers.formats_written import BINARY, EPOCH_MS, LOAD_TESTS, LOG_FORMATS, LOGS, write_requests

READ = """
import resource, sys, time
from sim.importers.fitting.inputs.sources import read_sources
start_s = time.process_time()
read_sources(sys.argv[1:2], log_format=sys.argv[2] or None)
print(time.process_time() - start_s, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e6)
"""


REPEATS = 3
LOCUST_HISTORY = "locust-history"


def write_locust_history(rows: int, file: Path) -> Path:
    """Write the output of `--csv-full-history` for 16 endpoints and 3 custom events."""
    shares = "50%,66%,75%,80%,90%,95%,98%,99%,99.9%,99.99%,100%"
    times = ",".join(f"Total {name} Response Time" for name in ("Median", "Average", "Min", "Max"))
    names = [*((f"{'TASK' if k < 3 else 'GET'},/e{k}", 5) for k in range(19)), (",Aggregated", 95)]
    with file.open("w") as out:
        out.write(
            f"Timestamp,User Count,Type,Name,Requests/s,Failures/s,{shares},Total Request Count,Total Failure Count,"
            f"{times},Total Average Content Size\n"
        )
        out.writelines(
            f"{EPOCH_MS // 1000 + second},10,{name},{per_s}.0,0.0,10,11,12,13,14,15,16,17,18,19,20,{per_s * second},0,"
            f"10,{10 + second / 7e5},1.2345,20.12345,100.0\n"
            for second in range(rows // len(names))
            for name, per_s in names
        )
    return file


def measure(name: str) -> np.ndarray:
    """Return the median seconds of CPU and megabytes of a new process, for 100,000 rows and for a million.

    The sizes alternate, so that a change in the machine's speed affects both.
    """
    write = write_locust_history if name == LOCUST_HISTORY else partial(write_requests, name.removesuffix("-format"))
    with TemporaryDirectory() as folder:
        files = [write(rows, Path(folder, f"input{rows}")) for rows in (10**5, 10**6)]
        commands = [[sys.executable, "-c", READ, file, LOG_FORMATS.get(name, "")] for file in files]
        runs = [[subprocess.check_output(command).split() for command in commands] for _ in range(REPEATS)]
    return np.median(np.array(runs, dtype=float), axis=0)


if __name__ == "__main__":
    for name in sys.argv[1:] or (*LOGS, *LOG_FORMATS, *LOAD_TESTS, BINARY, LOCUST_HISTORY):
        (small_s, _), (large_s, megabytes) = measure(name)
        print(f"{name:16}{large_s:5.1f} s {megabytes:4.0f} MB {large_s / small_s:5.1f} times 100,000 rows", flush=True)
