"""Compare sampled days with days that are simulated in full: python -m benchmarks.sampling [VARIANT …]

The two use different seeds, so the table shows whether their 95 % intervals overlap.
"""

import os
import sys
import time
from pathlib import Path

import sim
from sim.engine.measures import MEASURES

DAYS = Path(__file__).parent / "scenarios" / "days.yaml"
METRICS = ("offered_per_s", "latency_mean_s", "latency_p99_ok_s", "availability", "instance_hours")


def compare_with_full_simulation(variant: str) -> None:
    estimates, times_s = [], []
    for seed, sampling in enumerate(("none", "always")):
        scenario, started_s = sim.load(DAYS, {"run.sampling": sampling}), time.process_time()
        estimates.append(sim.run(scenario, variants=[variant], seed=seed, workers=1)._measured(variant))
        times_s.append(time.process_time() - started_s)
    print(f"| **{variant}**: CPU time | {times_s[0]:.1f} s | {times_s[1]:.1f} s | |")
    for metric in METRICS:
        full, sampled = (found[metric] for found in estimates)
        texts = (f"{one.value:.5g} [{one.low:.5g}, {one.high:.5g}]" for one in (full, sampled))
        overlaps = full.value == sampled.value or (full.low <= sampled.high and sampled.low <= full.high)
        print(f"| {MEASURES[metric].label} | {' | '.join(texts)} | {'yes' if overlaps else 'NO'} |", flush=True)


if __name__ == "__main__":
    os.environ["DSIM_STORE"] = "off"
    print("| metric | in full | sampled | intervals overlap |\n| --- | --- | --- | --- |")
    for name in sys.argv[1:] or sim.load(DAYS).variants:
        compare_with_full_simulation(name)
