"""Measure how long whole commands keep their user waiting, with an empty result cache.

    python -m benchmarks.waits [demo] [five-runs] [capacity] [site] [--old CHECKOUT_OR_COMMIT] [--rounds N]

Versions take turns, and the figures are medians. The first answer is the demo's verdict, or the first range of
`capacity`, which is interrupted there. It needs Linux.
"""

import argparse
import os
import pty
import re
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from benchmarks.speedup import HERE, checkout_of

ORDERS = [str(HERE / "scenarios" / "orders.yaml"), "--variant", "normal", "--workers", "1"]
CASES = {
    "demo": (["compare", "quickstart", "--out", "out"], rb"Compared with"),
    "five-runs": (["run", *ORDERS, "--replications", "5", "--no-reruns"], rb"p99"),
    "capacity": (["capacity", *ORDERS, "buyers.p99 < 3s"], rb"holds at .* and fails at"),
    "site": (["site", "out"], rb"Wrote"),
}
"""The arguments of each command, and the text that marks its first answer."""


def cpu_so_far_s(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def measure(name: str, checkout: Path) -> tuple[float, float, float, float]:
    """Run a case on a terminal. Return the CPU and wall time until its first answer, and both until its end."""
    arguments, mark = CASES[name]
    (reader, terminal), output, first, started_s = pty.openpty(), b"", None, time.perf_counter()
    with TemporaryDirectory() as folder:
        variables = os.environ | {"PYTHONPATH": str(checkout), "DSIM_STORE": folder, "TERM": "xterm", "COLUMNS": "200"}
        variables.pop("PYTHONDONTWRITEBYTECODE", None)  # an installed dsim has its modules compiled
        command = [sys.executable, "-m", "sim", *arguments]
        process = subprocess.Popen(command, cwd=folder, env=variables, stdout=terminal, stderr=terminal)
        os.close(terminal)
        with suppress(OSError):  # the terminal closes with the command
            while chunk := os.read(reader, 1 << 16):
                output = output[-4000:] + chunk
                if first is None and re.search(mark, output):
                    first = cpu_so_far_s(process.pid), time.perf_counter() - started_s
                    if name == "capacity":
                        process.send_signal(signal.SIGINT)
        usage = os.wait4(process.pid, 0)[2]
        os.close(reader)
    if first is None:
        sys.exit(f"{name} gave no answer:\n{output.decode(errors='replace')}")
    return *first, usage.ru_utime + usage.ru_stime, time.perf_counter() - started_s


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"some of {', '.join(CASES)}")
    parser.add_argument("--old", help="a checkout or a commit to measure as well")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    if set(arguments.cases) - set(CASES) or arguments.rounds < 1:
        parser.error(f"the cases are {', '.join(CASES)}, and --rounds must be at least 1")
    with TemporaryDirectory() as scratch:
        checkouts = ({"old": checkout_of(arguments.old, Path(scratch))} if arguments.old else {}) | {"new": HERE.parent}
        for path in checkouts.values():
            measure("demo", path)  # fills the caches of compiled code and fonts
        print("| case | version | first answer, CPU | wall | end, CPU | wall |\n| --- | --- | --- | --- | --- | --- |")
        for name in arguments.cases or CASES:
            rounds = [
                {label: measure(name, path) for label, path in checkouts.items()} for _ in range(arguments.rounds)
            ]
            for label in checkouts:
                columns = zip(*(one[label] for one in rounds), strict=True)
                print(f"| {name} | {label} |", *(f"{median(column):.1f} s |" for column in columns), flush=True)


if __name__ == "__main__":
    main()
