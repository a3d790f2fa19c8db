"""`python -m benchmarks.accuracy`: the forecasts of `dsim fit` for recorded real systems, beside what really happened.

It prints the first table of tests/validation/real/README.md. `python -m benchmarks.accuracy FOLDER RATE…` prints the
forecasts for a new recording as CSV, so that they can be written down before those rates are measured.
"""

import sys
from pathlib import Path

from tests.validation.real.recordings import INPUTS, SYSTEMS, Recorded, fit, latencies_ms


def forecasts(folder: Path, rates: list[float]) -> None:
    print("inputs,saturation_per_s,low,high," + ",".join(f"p50_ms_at_{rate:g},p99_ms_at_{rate:g}" for rate in rates))
    for inputs in INPUTS:
        found = fit(folder, inputs)
        figures = [found.saturation.value, found.saturation.low, found.saturation.high]
        figures += [latency for rate in rates for latency in latencies_ms(found, rate)]
        print(",".join([inputs, *(f"{figure:.1f}" for figure in figures)]), flush=True)


def row(system: Recorded, inputs: str) -> str:
    found = fit(system.folder, inputs)
    saturation = found.saturation
    cells = [inputs, f"{saturation.value:.1f} ({100 * (saturation.value / system.capacity_per_s - 1):+.0f} %)"]
    is_inside = saturation.low <= system.capacity_per_s <= saturation.high
    cells.append(f"{saturation.low:,.0f} to {saturation.high:,.0f}" + ("" if is_inside else " **missed**"))
    p50_ms, p99_ms = latencies_ms(found, system.busy.per_s)
    is_close = 0.5 <= p99_ms / system.busy.p99_ms <= 2.0
    return (
        "| | " + " | ".join([*cells, f"{p50_ms:,.0f}", f"{p99_ms:,.0f}" if is_close else f"**{p99_ms:,.0f}**"]) + " |"
    )


def main() -> None:
    print("| system | input | saturates at (requests/s) | range | p50 (ms) | p99 (ms) |\n" + "| --- " * 6 + "|")
    for name, system in SYSTEMS.items():
        busy = system.busy
        latencies = f"**{busy.p50_ms:.0f}** at {busy.per_s:.0f}/s | **{busy.p99_ms:,.0f}**"
        print(f"| **{name}** | **measured** | **{system.capacity_per_s:.1f}** | | {latencies} |")
        for inputs in system.inputs:
            print(row(system, inputs), flush=True)


if __name__ == "__main__":
    forecasts(Path(sys.argv[1]), list(map(float, sys.argv[2:]))) if sys.argv[1:] else main()
