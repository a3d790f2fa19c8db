"""The CPU time of reruns and searches, relative to plain runs.

    python -m benchmarks.searches reruns [NAME…] [--replications N]   # by default, all bundled scenarios
    python -m benchmarks.searches large

The exit status is 1 if a target is missed.
"""

import argparse
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from sim.scenario.gallery import gallery_scenarios

ROOT = Path(__file__).parents[1]
CHAT = ROOT / "tests" / "search" / "causes" / "large" / "chat.yaml"
RERUN_FACTOR, RERUN_EXTRA_S, SEARCH_FACTOR = 3.0, 3.0, 15.0


def measure(*arguments: str) -> tuple[float, str]:
    """Return the CPU time and the output of a command, in one process and without the run store."""
    before, environment = os.times(), os.environ | {"DSIM_STORE": "off", "OPENBLAS_NUM_THREADS": "1"}
    command = [sys.executable, "-m", "sim", *arguments, "--workers", "1"]
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    if not done.stdout or "Traceback" in done.stderr:
        sys.exit(f"{' '.join(arguments)}: {done.stderr}")
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system, done.stdout


def reruns(name: str, options: Sequence[str]) -> bool:
    """Print the time of a scenario without and with reruns, and return whether it meets the target."""
    with_s, _ = measure("run", name, *options)
    if with_s <= RERUN_EXTRA_S:
        print(f"{name:<28} {with_s:6.1f} s with reruns", flush=True)
        return True
    without_s, _ = measure("run", name, *options, "--no-reruns")
    is_met = with_s <= max(RERUN_FACTOR * without_s, without_s + RERUN_EXTRA_S)
    print(
        f"{name:<28} {with_s:6.1f} s with reruns, {without_s:6.1f} s without{'' if is_met else '  MISSED'}", flush=True
    )
    return is_met


def large() -> bool:
    """Print the times of `lint` and `capacity` on the chat system, and return whether both answer in time."""
    run_s, _ = measure("run", str(CHAT), "--variant", "peak", "--replications", "1")
    print(f"one run: {run_s:.1f} s")
    met = []
    for command, finding, *claim in (("lint", "the worst first"), ("capacity", "carries", "send.p99 < 300ms")):
        time_s, output = measure(command, str(CHAT), *claim, "--variant", "peak")
        print(f"{command}: {time_s:.1f} s, {time_s / run_s:.1f} times one run\n{output}", flush=True)
        met.append(finding in output and time_s <= SEARCH_FACTOR * run_s)
    return all(met)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["reruns", "large"])
    parser.add_argument("names", nargs="*")
    parser.add_argument("--replications")
    given = parser.parse_args()
    options = ["--replications", given.replications] if given.replications else []
    names = given.names or list(gallery_scenarios())
    met = [large()] if given.part == "large" else [reruns(name, options) for name in names]
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
