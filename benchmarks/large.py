"""What the commands cost with a large system that has few requests: `python -m benchmarks.large [CHECKOUT …]`.

Other checkouts, such as one of an older commit, are measured in the same rounds. The figures are CPU seconds.
"""

import os
import resource
import subprocess
import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

ROOT = Path(__file__).resolve().parents[1]
ROUNDS = 3
COMMANDS = ("run", "report")


def large_system(services: int = 1000, instances: int = 4) -> str:
    """Users call ten services, and each of the first hundred one of ten others. There are 2,000 requests."""
    lines = ["scenario: large", "run: {duration: 20s, warmup: 0s, replications: 1}", "services:"]
    for number in range(services):
        others = range(10 * number + 10, min(10 * number + 20, services))
        branches = ", ".join(f"{{weight: 1, steps: [{{call: s{other}}}]}}" for other in others)
        calls = f", {{choose: [{branches}]}}" if branches else ""
        lines.append(f"  s{number}: {{instances: {instances}, steps: [{{cpu: 1ms}}{calls}]}}")
    first = ", ".join(f"s{number}: 1" for number in range(min(10, services)))
    return "\n".join([*lines, f"traffic: {{users: {{to: {{{first}}}, arrivals: poisson(100/s)}}}}", ""])


def cost(checkout: Path, command: str, file: Path) -> tuple[float, int]:
    """CPU seconds, and lines on the screen."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(
        [sys.executable, "-m", "sim", command, str(file), "--workers", "1"],
        cwd=file.parent,
        env={**os.environ, "PYTHONPATH": str(checkout), "DSIM_STORE": "off"},
        capture_output=True,
        text=True,
        check=True,
    )
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, done.stdout.count("\n")


def main(checkouts: list[Path]) -> None:
    with TemporaryDirectory() as folder:
        file = Path(folder) / "large.yaml"
        file.write_text(large_system())
        for command in COMMANDS:
            rounds = [[cost(checkout, command, file) for checkout in checkouts] for _ in range(ROUNDS)]
            for checkout, costs in zip(checkouts, zip(*rounds, strict=True), strict=True):
                taken_s = median(seconds for seconds, _ in costs)
                print(f"dsim {command:7}{taken_s:6.1f} s{costs[0][1]:6,} lines  {checkout}")


if __name__ == "__main__":
    main([ROOT, *(Path(name).resolve() for name in sys.argv[1:])])
