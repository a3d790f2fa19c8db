"""Run the cases of `benchmarks.speedup` with whichever version of dsim is on the path.

Each input line is a case as JSON, and each output line its result. Only the public API of all releases is used.
"""

import json
import resource
import sys
import time
from typing import Any

import sim


def run_case(text: str, settings: dict[str, str], seeds: list[int], replications: int) -> dict[str, Any]:
    """Run a scenario's first variant once per seed. Return the mean CPU time, peak memory and last estimates."""
    is_path = text.endswith(".yaml")
    scenario = sim.load(text, overrides=settings) if is_path else sim.load_text(text, "case.yaml", overrides=settings)
    started_s = time.process_time()
    for seed in seeds:
        results = sim.run(scenario, seed=seed, variants=scenario.variants[:1], replications=replications, workers=1)
    cpu_s = (time.process_time() - started_s) / len(seeds) / replications
    peak_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (2**20 if sys.platform == "darwin" else 2**10)
    summary = dict(results.summary().iloc[0]) if replications > 1 else {}  # pandas would add to the peak memory
    half_widths = {name: summary[column] for name in summary if (column := f"{name}_half_width") in summary}
    return {
        "cpu_s": cpu_s,
        "peak_mb": peak_mb,
        "estimates": {name: (summary[name], half_width) for name, half_width in half_widths.items()},
    }


if __name__ == "__main__":
    print(json.dumps(sim.__file__), flush=True)
    for line in sys.stdin:
        print(json.dumps(run_case(**json.loads(line))), flush=True)
