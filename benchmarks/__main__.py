"""`make bench`: measure run times against bare SimPy, and against Cimba if it is installed.

Rounds are interleaved, so that the ratios hold on a machine whose speed varies. `--gallery` times `dsim compare` on
each gallery scenario; `--control` measures registries and locks; `--policies` measures balancing policies with 1,000
servers.
"""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

from rich.console import Console
from rich.table import Table

from benchmarks import simpy_mm1
from benchmarks.cases import CASES, CONTROL, GUARDED, balancing_seconds, cpu_seconds, seconds
from sim.model.balancing import POLICIES
from sim.scenario.gallery import gallery_scenarios

ROOT = Path(__file__).resolve().parents[1]
ROUNDS = 5
JOBS = 10_000
COMMANDS = {
    "dsim --version": ("--version",),
    "dsim run, the smallest file": ("run", str(ROOT / "benchmarks/scenarios/knee.yaml")),
    "dsim compare quickstart": ("compare", "quickstart", "--quiet"),
}
"""Whole processes."""
ASKED = {
    "sim.run, 10⁴ requests": "≤ 0.12 × SimPy",
    "dsim --version": "≤ 0.2 s",
    "M/M/1, 10⁶ requests": "≤ 1.11 × Cimba",
    "M/M/1, 10⁷ requests": "≤ 1.11 × Cimba",
    "one acquisition of a saturated lock": "≤ 1 ms",
    "etcd, a day with one crash": "≤ 3 s",
    "1,000 gossiping members, an hour with one death": "≤ 20 s",
}
"""What a case must not exceed."""


def command_seconds(*arguments: str) -> float:
    started = time.perf_counter()
    subprocess.run([sys.executable, "-m", "sim", *arguments], cwd=ROOT, capture_output=True, check=False)
    return time.perf_counter() - started


def cimba() -> Callable[[int], float] | None:
    try:
        from benchmarks import cimba_mm1
    except ImportError:
        return None
    return cimba_mm1.seconds


def simpy_s() -> float:
    started = time.perf_counter()
    simpy_mm1.run(JOBS, 0.9, seed=1)
    return time.perf_counter() - started


def measure() -> None:
    table = Table("", "taken", "× SimPy, 10⁴ jobs", "× Cimba", "asked")
    peer = cimba()
    for case in (*COMMANDS, *CASES):
        requests = {"M/M/1, 10⁶ requests": 1_000_000, "M/M/1, 10⁷ requests": 10_000_000}.get(case)
        rows = []
        for _ in range(ROUNDS + 1):
            own_s = command_seconds(*COMMANDS[case]) if case in COMMANDS else seconds(case)
            rows.append((own_s, simpy_s(), peer(requests) if peer and requests else float("nan")))
        taken_s, yardstick_s, cimba_s = (median(column) for column in zip(*rows[1:], strict=True))  # the first warms up
        ratio = f"{taken_s / cimba_s:.2f}" if cimba_s > 0 else ""
        table.add_row(case, f"{taken_s:.3f} s", f"{taken_s / yardstick_s:.2f}", ratio, ASKED.get(case, ""))
    console = Console(width=120)
    console.print(table)
    if peer is None:
        console.print("Cimba is not installed; `pip install cimba` adds its column.")


def measure_control() -> None:
    """CPU seconds, of the second run of each case."""
    table = Table("", "taken", "asked")
    for case, work in CONTROL.items():
        table.add_row(case, f"{min(cpu_seconds(work) for _ in range(2)):.3g} s", ASKED.get(case, ""))
    Console(width=120).print(table)


def measure_policies() -> None:
    """CPU time of balancing policies with 1,000 servers, by that of `random` in the same round."""
    plain = [
        name for name, policy in POLICIES.items() if all(p.default is not None for p in policy.parameters.values())
    ]
    cases = [GUARDED, *(name for name in plain if name != "pick_first")]  # one server cannot do it all
    ratios: dict[str, list[float]] = {case: [] for case in cases}
    for _ in range(ROUNDS):
        for case in cases:
            usual_s, own_s = balancing_seconds("random"), balancing_seconds(case)
            ratios[case].append(own_s / usual_s)
    print("| policy | × random |\n| --- | --- |")
    for case, found in sorted(ratios.items(), key=lambda item: median(item[1])):
        print(f"| {case} | {median(found):.2f} |")


def measure_gallery() -> None:
    print("| `dsim compare` | taken |\n| --- | --- |")
    for name in gallery_scenarios():
        print(f"| `{name}` | {command_seconds('compare', name, '--quiet'):.1f} s |", flush=True)


if __name__ == "__main__":
    os.environ["DSIM_STORE"] = "off"  # a run that is read from the store would take no time
    modes = {"--gallery": measure_gallery, "--control": measure_control, "--policies": measure_policies}
    next((command for mode, command in modes.items() if mode in sys.argv), measure)()
