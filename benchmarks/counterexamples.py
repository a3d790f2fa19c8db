"""How quickly `dsim break` finds the bugs that are planted in the example protocols.

python -m benchmarks.counterexamples [SEED ...]
"""

from __future__ import annotations

import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import sim
from sim.search._counterexamples.result import Counterexamples
from tests.validation.protocols.bugs import BUGS, Bug

LIMIT_S = 60.0


def measure(bug: Bug, seed: int, folder: Path) -> str:
    def stop_at_limit(text: str) -> None:
        if time.process_time() - started_s > LIMIT_S:
            raise KeyboardInterrupt

    started_s, (path, plugin) = time.process_time(), bug.plant(folder)
    result = sim.break_(
        sim.load(path, plugins=[plugin]), variant=bug.variant, seed=seed, budget=10_000, progress=stop_at_limit
    )
    assert isinstance(result, Counterexamples)
    found = [
        f"{one.guarantee or 'exception'}, {len(one.faults)} faults, {len(one.operations)} operations"
        for one in result.findings
    ]
    return f"{''.join(found) or 'not found'}; {result.runs} runs, {time.process_time() - started_s:.1f} s of CPU time"


def main() -> None:
    with TemporaryDirectory() as folder:
        for seed in map(int, sys.argv[1:] or ["1"]):
            for name, bug in BUGS.items():
                print(f"seed {seed}, {name}: {measure(bug, seed, Path(folder))}", flush=True)


if __name__ == "__main__":
    main()
