"""`python -m benchmarks.against_cimba [OLD]`: the CPU time of an M/M/1 with 10⁶ requests, over that of Cimba.

OLD is a checkout or a commit to measure as well. All take turns, and the figures are medians of the rounds' ratios.
"""

import sys
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import quantiles
from tempfile import TemporaryDirectory

from benchmarks import cimba_mm1
from benchmarks.speedup import HERE, Case, Version, checkout_of

REQUESTS, ROUNDS = 1_000_000, 11
MM1 = Case("M/M/1", str(HERE / "scenarios" / "mm1.yaml"), {"run.duration": f"{round(REQUESTS / 0.9)}s"})


def main() -> None:
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(TemporaryDirectory())).resolve()
        checkouts = ({"old": checkout_of(sys.argv[1], scratch)} if sys.argv[1:] else {}) | {"new": HERE.parent}
        versions = {name: Version(checkout, scratch / f"store-{name}", stack) for name, checkout in checkouts.items()}
        ratios: dict[str, list[float]] = {name: [] for name in versions}
        for seed in range(ROUNDS + 1):  # the first round compiles
            started_s = time.process_time()
            cimba_mm1.seconds(REQUESTS)
            cimba_s = time.process_time() - started_s
            for name, version in versions.items():
                ratios[name].append(version.run_case(MM1, [seed])["cpu_s"] / cimba_s)
    for name, values in ratios.items():
        low, middle, high = quantiles(values[1:])
        print(f"{name}: {middle:.2f} × Cimba (quartiles {low:.2f} and {high:.2f})")


if __name__ == "__main__":
    main()
